package api

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/danielgtaylor/huma/v2"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cluster"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/modelcall/bidi"
	"github.com/bursar-dev/bursar/internal/vault"
)

// The codes of problems, as in the API's documentation. codeInternal is not in it, because it is
// our fault and not the request's.
const (
	CodeInvalid      = "invalid_request"
	CodeUnauthorized = "unauthorized"

	CodeBadCredentials = "bad_credentials"
	CodeSecondFactor   = "second_factor_required"

	codeForbidden   = "forbidden"
	codeNotFound    = "not_found"
	codeMethod      = "method_not_allowed"
	codeConflict    = "conflict"
	codeExists      = "already_exists"
	codeTooLarge    = "too_large"
	CodeOverloaded  = "overloaded"
	CodeUnavailable = "unavailable"
	codeInternal    = "internal"
)

// describeCodes lists the codes in the OpenAPI document, from which the clients get their errors. They are examples
// and no enum, because a later version may add one.
func describeCodes(schemas huma.Registry) {
	schemas.Map()["Problem"].Properties["code"].Examples = []any{
		CodeInvalid, CodeUnauthorized, CodeBadCredentials, CodeSecondFactor, codeForbidden, codeNotFound, codeMethod,
		codeConflict, codeExists, codeTooLarge, CodeOverloaded, CodeUnavailable, codeInternal,
	}
}

// retryAfter is how long a caller should wait after meeting an overloaded node or a cluster without
// a leader. An election usually takes less.
const retryAfter = time.Second

// maxFieldErrors bounds the fields that one answer names.
const maxFieldErrors = 20

// maxShownBytes bounds a text in an answer, which may repeat what the caller sent.
const maxShownBytes = 1 << 10

// Shown returns a text as a sentence has it: without direction overrides. A long one is cut off and ends in an ellipsis.
func Shown(text string) string {
	text = bidi.Strip(text)
	if len(text) <= maxShownBytes {
		return text
	}
	cut := maxShownBytes
	for !utf8.RuneStart(text[cut]) {
		cut--
	}
	return text[:cut] + "…"
}

// ProblemContentType is the content type of every error.
const ProblemContentType = "application/problem+json"

// problemType says that status and code identify a problem, which has no page of its own (RFC 9457,
// 4.2.1).
const problemType = "about:blank"

// Problem is an answer that reports an error (RFC 9457).
type Problem struct {
	client.Problem
	cause error         // for the log, and never sent
	wait  time.Duration // of Retry-After; 0: retryAfter

	// These are Detail and the messages of Errors with their typed arguments, for API.inWords. Each may be nil.
	text       *message.Text
	fieldTexts []*message.Text

	viewText *message.Text // replaces text for an embedded view, or is nil
}

func (p *Problem) Error() string {
	if p.cause != nil {
		return p.Code + ": " + p.cause.Error()
	}
	return p.Code + ": " + p.Detail
}

func (p *Problem) Unwrap() error { return p.cause }

// WithCause gives the problem a cause, which is logged and never sent, and returns the problem.
func (p *Problem) WithCause(err error) *Problem {
	p.cause = err
	return p
}

// WithRetryAfter says how long the caller should wait, and returns the problem.
func (p *Problem) WithRetryAfter(wait time.Duration) *Problem {
	p.wait = wait
	return p
}

// RetryAfter returns what WithRetryAfter has set, or 0.
func (p *Problem) RetryAfter() time.Duration { return p.wait }

// headers returns the headers that the status needs.
func (p *Problem) headers() http.Header {
	h := http.Header{}
	switch p.Status {
	case http.StatusUnauthorized:
		h.Set("WWW-Authenticate", "Bearer")
	case http.StatusTooManyRequests, http.StatusServiceUnavailable:
		h.Set("Retry-After", strconv.Itoa(int((cmp.Or(p.wait, retryAfter)+time.Second-1)/time.Second)))
	}
	return h
}

// Write sends p as the answer. Nothing may have been sent before.
func (p *Problem) Write(w http.ResponseWriter) {
	maps.Copy(w.Header(), p.headers())
	w.Header().Set("Content-Type", ProblemContentType)
	w.WriteHeader(p.Status)
	_ = writeJSON(w, p.Problem) // fails only if the caller has gone
}

