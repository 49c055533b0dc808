package client

import (
	"context"
	"errors"
	"time"

	"github.com/bursar-dev/bursar/client/provider"
)

// toolHoldTTL outlasts a response. Such a hold charges nothing when it expires.
const toolHoldTTL = 15 * time.Minute

// toolHolds has what a stream holds for runs of further models, beyond the parts of its own hold. They are
// priced by other models than that hold, so each has a reservation of its own.
type toolHolds struct {
	runs map[string]int64 // by model
	ids  []string
}

// runsHeld returns how many runs of o the hold has had from the beginning.
func (g *Governed) runsHeld(o provider.OtherModel) int64 {
	switch {
	case g.full:
		return max(o.Uses, 1)
	case o.Implied: // agents offer tools that they rarely use
		return 0
	}
	return 1
}

// runsBegun returns how many runs of o a stream has shown.
func runsBegun(a *provider.Answer, o provider.OtherModel) (runs int64) {
	for _, p := range a.Extra {
		switch {
		case p.Asked != o.Model:
		case o.Images:
			runs += max(1, p.Usage.Output/o.ImageUsage().Output)
		default:
			runs++
		}
	}
	return runs
}

// coverTools holds each further run of an advisor or an image tool as it begins. It returns the refusal
// if a budget has no room for it.
func (g *Governed) coverTools(a *provider.Answer) error {
	if len(a.Extra) == 0 || g.event.Reservation == "" {
		return nil
	}
	for _, o := range g.request.Others {
		for o.Extra && runsBegun(a, o) > g.runsHeld(o)+g.tools.runs[o.Model] {
			c, p := g.asked, g.other(o)
			p.Usage = extraHold(o, g.hold.input, g.t.habits.of(asTool(o.Model)), 1)
			c.Model, c.Conditions, c.Usage, c.Parts = g.route.Model, g.requested().Conditions, Usage{"requests": 0}, []Part{p}
			r, err := g.t.Client.Reserve(context.Background(), c, toolHoldTTL)
			if denied, ok := errors.AsType[*DeniedError](err); ok && kindOf(denied.Decision.Code) == provider.NoBudget {
				return err
			}
			if g.tools.runs == nil {
				g.tools.runs = map[string]int64{}
			}
			if g.tools.runs[o.Model]++; err == nil && r.ID() != "" { // a rate limit does not end a call that it has admitted
				g.tools.ids = append(g.tools.ids, r.ID())
			}
		}
	}
	return nil
}

// releaseTools gives those holds back, once the call's event has had the time to take their place.
func (g *Governed) releaseTools() {
	for _, id := range g.tools.ids {
		time.AfterFunc(missPause, func() { _, _ = g.t.Client.ReleaseReservation(context.Background(), id) }) // otherwise it expires
	}
	g.tools.ids = nil
}
