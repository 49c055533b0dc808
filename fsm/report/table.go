package report

import (
	"maps"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/modelname"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// maxTableSums bounds a table, to about 100 MB.
const maxTableSums = 250_000

// table holds sums in memory: those that some plans read, of the lines that pass one query's filters.
type table struct {
	m       *fsm.Machine
	account string
	q       ledger.UsageQuery
	plans   []*plan // the first is q's
	filter  ledger.Filter
	filters []ledger.Filter // filter, with each stored form of its names
	names   *ledger.Names
	zone    period.Zone
	tree    *pastTree        // nil: no plan has a root
	visit   ledger.ShareFunc // gets the lines; usually add

	isFenced bool // visit looks at chains, whatever the plans do

	rows       map[ledger.SumDimension]map[ledger.SumKey]*ledger.Sum
	size       int
	order      map[ledger.SumDimension][]ledger.SumKey // made when it is first read
	start, end int64                                   // the bucket of the latest line
	centerOf   func(*schema.Event) string
	types      map[string]string // by entity
	values     []string
}

func newTable(m *fsm.Machine, account string, q ledger.UsageQuery, others []ledger.UsageQuery) (*table, error) {
	t := &table{
		m: m, account: account, q: q, names: m.Names(account), types: map[string]string{},
		rows: map[ledger.SumDimension]map[ledger.SumKey]*ledger.Sum{}, order: map[ledger.SumDimension][]ledger.SumKey{},
	}
	for _, each := range append([]ledger.UsageQuery{q}, others...) {
		p, err := newPlan(account, withoutFilters(timeless(each), &q))
		if err != nil {
			return nil, err
		}
		t.plans, t.rows[p.dimension] = append(t.plans, p), map[ledger.SumKey]*ledger.Sum{}
	}
	t.centerOf, t.visit = presentCenters(m, account, t.plans[0].metadata).of, t.add
	return t, nil
}

// begin sets the filter, whose time is that of the buckets that begin in the query's.
func (t *table) begin(zone period.Zone) {
	q := &t.q
	up := func(at int64) int64 {
		if start, end := q.Bucket.Period(zone, at); start != at {
			return end
		}
		return at
	}
	t.zone, t.filter = zone, ledger.Filter{Entity: q.Entity, Member: q.Member, Subject: q.Subject, Model: q.Model}
	if q.From > 0 {
		t.filter.From = up(q.From)
	}
	t.m.View(func(v *fsm.View) {
		if q.To < v.Now() { // a later end needs no bound, and may be beyond the calendar
			t.filter.To = up(q.To)
		}
	})
	if q.Bucket == edge { // it is one bucket
		t.start, t.end = q.From, q.To
		t.filter.From, t.filter.To = q.From, q.To
	}
	t.filters = t.names.Filters(t.filter)
}

func (t *table) has(d ledger.SumDimension) bool { return t.rows[d] != nil }

// fitsSubtotals reports whether a segment's subtotals can tell what its lines add.
func (t *table) fitsSubtotals() bool {
	hasWholeHours := t.q.Bucket != schema.BucketMinute && t.q.Bucket != edge
	return hasWholeHours && t.filter.Subject == "" && !t.has(ledger.SumBySubject) && !t.needsMetadata()
}

// needsMetadata reports whether a line's group follows from its metadata.
func (t *table) needsMetadata() bool { return t.has(byProvider) || t.has(byFeature) }

func (t *table) request(f ledger.Filter, segments []schema.Segment) *Request {
	r := &Request{
		Account: t.account, Filter: f, FirstAt: schema.Forever, Bucket: t.q.Bucket, Zone: t.zone,
		ByMember: t.has(ledger.SumByMember) || t.has(bySpender),
		Subject:  strings.TrimSuffix(t.plans[0].stem, ":"),
	}
	r.Filter.Model = "" // a page leaves out other models
	r.ByChain = t.isFenced || slices.ContainsFunc(t.plans, func(p *plan) bool {
		return p.dimension == ledger.SumByType || p.dimension == byCenter || p.dimension == bySpender ||
			p.dimension == ledger.SumByEntity && p.value != t.account
	})
	for i := range segments {
		r.FirstAt, r.LastAt = min(r.FirstAt, segments[i].FirstAt), max(r.LastAt, segments[i].LastAt)
		r.Files = append(r.Files, segments[i].File)
	}
	return r
}

// enterBucket makes an event's bucket the present one, and reports whether the query has it. The filter may have no end.
func (t *table) enterBucket(e *schema.Event) bool {
	if e.At < t.start || e.At >= t.end {
		t.start, t.end = t.q.Bucket.Period(t.zone, e.At)
	}
	return t.start < t.q.To
}

// add implements ledger.ShareFunc.
func (t *table) add(e *schema.Event, events int64) error {
	if !t.enterBucket(e) {
		return nil
	}
	for i, p := range t.plans {
		values := t.valuesOf(e, p.dimension)
		for j, value := range values {
			counted := func(o *plan) bool { return o.dimension == p.dimension && t.counts(o, e, value) }
			hasNoRow := value == "" && !groupsTheRest(p.dimension)
			isRepeated := slices.Index(values, value) < j
			if hasNoRow || isRepeated || !t.counts(p, e, value) || slices.ContainsFunc(t.plans[:i], counted) {
				continue
			}
			rows, k := t.rows[p.dimension], ledger.SumKey{Start: t.start, Value: value, Model: e.Model}
			sum := rows[k]
			if sum == nil {
				sum, t.size = &ledger.Sum{}, t.size+1
				rows[ledger.SumKey{Start: k.Start, Value: strings.Clone(value), Model: strings.Clone(e.Model)}] = sum // or it would keep the whole line
			}
			sum.Add(e, events)
		}
	}
	if t.size > maxTableSums {
		return invalid("from", "The report would have more than %d rows. Choose a shorter time range, a longer interval, one team or customer, or one model.", maxTableSums)
	}
	return nil
}

// counts reports whether an event counts under a value in a plan's sums.
func (t *table) counts(p *plan, e *schema.Event, value string) bool {
	root, kind, _ := p.entityFilter()
	if root == "" || !p.reads(value) {
		return p.reads(value)
	}
	isOfKind := kind == "" || t.tree.node(value).kind == kind
	return isOfKind && t.tree.chargedWithin(e.Chain, value, root)
}

// valuesOf returns under which values of a dimension an event counts. The result is valid until the next call.
func (t *table) valuesOf(e *schema.Event, d ledger.SumDimension) []string {
	t.values = t.values[:0]
	switch d {
	case ledger.SumByEntity:
		return e.Chain
	case ledger.SumByType:
		for _, id := range e.Chain {
			kind, known := t.types[id]
			if !known {
				t.m.View(func(v *fsm.View) { kind = typeOf(v, t.account, id) })
				t.types[strings.Clone(id)] = kind
			}
			t.values = append(t.values, kind)
		}
	case ledger.SumByMember:
		t.values = append(t.values, modelname.Fold(t.names.Name(schema.SubjectMember, e.Member)))
	case ledger.SumBySubject:
		for subject, value := range e.Subjects.All() {
			t.values = append(t.values,
				schema.FoldedSubject(string(subject)+":"+t.names.Name(string(subject), string(value))))
		}
	case byCenter:
		t.values = append(t.values, t.centerOf(e))
	case byProvider:
		t.values = append(t.values, e.Metadata[schema.MetadataProvider])
	case byFeature:
		t.values = append(t.values, e.FeatureGroup())
	case bySpender:
		t.values = append(t.values, t.spenderOf(e))
	}
	return t.values
}

func (t *table) spenderOf(e *schema.Event) string {
	if e.Member != "" {
		return memberSpender + modelname.Fold(t.names.Name(schema.SubjectMember, e.Member))
	}
	if key := e.SharedKey(); key != "" {
		return keySpender + key
	}
	return ""
}

func (t *table) sums(d ledger.SumDimension) sums {
	if t.order[d] == nil {
		t.order[d] = sorting.CollectBy(maps.Keys(t.rows[d]), ledger.SumKey.Compare)
	}
	return &tableSums{t.rows[d], t.order[d]}
}

// tableSums implements sums.
type tableSums struct {
	rows map[ledger.SumKey]*ledger.Sum
	left []ledger.SumKey
}

// Seek implements sums, as the methods below do.
func (s *tableSums) Seek(k ledger.SumKey) bool {
	i, _ := slices.BinarySearchFunc(s.left, k, ledger.SumKey.Compare)
	s.left = s.left[i:]
	return len(s.left) > 0
}

func (s *tableSums) Next() bool {
	s.left = s.left[1:]
	return len(s.left) > 0
}

func (s *tableSums) Key() ledger.SumKey { return s.left[0] }

func (s *tableSums) AddTo(sum *ledger.Sum) error {
	sum.Merge(s.rows[s.left[0]])
	return nil
}
