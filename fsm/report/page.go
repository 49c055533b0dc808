package report

import (
	"cmp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// maxPageSums bounds the sums that one page reads.
const maxPageSums = 10_000

// sums goes forward through the sums of one dimension; see ledger.SumIterator.
type sums interface {
	Seek(ledger.SumKey) bool
	Next() bool
	Key() ledger.SumKey
	AddTo(*ledger.Sum) error
}

// page turns sums into groups. Sums are sorted by bucket, value and model, so those of a group follow one another.
type page struct {
	*plan
	m    *fsm.Machine
	tree *pastTree // of sums that were added up from lines; nil: the present tree decides
	rows []ledger.UsageRow
	at   ledger.SumKey // of the present group
	sum  *ledger.Sum   // of the present group; nil: no sum of it has matched yet
}

// start returns where a query's page begins. If the query has a cursor, that sum was on the page before.
func start(q *ledger.UsageQuery) (ledger.SumKey, error) {
	if q.After == "" {
		return ledger.SumKey{Start: max(q.From, period.MinTime)}, nil
	}
	last, ok := ledger.ParseSumCursor(q.After)
	if !ok || last.Start < period.MinTime || last.Start > period.MaxTime {
		return last, invalid("after", "The cursor is not from this query. Pass the \"next\" value of the previous page.")
	}
	return last, nil
}

// read fills the page from a sum on, and returns where the next page begins.
func (p *page) read(it sums, from ledger.SumKey) (next string, err error) {
	limit, byModel := min(max(p.q.Limit, 1), ledger.MaxPage), p.by(ledger.ByModel)
	ok := it.Seek(from)
	if ok && p.q.After != "" && it.Key() == from {
		ok = it.Next()
	}
	var last ledger.SumKey
	for read := 0; ok && it.Key().Start < p.q.To; {
		k := it.Key()
		if !p.reads(k.Value) { // on to the next sum that the plan reads, in this bucket or the next one
			first := ledger.SumKey{Start: k.Start, Value: cmp.Or(p.value, p.stem)}
			if next, _ := slices.BinarySearch(p.forms, k.Value); next < len(p.forms) {
				first.Value = p.forms[next]
			} else if k.Value > first.Value {
				first.Start++
			}
			ok = it.Seek(first)
			continue
		}
		if read == 0 || k.Start != p.at.Start || k.Value != p.at.Value || byModel && k.Model != p.at.Model {
			if err := p.endGroup(); err != nil {
				return "", err
			}
			if len(p.rows) >= limit || read >= maxPageSums {
				return last.Cursor(), nil
			}
			p.at = k
		}
		if read, last = read+1, k; p.wants(k) {
			if p.sum == nil {
				p.sum = &ledger.Sum{}
			}
			if err := it.AddTo(p.sum); err != nil {
				return "", err
			}
		}
		ok = it.Next()
	}
	return "", p.endGroup()
}

// wants reports whether a sum passes the filters that its value does not decide.
func (p *page) wants(k ledger.SumKey) (ok bool) {
	if p.q.Model != "" && p.q.Model != k.Model {
		return false
	}
	root, kind, isFiltered := p.entityFilter()
	if !isFiltered || p.selected {
		return true
	}
	if p.tree != nil && root != "" {
		isOfKind := kind == "" || p.tree.node(k.Value).kind == kind
		return isOfKind && p.tree.mayBeWithin(k.Value, root)
	}
	p.m.View(func(v *fsm.View) {
		ok = v.Within(p.account, k.Value, root) && (kind == "" || typeOf(v, p.account, k.Value) == kind)
	})
	return ok
}

func typeOf(v *fsm.View, account, id string) string {
	if e := v.Entity(account, id); e != nil {
		return e.Type
	}
	return ""
}

// group returns the present group's row, without amounts.
func (p *page) group() ledger.UsageRow {
	row := ledger.UsageRow{Bucket: p.at.Start}
	if p.by(ledger.ByModel) {
		row.Model = p.at.Model
	}
	switch value := p.at.Value; {
	case !p.byValue:
	case p.dimension == ledger.SumByType:
		row.EntityType = value
	case p.dimension == ledger.SumByMember:
		row.Member = value
	case p.dimension == ledger.SumBySubject:
		row.Subject = value[len(p.stem):]
	case p.dimension == byCenter, p.dimension == byFeature:
		row.Metadata = value
	case p.dimension == byProvider:
		row.Provider = value
	case p.dimension == bySpender && strings.HasPrefix(value, keySpender):
		row.Key = value[len(keySpender):]
	case p.dimension == bySpender:
		row.Member = value[len(memberSpender):]
	case p.by(ledger.ByKey):
		row.Key = value
	default:
		row.Entity = value
	}
	return row
}

// endGroup keeps the rows of the present group.
func (p *page) endGroup() error {
	if p.sum == nil {
		return nil
	}
	sum, group, byCapability := p.sum, p.group(), p.by(ledger.ByCapability)
	p.sum, group.Events = nil, sum.Events()
	for _, a := range sum.Amounts() {
		switch {
		case p.q.Capability != "" && p.q.Capability != a.Capability:
		case a.TooLarge:
			return conflict("The total of %s is too large to report for the %s that starts on %s. Choose a shorter interval, or split the usage further, such as by model.", message.Metric(a.Capability), p.q.Bucket, message.Time(p.at.Start))
		case byCapability:
			row := group
			row.Capability, row.Events, row.Usage = a.Capability, a.Events, []schema.Quantity{a.Quantity}
			p.rows = append(p.rows, row)
		default:
			group.Usage = append(group.Usage, a.Quantity)
		}
	}
	if !byCapability && (p.q.Capability == "" || len(group.Usage) > 0) {
		p.rows = append(p.rows, group)
	}
	return nil
}
