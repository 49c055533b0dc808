package client

import (
	"context"
	"errors"
	"slices"

	"github.com/bursar-dev/bursar/internal/modelcall/meter"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// MarkFailOpen is in Event.Uncertain of a call that was admitted without a decision of Bursar's.
const MarkFailOpen = "fail_open"

// Standby may admit the calls of a Transport that Bursar cannot decide. Package gateway has one. It must
// be safe for concurrent use.
type Standby interface {
	// Decided reports that Bursar has allowed or refused a call that costs something.
	Decided(c CheckRequest, allowed bool)
	// Admit reports whether a call may go out. c has the most that it can use. Its event will have that id.
	// cause is why Bursar has not decided.
	Admit(ctx context.Context, c CheckRequest, event string, cause error) bool
}

// admitOrStandIn asks Bursar, and the standby if Bursar gives no answer.
func (t *Transport) admitOrStandIn(ctx context.Context, g *Governed) (*Governed, error) {
	r, who, to, said := g.request, g.asked, g.route, g.said
	admitted, err := g.admit(ctx)
	g.tellStandby(err)
	if t.Standby == nil || !errors.Is(err, ErrUnavailable) || ctx.Err() != nil || !pricedByTokens(r) {
		return admitted, err
	}
	r.Model = said
	g = t.newGoverned(r, who, to) // the first has ended, and its event id may be void
	g.meter.Mode, g.decision = meter.FailOpen, degraded()
	g.meter.Reserved, g.reservation = g.meter.Wanted(), &Reservation{client: t.Client, decision: g.decision}
	id := NewEventID()
	if !t.Standby.Admit(ctx, g.check(g.reserved()), id, err) {
		return nil, err
	}
	g.event = g.held(id)
	return g, nil
}

// tellStandby reports the outcome of a check or of a growth, if it is a decision.
func (g *Governed) tellStandby(err error) {
	if g.t.Standby != nil && (err == nil && !g.request.Endpoint.Free || errors.Is(err, ErrDenied)) {
		g.t.Standby.Decided(g.check(hold{}), err == nil)
	}
}

// pricedByTokens reports whether the prices of one model's tokens bound what a call costs.
func pricedByTokens(r *provider.Request) bool {
	return !r.Endpoint.Free && !r.Endpoint.Media() && r.ImageTokens() == 0 && !r.Speaks() && !r.Background && !r.Tentative && len(r.Others) == 0 &&
		!slices.ContainsFunc(r.Tools, func(t provider.Tool) bool { return !t.Free })
}

// marks returns what the call's event is marked with from its beginning.
func (g *Governed) marks() []string {
	if g.meter.Mode == meter.FailOpen {
		return []string{MarkFailOpen}
	}
	return nil
}
