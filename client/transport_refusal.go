package client

import (
	"net/http"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client/provider"
)

// A call that only other calls' reservations keep out will probably fit once they have ended.
const (
	onlyReserved       = "Retry when the running requests have ended. "
	reservedRetryAfter = 5 * time.Second
)

// refusedBy makes the answer to a call that was denied. An SDK repeats a 429 by itself, so a spent budget says that this does
// not help, and a rate when it will.
func refusedBy(req *http.Request, d provider.Dialect, why *CheckResponse) *http.Response {
	kind := kindOf(why.Code)
	message := RefusalMessage(why)
	if onlyHeld(why) && !lackedWaitingPlace(why) {
		message = onlyReserved + message
	}
	resp := Refusal(req, d, kind, "", message)
	resp.Header.Set(HeaderCode, string(why.Code))
	if by := why.DeniedBy; by != nil && by.ResetsAt != nil && !why.Foreign {
		resp.Header.Set(HeaderResetsAt, by.ResetsAt.UTC().Format(time.RFC3339))
	}
	switch {
	case lackedWaitingPlace(why), why.Detail == stillReservedAhead:
		setRetryAfter(resp.Header, time.Second)
	case onlyHeld(why):
		setRetryAfter(resp.Header, reservedRetryAfter)
	case kind == provider.TooFast:
		setRetryAfter(resp.Header, max(time.Duration(why.RetryAfterMS)*time.Millisecond, time.Millisecond))
	default:
		resp.Header.Set("X-Should-Retry", "false")
	}
	return resp
}

func kindOf(c Code) provider.Kind {
	switch c {
	case CodeBudgetExhausted, CodeExceedsLimit:
		return provider.NoBudget
	case CodeRateLimited:
		return provider.TooFast
	case CodeUnavailable:
		return provider.NoDecision
	}
	if strings.HasPrefix(string(c), "key_") {
		return provider.BadKey
	}
	return provider.NotAllowed
}

func lackedWaitingPlace(d *CheckResponse) bool { return strings.HasPrefix(d.Detail, noWaitingPlace) }

// ofSomeModels reports whether a budget that counts only some models has refused.
func ofSomeModels(d *CheckResponse) bool { return d.DeniedBy != nil && len(d.DeniedBy.Models) > 0 }

// followsCost reports whether a capability of the call's budgets is its cost, or derived from that.
func (r *CheckResponse) followsCost(capability string) bool {
	_, derived := r.Derived[capability]
	return derived || capability == "usd"
}
