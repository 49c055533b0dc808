package enforcer

import (
	"context"
	"time"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/enforcer/journal"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The hazard: if the origin of a reservation cannot be reached, any other node accepts the event that
// settles it. The room is spent then, and the origin does not know. If a release or the clock freed the
// room there, it would be spent twice.
//
// So a release or an expiry only sends the end to the log (rule N5). The room is free when that is applied,
// which is after every event that came in time.

const (
	// forwardWait is how long this node waits for the origin of a reservation.
	forwardWait = time.Second
	// endWait is how long a release waits for its entry. It leaves time for the way back to a node that forwards it.
	endWait = forwardWait * 9 / 10
)

// errNotEnded answers a release whose entry has not been seen. The node goes on sending it.
var errNotEnded = unavailable(ReasonTimeout, "the release is not committed yet. Retry to confirm it")

// How a reservation ends whose time has come, and one that no caller was told of. Only the first may turn out to
// live on, because another node has extended its row.
var (
	timedOut = ending{code: CodeReservationExpired}
	expired  = ending{code: CodeReservationExpired}
)

// Release frees a reservation. account is the one that the caller's token covers; empty: all. Errors: ErrUnavailable.
func (e *Enforcer) Release(ctx context.Context, id hold.ID, account string) (reply ReleaseReply, err error) {
	if _, self := e.originOf(id); self {
		reply, err = e.releaseHere(ctx, id, account)
	} else {
		reply, err = e.releaseForeign(ctx, id, account)
	}
	if reply.Pending {
		return ReleaseReply{}, errNotEnded
	}
	return reply, err
}

// releaseHere ends a reservation of this node, and waits until the log has that. A repeated release gets
// the answer of the first.
func (e *Enforcer) releaseHere(ctx context.Context, id hold.ID, account string) (reply ReleaseReply, err error) {
	if !e.begun.Load() {
		return reply, errStarting // the log may have a row that the journal lacks
	}
	if err := e.confirmExpiry(ctx, id); err != nil {
		return reply, err
	}
	var over *journal.Reservation
	waits := false
	endedBefore := false
	blocksCalls := false // a row, or a permit, refuses other calls until the log has ended it
	e.table.with(id, func(sh *tableShard, r *reservation, past *ending) {
		blocksCalls = r != nil && (r.sent || len(r.ties) > 0)
		switch {
		case past != nil && covers(account, past.account):
			reply = past.reply()
			endedBefore = true
		case r == nil || !covers(account, r.account):
			reply.Code = CodeReservationUnknown
		case r.event != "": // an event is settling it: nothing is left to release
		case r.over != nil:
			reply, waits = r.over.reply(), r.over.code == ""
		case !r.live(e.now()):
			reply.Code = CodeReservationExpired
		default:
			reply.Released, waits = e.quantities(placed(r.holds)), true
			if len(r.caller.event()) > 0 {
				over = &journal.Reservation{ID: id, Account: r.account, Expires: journal.Over, Holds: placed(r.holds), Logged: r.logged}
			}
			if e.mayGive(e.now()) { // after a crash of the machine, the journal may lack an end that was refunded
				e.rates.restoreEstimates(r.ties)
			}
			e.endSoon(sh, r, &ending{released: reply.Released})
		}
	})
	if over != nil { // so that a restart does not charge it, even if the end has not reached the log
		if err := e.journal.Grow(over); err != nil {
			e.log.Warn("a release could not be journaled", "reservation", id, "error", err)
		}
	}
	// Whoever has ended the reservation, the caller's next call must find its room and its permits (rule R11).
	isExpiring := reply.Code == CodeReservationExpired && blocksCalls
	if endedBefore || isExpiring {
		_ = e.awaitEnd(ctx, id) // it is over in any case
		reply.Pending = e.owesReport(id)
	}
	if !waits {
		return reply, nil
	}
	if err := e.awaitEnd(ctx, id); err != nil {
		return ReleaseReply{}, err
	}
	e.table.with(id, func(_ *tableShard, _ *reservation, past *ending) {
		if past != nil {
			reply = past.reply() // an event may have settled it after all
		}
	})
	reply.Pending = e.owesReport(id)
	return reply, nil
}

// Undo ends a reservation that no caller was told of.
func (e *Enforcer) Undo(id hold.ID) {
	_, _ = e.releaseHere(context.Background(), id, "") // its end goes out until it arrives
}

// endSoon notes that a reservation is over, and how, and has its end sent. The shard is locked.
func (e *Enforcer) endSoon(sh *tableShard, r *reservation, how *ending) {
	if r.over == nil && r.event == "" {
		r.over = how
		sh.expiry.remove(r)
		e.agent.end(e.endOf(r.id, r.account))
	}
}

// endOf returns the end of a reservation.
func (e *Enforcer) endOf(id hold.ID, account string) *returning {
	end := &returning{ends: []hold.ID{id}}
	end.release.Ends = id.String()
	end.release.Account = account
	return end
}

// awaitEnd waits until a reservation that is over has ended, and the slots and the rate limits know.
func (e *Enforcer) awaitEnd(ctx context.Context, id hold.ID) error {
	var ended chan struct{}
	e.table.with(id, func(_ *tableShard, r *reservation, _ *ending) {
		if r != nil && r.ended == nil {
			r.ended = make(chan struct{})
		}
		if r != nil {
			ended = r.ended
		}
	})
	ctx, cancel := context.WithTimeout(ctx, endWait)
	defer cancel()
	if ended != nil {
		if !e.hasLeaderContact() {
			return errNotEnded
		}
		select {
		case <-ended:
		case <-ctx.Done():
			return errNotEnded
		}
	}
	index, _ := e.m.Applied()
	if e.m.WaitApplied(ctx, index) != nil {
		return errNotEnded
	}
	e.rates.awaitReport(ctx, e.reportOf(id))
	return nil
}

// owesReport reports whether a leader that can be reached still lacks what a reservation has handed back to rate limits.
func (e *Enforcer) owesReport(id hold.ID) bool {
	return e.rates.node.Told() < e.reportOf(id) && e.mayReachLeader()
}

// reply returns the answer to a release of a reservation that has ended like this.
func (how *ending) reply() ReleaseReply { return ReleaseReply{Code: how.code, Released: how.released} }

// covers reports whether a token for account (empty: all) covers a thing that belongs to owner.
func covers(account, owner string) bool { return account == "" || account == owner }

// quantities returns the amounts of holds by capability. Every level holds the same amount of a
// capability, so the largest counts.
func (e *Enforcer) quantities(holds []hold.Placed) (out []schema.Quantity) {
	e.m.View(func(v *fsm.View) {
		for _, h := range holds {
			if a := v.AssignmentByNum(h.Budget.Assignment); a != nil {
				out = addQuantity(out, a.Capability, h.Amount)
			}
		}
	})
	return out
}

// addQuantity adds an amount to qs, which stays ascending by capability and keeps the larger amount
// of each.
func addQuantity(qs []schema.Quantity, capability string, amount int64) []schema.Quantity {
	i := 0
	for i < len(qs) && qs[i].Capability < capability {
		i++
	}
	if i < len(qs) && qs[i].Capability == capability {
		qs[i].Amount = max(qs[i].Amount, amount)
		return qs
	}
	qs = append(qs, schema.Quantity{})
	copy(qs[i+1:], qs[i:])
	qs[i] = schema.Quantity{Capability: capability, Amount: amount}
	return qs
}
