package ops

import (
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/admin/insight"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/ledger"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	fsmledger "github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/notice"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/pause"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// A spike is a day on which a member, a shared key, a customer or the whole account has spent far more than usual. The usual
// spend is the mean of those of the 14 days before that had any, so that weekends do not make Mondays look odd.
// A new member or key has no usual spend, and is compared with the account's average spender. On the day of a rollout
// that would flag everybody, so only the new one that has spent most is checked.
const (
	spikeEvery   = 5 * time.Minute
	spikeHistory = 14 // days
	spikeDays    = 3  // with spend, that the history must have
	spikeFactor  = 3
	spikeLeast   = 10_000_000_000 // above the usual spend: $10
	spikeChecked = 20             // of today's highest members, and of its highest keys
)

// Spikes raises the alert spend.spike, once a day for each spender. It reads sums, and takes no part in any decision.
type Spikes struct {
	Machine *fsm.Machine
	Log     *slog.Logger
}

// Run implements cluster.Config.Duties.
func (s Spikes) Run(ctx context.Context, propose func(context.Context, fsm.Body) error) {
	for pause.ForTick(ctx, spikeEvery) {
		if err := s.CheckAccounts(ctx, time.Now().UnixMilli(), propose); err != nil && ctx.Err() == nil {
			s.Log.Warn("spend could not be checked for spikes", "error", err)
		}
	}
}

// CheckAccounts checks every account once, and returns the last error.
func (s Spikes) CheckAccounts(ctx context.Context, at int64, propose func(context.Context, fsm.Body) error) (last error) {
	for after, more := "", true; more; more = after != "" {
		accounts, next, err := s.Machine.ListAccounts(after, fsmledger.MaxPage)
		if err != nil {
			return err
		}
		for i := range accounts {
			alerts, err := s.find(ctx, &accounts[i], at)
			for _, a := range alerts {
				err = cmp.Or(propose(ctx, notice.Body(notice.Command{Report: &notice.Report{Alert: a}})), err)
			}
			last = cmp.Or(err, last)
		}
		after = next
	}
	return last
}

// spendDays reads an account's dollars, of today and of the days before.
type spendDays struct {
	source         ledger.UsageSource
	today, history []ledger.UsageSpan
	m              *fsm.Machine
	account        *schema.Account
}

// dollarsBy returns what calls have cost on some days, by what key makes of each row.
func dollarsBy[K comparable](
	ctx context.Context, source ledger.UsageSource, spans []ledger.UsageSpan, q fsmledger.UsageQuery, key func(*fsmledger.UsageRow) K,
) (map[K]int64, error) {
	all := map[K]int64{}
	q.Limit = fsmledger.MaxPage
	return all, source.Each(ctx, spans, q, func(row *fsmledger.UsageRow) error {
		all[key(row)] += fsm.CostOfCalls(row.Usage)
		return nil
	})
}

// highest returns today's groups that could be spikes, the highest first.
func (d *spendDays) highest(ctx context.Context, q fsmledger.UsageQuery, by schema.Dimension, least int64) ([]string, error) {
	q.GroupBy = []schema.Dimension{by}
	spent, err := dollarsBy(ctx, d.source, d.today, q, func(r *fsmledger.UsageRow) string { return cmp.Or(r.Member, r.Key, r.Model) })
	maps.DeleteFunc(spent, func(id string, n int64) bool { return id == "" || n < least })
	ids := sorting.CollectBy(maps.Keys(spent), func(a, b string) int { return cmp.Or(cmp.Compare(spent[b], spent[a]), cmp.Compare(a, b)) })
	return ids[:min(len(ids), spikeChecked)], err
}

// spending is what somebody has spent.
type spending struct {
	today int64
	usual int64 // the mean of days
	days  int   // of the history, that had spend
	least int64 // above usual, that makes a spike
}

// spendingOf returns the spending that a query selects.
func (d *spendDays) spendingOf(ctx context.Context, q fsmledger.UsageQuery) (spending, error) {
	days, err := dollarsBy(ctx, d.source, slices.Concat(d.history, d.today), q, func(r *fsmledger.UsageRow) int64 { return r.Bucket })
	x := spending{today: days[d.today[0].From], least: spikeLeast}
	delete(days, d.today[0].From)
	x.usual, x.days = meanOfPositive(days)
	return x, err
}

// averageSpender returns what a member or a shared key has spent on a day of the history on which it spent anything.
func (d *spendDays) averageSpender(ctx context.Context) (int64, error) {
	type spenderDay struct {
		member, key string
		day         int64
	}
	days := map[spenderDay]int64{}
	for _, by := range []schema.Dimension{fsmledger.ByMember, fsmledger.ByKey} {
		q := fsmledger.UsageQuery{GroupBy: []schema.Dimension{by}}
		spent, err := dollarsBy(ctx, d.source, d.history, q, func(r *fsmledger.UsageRow) spenderDay { return spenderDay{r.Member, r.Key, r.Bucket} })
		if err != nil {
			return 0, err
		}
		maps.Copy(days, spent)
	}
	d.m.View(func(v *fsm.View) {
		maps.DeleteFunc(days, func(x spenderDay, _ int64) bool {
			k := access.Of(v).Key(d.account.ID, x.key)
			isSharedKey := k != nil && k.Member == ""
			return x.member == "" && !isSharedKey
		})
	})
	mean, _ := meanOfPositive(days)
	return mean, nil
}

// meanOfPositive returns the mean and the number of the amounts above zero. It deletes the others.
func meanOfPositive[K comparable](amounts map[K]int64) (mean int64, count int) {
	maps.DeleteFunc(amounts, func(_ K, n int64) bool { return n <= 0 })
	for _, n := range amounts {
		mean += n / int64(len(amounts))
	}
	return mean, len(amounts)
}

func (x spending) isNew() bool { return x.days < spikeDays }

func (x spending) isSpike() bool {
	return x.today/spikeFactor >= x.usual && x.today-x.usual >= x.least
}

// spiking returns the spenders that have a spike and no alert yet, the largest last.
func (d *spendDays) spiking(ctx context.Context, all []spender, raised map[string]bool) (found []spender, err error) {
	var newcomer spender // the new one that has spent most
	for _, sp := range all {
		if sp.spending, err = d.spendingOf(ctx, sp.query); err != nil {
			return nil, err
		}
		isAccount := sp.alert.Target == d.account.ID
		switch {
		case isAccount && sp.isNew(): // nothing is unusual yet
			return nil, nil
		case raised[sp.alert.Target] && !sp.isNew():
		case !sp.isNew() && sp.isSpike():
			found = append(found, sp)
		case sp.isNew() && sp.today > newcomer.today:
			newcomer = sp
		}
	}
	if newcomer.today > 0 && newcomer.isSpike() && !raised[newcomer.alert.Target] {
		average, err := d.averageSpender(ctx)
		if err != nil {
			return nil, err
		}
		newcomer.byAverage = average > newcomer.usual
		newcomer.usual = max(newcomer.usual, average)
		if newcomer.isSpike() {
			found = slices.Insert(found, 0, newcomer)
		}
	}
	sorting.StablyBy(found, func(a, b spender) int { return cmp.Compare(a.today, b.today) }) // lists show the latest first
	return found, nil
}

// spike returns the details of a spender's alert.
func (d *spendDays) spike(ctx context.Context, sp spender) (*client.Spike, error) {
	x := &client.Spike{Who: cmp.Or(sp.name, d.account.Name, d.account.ID), Spent: sp.today, Usual: sp.usual, New: sp.byAverage}
	if sp.credits != nil {
		x.Capability = sp.credits.ID
		x.Decimals = int(sp.credits.Decimals)
		return x, nil // the model and the reason follow from costs
	}
	if !sp.isNew() {
		x.Driver = d.driver(ctx, sp)
	}
	models, err := d.highest(ctx, sp.query, fsmledger.ByModel, 1)
	if len(models) > 0 {
		x.Model = models[0]
	}
	return x, err
}

// driver returns the main reason of a spike, or "".
func (d *spendDays) driver(ctx context.Context, sp spender) string {
	change, err := ledger.NewSums(d.m, nil).Explain(ctx, d.m, ledger.Comparison{
		Account: d.account.ID, Zone: d.m.ZoneRules().Zone(d.account.Timezone), Query: sp.query, From: d.today[0].From, To: d.today[0].To,
		BaseFrom: d.history[0].From, BaseTo: d.history[0].To, BaseDays: int64(sp.days),
	})
	if err != nil { // the alert matters more than its reason
		return ""
	}
	return insight.LargestRise(change.Drivers)
}

// find returns the alerts that an account has not had today.
func (s Spikes) find(ctx context.Context, account *schema.Account, at int64) (alerts []schema.Alert, err error) {
	zone := s.Machine.ZoneRules().Zone(account.Timezone)
	from, to := zone.Day(at)
	first, _ := zone.Day(from - spikeHistory*api.DayMS + api.DayMS/2)
	d := &spendDays{
		source:  ledger.UsageSource(report.Stored(ctx, s.Machine, account.ID)),
		today:   []ledger.UsageSpan{{Bucket: schema.BucketDay, From: from, To: to}},
		history: []ledger.UsageSpan{{Bucket: schema.BucketDay, From: first, To: from}},
		m:       s.Machine,
		account: account,
	}
	members, err := d.highest(ctx, fsmledger.UsageQuery{}, fsmledger.ByMember, spikeLeast)
	if err != nil {
		return nil, err
	}
	keys, err := d.highest(ctx, fsmledger.UsageQuery{}, fsmledger.ByKey, spikeLeast)
	if err != nil {
		return nil, err
	}
	raised, err := s.raisedSince(account.ID, from)
	if err != nil {
		return nil, err
	}
	spiking, err := d.spiking(ctx, s.spenders(account.ID, members, keys), raised)
	customers, failed := d.spikingCustomers(ctx, raised)
	err = cmp.Or(failed, err)
	for _, sp := range slices.Concat(customers, spiking) {
		x, failed := d.spike(ctx, sp)
		err = cmp.Or(failed, err)
		sp.alert.Details, _ = json.Marshal(x) // numbers and strings
		alerts = append(alerts, sp.alert)
	}
	return alerts, err
}

// spender is somebody who may have a spike.
type spender struct {
	name  string
	query fsmledger.UsageQuery
	alert schema.Alert

	spending
	byAverage bool               // usual is that of the average spender
	credits   *schema.Capability // of the spending; nil: it is in dollars
}

// spenders returns the members, the keys that are nobody's own, and last the account.
func (s Spikes) spenders(account string, members, keys []string) (all []spender) {
	add := func(name, target, entity string, q fsmledger.UsageQuery) {
		all = append(all, spender{name: name, query: q, alert: schema.Alert{Event: schema.EventSpike, Account: account, Entity: entity, Target: target}})
	}
	s.Machine.View(func(v *fsm.View) {
		for _, email := range members {
			if m := people.Of(v).MemberByAnyAddress(account, email); m != nil {
				add(api.MemberOrKeyName(v, account, m.ID), m.ID, account, fsmledger.UsageQuery{Member: email})
			}
		}
		for _, id := range keys {
			if k := access.Of(v).Key(account, id); k != nil && k.Member == "" {
				add("Key "+k.Name, id, k.Entity, fsmledger.UsageQuery{Entity: id})
			}
		}
	})
	add("", account, account, fsmledger.UsageQuery{})
	return all
}

// raisedSince returns the targets of an account's spikes since a time.
func (s Spikes) raisedSince(account string, since int64) (map[string]bool, error) {
	raised := map[string]bool{}
	for after, more := uint64(0), true; more; more = after != 0 {
		alerts, next, err := s.Machine.ListAlerts(account, fsm.AlertFilter{}, after, 100)
		for _, a := range alerts {
			if a.At < since {
				return raised, nil
			}
			raised[a.Target] = raised[a.Target] || a.Event == schema.EventSpike
		}
		if after = next; err != nil {
			return nil, err
		}
	}
	return raised, nil
}
