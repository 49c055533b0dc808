package guardrail

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// Direction is what is scanned, by the name that LiteLLM's contract has for it.
type Direction string

// The directions.
const (
	Request  Direction = "request"
	Response Direction = "response"
)

// The values of client.Guardrail's fields that are not its defaults.
const (
	TypeBedrock = "bedrock"
	ModeRedact  = "redact"
	ModeObserve = "observe"

	scanResponses = "responses"
	scanBoth      = "both"
)

const defaultTimeout = 5 * time.Second

// Notice replaces a blocked text in the mode redact.
const Notice = "[Removed by a guardrail]"

// Guardrail is a guardrail with its secrets, and the way to its service.
type Guardrail struct {
	client.Guardrail
	Transport http.RoundTripper // signs requests to Bedrock if the credential is more than a key
}

func (g *Guardrail) scans(d Direction) bool {
	return g.Scan == scanBoth || (g.Scan == scanResponses) == (d == Response)
}

func (g *Guardrail) timeout() time.Duration {
	if g.TimeoutMS == 0 {
		return defaultTimeout
	}
	return time.Duration(g.TimeoutMS) * time.Millisecond
}

// Caller is what a service learns of a call besides its texts.
type Caller struct{ Account, Key, Member, EndUser, Model string }

// Result is how a scan has ended.
type Result string

// The results of a scan.
const (
	Passed     Result = "passed"
	Masked     Result = "masked" // or redacted
	Blocked    Result = "blocked"
	Observed   Result = "observed" // it would have been masked or blocked
	Failed     Result = "failed"
	FailedOpen Result = "failed_open" // the texts have passed unscanned
)

// Outcome is what one guardrail has made of a body, or of a part of a stream.
type Outcome struct {
	Guardrail string
	Direction Direction
	Result    Result
	Took      time.Duration
	Cause     string // why some texts have no verdict; empty: all have one
	Asked     bool   // false: every verdict was remembered, so the scan shows nothing about the service
}

// Error refuses a request or a response.
type Error struct {
	Code      client.Code
	Direction Direction
	Message   string
	Reason    string // the service's own words, which may quote the request
}

func (e *Error) Error() string { return e.Message }

// Kind returns how the APIs tell the refusal.
func (e *Error) Kind() provider.Kind {
	if e.Code == client.CodeGuardrailUnavailable {
		return provider.NoDecision
	}
	return provider.BadRequest
}

// Screen applies the guardrails of one call, in their order. Each sees the masks of those before it. A nil Screen has
// none. It is not safe for concurrent use.
type Screen struct {
	Guardrails []Guardrail
	Caller     Caller
	CallID     string
	Verdicts   *Verdicts
	Memory     *bodies.Lease      // stands for the account's share; scans take leases like it
	Explain    func(error) string // says why a service was not reached, fit for the caller
	Report     func(Outcome)      // hears of each scan
	Refused    func(*Error)       // hears of each refusal
	// Admit, if set, is asked before a service is, until it has returned nil once. Its error refuses the call.
	Admit func(context.Context) error

	notes []string
}

func (s *Screen) admit(ctx context.Context) error {
	if s.Admit == nil {
		return nil
	}
	if err := s.Admit(ctx); err != nil {
		return err
	}
	s.Admit = nil
	return nil
}

// Scans reports whether any guardrail looks in that direction.
func (s *Screen) Scans(d Direction) bool {
	return s != nil && slices.ContainsFunc(s.Guardrails, func(g Guardrail) bool { return g.scans(d) })
}

// Notes returns the results so far that are not Passed, as in "pii:masked dlp:failed_open".
func (s *Screen) Notes() string {
	if s == nil {
		return ""
	}
	return strings.Join(s.notes, " ")
}

// BodyCopies is how many times its size the scan of a body takes: for its texts, and for a request to a service.
const BodyCopies = 2

