package fsm

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// Standing is where an entity stands with one capability. The root entity stands for its account.
type Standing struct {
	Account string
	Entity  Entity
	Zone    period.Zone // of the account
	Row     *TreeRow    // its own budget that runs out first; nil: it has no limit
	Spend   int64       // in the present month, with all below it; see Machine.AddSpend
}

// Gauge returns how much of how much a budget has used. The difference is its balance. The limit and the usage of a
// budget with credits are sums over its whole life, so it is measured against the grants that are live or will renew.
// Usage must have been drawn: see WithCreditsAt.
func (r *TreeRow) Gauge() (used, of int64) {
	b := &r.Budget
	if b.Credits == nil {
		return b.Used, b.Limit
	}
	for i := range b.Credits.Grants {
		of = saturate.Add(of, b.Credits.Grants[i].Amount)
	}
	remaining, overdraft := b.CreditBalance()
	return saturate.Add(of-remaining, overdraft), of
}

// AccountIDs returns the ids of the accounts that keep selects, ascending. keep runs with the state locked.
func (m *Machine) AccountIDs(keep func(*Account) bool) (ids []string) {
	m.View(func(v *View) {
		for id, tn := range v.s.accounts {
			if !tn.purging && keep(&tn.Account) {
				ids = append(ids, id)
			}
		}
	})
	slices.Sort(ids)
	return ids
}

// EntityIDs returns the ids that keep selects among the next rowsPerLock entities after an id, ascending and without
// archived ones. next is empty at the end.
func (v *View) EntityIDs(account, after string, keep func(*Entity) bool) (ids []string, next string) {
	tn := v.s.accounts[account]
	if tn == nil {
		return nil, ""
	}
	visits := 0
	for m := range tn.order.from(after + "\x00") {
		if !m.Archived && keep(&m.Entity) {
			ids = append(ids, m.ID)
		}
		if visits++; visits == rowsPerLock {
			return ids, m.ID
		}
	}
	return ids, ""
}

// Standing returns an entity's standing at a time, without Spend. ok is false if the entity does not exist. A budget with
// a scope or with models does not count, because it says nothing of the entity's other calls.
func (v *View) Standing(account, entity, capability string, now int64) (s Standing, ok bool) {
	tn := v.s.liveAccount(account)
	if tn == nil || tn.entities[entity] == nil {
		return s, false
	}
	m := tn.entities[entity]
	s = Standing{Account: account, Entity: m.Entity, Zone: v.Zone(account)}
	for r := range m.records() {
		if t := r.terms; t.Capability != capability || t.Unlimited || len(t.Scope) > 0 || len(t.Models) > 0 {
			continue
		}
		row := v.row(r, 0, now)
		if row.Budget = row.Budget.WithCreditsAt(v.ZoneRules(), now); s.Row == nil || runsOutBefore(&row, s.Row) {
			s.Row = &row
		}
	}
	return s, true
}

// runsOutBefore reports whether a stops calls before b. A soft limit stops none.
func runsOutBefore(a, b *TreeRow) bool {
	if a.Assignment.Enforcement != b.Assignment.Enforcement {
		return a.Assignment.Enforcement == Hard
	}
	return saturate.Sub(a.Budget.Limit, a.Budget.Used) < saturate.Sub(b.Budget.Limit, b.Budget.Used)
}

// AddSpend sets the Spend of standings from the ledger's monthly sums. It is fastest if they ascend by id.
func (m *Machine) AddSpend(standings []Standing, capability string, now int64) error {
	return m.readRows(func(r *rowReader) error {
		for rest := standings; len(rest) > 0; {
			n := 1
			for n < len(rest) && rest[n].Account == rest[0].Account && rest[n].Entity.ID > rest[n-1].Entity.ID {
				n++
			}
			if err := r.addSpend(rest[:n], capability, now); err != nil {
				return err
			}
			rest = rest[n:]
		}
		return nil
	})
}

// addSpend is AddSpend for ascending entities of one account.
func (r *rowReader) addSpend(standings []Standing, capability string, now int64) (err error) {
	start, _ := BucketMonth.Period(standings[0].Zone, now)
	key := func(start int64, entity string) []byte {
		return appendRollupRow(rollupPrefix(nil, standings[0].Account, 'm', dimEntity), start, entity, "")
	}
	it, err := r.iterate(key(start, ""), key(start+1, ""))
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, it.close()) }()
	for i := range standings {
		var sum rollup
		models := key(start, standings[i].Entity.ID) // the entity has one row for each model
		for more := it.seek(models); more && bytes.HasPrefix(it.key, models); more = it.next() {
			if err := sum.mergeStored(it.value); err != nil {
				return err
			}
		}
		at := sum.place(capability)
		amount, fits := sum.sums[at].amount()
		if !fits {
			amount = math.MaxInt64
		}
		standings[i].Spend = amount
	}
	return nil
}
