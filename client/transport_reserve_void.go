package client

import (
	"context"

	"github.com/bursar-dev/bursar/internal/modelcall/meter"
)

// A check names an event, which the node records with what is held if the reservation runs out
// (on_expiry). If the node's answer or the release is lost, nobody has made the call, and the node
// would charge it. So the event is recorded here, with no amounts. The ledger takes an id once, so the
// node's own comes to nothing.
//
// The same must happen if this process ends first. Invariant: from before a call's first check until its release, the
// journal has the call; as unsent whenever no provider can bill it.

// crashJournal is a Journal that keeps more of a call for the next process.
type crashJournal interface {
	// Unsent has e, which has no amounts, recorded if this process ends before Begin or Drop.
	Unsent(e Event)
	// Reserved gives an unsent call its reservation.
	Reserved(id, reservation string)
	// Estimate replaces the estimate of a call that has begun.
	Estimate(id, text string)
}

// journalUnsent notes that a call has cost nothing so far, and reports whether the journal keeps such calls.
func (t *Transport) journalUnsent(e Event) bool {
	j, keeps := t.Journal.(crashJournal)
	if keeps {
		j.Unsent(withoutAmounts(e))
	}
	return keeps
}

// journalReserved tells the journal which reservation an unsent call has got.
func (g *Governed) journalReserved() {
	if j, keeps := g.t.Journal.(crashJournal); keeps {
		j.Reserved(g.event.ID, g.event.Reservation)
	}
}

// dropUnsent undoes journalUnsent, once no node can charge the call.
func (t *Transport) dropUnsent(id string) {
	if _, keeps := t.Journal.(crashJournal); keeps {
		t.Journal.Drop(id)
	}
}

// mayExpire reports whether a node may have a reservation that names the call's event.
func (g *Governed) mayExpire() bool {
	isTentative := g.request != nil && g.request.Tentative
	isReserved := g.event.Reservation != "" && !isTentative
	return isReserved || g.orphaned.Load()
}

// endRefused ends a call that has got no reservation.
func (g *Governed) endRefused(e Event) {
	if g.orphaned.Load() {
		go g.t.void(e)
	} else {
		g.t.dropUnsent(e.ID)
	}
}

// stopUnbilled ends an attempt that has cost nothing. Another may follow. The caller has the turn.
func (g *Governed) stopUnbilled() {
	if wasRunning := g.stop(meter.ProviderFailed) != nil; wasRunning && !g.hasEnded() {
		g.t.journalUnsent(g.event)
	}
}

// maxVoids bounds the calls of a Transport that are being voided at once. Bursar is away when there are many.
const maxVoids = 1_000

// void records a call that was never made. It may take as long as Bursar is away.
func (t *Transport) void(e Event) {
	defer t.voids.Add(-1)
	if t.voids.Add(1) > maxVoids {
		t.journal().Drop(e.ID)
		return
	}
	e = withoutAmounts(e)
	if j := t.journal(); j.Begin(e) == nil {
		j.Settle(e)
	}
}

func withoutAmounts(e Event) Event {
	e.Usage, e.Basis, e.Parts, e.Conditions, e.ServedModel = Usage{"requests": 0}, BasisTold, nil, Conditions{}, ""
	return e
}

type lostTryKey struct{}

// reserving returns the context for the checks that name the call's event on expiry. A try whose response is lost may
// leave a reservation even if the next try is answered, because a node that crashes forgets the ids of checks.
// The journal then gets the event without amounts, in case this process ends before the call goes out.
func (g *Governed) reserving(ctx context.Context, event func() Event) context.Context {
	return context.WithValue(ctx, lostTryKey{}, func() {
		g.orphaned.Store(true)
		if !g.t.journalUnsent(event()) {
			_ = g.t.journal().Begin(withoutAmounts(event())) // if that fails, so does the call
		}
	})
}

func noteLostTry(ctx context.Context) {
	if note, ok := ctx.Value(lostTryKey{}).(func()); ok {
		note()
	}
}
