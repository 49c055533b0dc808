package enforcer

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/bursar-dev/bursar/enforcer/room"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// maxHoldsBudgets bounds the budgets of one HoldsRequest.
const maxHoldsBudgets = 10_000

// Reserved returns what this node has set aside of a budget: for reservations on its lease, and for
// accepted events that are not settled yet.
func (e *Enforcer) Reserved(b lease.BudgetKey) int64 {
	s := e.book.find(b)
	if s == nil {
		return 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.gone {
		return 0
	}
	return s.Reserved()
}

// ClusterReserved returns what rows hold of the budgets, and what every live node has set aside. If some nodes do not
// answer, it returns what the others say, together with the error.
func (e *Enforcer) ClusterReserved(ctx context.Context, budgets []lease.BudgetKey) (reserved []int64, err error) {
	reserved = make([]int64, len(budgets))
	for i, b := range budgets {
		e.m.View(func(v *fsm.View) { reserved[i] = v.Held(b) })
		reserved[i] = saturate.Add(reserved[i], e.Reserved(b))
	}
	var (
		mu   sync.Mutex
		asks sync.WaitGroup
	)
	for _, node := range e.roster.Load().Live {
		if node == e.c.Node {
			continue
		}
		asks.Go(func() {
			holds, failed := e.holdsOf(ctx, node, budgets)
			mu.Lock()
			defer mu.Unlock()
			if failed != nil {
				err = errors.Join(err, failed)
				return
			}
			for i, h := range holds {
				reserved[i] = saturate.Add(reserved[i], h)
			}
		})
	}
	asks.Wait()
	return reserved, err
}

// holdsOf asks one node, maxHoldsBudgets at a time.
func (e *Enforcer) holdsOf(ctx context.Context, node lease.NodeNum, budgets []lease.BudgetKey) (holds []int64, err error) {
	for len(budgets) > 0 {
		n := min(len(budgets), maxHoldsBudgets)
		var reply HoldsReply
		if err := e.peers.Call(ctx, node, MethodHolds, &HoldsRequest{Budgets: budgets[:n]}, &reply); err != nil {
			return nil, fmt.Errorf("node %d: %w", node, err)
		}
		if len(reply.Reserved) != n {
			return nil, fmt.Errorf("node %d answers %d budgets of %d", node, len(reply.Reserved), n)
		}
		holds, budgets = append(holds, reply.Reserved...), budgets[n:]
	}
	return holds, nil
}

func (e *Enforcer) handleHolds(ctx context.Context, req *HoldsRequest) (*HoldsReply, error) {
	if len(req.Budgets) > maxHoldsBudgets {
		return nil, fmt.Errorf("%d budgets are more than %d", len(req.Budgets), maxHoldsBudgets)
	}
	if err := e.m.WaitApplied(ctx, req.Index); err != nil {
		return nil, err
	}
	reply := &HoldsReply{Reserved: make([]int64, len(req.Budgets))}
	for i, b := range req.Budgets {
		reply.Reserved[i] = e.Reserved(b)
	}
	return reply, nil
}

// Grantable returns how much of a hard budget this node would reserve now without a message to
// anybody. A node that is not ready grants nothing. It changes nothing and makes no slot, so a
// simulation can ask after every step.
func (e *Enforcer) Grantable(key lease.BudgetKey) (avail int64) {
	if e.Ready() != nil || e.leaving.Load() {
		return 0
	}
	if s := e.book.find(key); s != nil {
		return max(0, s.Avail())
	}
	e.m.View(func(v *fsm.View) {
		a := v.AssignmentByNum(key.Assignment)
		if a == nil {
			return
		}
		// The slot that the first call would make.
		var r room.Room
		r.Open(e.c.Node, v.Budget(a, key.Start), v.Index(), &e.roster.Load().Roster)
		avail = r.Avail()
	})
	return max(0, avail)
}
