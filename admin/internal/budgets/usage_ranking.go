package budgets

import (
	"context"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/topn"
)

// usageRanking is a page whose order depends on what entities have used, each in a period of its own. P is a row's place
// in the order. That place, and each condition, must move in one direction as the row's usage grows.
type usageRanking[P any] struct {
	size       int
	compare    func(a, b *P) int
	conditions []func(*P) bool // that a listed row meets
	positionAt func(row int, used int64) P
}

// read calls found with the index and the exact usage of each range that may be on the page. The entities must ascend.
func (k *usageRanking[P]) read(ctx context.Context, m *fsm.Machine, account, capability string, ranges []report.EntityRange, found func(int, int64)) error {
	rows, bounds := make([]int, len(ranges)), make([]report.Bounds, len(ranges))
	for i := range rows {
		rows[i] = i
	}
	rangesOf := func(rows []int) []report.EntityRange {
		some := make([]report.EntityRange, len(rows))
		for n, i := range rows {
			some[n] = ranges[i]
		}
		return some
	}
	narrow := func(bucket schema.Bucket, rows []int) error {
		narrowed, err := report.RangeBounds(ctx, m, account, capability, bucket, rangesOf(rows))
		for n := range narrowed {
			bounds[rows[n]] = narrowed[n]
		}
		return err
	}
	if len(rows) > k.size {
		// An entity has one or two sums of months in a period, and up to 31 of days. So days are read first for the
		// likely winners, and then only for the rows that may beat those.
		if err := narrow(schema.BucketMonth, rows); err != nil {
			return err
		}
		if err := narrow(schema.BucketDay, k.favorites(bounds)); err != nil {
			return err
		}
		rows = k.contenders(rows, bounds)
		if err := narrow(schema.BucketDay, rows); err != nil {
			return err
		}
		rows = k.contenders(rows, bounds)
	}
	sums, err := report.RangeSums(ctx, m, account, rangesOf(rows))
	if err != nil {
		return err
	}
	for n, i := range rows {
		found(i, report.AmountOf(&sums[n], capability))
	}
	return nil
}

// span is the first and the last place that a row may have.
type span[P any] struct {
	row              int
	earliest, latest P
	isListed         bool // wherever it is
	mayBeListed      bool
}

// place fills s, which the caller reuses so that nothing is allocated for each row.
func (k *usageRanking[P]) place(s *span[P], row int, b report.Bounds) {
	s.row, s.earliest, s.latest = row, k.positionAt(row, b.Least), k.positionAt(row, b.Most)
	if k.compare(&s.earliest, &s.latest) > 0 {
		s.earliest, s.latest = s.latest, s.earliest
	}
	s.isListed, s.mayBeListed = true, true
	for _, meets := range k.conditions {
		first, last := meets(&s.earliest), meets(&s.latest)
		if !first || !last {
			s.isListed = false
		}
		if !first && !last {
			s.mayBeListed = false
		}
	}
}

// favoritesPerRow is how many favorites there are for each row of a page. Some turn out to have used less.
const favoritesPerRow = 4

// favorites returns the rows that may come earliest, ascending.
func (k *usageRanking[P]) favorites(bounds []report.Bounds) (rows []int) {
	first := topn.New(favoritesPerRow*(k.size+1), func(a, b *span[P]) int { return k.compare(&a.earliest, &b.earliest) })
	var s span[P]
	for i := range bounds {
		k.place(&s, i, bounds[i])
		if s.mayBeListed {
			first.Offer(s)
		}
	}
	for _, s := range first.Sorted() {
		rows = append(rows, s.row)
	}
	slices.Sort(rows)
	return rows
}

// contenders returns those of some rows that may be on the page, as far as their bounds tell.
func (k *usageRanking[P]) contenders(rows []int, bounds []report.Bounds) (kept []int) {
	// The page ends no later than it would if every row that is surely listed came as late as it can.
	surely := topn.New(k.size+1, k.compare)
	var s span[P]
	for _, i := range rows {
		k.place(&s, i, bounds[i])
		if s.isListed {
			surely.Offer(s.latest)
		}
	}
	worstPage := surely.Sorted()
	for _, i := range rows {
		k.place(&s, i, bounds[i])
		isBeyond := len(worstPage) > k.size && k.compare(&s.earliest, &worstPage[k.size]) > 0
		if s.mayBeListed && !isBeyond {
			kept = append(kept, i)
		}
	}
	return kept
}

// periodRanges returns the current or the previous billing period of each entity, or its calendar month.
func periodRanges(m *fsm.Machine, account string, entities []string, which string, now int64) []report.EntityRange {
	ranges := make([]report.EntityRange, 0, len(entities))
	for some := range slices.Chunk(entities, accountsPerLock) {
		m.View(func(v *fsm.View) {
			for _, id := range some {
				ranges = append(ranges, api.PeriodRange(v, account, id, which, now))
			}
		})
	}
	return ranges
}
