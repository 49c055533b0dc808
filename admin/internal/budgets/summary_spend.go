package budgets

import (
	"context"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// readSpend calls found with each entity's index and spend. With a Period, all are of one account, and of more than a
// page of them it leaves out those that cannot be on the page.
func (p *summaryPage) readSpend(ctx context.Context, m *fsm.Machine, entities []schema.EntityID, found func(int, int64, *report.EntityRange)) error {
	if p.Period == "" || len(entities) == 0 {
		spend, err := m.MonthlySpend(entities, p.Capability, p.now)
		if err == nil {
			err = p.fenceMonth(ctx, m, entities, spend)
		}
		for i := range spend {
			found(i, spend[i], nil)
		}
		return err
	}
	account, ids := entities[0].Account, make([]string, len(entities))
	for i, e := range entities {
		ids[i] = e.ID
	}
	ranking := usageRanking[summaryPosition]{
		size:       p.size,
		compare:    p.compare,
		conditions: []func(*summaryPosition) bool{p.isAfterCursor},
		positionAt: func(i int, spend int64) summaryPosition { return summaryPosition{ID: ids[i], Spend: spend} },
	}
	ranges := periodRanges(m, account, ids, p.Period, p.now)
	return ranking.read(ctx, m, account, p.Capability, ranges, func(i int, spend int64) { found(i, spend, &ranges[i]) })
}

// fenceMonth takes off this month's spend what an embedded view's entities have used at other customers.
func (p *summaryPage) fenceMonth(ctx context.Context, m *fsm.Machine, entities []schema.EntityID, spend []int64) error {
	fence := report.FenceOf(ctx)
	if fence == nil || len(entities) == 0 {
		return nil
	}
	var start, end int64
	m.View(func(v *fsm.View) { start, end = schema.BucketMonth.Period(v.Zone(entities[0].Account), p.now) })
	ranges := make([]report.EntityRange, len(entities))
	for i, e := range entities {
		ranges[i] = report.EntityRange{Entity: e.ID, From: start, To: end}
	}
	sums, err := fence.Sums(ctx, ranges)
	for i, sum := range sums {
		spend[i] = report.AmountOf(sum, p.Capability)
	}
	return err
}