// Body returns a body with its masks, or nil if it passes as it is. Errors: *Error, bodies.ErrFull, ctx's, Admit's.
func (s *Screen) Body(ctx context.Context, d Direction, contentType string, body []byte) (masked []byte, _ error) {
	if !s.Scans(d) {
		return nil, nil
	}
	memory := s.Memory.Another()
	defer memory.Release()
	if err := memory.Grow(BodyCopies * int64(len(body))); err != nil {
		return nil, err
	}
	doc, err := readBody(contentType, body, place{response: d == Response, memory: memory})
	if errors.Is(err, bodies.ErrFull) {
		return nil, err
	} else if err != nil {
		return nil, s.Unsupported(d, err.Error())
	}
	texts := doc.appendTo(nil)
	if err := s.scan(ctx, d, texts, memory); err != nil || !changed(texts) {
		return nil, err
	}
	return []byte(doc.render(true)), nil
}

// Unsupported returns the refusal of something that cannot be scanned, or nil if no guardrail enforces in that direction.
func (s *Screen) Unsupported(d Direction, why string) error {
	if s == nil {
		return nil
	}
	for _, g := range s.Guardrails {
		if g.scans(d) && g.Mode != ModeObserve {
			return s.refuse(client.CodeGuardrailUnsupported, d, "", "This %[2]s was refused, because the guardrail %[1]q cannot scan it: %[3]s.", g.ID, d, why)
		}
	}
	return nil
}

// cannotRead ends a stream, of which nothing more can be passed on in any mode.
func (s *Screen) cannotRead(d Direction, why error) error {
	return s.refuse(client.CodeGuardrailUnsupported, d, "", "This %s was stopped, because a guardrail cannot scan it: %v.", d, why)
}

func (s *Screen) refuse(code client.Code, d Direction, reason, format string, a ...any) error {
	e := &Error{Code: code, Direction: d, Message: fmt.Sprintf(format, a...)}
	if d == Request { // the caller must not read of a response that is blocked
		e.Reason = reason
	}
	s.Refused(e)
	return e
}

// scan has each guardrail judge the texts, and changes them as it says. memory grows by what that takes.
func (s *Screen) scan(ctx context.Context, d Direction, texts []*text, memory *bodies.Lease) error {
	masks := &maskMemory{lease: memory}
	for i := range s.Guardrails {
		g := &s.Guardrails[i]
		if !g.scans(d) {
			continue
		}
		began := time.Now()
		found := (&scan{Screen: s, guardrail: g, direction: d, masks: masks}).judge(ctx, texts)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if found.refusal == nil {
			found.refusal = masks.grow(found.maskedBytes(g, texts))
		}
		if found.refusal != nil && g.Mode == ModeObserve {
			continue
		} else if found.refusal != nil {
			return found.refusal
		}
		result := found.apply(g, texts)
		cause := s.why(found.err)
		s.Report(Outcome{g.ID, d, result, time.Since(began), cause, found.asked})
		if note := g.ID + ":" + string(result); result != Passed && !slices.Contains(s.notes, note) {
			s.notes = append(s.notes, note)
		}
		switch result {
		case Blocked:
			return s.refuse(client.CodeGuardrailBlocked, d, found.reason, "The guardrail %q has blocked this %s.", g.ID, d)
		case Failed:
			return s.refuse(client.CodeGuardrailUnavailable, d, "", "The guardrail %q cannot scan this %s: %s.", g.ID, d, cause)
		}
	}
	return nil
}

func (s *Screen) why(err error) string {
	if err == nil {
		return ""
	}
	if bad, ok := errors.AsType[responseError](err); ok {
		return string(bad)
	}
	return s.Explain(err)
}

// apply changes the texts, and returns the result. What was found counts even if a part of the scan has failed.
func (f *findings) apply(g *Guardrail, texts []*text) Result {
	switch observes := g.Mode == ModeObserve; {
	case observes && (f.blocked || len(f.masks) > 0 || f.unusable):
		return Observed
	case f.blocked:
		return Blocked
	case f.unusable, f.err != nil && !g.FailOpen && !observes:
		return Failed
	}
	result := Passed
	for _, t := range texts {
		switch edits := f.masks[g.subject(t)]; {
		case edits == nil:
		case !t.signed:
			t.now, result = apply(t.now, edits), Masked
		case apply(t.now, edits) == Notice: // the service has blocked it, and it cannot be removed
			return Blocked
		}
	}
	if f.err != nil {
		return FailedOpen
	}
	return result
}
