package client

import "context"

// A check names an event, which the node records with what is held if the reservation runs out
// (on_expiry). If the node's answer or the release is lost, nobody has made the call, and the node
// would charge it. So the event is recorded here, with no amounts. The ledger takes an id once, so the
// node's own comes to nothing.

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
		_ = g.t.journal().Begin(withoutAmounts(event())) // if that fails, so does the call
	})
}

func noteLostTry(ctx context.Context) {
	if note, ok := ctx.Value(lostTryKey{}).(func()); ok {
		note()
	}
}
