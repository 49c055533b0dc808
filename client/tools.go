package client

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/client/provider"
)

// toolHoldTTL outlasts a response. Such a hold charges nothing when it expires.
const toolHoldTTL = 15 * time.Minute

// toolHolds has what a stream holds for runs of further models, beyond the parts of its own hold. They are
// priced by other models than that hold, so each has a reservation of its own.
type toolHolds struct {
	runs   map[string]int64 // by model
	ids    []string
	unheld []Part // runs that a budget had room for, but that could not be reserved
}

// runsHeld returns how many runs of o the hold has had from the beginning.
func (g *Governed) runsHeld(o provider.OtherModel) int64 {
	switch {
	case g.full:
		return max(mostRuns(g.request, o), 1)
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

// coverTools holds each further run of an advisor or an image tool as it begins. It returns why the call
// must end, as makeRoom does.
func (g *Governed) coverTools(a *provider.Answer) error {
	if len(a.Extra) == 0 || g.event.Reservation == "" {
		return nil
	}
	for _, o := range g.request.Others {
		for o.Extra && runsBegun(a, o) > g.runsHeld(o)+g.tools.runs[o.Model] {
			if err := g.holdRun(o); err != nil {
				return err
			}
		}
	}
	return nil
}

func (g *Governed) holdRun(o provider.OtherModel) error {
	t, c, run := &g.tools, g.asked.underWay(), g.other(o)
	run.Usage = extraHold(o, g.hold.input, g.t.estimates.of(g.toolEstimateKey(o.Model)), 1)
	c.Model, c.Conditions, c.Usage = g.route.Model, g.requested().Conditions, Usage{"requests": 0}
	c.Parts = append(slices.Clone(t.unheld), run)
	r, err := g.t.Client.Reserve(context.Background(), c, toolHoldTTL)
	denied, _ := errors.AsType[*DeniedError](err)
	switch {
	case err == nil:
		r.Detach() // it is ended by its id
		t.unheld = nil
		if r.ID() != "" {
			t.ids = append(t.ids, r.ID())
		}
	case denied == nil || denied.Decision.Code != CodeRateLimited:
		return err
	default: // a limit of concurrency counts reservations, and must not end a call that it has admitted
		d, err := g.t.Client.Check(context.Background(), c)
		if err != nil {
			return err
		}
		if kindOf(d.Code) == provider.NoBudget {
			return &DeniedError{Decision: d}
		}
		t.unheld = c.Parts
	}
	if t.runs == nil {
		t.runs = map[string]int64{}
	}
	t.runs[o.Model]++
	return nil
}

// releaseTools gives those holds back, once the call's event has had the time to take their place.
func (g *Governed) releaseTools() {
	for _, id := range g.tools.ids {
		time.AfterFunc(missPause, func() { _, _ = g.t.Client.ReleaseReservation(context.Background(), id) }) // otherwise it expires
	}
	g.tools.ids = nil
}
