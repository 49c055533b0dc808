package gateway

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/internal/modelcall/attempt"
	"github.com/bursar-dev/bursar/internal/modelcall/meter"
)

// maxFallbacks bounds the further models that one call tries.
const maxFallbacks = 3

// fallbacks has the models that a call has tried. If a budget refuses one and a policy names a fallback, the call
// is made with that model from the beginning: every policy and budget is asked again. No model is tried twice.
type fallbacks struct {
	tried   []string
	refusal error // that the client gets if no model is left

	wasCounted bool // one of those models has had a reservation, so rate limits have counted the call
}

// fallBack takes in the refusal of the call's model, and reports whether the call has become one of another.
func (c *call) fallBack(refusal error) bool {
	c.w.Header().Del(client.HeaderFallback)
	if c.refusal != nil && isAboutModel(refusal) { // the caller did not choose that model, so the budget is the reason to give
		return false
	}
	c.tried, c.refusal = append(c.tried, c.said), refusal
	c.refusedModel = strings.Clone(c.said) // it outlives the request
	next := decisionOf(refusal).Fallback
	if next == "" || slices.Contains(c.tried, next) || len(c.tried) > maxFallbacks || c.gaps().fallbacks || metHolds(refusal) {
		return false
	}
	other, unread := c.asked.For(next)
	if unread != nil {
		return false
	}
	c.request = other
	c.wasCounted = c.wasCounted || c.rounds.Counted
	if c.byProvider {
		c.screening = screening{}
	}
	c.w.Header().Set(client.HeaderFallback, next)
	return true
}

// metHolds reports whether a refused call has waited in vain for the holds of running calls. Most of those come back, so the
// call needs neither a cheaper model nor more money. The same is true if only the guess of its tools' results has refused
// it after the wait.
func metHolds(refusal error) bool {
	d := decisionOf(refusal)
	if d.Detail == meter.LargeToolResults {
		return true
	}
	by := d.DeniedBy
	return by != nil && by.OnlyRunningCalls()
}

// noProviderError refuses a call that no provider can serve.
type noProviderError struct{ param, message string }

func (e *noProviderError) Error() string { return e.message }

// decisionOf returns the decision that err is, or an empty one.
func decisionOf(err error) *client.CheckResponse {
	if denied, ok := errors.AsType[*client.DeniedError](err); ok {
		return denied.Decision
	}
	return &client.CheckResponse{}
}

// isAboutModel reports whether a call was refused because its model cannot be used at all.
func isAboutModel(err error) bool {
	_, missing := errors.AsType[*noProviderError](err)
	code := decisionOf(err).Code
	_, untranslatable := errors.AsType[untranslatableError](err)
	return missing || untranslatable || isBlocked(err) || code == client.CodeModelUnpriced
}

// reportUnseen reports a refusal that no node has seen.
func (g *Gateway) reportUnseen(who *client.CheckRequest, model string, err error) {
	if missing, ok := errors.AsType[*noProviderError](err); ok {
		g.report(*who, model, client.CodeNoProvider, missing.message)
	} else if d := decisionOf(err); d.Code == client.CodeModelUnpriced && d.Message == "" { // a node words its own refusals, and lists them
		g.report(*who, model, d.Code, d.Detail)
	} else if d.Code == client.CodeProviderBlocked {
		g.report(*who, model, d.Code, fmt.Sprintf("Every provider of the model is blocked. The policy %q says: %s.", d.Policy, d.Detail))
	} else if isProvidersBudget(err) {
		g.report(*who, model, d.Code, client.RefusalMessage(d))
	}
}

// requestID returns the id of the call's response, or "".
func (c *received) requestID() string {
	if c.w == nil {
		return ""
	}
	return c.w.Header().Get(client.HeaderRequestID)
}

// reportFailure lists a call whose last attempt has failed at the provider. It has nothing of the request or the response.
func (g *Gateway) reportFailure(a *providerAttempt) {
	cause := a.Cause
	switch {
	case a.Account == "" || a.Result != attempt.Failed && a.Result != attempt.Unanswered && a.Result != attempt.Rejected:
		return
	case cause == "" && a.Status != 0 && !a.Succeeded():
		cause = causeOf(statusError(a.Status)) + ": the provider has rejected the request"
	case cause == "":
		cause = causeOf(errInResponse)
	}
	g.sendRefusal(a.spender, nodeapi.Refusal{
		Account: a.Account, Key: a.key, Code: client.CodeProviderFailed, Model: a.Model, Detail: cause, RequestID: a.requestID, Provider: a.Provider,
	})
}

// Bounds of the reports of refusals. They are for people to read, so some may be lost.
const (
	reportTimeout = 2 * time.Second
	maxModelBytes = 256
)

// report has a refusal listed with those of the nodes, in the background.
func (g *Gateway) report(who client.CheckRequest, model string, code client.Code, detail string) {
	g.sendRefusal(spenderOf(&who), nodeapi.Refusal{Account: who.Account, Key: who.KeyID, Code: code, Model: model, Detail: detail})
}

// oneLine returns at most limit bytes of s, as valid UTF-8 without control characters.
func oneLine(s string, limit int) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, strings.ToValidUTF8(s[:min(len(s), limit)], ""))
}
