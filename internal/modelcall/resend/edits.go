package resend

import (
	"cmp"
	"net/http"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/fair"
	"github.com/bursar-dev/bursar/internal/modelcall/meter"
	"github.com/bursar-dev/bursar/internal/modelcall/vendorerror"
)

// Route is how a call reaches its provider.
type Route struct {
	Address    string // host and path
	LimitField string // the provider's name for a chat's output limit; empty: the model's name decides
	SendsOnce  bool   // a proxy carries the request, and cannot send it again
	Key        string // the caller's id
	HasSpare   bool   // another provider can take the call
}

// Memory has the edits that servers need. The zero value is ready, and safe for concurrent use.
type Memory struct {
	noStreamOptions fair.Memo[serverKey, struct{}]
	limitFits       fair.Memo[serverKey, meter.LimitFit]
}

// editsLast is how long the edits that a server needs are remembered.
const editsLast = time.Hour

// serverKey names whose needs are remembered.
type serverKey struct {
	provider, address, path, model string

	stream bool // Fireworks takes a much higher limit for a stream

	// key is set on a route that sends once. No success confirms what its rejections teach, and a caller can provoke one,
	// so that must not change other callers' requests.
	key string
}

func (to Route) serverKey(c *meter.Call, address string) serverKey {
	k := serverKey{provider: c.Provider, address: address, path: c.Request.Endpoint.Path, model: c.Model, stream: c.Request.Stream}
	if to.SendsOnce {
		k.key = to.Key
	}
	return k
}

// LimitFit returns what is known of the output limits that a call's provider takes, at any address.
func (m *Memory) LimitFit(c *meter.Call, to Route) (fit meter.LimitFit, known bool) {
	return fair.Recall(&m.limitFits, c.Account, to.serverKey(c, ""))
}

// needs are the edits without which a server rejects a request.
type needs struct {
	noStreamOptions bool
	fit             meter.LimitFit
}

// Edits are what one request is sent with, and how it has come to that.
type Edits struct {
	needs
	known  needs // when the call began
	memory *Memory
	call   *meter.Call
	to     Route

	hasAdditions bool // the request has something that its client has not sent
	renamed      bool // the limit has had both names
	lowered      int  // times
}

// Begin returns the edits of a call's first request.
func (m *Memory) Begin(c *meter.Call, to Route) Edits {
	e := Edits{memory: m, call: c, to: to, hasAdditions: c.Request.HideUsage || c.AddedLimit()}
	if c.Request.HideUsage {
		_, e.noStreamOptions = fair.Recall(&m.noStreamOptions, c.Account, to.serverKey(c, to.Address))
	}
	if c.AddedLimit() {
		e.fit, _ = m.LimitFit(c, to)
	}
	if to.SendsOnce && e.fit != (meter.LimitFit{}) { // the rejections were those of earlier calls
		e.lowered = 1
	}
	e.known = e.needs
	return e
}

// Body returns the edited request for a provider that has this name for the model, in pieces.
func (e *Edits) Body(model string) [][]byte {
	r := e.call.Request
	if limit := e.call.ChangedLimit(); limit > 0 {
		r = r.Limited(limit, cmp.Or(e.fit.Field, e.to.LimitField))
	}
	return r.BodyPieces(model, e.noStreamOptions)
}

// Remember has later calls begin with these edits.
func (e *Edits) Remember() {
	c := e.call
	if e.noStreamOptions != e.known.noStreamOptions {
		fair.Remember(&e.memory.noStreamOptions, c.Account, e.to.serverKey(c, e.to.Address), struct{}{}, editsLast)
	}
	if e.fit != e.known.fit {
		fair.Remember(&e.memory.limitFits, c.Account, e.to.serverKey(c, ""), e.fit, editsLast)
	}
}

// Step is what follows an error response.
type Step int

// The steps.
const (
	GiveUp        Step = iota // no edit helps
	SendAgain                 // with the new Body
	ClientRetries             // the route sends once, and the client's next call gets the new edits
)

// MayCause reports whether an edit may be the cause of a status. Only then does After read the response's body.
func (e *Edits) MayCause(status int) bool { return e.hasAdditions && status/100 == 4 }

// After changes the edits after an error response. It may lower the call's output limit.
func (e *Edits) After(resp vendorerror.Response) Step {
	c := e.call
	var mayPass bool
	if e.MayCause(resp.Status) {
		mayPass = e.change(resp) || e.dropLimit(resp)
	}
	switch {
	case mayPass && e.to.SendsOnce:
		e.Remember()
		return ClientRetries
	case mayPass:
		return SendAgain
	case e.to.SendsOnce && c.AddedLimit() && c.ChangedLimit() <= c.LeastLimit(): // so its size was never the cause
		fair.Forget(&e.memory.limitFits, c.Account, e.to.serverKey(c, ""))
	}
	return GiveUp
}

// change reports whether it has found other edits with which the request may pass.
func (e *Edits) change(resp vendorerror.Response) bool {
	c := e.call
	if c.AddedLimit() {
		resp.Added = c.DescribeLimit(c.Request.LimitField(cmp.Or(e.fit.Field, e.to.LimitField)))
	}
	rejection := vendorerror.Read(resp)
	if rejection.Billing != vendorerror.BillsNothing {
		return false
	}
	if !e.noStreamOptions && c.Request.RejectsStreamOptions(resp.Status, resp.Body()) {
		e.noStreamOptions = true
		return true
	}
	switch rejection.Cause {
	case vendorerror.WrongLimitName:
		if e.renamed {
			return false
		}
		e.fit.Field, e.renamed = otherLimitField[resp.Added.Field], true
		return true
	case vendorerror.LimitOverCredit:
		if e.to.HasSpare || e.to.SendsOnce { // another provider may give a whole response, and nothing is learned for a retry
			return false
		}
	case vendorerror.LimitTooLarge:
	default: // also a spent minute: the client's retry gets a whole response, and a lower limit would get a stub
		return false
	}
	e.lowered++
	return e.lowered <= maxLowerings && c.LowerLimit(rejection, e.lowered-1, &e.fit)
}

// dropLimit takes back the limit that a budget's last call has been given, after a rejection whose words say nothing known.
// Without it the call might have been served. A strict call never goes out without a limit.
func (e *Edits) dropLimit(resp vendorerror.Response) bool {
	c := e.call
	isDispensable := c.AddedLimit() && c.Mode != meter.Strict && !e.to.SendsOnce
	isInvalid := resp.Status == http.StatusBadRequest || resp.Status == http.StatusUnprocessableEntity
	if !isDispensable || !isInvalid || vendorerror.Read(resp).Billing != vendorerror.BillsNothing {
		return false
	}
	c.ForgetLimit()
	e.fit = e.known.fit
	return true
}

// maxLowerings bounds a call whose provider states a slightly lower bound each time. Otherwise the least limit comes first.
const maxLowerings = 16

var otherLimitField = map[string]string{"max_tokens": "max_completion_tokens", "max_completion_tokens": "max_tokens"}