// NewProblem returns a problem with a status, one of the codes, and a detail for the caller.
func NewProblem(status int, code, format string, args ...any) *Problem {
	text := message.New(format, args...)
	return &Problem{
		text:   text,
		Type:   problemType,
		Title:  http.StatusText(status),
		Status: status,
		Code:   code,
		Detail: Shown(text.Error()),
	}
}

// Text returns the problem's detail as an argument for another message.
func (p *Problem) Text() *message.Text { return textOr(p.text, p.Detail) }

// textOr returns a text, or else a text of plain words.
func textOr(text *message.Text, plain string) *message.Text {
	if text == nil {
		return message.New("%s", plain)
	}
	return text
}

// WithReason gives the problem a reason by which programs tell it from others of its code, and returns the problem.
func (p *Problem) WithReason(reason string) *Problem {
	p.Reason = reason
	return p
}

// NotFound returns a 404.
func NotFound(format string, args ...any) *Problem {
	return NewProblem(http.StatusNotFound, codeNotFound, format, args...)
}

// Forbidden returns a 403.
func Forbidden(format string, args ...any) *Problem {
	return NewProblem(http.StatusForbidden, codeForbidden, format, args...)
}

// NeedsRole returns a 403 that speaks of roles, or of who has more rights. An embedded view has no roles, and must not
// learn what is above it, so it reads other words.
func NeedsRole(format string, args ...any) *Problem {
	p := Forbidden(format, args...)
	p.viewText = message.New("You do not have permission to do this here. Ask your vendor for help.")
	return p
}

// Conflict returns a 409.
func Conflict(format string, args ...any) *Problem {
	return NewProblem(http.StatusConflict, codeConflict, format, args...)
}

// StartedWithout is the problem of a node that lacks a flag for a request. The cluster is well, and nothing
// was proposed.
func StartedWithout(flag, detail string) *Problem {
	p := NewProblem(http.StatusServiceUnavailable, CodeUnavailable, "%s", detail)
	p.Missing = flag
	return p
}

// InvalidField is the problem of one wrong field.
func InvalidField(field, format string, args ...any) *Problem {
	return problemOfRejection(schema.Invalid(field, format, args...))
}

// InvalidFields is the problem of a request with wrong fields. There is at least one.
func InvalidFields(fields []client.FieldError) *Problem {
	var faults schema.Faults
	for _, f := range fields {
		faults.Add(f.Field, "%s", f.Message)
	}
	return problemOfRejection(faults.Err())
}

// ProblemOf maps the errors of the layers below to problems. All such mappings are here. It returns
// a *Problem as it is. An unexpected error becomes a 500 without details.
func ProblemOf(err error) *Problem {
	if p, ok := errors.AsType[*Problem](err); ok {
		return p
	}
	if e, ok := errors.AsType[*schema.Error](err); ok {
		return problemOfRejection(e)
	}
	p := internalProblem()
	switch lost, sealed := errors.AsType[*segment.UnavailableError](err); {
	case sealed: // the cause names nodes and locations, which are not the account's to know
		p = NewProblem(http.StatusServiceUnavailable, CodeUnavailable, "Some older records cannot be loaded, because the file that stores them (%[2]s) is unavailable. Retry, or ask your operator to check this node's log.", lost.File.Content(), lost.File.Name())
		p.Reason = "segment_unavailable"
		p.Segment = lost.File.Name()
	case errors.As(err, new(*report.EngineError)):
		p = NewProblem(http.StatusServiceUnavailable, CodeUnavailable, "This report needs ClickHouse, which did not respond. Retry, or ask your operator to check the node's log.")
	case errors.Is(err, vault.ErrDiscarded):
		p = Conflict("A secret that this request needs, such as a provider's API key, is missing. It was discarded when the cluster was restored from a backup. Ask an admin to enter the secret again.")
	case errors.Is(err, ErrNotAllSaid): // only reads return it
		p = NewProblem(http.StatusServiceUnavailable, CodeUnavailable, "Balances are not available yet, because Bursar is waiting for figures from one of its nodes. Retry in a few seconds.")
	case errors.Is(err, enforcer.ErrUnknownOutcome):
		p = NewProblem(http.StatusServiceUnavailable, CodeUnavailable, "The cluster did not confirm this change, so it may or may not take effect. Check whether the change was made before you retry.")
	case errors.Is(err, enforcer.ErrNoLeader), errors.Is(err, cluster.ErrNotLeader):
		p = NewProblem(http.StatusServiceUnavailable, CodeUnavailable, "This node cannot reach a cluster leader. Retry in a few seconds. If this continues, check that more than half of the nodes are running and can reach each other.")
		p.Reason = "no_leader"
	case errors.Is(err, enforcer.ErrUnreachable):
		p = NewProblem(http.StatusServiceUnavailable, CodeUnavailable, "The node that handles this request cannot be reached. Retry in a few seconds.")
		p.Reason = "unreachable"
	case errors.Is(err, cluster.ErrStopped):
		p = NewProblem(http.StatusServiceUnavailable, CodeUnavailable, "This node is stopping. Retry in a few seconds, or use another node.")
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		p = NewProblem(http.StatusServiceUnavailable, CodeUnavailable, "The cluster did not respond in time. Retry in a few seconds.")
		p.Reason = "timeout"
	}
	p.cause = err
	return p
}

