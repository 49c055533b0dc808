package client

import (
	"net/http"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/meter"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

const (
	// A call that only other calls' reservations keep out will probably fit once they have ended.
	onlyReserved       = "Retry when the running requests have ended. "
	reservedRetryAfter = 5 * time.Second

	// longestRetryAfter is the longest wait that an SDK is left to sit out. Anthropic's would sleep for any, past its own timeout.
	longestRetryAfter = time.Minute

	setLowerLimit = " The response was stopped and cannot be returned. Set a lower output limit, such as max_tokens, that the remaining budget covers."
)

// refusedBy makes the answer to a call that was denied. wasCut: the call was running, without a stream.
//
// SDKs retry by the status, the error's type, or X-Should-Retry. So a refusal that a short wait cures has the form of a rate
// limit, and any other says that a retry does not help.
func refusedBy(req *http.Request, d provider.Dialect, why *CheckResponse, wasCut bool) *http.Response {
	kind, message, wait := kindOf(why.Code), RefusalMessage(why), waitAfter(why)
	if wasCut && kind == provider.NoBudget {
		message += setLowerLimit
	} else if fitsAfterOthers(why) && !lackedWaitingPlace(why) {
		message = onlyReserved + message
	}
	curedSoon := 0 < wait && wait <= longestRetryAfter
	if curedSoon && kind == provider.NoBudget {
		kind = provider.TooFast
	}
	resp := Refusal(req, d, kind, "", message)
	resp.Header.Set(HeaderCode, string(why.Code))
	if by := why.DeniedBy; by != nil && by.ResetsAt != nil && !why.Foreign {
		resp.Header.Set(HeaderResetsAt, by.ResetsAt.UTC().Format(time.RFC3339))
	}
	if curedSoon || kind == provider.TooFast {
		setRetryAfter(resp.Header, wait)
	}
	if !curedSoon {
		resp.Header.Set("X-Should-Retry", "false")
	}
	return resp
}

// waitAfter returns after how long a refused call will probably be allowed, or 0 if no wait is known to help.
func waitAfter(why *CheckResponse) time.Duration {
	stated := time.Duration(why.RetryAfterMS) * time.Millisecond
	switch {
	case lackedWaitingPlace(why), why.Detail == stillReservedAhead, why.Detail == meter.LargeToolResults:
		return time.Second
	case fitsAfterOthers(why):
		return reservedRetryAfter
	case why.Code == CodeRateLimited:
		return max(stated, time.Millisecond)
	case why.Code == CodeBudgetExhausted && !why.Foreign: // until its period ends, or its credits renew
		return stated
	}
	return 0
}

// fitsAfterOthers is onlyHeld for a retry. A call that was cut has spent its own reservation, and needs as much again.
func fitsAfterOthers(why *CheckResponse) bool {
	by := why.DeniedBy
	return onlyHeld(why) && by.Used+by.Standing+2*by.Own+by.Requested <= by.Limit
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

// PaysInCredits reports whether the caller has credits. Such a caller must not learn what a call costs in dollars, or
// which provider serves it.
func (r *CheckResponse) PaysInCredits() bool { return len(r.Derived) > 0 || r.OtherCredits }

// followsCost reports whether a capability of the call's budgets is its cost, or derived from that.
func (r *CheckResponse) followsCost(capability string) bool {
	_, derived := r.Derived[capability]
	return derived || capability == "usd"
}
