package enforcer

import (
	"fmt"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// largePlan returns a policy with as many budgets as one can have, and a limit of requests.
func largePlan(limit int64) fsm.Body {
	p := access.Policy{Account: simAccount, ID: "pro"}
	for i := range int32(access.MaxBudgets) {
		cadence := schema.Cadence{Every: schema.EveryDay, Count: 100 + i, Timezone: "UTC"}
		p.Budgets = append(p.Budgets, schema.Assignment{
			Capability: schema.CapRequests, Limit: limit, Cadence: cadence, Enforcement: schema.Hard, Mode: schema.Cap,
		})
	}
	return access.Body(access.PutPolicy{Policy: p})
}

// Nothing tidies here, so only calls bring alice up to date.
func TestAPlanOfVeryManyEntitiesAppliesToTheNextCall(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 1)
		defer s.close()
		ids := []string{"alice"}
		var users []schema.Entity
		for i := range access.MaxSpread / access.MaxBudgets {
			users, ids = append(users, schema.Entity{ID: fmt.Sprint("c", i), Type: "user"}), append(ids, fmt.Sprint("c", i))
		}
		s.commit(fsm.PutEntities{Account: simAccount, Items: users})
		s.commit(largePlan(0))
		n := s.node(2)
		for i, step := range []struct {
			write fsm.Body
			lags  bool // the node's slots take alice's new limit over late
			want  bool
		}{
			{fsm.Tick{}, false, true},
			{access.Body(access.BindPolicy{Account: simAccount, ID: "pro", Entities: ids}), false, false},
			{largePlan(1000), false, true},
			{largePlan(0), true, false},
		} {
			s.commit(step.write)
			s.settle()
			if step.lags {
				n.set(&n.slow, true)
				s.commit(fsm.ApplyDefaults{Account: simAccount, Spenders: []schema.Spender{{Entity: "alice"}}})
				time.Sleep(100 * time.Millisecond)
				n.set(&n.slow, false)
			}
			if d, err := n.check(1, 0); err != nil || d.Allowed != step.want {
				t.Fatalf("step %d: %+v, %v", i, d, err)
			}
		}
	})
}
