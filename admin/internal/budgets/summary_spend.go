package budgets

import (
	"context"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/internal/topn"
)

// readSpend calls found with each entity's index and spend. With a Period, all are of one account.
func (p *summaryPage) readSpend(ctx context.Context, m *fsm.Machine, entities []fsm.EntityID, found func(int, int64, *report.EntityRange)) error {
	if p.Period == "" || len(entities) == 0 {
		spend, err := m.MonthlySpend(entities, p.Capability, p.now)
		for i := range spend {
			found(i, spend[i], nil)
		}
		return err
	}
	ranges := p.periodsOf(m, entities)
	sums, err := report.RangeSums(ctx, m, entities[0].Account, ranges)
	for i := range sums {
		found(i, report.AmountOf(&sums[i], p.Capability), &ranges[i])
	}
	return err
}

func (p *summaryPage) periodsOf(m *fsm.Machine, entities []fsm.EntityID) []report.EntityRange {
	ranges := make([]report.EntityRange, 0, len(entities))
	for some := range slices.Chunk(entities, accountsPerLock) {
		m.View(func(v *fsm.View) {
			for _, e := range some {
				ranges = append(ranges, api.PeriodRange(v, e.Account, e.ID, p.Period, p.now))
			}
		})
	}
	return ranges
}

// contenders returns the unranked entities that may be on the page, as far as stored sums tell. Only their lines are read.
func (p *summaryPage) contenders(ctx context.Context, m *fsm.Machine) (kept []fsm.EntityID, err error) {
	bounds, err := report.RangeBounds(ctx, m, p.unranked[0].Account, p.Capability, p.periodsOf(m, p.unranked))
	if err != nil {
		return nil, err
	}
	positions := func(i int) (earliest, latest summaryPosition) {
		least := summaryPosition{ID: p.unranked[i].ID, Spend: bounds[i].Least}
		most := summaryPosition{ID: p.unranked[i].ID, Spend: bounds[i].Most}
		if p.Descending {
			return most, least
		}
		return least, most
	}
	// The page ends no later than it would if every row that surely follows the cursor came as late as it can.
	surely := topn.New(p.size+1, p.compare)
	for i := range bounds {
		if earliest, latest := positions(i); p.isAfterCursor(&earliest) {
			surely.Offer(latest)
		}
	}
	worstPage := surely.Sorted()
	for i, e := range p.unranked {
		earliest, latest := positions(i)
		isBeyond := len(worstPage) > p.size && p.compare(&earliest, &worstPage[p.size]) > 0
		if p.isAfterCursor(&latest) && !isBeyond {
			kept = append(kept, e)
		}
	}
	return kept, nil
}
