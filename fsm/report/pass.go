package report

import (
	"context"
	"errors"

	"github.com/cespare/xxhash/v2"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/internal/message"
)

// Pass is one reading of an account's sums, which keeps a share of the groups. Groups by model alone, and totals, are
// whole in each pass.
type Pass struct {
	// Parent returns the value that one of the first query's groups must be in the same pass with. It may be nil.
	Parent func(value string) string
	// IsLast says that no pass follows if this one succeeds.
	IsLast bool

	r             *Reader
	account       string
	share, shares uint64 // it keeps the values whose hash modulo shares is share
}

const (
	passSplit = 4
	maxPasses = 1 << 10
)

// InPasses calls f until each group has been in one pass that has succeeded: once, unless the groups do not fit into
// memory. All passes read the stored sums of one moment. f must have no effect if it returns ErrTooManyGroups.
func (r *Reader) InPasses(ctx context.Context, account string, f func(*Pass) error) error {
	return r.m.ReadLedger(ctx, account, func(l *ledger.Reader) error {
		fixed := *r
		fixed.ledger = l
		for left := []Pass{{r: &fixed, account: account, shares: 1}}; len(left) > 0; {
			p := left[len(left)-1]
			left = left[:len(left)-1]
			p.IsLast = len(left) == 0
			switch err := f(&p); {
			case errors.Is(err, ErrTooManyGroups) && p.shares < maxPasses:
				for i := range uint64(passSplit) {
					left = append(left, Pass{r: p.r, account: account, share: p.share + i*p.shares, shares: p.shares * passSplit})
				}
			case err != nil:
				return err
			}
		}
		return nil
	})
}

func (p *Pass) keeps(query int, value string) bool {
	if p.shares == 1 {
		return true
	}
	if query == 0 && p.Parent != nil {
		value = p.Parent(value)
	}
	return xxhash.Sum64String(value)%p.shares == p.share
}

// Tally adds up some queries with the same filters over some ascending spans. The queries' own times do not count, and none
// is by capability. places are entities of which none is below another; nil: the queries' own. Errors: as of a Source.
func (p *Pass) Tally(
	ctx context.Context, places []string, spans []Span, queries ...ledger.UsageQuery,
) ([]*Tally, error) {
	tallies, wants := make([]*Tally, len(queries)), make([]want, len(queries))
	for i, q := range queries {
		t := &Tally{page: page{plan: &plan{q: &q, account: p.account}}}
		if err := t.page.plan.group(); err != nil {
			return nil, err
		}
		tallies[i] = t
		wants[i] = wantedBy(q, false, func(k ledger.SumKey) (ledger.SumTarget, error) {
			if t.page.byValue && !p.keeps(i, k.Value) {
				return nil, nil
			}
			return t.of(groupKey{k.Value, k.Model}, p.r.MaxGroups)
		})
	}
	if places == nil {
		places = []string{queries[0].Entity}
	}
	for _, place := range places {
		for i := range wants {
			wants[i].q.Entity = place
		}
		if err := p.r.gather(ctx, p.account, spans, wants...); err != nil {
			return nil, err
		}
	}
	for _, t := range tallies {
		if t.tooLarge != "" {
			return nil, conflict("The total of %s is too large to report. Choose a shorter time range, or split the usage further, such as by model.", message.Metric(t.tooLarge))
		}
	}
	return tallies, nil
}
