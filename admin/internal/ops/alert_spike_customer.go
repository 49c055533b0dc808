package ops

import (
	"cmp"
	"context"
	"maps"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// A small customer's spike may cost less than a large one's usual day. So every customer that could have a spike is
// checked, by one query of their history. A new one is compared with the others among them.

// spikingCustomers returns up to spikeChecked customers that have a spike and no alert yet, the largest last.
func (d *spendDays) spikingCustomers(ctx context.Context, raised map[string]bool) (found []spender, err error) {
	all, err := d.busyCustomers(ctx)
	if err != nil {
		return nil, err
	}
	var newcomer spender // the new one that has spent most
	usual := map[string]int64{}
	for _, sp := range all {
		if sp.isNew() {
			newcomer = sp
			continue
		}
		usual[sp.alert.Target] = sp.usual
		if sp.isSpike() && !raised[sp.alert.Target] {
			found = append(found, sp)
		}
	}
	average, others := meanOfPositive(usual)
	newcomer.byAverage = average > newcomer.usual
	newcomer.usual = max(newcomer.usual, average)
	if others > 0 && newcomer.isSpike() && !raised[newcomer.alert.Target] {
		found = append(found, newcomer)
	}
	return found[max(0, len(found)-spikeChecked):], nil
}

// busyCustomers returns the customers that have spent at least spikeLeast today, the highest last.
func (d *spendDays) busyCustomers(ctx context.Context) (all []spender, err error) {
	q := ledger.UsageQuery{GroupBy: []schema.Dimension{ledger.ByEntity}}
	today, err := dollarsBy(ctx, d.source, d.today, q, func(r *ledger.UsageRow) string { return r.Entity })
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(today, func(_ string, spent int64) bool { return spent < spikeLeast })
	for _, id := range sorting.Keys(today) {
		d.m.View(func(v *fsm.View) {
			if customer := v.CustomerOf(d.account.ID, id); customer != nil && customer.ID == id {
				q.Only = append(q.Only, id)
				all = append(all, spender{
					name:  cmp.Or(customer.Name, id),
					query: ledger.UsageQuery{Entity: id},
					alert: schema.Alert{Event: schema.EventSpike, Account: d.account.ID, Entity: id, Target: id},
				})
			}
		})
	}
	if len(all) == 0 {
		return nil, nil
	}
	history := map[string]map[int64]int64{}
	for _, id := range q.Only {
		history[id] = map[int64]int64{}
	}
	q.Limit = ledger.MaxPage
	err = d.source.Each(ctx, d.history, q, func(r *ledger.UsageRow) error {
		history[r.Entity][r.Bucket] += fsm.CostOfCalls(r.Usage)
		return nil
	})
	for i := range all {
		sp := &all[i]
		sp.today = today[sp.alert.Target]
		sp.usual, sp.days = meanOfPositive(history[sp.alert.Target])
	}
	sorting.StablyBy(all, func(a, b spender) int { return cmp.Compare(a.today, b.today) })
	return all, err
}
