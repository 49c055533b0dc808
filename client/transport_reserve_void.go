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
	// Unsent has e, which has no amounts, recorded if this process ends before Begin or Drop. check is the id of a check that
	// may reserve for the call, or empty.
	Unsent(e Event, check string)
	// Reserved gives an unsent call its reservation.
	Reserved(id, reservation string)
	// Stored says that the provider keeps the response of a call that has begun.
	Stored(id string)
	// Estimate replaces the estimate of a call that has begun.
	Estimate(id, text string)
}

// journalUnsent notes that a call has cost nothing so far, and reports whether the journal keeps such calls.
func (t *Transport) journalUnsent(e Event) bool { return t.journalCheck(e, "") }

// journalCheck is journalUnsent for a call that a check with that id is about to reserve for.
func (t *Transport) journalCheck(e Event, check string) bool {
	j, keeps := t.Journal.(crashJournal)
	if keeps {
		j.Unsent(withoutAmounts(e), check)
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

func (g *Governed) isTentative() bool { return g.request != nil && g.request.Tentative }

// mayExpire reports whether a node may have a reservation that names the call's event.
func (g *Governed) mayExpire() bool {
	isReserved := g.event.Reservation != "" && !g.isTentative()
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

type triesKey struct{}

// tries is told of each try of a check that reserves.
type tries struct {
	g     *Governed
	event func() Event
}

// reserving returns the context for the checks that name the call's event on expiry.
func (g *Governed) reserving(ctx context.Context, event func() Event) context.Context {
	return context.WithValue(ctx, triesKey{}, &tries{g, event})
}

// noteTry gives the journal the id of a check before that goes out. If this process ends, the next one releases that id.
func noteTry(ctx context.Context, check string) {
	t, isOfCall := ctx.Value(triesKey{}).(*tries)
	if isOfCall && !t.g.isTentative() {
		t.g.t.journalCheck(t.event(), check)
	}
}

// noteLostTry is for a try whose response is lost. It may leave a reservation even if the next try is answered, because a
// node that crashes forgets the ids of checks. The journal then gets the event without amounts, in case this process ends
// before the call goes out.
func noteLostTry(ctx context.Context, check string) {
	t, isOfCall := ctx.Value(triesKey{}).(*tries)
	if !isOfCall {
		return
	}
	t.g.orphaned.Store(true)
	if !t.g.t.journalCheck(t.event(), check) {
		_ = t.g.t.journal().Begin(withoutAmounts(t.event())) // if that fails, so does the call
	}
}
