package client

import (
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// The steps that calls need which a WebSocket or a proxy carries.

// Unreserved returns a call that its provider has begun although nothing is reserved for it. No budget is asked: it
// can only be sent, so that its cost is recorded. It is for the gateway alone.
func (t *Transport) Unreserved(r *provider.Request, who CheckRequest, to Route) *Governed {
	g := t.newGoverned(r, who, to)
	g.decision = &CheckResponse{Allowed: true, Code: CodeOK}
	g.meter.Reserved, g.reservation = g.meter.Wanted(), &Reservation{client: t.Client, decision: g.decision}
	g.event = g.held(NewEventID())
	return g
}

// BeforeCut has makeWay called when a budget refuses what the running call cannot go on without. If that reports that it has
// freed something, the budget is asked again. It must be set before the call is sent. It is for the gateway alone.
func (g *Governed) BeforeCut(makeWay func() bool) { g.makeWay = makeWay }

// CountsOnCache reports whether a budget had no room for the call at the uncached price. It must not be called once the call has
// been sent. It is for the gateway alone.
func (g *Governed) CountsOnCache() bool { return g.meter.Reserved.OnCache() }

// ReleaseNow is Release, and waits until the budgets have the reservation back. It is for the gateway alone.
func (g *Governed) ReleaseNow() {
	if g.drop() {
		g.releaseReservation()
	}
}

// Stopped returns why Bursar has ended the call at its provider, or nil. Refused makes a response of it.
// It is for the gateway alone.
func (g *Governed) Stopped() error {
	g.lock()
	defer g.unlock()
	return g.whyStopped(nil)
}
