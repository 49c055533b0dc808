package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/fair"
	"github.com/bursar-dev/bursar/internal/modelcall/meter"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// Far from any limit, two kinds of work are saved. The settlement of a call with headroom waits for others. While a node says
// that the budgets are ample, a stream also reserves ahead, so that it need not grow.
//
// The hazard: both keep an amount reserved that no call uses. Invariants:
//   - A call goes out with a reservation ahead only if the decision on that very reservation is ample.
//   - A call that a lease can grant does not wait for the log to take its reservation ahead back.
//   - A settlement waits only if its reservation's latest grant told of headroom, so that every node waits for it before a
//     refusal. However late it is, this process takes no refusal that it may have caused.
//   - Nor does it take one that its reservations ahead may have caused; see transport_reserve_ample_return.go.

// ampleFor is how long the headroom of a decision counts, as the data API states.
const ampleFor = time.Minute

// ampleKey names the calls of an account that probably meet the same budgets.
type ampleKey struct{ key, member, model, others string }

func (g *Governed) ampleKey() ampleKey {
	k := ampleKey{key: g.asked.KeyID, member: g.asked.Member, model: g.route.Model}
	if len(g.asked.Entities)+len(g.asked.Subjects) > 0 {
		k.others = fmt.Sprint(g.asked.Entities, g.asked.Subjects)
	}
	return k
}

// reserveAhead asks for a stream's first reservation with output to spare, if the caller's last decision was ample.
// decided is false if the usual offers are to follow.
func (g *Governed) reserveAhead(ctx context.Context, event string) (r *Reservation, decided bool, err error) {
	g.meter.Ahead = false
	ahead, helps := g.meter.OfferAhead()
	if !helps || g.event.ID != "" {
		return nil, false, nil
	}
	if _, wasAmple := fair.Recall(&g.t.ample, g.tenant(), g.ampleKey()); !wasAmple {
		return nil, false, nil
	}
	g.meter.Reserved, g.meter.Ahead = ahead, true
	if r, err = g.t.Client.reserveUntil(ctx, g.t.Client.waitUntil(), g.checkToReserve(event), aiHoldTTL); err == nil {
		return r, true, nil
	}
	fair.Forget(&g.t.ample, g.tenant(), g.ampleKey())
	g.meter.Ahead = false
	denied, refused := errors.AsType[*DeniedError](err)
	overLimit := refused && (kindOf(denied.Decision.Code) == provider.NoBudget || denied.Decision.Code == CodeRateLimited)
	usualMayPass := overLimit || lacksLease(err)
	return nil, !usualMayPass, err
}

// noteAmple remembers a stream's decision for its caller's next call. It reports whether the call may keep its reservation.
func (g *Governed) noteAmple() (keeps bool) {
	if !g.request.Stream {
		return true
	}
	if g.decision.Ample && modeOf(g.decision) == meter.Probable {
		fair.Remember(&g.t.ample, g.tenant(), g.ampleKey(), struct{}{}, ampleFor)
		return true
	}
	fair.Forget(&g.t.ample, g.tenant(), g.ampleKey())
	return !g.meter.Ahead || !g.meter.Budgeted
}

// aheadReleaseWait is how long a call waits for the release of its reservation ahead. That needs a leader, and budgets
// stop being ample just when there is none, because no call is settled.
const aheadReleaseWait = 100 * time.Millisecond

// giveBack releases the reservation that the call is about to replace.
func (g *Governed) giveBack(ctx context.Context) error {
	if !g.meter.Ahead {
		return g.settles.Release(ctx)
	}
	soon, cancel := context.WithTimeout(ctx, aheadReleaseWait)
	defer cancel()
	if r := g.settles; r.Release(soon) != nil {
		g.orphaned.Store(true) // if the call never goes out, no node may charge it when that reservation expires
		g.t.Client.caller.releaser.later(r.ID(), r.ExpiresAt())
	}
	return ctx.Err()
}

// gatheringJournal is a Journal that can let settlements wait for each other.
type gatheringJournal interface {
	// Gather is Settle for an event that may wait a moment.
	Gather(e Event)
	// Gathering reports whether the ledger lacks an event of the account that has been made to wait.
	Gathering(account string) bool
	// Flush waits until the ledger has the calls that have ended.
	Flush(ctx context.Context) error
}

// settle hands the event of a call that has ended to the journal.
func (g *Governed) settle(e Event) {
	hasHeadroom := g.settles != nil && g.settles.hasHeadroom.Load() // a call of an earlier process has no reservation
	mayWait := hasHeadroom && g.Age() < ampleFor && g.stopped == nil
	if j, gathers := g.t.Journal.(gatheringJournal); gathers && mayWait {
		j.Gather(e)
		return
	}
	g.t.journal().Settle(e)
}

// slowDecision is from when a node may be holding a refusal back because of this process's reservations.
const slowDecision = 15 * time.Millisecond

// afterGathered asks for an amount. If the account's waiting settlements or reservations ahead may be why it is refused,
// it frees those and asks again.
func (t *Transport) afterGathered(ctx context.Context, account string, ask func() error) error {
	j, gathers := t.Journal.(gatheringJournal)
	lagging := gathers && j.Gathering(account) // first, since they may arrive between the refusal and its response
	wasAhead := t.ahead.any(account)
	if !lagging && !wasAhead {
		return ask()
	}
	flush := func() {
		if !lagging {
			return
		}
		settled, cancel := context.WithTimeout(ctx, settleWait)
		defer cancel()
		_ = j.Flush(settled) // what is late counts as reserved, like any call that has not been settled
	}
	hurry := time.AfterFunc(slowDecision, func() {
		t.ahead.lookNow(account)
		flush()
	})
	err := ask()
	hurry.Stop()
	if !refusedForHolds(err) {
		return err
	}
	flush()
	returned := t.ahead.returnAll(ctx, account)
	if err = ask(); !returned && refusedForHolds(err) {
		return &DeniedError{Decision: &CheckResponse{Code: CodeUnavailable, Detail: stillReservedAhead}}
	}
	return err
}

// refusedForHolds reports whether err is a refusal that only what other calls hold has caused.
func refusedForHolds(err error) bool {
	denied, refused := errors.AsType[*DeniedError](err)
	return refused && onlyHeld(denied.Decision)
}
