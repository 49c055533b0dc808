package ops

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// A small customer's spike may cost less than a large one's usual day. So every customer that could have a spike is
// checked, by one query of their history. A new one is compared with the others among them.
//
// A vendor may send credits or features without any cost. So a customer is checked in dollars, and then in its credits.

// spikeShareOfGrants stands for spikeLeast in credits that have no rate per dollar: a tenth of the live grants.
const spikeShareOfGrants = 10

// spikingCustomers returns up to spikeChecked customers for each metric that have a spike and no alert yet, the largest
// last.
func (d *spendDays) spikingCustomers(ctx context.Context, raised map[string]bool) (found []spender, err error) {
	byMetric, err := d.busyCustomers(ctx)
	if err != nil {
		return nil, err
	}
	raised = maps.Clone(raised)
	for _, metric := range sorting.Keys(byMetric) {
		for _, sp := range spikingAmong(byMetric[metric], raised) {
			raised[sp.alert.Target] = true
			found = append(found, sp)
		}
	}
	return found, nil
}

// spikingAmong is spikingCustomers for the busy customers of one metric.
func spikingAmong(all []*spender, raised map[string]bool) (found []spender) {
	sorting.StablyBy(all, func(a, b *spender) int { return cmp.Compare(a.today, b.today) })
	var newcomer spender // the new one that has spent most
	usual := map[string]int64{}
	for _, sp := range all {
		if sp.isNew() {
			newcomer = *sp
			continue
		}
		usual[sp.alert.Target] = sp.usual
		if sp.isSpike() && !raised[sp.alert.Target] {
			found = append(found, *sp)
		}
	}
	average, others := meanOfPositive(usual)
	newcomer.byAverage = average > newcomer.usual
	newcomer.usual = max(newcomer.usual, average)
	if others > 0 && newcomer.isSpike() && !raised[newcomer.alert.Target] {
		found = append(found, newcomer)
	}
	return found[max(0, len(found)-spikeChecked):]
}

// busyCustomers returns the customers that have spent enough today for a spike, by the metric of their credits. Dollars
// have the key "", which sorts first.
func (d *spendDays) busyCustomers(ctx context.Context) (map[string][]*spender, error) {
	q := ledger.UsageQuery{GroupBy: []schema.Dimension{ledger.ByEntity}, Limit: ledger.MaxPage}
	today := map[string][]schema.Quantity{}
	err := d.source.Each(ctx, d.today, q, func(r *ledger.UsageRow) error {
		today[r.Entity] = slices.Clone(r.Usage)
		return nil
	})
	if err != nil {
		return nil, err
	}
	byCustomer := map[string][]*spender{}
	history := map[*spender]map[int64]int64{}
	for _, id := range sorting.Keys(today) {
		d.m.View(func(v *fsm.View) {
			for _, sp := range d.busyIn(v, id, today[id]) {
				byCustomer[id] = append(byCustomer[id], sp)
				history[sp] = map[int64]int64{}
			}
		})
	}
	q.Only = sorting.Keys(byCustomer)
	if len(q.Only) == 0 {
		return nil, nil
	}
	err = d.source.Each(ctx, d.history, q, func(r *ledger.UsageRow) error {
		for _, sp := range byCustomer[r.Entity] {
			history[sp][r.Bucket] += spentIn(sp.credits, r.Usage)
		}
		return nil
	})
	byMetric := map[string][]*spender{}
	for _, id := range q.Only {
		for _, sp := range byCustomer[id] {
			sp.usual, sp.days = meanOfPositive(history[sp])
			metric := cmp.Or(sp.credits, new(schema.Capability)).ID
			byMetric[metric] = append(byMetric[metric], sp)
		}
	}
	return byMetric, err
}

// spentIn returns the amount of some credits in a usage, or for nil the cost of its calls.
func spentIn(credits *schema.Capability, usage []schema.Quantity) int64 {
	if credits == nil {
		return fsm.CostOfCalls(usage)
	}
	return schema.AmountOf(usage, credits.ID)
}

// busyIn returns a customer once for each metric in which today's usage is enough for a spike. Another entity has none.
func (d *spendDays) busyIn(v *fsm.View, id string, usage []schema.Quantity) (all []*spender) {
	customer := v.CustomerOf(d.account.ID, id)
	if customer == nil || customer.ID != id {
		return nil
	}
	add := func(credits *schema.Capability, least int64) {
		if today := spentIn(credits, usage); least > 0 && today >= least {
			all = append(all, &spender{
				name:     cmp.Or(customer.Name, id),
				query:    ledger.UsageQuery{Entity: id},
				alert:    schema.Alert{Event: schema.EventSpike, Account: d.account.ID, Entity: id, Target: id},
				spending: spending{today: today, least: least},
				credits:  credits,
			})
		}
	}
	add(nil, spikeLeast)
	if v.Old(replay.SpikesAreInDollars) { // an older node would word credits as dollars
		return all
	}
	for _, used := range usage {
		if c := v.Capability(used.Capability); c != nil && c.ID != schema.CapUSD {
			add(c, leastCredits(v, customer, c))
		}
	}
	return all
}

// leastCredits returns what spikeLeast is in a metric, for a customer. It returns 0 if the metric is not one of credits.
func leastCredits(v *fsm.View, customer *schema.Entity, c *schema.Capability) int64 {
	if c.FromCost != nil {
		return c.FromCost.Rate.Of(spikeLeast, c.Decimals)
	}
	for _, a := range v.BudgetsOf(customer.Account, schema.Spender{Entity: customer.ID}) {
		if a.Capability != c.ID || a.Cadence.Every != schema.EveryNever {
			continue
		}
		if credits := v.Budget(a, 0).Credits; credits != nil {
			return max(1, credits.LiveAmount()/spikeShareOfGrants)
		}
	}
	if c.IsComputed() { // by the prices of features
		return c.SliceSize()
	}
	return 0
}

// hidesCreditsOfSpike reports whether an alert is a spike in a metric that the caller may not see.
func hidesCreditsOfSpike(screen *api.Screen, a *schema.Alert) bool {
	var x client.Spike
	return a.Event == schema.EventSpike && json.Unmarshal(a.Details, &x) == nil && x.Capability != "" && screen.Hides(x.Capability)
}
