package enforcer

import (
	"fmt"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// An idle node learns of every spend of another node, and gives back a lease that has become too large a part of the rest.
func TestAnIdleNodeFollowsTheSpendsOfAnother(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 71)
		defer s.close()
		key := lease.BudgetKey{Assignment: s.assign("team", 1000, schema.EveryNever)}
		idle := s.node(2).now().slot(key)
		send := func(part schema.Part) {
			s.commit(fsm.Reconcile{Parts: []schema.Part{part}})
			s.settle()
		}
		// Node 1 has no slot, so it keeps this lease, and only spends change the budget from here on.
		send(schema.Part{Node: 1, Boot: s.node(1).now().boot.Load(), Asks: []schema.Ask{{Budget: key, NeedMin: 700, NeedSum: 700}}})
		atFirst := idle.Avail()
		const amount = 4
		for spent := int64(amount); spent <= 700; spent += amount {
			send(schema.Part{Node: 1, Events: []schema.Event{{
				Account: simAccount, ID: fmt.Sprint("e", spent), At: time.Now().UnixMilli(), Node: 1,
				Charges: []lease.Charge{{Budget: key, Amount: amount, Drawn: amount, On: 1}},
			}}})
			if _, _, used := idle.Shown(); used != spent || idle.Remaining() != 1000-spent {
				t.Fatalf("after %d were spent, node 2 shows %d used and %d remaining", spent, used, idle.Remaining())
			}
		}
		if idle.Avail() >= atFirst {
			t.Errorf("node 2 keeps %d of the last 300, as it did of 1000\n%s", idle.Avail(), s.state(key.Assignment))
		}
	})
}