// hasStatus reports whether an error is a Problem with one of some statuses.
func hasStatus(err error, statuses ...int) bool {
	p, ok := errors.AsType[*Problem](err)
	return ok && slices.Contains(statuses, p.Status)
}

// internalProblem is the problem of a fault of ours, which it does not describe.
func internalProblem() *Problem {
	return NewProblem(http.StatusInternalServerError, codeInternal, "The request failed because of an internal error. Retry, or ask your operator to check the node's log.")
}

// problemOfRejection maps a rejection by the state machine.
func problemOfRejection(e *schema.Error) *Problem {
	var p *Problem
	text := textOr(e.Text, e.Message)
	switch e.Code {
	case schema.CodeInvalid:
		p = NewProblem(http.StatusBadRequest, CodeInvalid, "%s", text)
	case schema.CodeNotFound:
		p = NotFound("%s", text)
	case schema.CodeConflict:
		p = Conflict("%s", text)
	case schema.CodeForbidden:
		p = Forbidden("%s", text)
	case schema.CodeTooLarge:
		p = NewProblem(http.StatusRequestEntityTooLarge, codeTooLarge, "%s", text)
	default: // schema.CodeCorrupt: the state machine could not read what we sent
		p = internalProblem()
	}
	for _, f := range e.Fields[:min(len(e.Fields), maxFieldErrors)] {
		p.Errors = append(p.Errors, client.FieldError{Field: Shown(f.Field), Message: Shown(f.Message)})
		p.fieldTexts = append(p.fieldTexts, f.Text)
	}
	p.Numbers = e.Numbers
	p.cause = e
	return p
}

// GoneAgain is the problem of a write that took effect, and that somebody else undid before it
// could be read back.
func GoneAgain(kind, id string) error {
	return Conflict("The %s %q was saved, but another request has deleted it since. Create it again if you need it.", kind, id)
}

// NoEntity is the problem of an entity that does not exist.
func NoEntity(account, id string) error {
	return NotFound("There is no team, customer or key %q in %s.", id, message.Account(account))
}

// NoAccount is the problem of an account that does not exist, or that the caller does not cover.
func NoAccount(id string) error { return NotFound("There is no account %q.", id) }

// NoKey is the problem of an API key that does not exist.
func NoKey(id string) error { return NotFound("There is no key %q.", id).WithReason("key_unknown") }

// BadCursor is the problem of a list's parameter after that no page of the list has returned.
func BadCursor() *Problem {
	return InvalidField("after", `The value of "after" is not a cursor of this list. Start again from the first page.`)
}

// noPath is the problem of a path that no route has.
func noPath(path string) *Problem {
	return NotFound("The API has no path %q.", path).WithReason("path_unknown")
}
