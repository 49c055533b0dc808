package simulation

import (
	"fmt"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Faults must leave no mark. Busy budgets would hide one, because calls ask for leases. So some customers, with each kind of
// budget, make no call until everything has healed. Then, without a command:
//
//   - nothing of their budgets is in doubt, and no lease is more than a slice;
//   - each node decides their first checks alone;
//   - each budget can be reserved to its last unit, and no further.

const (
	idleAccount = "idle"
	idleLimit   = 1_000
	idleSlice   = idleLimit / (2 * schema.DefaultShares)
	// healWait covers the freeing of a removed node's leases, and a top-up after it.
	healWait = 2 * time.Minute
)

var idleCustomers = []string{"lifetime", "monthly", "turned", "prepaid", "renewed"}

// idleTree returns the commands that make the idle customers.
func idleTree() []fsm.Body {
	// A month that begins during the chaos has slices that no entry has stored.
	anchor := time.Now().Add(3 * time.Second).Truncate(time.Second)
	soon := schema.Cadence{Every: schema.EveryMonth, Timezone: "UTC", Anchored: true, Anchor: anchor.UnixMilli()}
	turned := assignment("turned", idleLimit, schema.EveryMonth, schema.Hard)
	turned.Assignment.Cadence = soon
	entities := fsm.PutEntities{Account: idleAccount}
	for _, id := range idleCustomers {
		entities.Items = append(entities.Items, schema.Entity{ID: id, Type: "user"})
	}
	return []fsm.Body{
		fsm.PutAccount{ID: idleAccount},
		entities,
		fsm.PutAssignments{Account: idleAccount, Items: []fsm.AssignmentPut{
			assignment("lifetime", idleLimit, schema.EveryNever, schema.Hard),
			assignment("monthly", idleLimit, schema.EveryMonth, schema.Hard),
			turned,
			assignment("prepaid", 0, schema.EveryNever, schema.Hard),
			assignment("renewed", 0, schema.EveryNever, schema.Hard),
		}},
		fsm.GrantCredits{Account: idleAccount, Assignment: "asg_prepaid", Terms: credit.CreditTerms{ID: "pack", Amount: idleLimit}},
		fsm.GrantCredits{Account: idleAccount, Assignment: "asg_renewed", Terms: credit.CreditTerms{ID: "plan", Amount: idleLimit, Renews: &soon}},
	}
}

// judgeHealed judges the idle customers.
func (w *World) judgeHealed(d *dice) {
	for _, customer := range idleCustomers {
		if !w.within(healWait, "exactly the live nodes have a slice of the idle customer "+customer, func() bool { return w.hasSlices(customer) }) {
			return
		}
		for _, p := range w.up() {
			local := &p.enforcer.Load().Stats().Local
			before := local.Load()
			if code := p.checkIdle(customer, idleSlice, ""); code != "ok" || local.Load() == before {
				w.oracle.fail("NOT HEALED: %s does not allow the first check of %s alone: %q\n%s", p.h.name, customer, code, w.describe())
				return
			}
		}
	}
	for _, customer := range idleCustomers {
		p := w.anyone(d)
		all := p.checkIdle(customer, idleLimit, `,"reserve_ttl_ms":60000`)
		if more := p.checkIdle(customer, 1, ""); all != "ok" || more != "budget_exhausted" {
			w.oracle.fail("NOT HEALED: %s answers %q to the whole budget of %s, and %q to one more\n%s", p.h.name, all, customer, more, w.describe())
			return
		}
	}
}

// hasSlices reports whether every node could grant a slice of an idle customer's budget, and nothing else is leased.
func (w *World) hasSlices(customer string) bool {
	nodes := w.up()
	for _, p := range nodes {
		var b lease.Budget
		p.machine.View(func(v *fsm.View) {
			a := v.Assignments(idleAccount, customer)[0]
			start, _ := period.Newest().Period(a.Cadence, p.h.wall(time.Now()))
			b = v.Budget(a, start)
		})
		if p.enforcer.Load().Grantable(b.Key) != idleSlice || b.LeaseSum() != idleSlice*int64(len(nodes)) {
			return false
		}
	}
	return true
}

// checkIdle returns the code of a check's decision, or of its problem. more are further fields.
func (p *process) checkIdle(customer string, amount int64, more string) string {
	body := fmt.Sprintf(`{"account":%q,"entities":[%q],"usage":{"requests":%d},"wait_ms":5000%s}`, idleAccount, customer, amount, more)
	answer := p.post("/v1/check", rootToken, body)
	var d decision
	_ = answer.into(&d) // without a code, the caller fails
	return d.Code
}
