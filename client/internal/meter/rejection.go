package meter

import (
	"bytes"
	"net/http"
	"regexp"
	"strconv"

	"github.com/bursar-dev/bursar/client/provider"
)

// The hazard: a strict call gets an output limit that its client has not asked for, and a provider may reject the call for
// that. To send it again helps only if the name or the size was wrong. If the model has run, it may be billed twice.

// Rejection is what a provider's error says about an output limit.
type Rejection struct {
	Cause Cause

	// The bounds that the provider has stated with LimitTooLarge; 0: it has not.
	most   int64 // of the output
	window int64 // of the prompt and the output together
	excess int64 // by which the request has passed a bound
}

// Cause is why a provider has rejected a call.
type Cause int

// The causes.
const (
	Unrelated       Cause = iota
	WrongLimitName        // the server does not know the field
	LimitTooLarge         // for the model, its context window, or the plan's tokens a minute
	LimitNotFreeNow       // the rest of this minute's tokens, or of the payer's credit, is less than the limit
	LimitReached          // the model has run up to the limit, without a response that the provider would return
)

// The providers' words.
var (
	reachedWords   = regexp.MustCompile(`output limit was reached|max completion tokens reached`)                       // OpenAI, Groq
	wrongNameWords = regexp.MustCompile(`(?i)unrecognized|unsupported parameter|unknown (field|param)|extra_forbidden`) // Azure, OpenAI, older vLLM
	perMinuteWords = regexp.MustCompile(`\(TPM\): Limit (\d+), (?:Used (\d+), )?Requested ~?(\d+)`)                     // Groq, OpenAI
	creditWords    = regexp.MustCompile(`can only afford (\d+)`)                                                        // OpenRouter
	windowWords    = regexp.MustCompile(`maximum context length is +(\d+)`)                                             // vLLM, OpenAI
	mostWords      = regexp.MustCompile("supports at most (\\d+) completion|less than or equal to `?(\\d+)")            // OpenAI, Groq
)

// echoWords begin the copy of the request in an error of Pydantic's, as vLLM sends it.
var echoWords = regexp.MustCompile(`['"]input\\?['"]: ?\{`)

// withoutEcho returns an error up to its copy of the request. That names the limit whatever was wrong, and has the caller's words.
func withoutEcho(body []byte) []byte {
	if at := echoWords.FindIndex(body); at != nil {
		return body[:at[0]]
	}
	return body
}

// HasReachedLimit reports whether an error response says that the model has run up to its output limit.
func HasReachedLimit(status int, body []byte) bool {
	return status == http.StatusBadRequest && reachedWords.Match(withoutEcho(body))
}

// ReadRejection reads the error response to a request with an output limit. field is the limit's name, if it could have another.
func ReadRejection(status int, body []byte, limit int64, field string) Rejection {
	if body = withoutEcho(body); HasReachedLimit(status, body) {
		return Rejection{Cause: LimitReached}
	}
	if n := numbers(perMinuteWords, body); n != nil {
		allowed, used, requested := n[0], n[1], n[2]
		if requested > allowed {
			return Rejection{Cause: LimitTooLarge, window: allowed, excess: requested - allowed}
		}
		return Rejection{Cause: LimitNotFreeNow, excess: used + requested - allowed}
	}
	if n := numbers(creditWords, body); n != nil {
		return Rejection{Cause: LimitNotFreeNow, excess: limit - n[0]}
	}
	if status == http.StatusRequestEntityTooLarge {
		status = http.StatusBadRequest
	}
	if !provider.RejectsLimit(status, body, limit) {
		return Rejection{}
	}
	if n := numbers(windowWords, body); n != nil {
		return Rejection{Cause: LimitTooLarge, window: n[0]}
	}
	if n := numbers(mostWords, body); n != nil {
		return Rejection{Cause: LimitTooLarge, most: max(n[0], n[1])}
	}
	switch {
	case !wrongNameWords.Match(body):
		return Rejection{Cause: LimitTooLarge}
	case field != "" && bytes.Contains(body, []byte(field)):
		return Rejection{Cause: WrongLimitName}
	}
	return Rejection{}
}

// numbers returns the groups of the first match, with 0 for one that is missing, or nil.
func numbers(words *regexp.Regexp, body []byte) (all []int64) {
	if groups := words.FindSubmatch(body); groups != nil {
		for _, digits := range groups[1:] {
			n, _ := strconv.ParseInt(string(digits), 10, 64) // too many digits give the largest
			all = append(all, min(n, MaxTokens))
		}
	}
	return all
}

// LimitFit is what is known of the output limits that a provider's model takes. The zero value knows nothing.
//
// If the provider has not said which bound a limit has passed, the fit assumes the kinder one for each prompt. Too high a
// limit is rejected and lowered, but too low a one would cut responses short without an error.
type LimitFit struct {
	Field string // its name for the limit; empty: the usual one

	most   int64 // of the output; 0: unknown
	window int64 // of the prompt and the output together; 0: unknown
	floor  int64 // that is tried beside any prompt, whose estimate may be too high
}

// FitLimit lowers the added limit that the call asks for to what its provider is known to take.
func (c *Call) FitLimit(f LimitFit) {
	limit := c.limit.asked
	if f.most > 0 {
		limit = min(limit, f.most)
	}
	if f.window > 0 {
		limit = min(limit, max(f.window-c.input(), f.floor))
	}
	c.AskLimit(min(c.limit.asked, max(limit, c.Request.LeastLimit())), true)
}

// halvings is how often a limit is halved before it falls faster: a call that no limit helps should end soon.
const halvings = 3

// LowerLimit lowers a limit that the provider has rejected, and adds to f what that teaches. earlier is how many of the call's
// limits it has rejected before. It reports false if no lower limit can help.
func (c *Call) LowerLimit(r Rejection, earlier int, f *LimitFit) bool {
	sent, input, least := c.limit.sent, c.input(), c.Request.LeastLimit()
	var lower int64
	switch {
	case r.excess > 0 && sent-r.excess < least, r.Cause == LimitNotFreeNow && r.excess <= 0, sent <= least:
		return false
	case r.excess > 0:
		lower = sent - r.excess
	case r.most > 0 && r.most < sent:
		lower = r.most
	case r.window > input && r.window-input < sent:
		lower = r.window - input
	case earlier == 0:
		lower = max(sent/2, sent-input)
	case earlier <= halvings:
		lower = sent / 2
	default:
		lower = sent / 4
	}
	lower = max(lower, least)
	switch {
	case r.Cause == LimitNotFreeNow: // it says nothing of the next call
	case lower == r.most:
		f.most = lower
	case r.window > input:
		f.window, f.floor = min(r.window, lower+input), min(lower, r.window/8)
	case r.window > 0: // the prompt's estimate is too high to learn from
		f.window, f.floor = r.window, lower
	default:
		f.window, f.floor = lower+input, lower
	}
	c.limit.sent = lower
	c.Reserved.limit = c.trustedLimit() // a call without usage is charged no more
	return true
}
