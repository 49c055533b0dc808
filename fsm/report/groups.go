package report

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// The groups that one query may hold in memory. Callers choose the values of a subject, so there may be millions.
const (
	maxGroups   = 1 << 20
	maxSubjects = 1 << 16 // as rows
)

// ErrTooManyGroups is the error of a query with more groups than that.
var ErrTooManyGroups = conflict("The report has too many groups. Choose a shorter time range, one team or customer, or a broader grouping.")

// sumsByKey are sums that are being added up.
type sumsByKey map[ledger.SumKey]*ledger.Sum

func (s sumsByKey) of(k ledger.SumKey) (ledger.SumTarget, error) {
	if s[k] == nil {
		if len(s) == maxGroups {
			return nil, ErrTooManyGroups
		}
		s[k] = &ledger.Sum{}
	}
	return s[k], nil
}

// ofAllValues is of for one sum that stands for all values.
func (s sumsByKey) ofAllValues(k ledger.SumKey) (ledger.SumTarget, error) {
	k.Value = ""
	return s.of(k)
}

// subtract takes parts off the sums, and deletes those of which nothing is left.
func (s sumsByKey) subtract(parts sumsByKey) {
	for k, part := range parts {
		s[k] = cmp.Or(s[k], &ledger.Sum{})
		s[k].Subtract(part)
	}
	maps.DeleteFunc(s, func(_ ledger.SumKey, sum *ledger.Sum) bool { return sum.IsEmpty() })
}

// wantedBy returns the want of a query whose groups are to be added up here. of is one of the methods above.
func wantedBy(q ledger.UsageQuery, perBucket bool, of func(ledger.SumKey) (ledger.SumTarget, error)) want {
	byModel := slices.Contains(q.GroupBy, ledger.ByModel)
	byValue := slices.ContainsFunc(q.GroupBy, hasValues)
	return want{q: q, perBucket: perBucket, into: func(k ledger.SumKey) (ledger.SumTarget, error) {
		if !byModel {
			k.Model = ""
		}
		if !byValue {
			k.Value = ""
		}
		return of(k)
	}}
}

func hasValues(d schema.Dimension) bool { return d != ledger.ByModel && d != ledger.ByCapability }

func isSubject(d schema.Dimension) bool {
	_, ok := d.Subject()
	return ok
}

// rows turns the sums of a query into rows, ordered as those of a Source.
func (s sumsByKey) rows(account string, q ledger.UsageQuery) ([]ledger.UsageRow, error) {
	q.From, q.To = 0, 1
	p := &page{plan: &plan{q: &q, account: account}}
	if err := p.plan.group(); err != nil {
		return nil, err
	}
	for _, k := range sorting.CollectBy(maps.Keys(s), ledger.SumKey.Compare) {
		p.at, p.sum = k, s[k]
		if err := p.endGroup(); err != nil {
			return nil, err
		}
	}
	return p.rows, nil
}

// page returns a page of the sums of a query, which have passed its filters.
func (s sumsByKey) page(
	account string, q ledger.UsageQuery, from ledger.SumKey,
) (rows []ledger.UsageRow, next string, err error) {
	q.Model = ""
	p := &page{plan: &plan{q: &q, account: account, selected: true}}
	if err := p.plan.group(); err != nil {
		return nil, "", err
	}
	next, err = p.read(&tableSums{s, sorting.CollectBy(maps.Keys(s), ledger.SumKey.Compare)}, from)
	return p.rows, next, err
}

// Groups is Pass.Tally for groups that are few enough to be rows, which ascend.
func (r *Reader) Groups(
	ctx context.Context, account string, places []string, spans []Span, queries ...ledger.UsageQuery,
) ([][]ledger.UsageRow, error) {
	tallies, err := (&Pass{r: r, account: account, shares: 1}).Tally(ctx, places, spans, queries...)
	if err != nil {
		return nil, err
	}
	rows := make([][]ledger.UsageRow, len(tallies))
	for i, t := range tallies {
		if len(t.groups) > maxSubjects && slices.ContainsFunc(queries[i].GroupBy, isSubject) {
			return nil, ErrTooManyGroups
		}
		rows[i] = t.rows()
	}
	return rows, nil
}

// Overall returns the query of all that the groups of another are part of.
func Overall(q ledger.UsageQuery) ledger.UsageQuery {
	if slices.ContainsFunc(q.GroupBy, hasValues) {
		q.EntityType = "" // it selects groups, not events
	}
	q.GroupBy = slices.DeleteFunc(slices.Clone(q.GroupBy), hasValues)
	return q
}

// HasRemainder reports whether a query's groups may leave events out, and are not made to contain one another.
func HasRemainder(q ledger.UsageQuery) bool {
	return slices.ContainsFunc(q.GroupBy, func(d schema.Dimension) bool {
		return isSubject(d) || d == ledger.ByMember || d == ledger.ByKey || d == ledger.BySpender ||
			d == ledger.ByEntity && q.EntityType != ""
	})
}

// Remainder returns what the groups of a page leave of the total, in each bucket that begins on that page. next is the
// page's. It is negative where groups overlap.
func (r *Reader) Remainder(
	ctx context.Context, account string, q ledger.UsageQuery, next string,
) ([]ledger.UsageRow, error) {
	first, err := start(&q)
	if err != nil || !HasRemainder(q) {
		return nil, err
	}
	span := Span{q.Bucket, first.Start, q.To}
	if q.After != "" {
		span.From++
	}
	if last, ok := ledger.ParseSumCursor(next); ok {
		span.To = last.Start + 1
	}
	if span.From >= span.To {
		return nil, nil
	}
	left, grouped := sumsByKey{}, sumsByKey{}
	overall := Overall(q)
	if err := r.gather(ctx, account, []Span{span}, wantedBy(q, true, grouped.ofAllValues), wantedBy(overall, true, left.of)); err != nil {
		return nil, err
	}
	left.subtract(grouped)
	return left.rows(account, overall)
}
