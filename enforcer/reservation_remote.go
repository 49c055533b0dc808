package enforcer

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/enforcer/journal"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// This file extends and releases reservations that another node has made. A live origin is asked first: it knows
// reservations on its leases, and what they hold of rate limits. If it does not answer, a row is changed from here.

// extendForeign is Extend for another node's reservation.
func (e *Enforcer) extendForeign(ctx context.Context, id hold.ID, req *ExtendRequest) (reply ExtendReply, err error) {
	req.Reservation = id.String()
	silent := e.askOrigin(ctx, id, forwardWait+e.extendWait(req), MethodExtend, req, &reply)
	if silent == nil {
		return reply, nil
	}
	return untilCurrent(e, req, func() (ExtendReply, error) {
		row, code, err := e.currentRow(ctx, id, req.Account, silent)
		switch {
		case row == nil || code != "":
			return ExtendReply{Code: code}, err
		case row.Caller == "":
			return ExtendReply{}, silent
		}
		return e.extend(ctx, &growth{was: recordOf(id, row), change: row.Change, foreign: true, sent: true, logged: true}, req)
	})
}

// releaseForeign is Release for another node's reservation.
func (e *Enforcer) releaseForeign(ctx context.Context, id hold.ID, account string) (reply ReleaseReply, err error) {
	repeated := false
	e.table.with(id, func(_ *tableShard, _ *reservation, past *ending) {
		if repeated = past != nil && covers(account, past.account); repeated {
			reply = past.reply()
		}
	})
	if repeated {
		return reply, nil
	}
	silent := e.askOrigin(ctx, id, forwardWait, MethodRelease, &ReleaseRequest{Reservation: id.String(), Account: account}, &reply)
	if silent == nil {
		return reply, nil
	}
	row, code, err := e.currentRow(ctx, id, account, silent)
	// An expired row counts until the log has ended it. With an event on expiry it is charged instead, as at its origin.
	awaitsCharge := row != nil && code != "" && len(caller(row.Caller).event()) > 0
	if row == nil || awaitsCharge {
		if code == CodeReservationExpired { // an earlier try may have ended it
			e.awaitStopped(ctx, id.Node)
		}
		return ReleaseReply{Code: code}, err
	}
	end := e.endOf(id, row.Account)
	end.seen = make(chan struct{})
	e.agent.end(end)
	ctx, cancel := context.WithTimeout(ctx, endWait)
	defer cancel()
	select {
	case <-end.seen:
	case <-ctx.Done():
		return ReleaseReply{}, errNotEnded
	}
	if index, _ := e.m.Applied(); e.m.WaitApplied(ctx, index) != nil { // so that the slots show it
		return ReleaseReply{}, errNotEnded
	}
	e.awaitStopped(ctx, id.Node)
	// The log's marker would not answer a repeat by a token for all accounts, because it is filed by account.
	how := ending{account: row.Account, code: code}
	if code == "" {
		how.released = e.quantities(recordOf(id, row).Holds)
	}
	e.table.with(id, func(sh *tableShard, _ *reservation, _ *ending) { sh.remember(id, how) })
	return how.reply(), nil
}

// askOrigin forwards a request to the node that made a reservation, unless that is down and the log has the row.
// Errors: ErrUnavailable.
func (e *Enforcer) askOrigin(ctx context.Context, id hold.ID, wait time.Duration, method Method, req, reply any) error {
	err := ErrUnreachable
	if slices.Contains(e.roster.Load().Live, id.Node) || e.onlyOriginKnows(id) {
		ctx, cancel := context.WithTimeout(ctx, wait)
		defer cancel()
		if err = e.peers.Call(ctx, id.Node, method, req, reply); err == nil {
			return nil
		}
	}
	return fmt.Errorf("%w: ask the node that made the reservation: %w", ErrUnavailable, err)
}

// currentRow returns the row of a reservation whose origin is silent, as of now. If there is none, or it has expired,
// it returns the code for the caller, or silent if only the origin could tell.
func (e *Enforcer) currentRow(ctx context.Context, id hold.ID, account string, silent error) (row *schema.Reservation, code string, err error) {
	now := time.Now()
	if e.Ready() != nil || e.awaitLog(ctx, now, now.Add(endWait)) != nil {
		if !e.hasLeaderContact() && e.row(id) != nil { // the next leader can change it
			return nil, "", errLeaderless
		}
		return nil, "", silent
	}
	switch row = e.row(id); {
	case row == nil && e.isRemoved(id.Node):
		return nil, CodeReservationExpired, nil
	case row == nil:
		if ended, _ := e.m.ReservationEnded(account, id.String()); ended { // if the read fails, nobody can tell
			return nil, CodeReservationExpired, nil
		}
		return nil, "", silent
	case !covers(account, row.Account):
		return nil, CodeReservationUnknown, nil
	case row.Lapsed || row.Expires <= e.now():
		return row, CodeReservationExpired, nil
	}
	return row, "", nil
}

// isRemoved reports whether a node's membership has ended.
func (e *Enforcer) isRemoved(node lease.NodeNum) (removed bool) {
	e.m.View(func(v *fsm.View) {
		n := v.Node(node)
		removed = n != nil && n.RemovedAt != 0
	})
	return removed
}

// recordOf returns a row as the journal would have it.
func recordOf(id hold.ID, row *schema.Reservation) journal.Reservation {
	rec := journal.Reservation{ID: id, Account: row.Account, Expires: row.Expires, Step: row.Step, Caller: []byte(row.Caller), Logged: true}
	for _, h := range row.Holds {
		rec.Holds = append(rec.Holds, hold.Placed{Budget: h.Budget, Amount: h.Amount})
	}
	return rec
}
