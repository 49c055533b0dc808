package portal

import (
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/ledger"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	fsmledger "github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/notice"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/pause"
	"github.com/bursar-dev/bursar/internal/saturate"
	"github.com/bursar-dev/bursar/internal/sorting"
)

const (
	summaryEvery   = time.Minute
	summaryDelay   = 8 * time.Hour // after the week's end: Monday morning, when late events have arrived
	summaryTeams   = 15
	summaryChanges = 5
)

// Summaries raises the alert summary.weekly for each place whose channels name it. The log takes one for a place and
// a week, however many leaders propose it; see notice.Report.
type Summaries struct {
	Machine *fsm.Machine
	Log     *slog.Logger
}

// Run implements cluster.Config.Duties.
func (s Summaries) Run(ctx context.Context, propose func(context.Context, fsm.Body) error) {
	failing := false
	for pause.ForTick(ctx, summaryEvery) {
		err := s.Raise(ctx, time.Now().UnixMilli(), propose)
		if err != nil && !failing && ctx.Err() == nil {
			s.Log.Warn("a weekly summary could not be made, and will be tried again", "error", err)
		}
		failing = err != nil
	}
}

// Raise proposes the summaries that are due at a time, and returns the last error.
func (s Summaries) Raise(ctx context.Context, now int64, propose func(context.Context, fsm.Body) error) (last error) {
	var places []schema.EntityID
	s.Machine.View(func(v *fsm.View) { places = notice.Of(v).Naming(schema.EventWeeklySummary) })
	for _, place := range places {
		w, due := s.dueWeek(place, now)
		if !due {
			continue
		}
		summary, err := w.read(ctx, now)
		if err == nil {
			err = s.updateSubscribers(ctx, place.Account, propose)
		}
		if err == nil {
			w.alert.Details, _ = json.Marshal(summary) // numbers and strings
			err = propose(ctx, notice.Body(notice.Command{Report: &notice.Report{Alert: w.alert}}))
		}
		last = cmp.Or(err, last)
	}
	return last
}

// week is the latest whole week of a place, from Monday to Sunday in its account's time zone.
type week struct {
	m                *fsm.Machine
	alert            schema.Alert
	zone             period.Zone
	before, from, to int64 // the starts of the week before, of this one and of the next
}

func (s Summaries) dueWeek(place schema.EntityID, now int64) (w week, due bool) {
	s.Machine.View(func(v *fsm.View) {
		account := v.Account(place.Account)
		if account == nil {
			return
		}
		w = week{m: s.Machine, zone: s.Machine.ZoneRules().Zone(account.Timezone)}
		w.to, _ = w.zone.Period(schema.EveryWeek, now-summaryDelay.Milliseconds())
		w.from, _ = w.zone.Period(schema.EveryWeek, w.to-1)
		w.before, _ = w.zone.Period(schema.EveryWeek, w.from-1)
		w.alert = schema.Alert{Event: schema.EventWeeklySummary, Account: place.Account, Entity: place.ID, Target: w.day(w.from)}
		due = !notice.Of(v).WasReported(&w.alert, v.Now())
	})
	return w, due
}

func (w *week) day(at int64) string {
	return time.UnixMilli(at).In(w.zone.Location()).Format(time.DateOnly)
}

// weekSums are the dollars of one week.
type weekSums struct {
	total           int64
	teams, spenders map[string]int64
}

func (w *week) sum(ctx context.Context, sums *ledger.Sums, from, to int64) (s weekSums, err error) {
	total := fsmledger.UsageQuery{Entity: w.alert.Entity, Capability: schema.CapUSD}
	teams, spenders := total, total
	teams.GroupBy, teams.EntityType = []schema.Dimension{fsmledger.ByEntity}, people.TypeTeam
	spenders.GroupBy = []schema.Dimension{fsmledger.BySpender}
	rows, err := sums.GroupsWithin(ctx, w.alert.Account, nil, []ledger.UsageSpan{{Bucket: schema.BucketDay, From: from, To: to}}, spenders, teams, total)
	if err != nil {
		return s, err
	}
	s = weekSums{spenders: map[string]int64{}, teams: map[string]int64{}}
	w.m.View(func(v *fsm.View) {
		for _, row := range rows[0] {
			id := row.Key
			if m := people.Of(v).MemberByAnyAddress(w.alert.Account, row.Member); m != nil {
				id = m.ID // an alert keeps no name, so an erasure reaches it
			}
			s.spenders[id] = saturate.Add(s.spenders[id], row.Usage[0].Amount)
		}
	})
	for _, row := range rows[1] {
		s.teams[row.Entity] = row.Usage[0].Amount
	}
	for _, row := range rows[2] {
		s.total = row.Usage[0].Amount
	}
	return s, nil
}

func (w *week) read(ctx context.Context, now int64) (out client.WeeklySummary, err error) {
	sums, account, place := ledger.NewSums(w.m, nil), w.alert.Account, w.alert.Entity
	this, err := w.sum(ctx, sums, w.from, w.to)
	if err != nil {
		return out, err
	}
	before, err := w.sum(ctx, sums, w.before, w.from)
	if err != nil {
		return out, err
	}
	isWithin := func(v *fsm.View, _ people.Permission, entity string) bool { return v.Within(account, entity, place) }
	r := &teamReport{
		m: w.m, sums: sums, account: account, zone: w.zone, now: now, places: []string{place},
		may: isWithin, part: fsm.PartAt(place), entityType: people.TypeTeam,
	}
	report, err := r.read(ctx)
	if err != nil {
		return out, err
	}
	out = client.WeeklySummary{From: w.day(w.from), Through: w.day(w.to - 1), Spent: this.total, Before: before.total, Other: this.total}
	sorting.StablyBy(report.Items, func(a, b client.TeamSpend) int { return cmp.Compare(this.teams[b.ID], this.teams[a.ID]) })
	for _, t := range report.Items[:min(len(report.Items), summaryTeams)] {
		out.Other = saturate.Sub(out.Other, this.teams[t.ID])
		out.Teams = append(out.Teams, client.TeamWeek{
			ID: t.ID, Name: t.Name, Spent: this.teams[t.ID], Before: before.teams[t.ID],
			Month: t.Spend.Month, Forecast: t.Spend.Forecast, Budget: t.Budget,
		})
	}
	w.m.View(func(v *fsm.View) { out.Bills = ledger.BookedBills(v, account) })
	out.Changes = largestChanges(this.spenders, before.spenders)
	change, err := sums.Explain(ctx, w.m, ledger.Comparison{
		Account: account, Zone: w.zone, Query: fsmledger.UsageQuery{Entity: place}, From: w.from, To: w.to, BaseFrom: w.before, BaseTo: w.from,
	})
	out.Drivers = change.Drivers
	return out, err
}

// largestChanges compares all spenders, and then ranks them.
func largestChanges(this, before map[string]int64) (all []client.SpendChange) {
	ids := slices.AppendSeq(slices.Collect(maps.Keys(this)), maps.Keys(before))
	sorting.Strings(ids)
	for _, id := range slices.Compact(ids) {
		if this[id] != before[id] {
			all = append(all, client.SpendChange{ID: id, Spent: this[id], Before: before[id]})
		}
	}
	size := func(c client.SpendChange) int64 { return saturate.Sub(max(c.Spent, c.Before), min(c.Spent, c.Before)) }
	sorting.StablyBy(all, func(a, b client.SpendChange) int { return cmp.Compare(size(b), size(a)) })
	return all[:min(len(all), summaryChanges)]
}
