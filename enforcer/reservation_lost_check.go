package enforcer

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/enforcer/checkid"
	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The hazard: the response to a check is lost. Nobody knows its reservation, which keeps its amount from the retry.
//
// So a check may have an id, and its caller releases that id before it retries under a new one. The caller need not
// know which node has decided, so all are asked. A node that is asked first refuses the check when it arrives.
// Nothing is released but by the caller's word, so no call that is made loses its reservation.

const (
	// releaseCheckWait is how long a release waits for other nodes. The caller's retry waits that long if one hangs.
	releaseCheckWait = forwardWait / 2
	// A node that has not answered is asked again for a while, in the background.
	releaseCheckEvery = time.Second
	releaseCheckFor   = 5 * time.Minute
	maxReleaseRetries = 1_024 // under way
)

// lostChecks is what a node knows of checks with ids.
type lostChecks struct {
	ids      checkid.Table
	retrying atomic.Int64
}

// ReleaseCheckRequest has a node release what it has reserved for a check.
type ReleaseCheckRequest struct {
	Key     checkid.Key `msgpack:"k"`
	Account string      `msgpack:"a"` // the account that the caller's token covers; empty: all
}

// ReleaseCheckReply answers ReleaseCheckRequest.
type ReleaseCheckReply struct {
	Found    bool              `msgpack:"f,omitempty"` // the node has made a reservation for the check
	Pending  bool              `msgpack:"p,omitempty"` // an amount may still be held, and the nodes go on releasing it
	Released []schema.Quantity `msgpack:"r,omitempty"` // the most of each capability that one reservation held
}

// CheckReleased reports whether the caller has released a check, which is then not to be decided.
func (e *Enforcer) CheckReleased(k checkid.Key) bool { return e.lost.ids.Released(k) }

// RememberCheck notes the reservation of a decision under its check's id. If the check has been released meanwhile, it
// ends the reservation and returns false.
func (e *Enforcer) RememberCheck(k checkid.Key, d *Decision) bool {
	id, reserved := hold.ParseID(d.Reservation[:d.ReservationN])
	if reserved && !e.lost.ids.Add(k, id, e.hasReservation) {
		e.Undo(id)
		return false
	}
	return true
}

func (e *Enforcer) hasReservation(id hold.ID) (has bool) {
	e.table.with(id, func(_ *tableShard, r *reservation, _ *ending) { has = r != nil })
	return has
}

// ReleaseCheck frees what a check has reserved on any node.
func (e *Enforcer) ReleaseCheck(ctx context.Context, req *ReleaseCheckRequest) ReleaseCheckReply {
	roster := e.roster.Load()
	others := slices.DeleteFunc(slices.Concat(roster.Live, roster.Dead), func(n lease.NodeNum) bool { return n == e.c.Node })
	replies := make(chan ReleaseCheckReply, len(others))
	found := new(atomic.Bool)
	for _, node := range others {
		go e.releaseCheckAt(node, req, found, replies)
	}
	late := time.NewTimer(releaseCheckWait)
	defer late.Stop()
	reply := e.releaseCheckHere(ctx, req)
	for n := 0; n < len(others) && !reply.Found; n++ {
		select {
		case other := <-replies:
			other.Pending = other.Pending || reply.Pending && !other.Found
			reply = other
		case <-late.C:
			return ReleaseCheckReply{Pending: true}
		}
	}
	if reply.Found {
		found.Store(true)
	}
	return reply
}

// releaseCheckAt asks another node until it answers, or until the check has been found elsewhere. It sends the result of
// the first try to first.
func (e *Enforcer) releaseCheckAt(node lease.NodeNum, req *ReleaseCheckRequest, found *atomic.Bool, first chan<- ReleaseCheckReply) {
	ask := func() (reply ReleaseCheckReply, answered bool) {
		ctx, cancel := context.WithTimeout(context.Background(), forwardWait)
		defer cancel()
		if e.peers.Call(ctx, node, MethodReleaseCheck, req, &reply) != nil {
			return ReleaseCheckReply{Pending: true}, false
		}
		if reply.Found {
			found.Store(true)
		}
		return reply, true
	}
	reply, answered := ask()
	if first <- reply; answered {
		return
	}
	defer e.lost.retrying.Add(-1)
	if e.lost.retrying.Add(1) > maxReleaseRetries {
		return
	}
	for until := time.Now().Add(releaseCheckFor); !answered && !found.Load() && time.Now().Before(until); {
		select {
		case <-e.stopping:
			return
		case <-time.After(releaseCheckEvery):
			_, answered = ask()
		}
	}
}

func (e *Enforcer) releaseCheckHere(ctx context.Context, req *ReleaseCheckRequest) (reply ReleaseCheckReply) {
	for _, id := range e.lost.ids.Release(req.Key) {
		one, err := e.releaseHere(ctx, id, req.Account)
		reply.Found = true
		reply.Pending = reply.Pending || one.Pending || err != nil
		for _, q := range one.Released {
			reply.Released = addQuantity(reply.Released, q.Capability, q.Amount)
		}
	}
	return reply
}
