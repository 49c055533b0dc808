package report

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/modelname"
)

// want is a query, without its time, and where its sums go.
type want struct {
	q         ledger.UsageQuery
	perBucket bool                                          // otherwise a key has no start
	into      func(ledger.SumKey) (ledger.SumTarget, error) // gets names, not pseudonyms; nil passes a sum over
}

// errNotStored says that only the lines can answer a query.
var errNotStored = errors.New("no stored sums answer the query")

// gather adds up some queries with the same filters. Within a span their sums are of one moment, so that the groups
// of one add up to the total of another while calls go on.
func (r *Reader) gather(ctx context.Context, account string, spans []Span, wants ...want) error {
	fromLines, err := r.gatherWholeHours(ctx, account, spans, wants)
	if err != nil {
		return err
	}
	for _, span := range fromLines {
		t, err := r.tableOf(ctx, account, span, wants)
		if err != nil {
			return err
		}
		if err := t.addToAll(wants); err != nil {
			return err
		}
	}
	return nil
}

// gatherWholeHours is gather as far as stored sums go. It returns the spans that are left to the lines.
func (r *Reader) gatherWholeHours(ctx context.Context, account string, spans []Span, wants []want) (fromLines []Span, err error) {
	if len(spans) == 0 {
		return nil, nil
	}
	if isDivided, err := FenceOf(ctx).divides(ctx, wants[0].q.Entity, spans[0].From); isDivided || err != nil {
		return spans, err
	}
	whole, err := r.gatherMisplaced(ctx, account, slices.DeleteFunc(slices.Clone(spans), Span.isEdge), wants)
	if err != nil {
		return nil, err
	}
	edges := slices.DeleteFunc(slices.Clone(spans), func(s Span) bool { return !s.isEdge() })
	if err = r.gatherStored(ctx, account, whole, wants...); errors.Is(err, errNotStored) {
		return append(whole, edges...), nil
	}
	return edges, err
}

// tableOf adds up the lines of a span for some wants.
func (r *Reader) tableOf(ctx context.Context, account string, span Span, wants []want) (*table, error) {
	var others []ledger.UsageQuery
	for _, w := range wants[1:] {
		others = append(others, w.q)
	}
	q := wants[0].q
	q.Bucket, q.From, q.To = span.Bucket, span.From, span.To
	if err := check(&q); err != nil {
		return nil, err
	}
	return r.addUp(ctx, account, q, others)
}

// addToAll hands the sums of tableOf to its wants.
func (t *table) addToAll(wants []want) error {
	for i := range wants {
		if err := t.addTo(t.plans[i], &wants[i]); err != nil {
			return err
		}
	}
	return nil
}

// addTo hands over the sums that a plan reads.
func (t *table) addTo(p *plan, w *want) error {
	filter := &page{plan: p, m: t.m, tree: t.tree}
	for k, sum := range t.rows[p.dimension] {
		if !p.reads(k.Value) || !filter.wants(k) {
			continue
		}
		if !w.perBucket {
			k.Start = 0
		}
		into, err := w.into(k)
		if err != nil {
			return err
		}
		if into != nil {
			into.Merge(sum)
		}
	}
	return nil
}

// gatherStored is gather from the stored sums. If those cannot tell, it adds nothing and returns errNotStored.
func (r *Reader) gatherStored(ctx context.Context, account string, spans []Span, wants ...want) error {
	var from int64
	if len(spans) > 0 {
		from = slices.MinFunc(spans, func(a, b Span) int { return cmp.Compare(a.From, b.From) }).From
	}
	names := r.m.Names(account)
	readers := make([]*storedReader, len(wants))
	needsBreakdowns := false
	for i := range wants {
		p := storedPlan(account, wants[i].q)
		if p == nil || len(spans) > 0 && spans[0].Bucket == schema.BucketMinute {
			return errNotStored
		}
		arrivals, err := FenceOf(ctx).arrivalsInGroups(ctx, p, from)
		if err != nil {
			return err
		}
		p.translate(names)
		readers[i] = &storedReader{plan: p, m: r.m, want: &wants[i], names: names, arrivals: arrivals}
		needsBreakdowns = needsBreakdowns || p.place != ""
	}
	err := r.readLedger(ctx, account, func(l *ledger.Reader) error {
		if needsBreakdowns && len(spans) > 0 {
			if has, err := l.HasBreakdownsFrom(spans[0].From); err != nil || !has {
				return cmp.Or(err, errNotStored)
			}
		}
		for _, s := range readers {
			s.selectEntities(r.m) // after the ledger, so that none of its entities is missing
			for _, span := range spans {
				if err := s.read(l, span); err != nil {
					return err
				}
			}
		}
		return nil
	})
	return cmp.Or(err, names.Err())
}

func (r *Reader) readLedger(ctx context.Context, account string, f func(*ledger.Reader) error) error {
	if r.ledger != nil {
		return f(r.ledger)
	}
	return r.m.ReadLedger(ctx, account, f)
}

// only returns the Values of a ledger.SumRange with one value, or with all for "".
func only(value string) []string {
	if value == "" {
		return nil
	}
	return []string{value}
}

// storedPlan returns the plan by which stored sums answer a query, or nil.
func storedPlan(account string, q ledger.UsageQuery) *plan {
	q = timeless(q)
	if p, err := newPlan(account, &q); err == nil && isStored(p.dimension) {
		return p
	}
	if p := sessionPlan(account, q); p != nil {
		return p
	}
	place := cmp.Or(q.Entity, account)
	q.Entity = ""
	p, err := newPlan(account, &q)
	if err != nil || q.Subject != "" || !schema.HasBreakdowns(place) {
		return nil
	}
	byOrigin := p.dimension == byProvider || p.dimension == bySpender
	if p.dimension != ledger.SumByMember && (!byOrigin || q.Member != "") {
		return nil
	}
	p.place = place
	return p
}

// sessionPrefix begins the values of sessions among those of subjects.
const sessionPrefix = schema.SubjectSession + ":"

// sessionPlan returns the plan of a query for one member's sessions, or nil for any other.
func sessionPlan(account string, q ledger.UsageQuery) *plan {
	member := q.Member
	q.Member = ""
	p, err := newPlan(account, &q)
	if err != nil || member == "" || p.dimension != ledger.SumBySubject ||
		!strings.HasPrefix(cmp.Or(p.value, p.stem), sessionPrefix) {
		return nil
	}
	p.place = member
	return p
}

// storedReader reads the stored sums of one want.
type storedReader struct {
	page
	want  *want
	names *ledger.Names

	arrivals Arrivals
}

func (s *storedReader) read(l *ledger.Reader, span Span) error {
	all := ledger.SumRange{
		Bucket: span.Bucket, From: span.From, To: span.To, Dimension: s.dimension, PerBucket: s.want.perBucket,
	}
	switch s.dimension {
	case byProvider:
		return s.readProviders(l, all)
	case bySpender:
		return s.readSpenders(l, all)
	case ledger.SumByMember:
		all = s.membersOf(all)
	case ledger.SumBySubject:
		if s.place != "" {
			return s.readSessions(l, all)
		}
	}
	all.Values, all.Prefix = s.forms, s.stem
	return l.AddSums(all, func(k ledger.SumKey) (ledger.SumTarget, error) {
		if s.dimension == ledger.SumByEntity && s.arrivals.mayBeForeign(k.Value, span.From) {
			return nil, nil // the sums stand in for lines, and this group's part stays in the remainder
		}
		return s.named(k)
	})
}

// membersOf turns a range into that of the members of the plan's place.
func (s *storedReader) membersOf(r ledger.SumRange) ledger.SumRange {
	if r.Dimension = ledger.SumByMember; s.place != "" && s.place != s.account {
		r.Dimension, r.Place = ledger.SumByMemberWithin, s.place
	}
	return r
}

// named returns where a stored sum goes, or nil if the query does not want it.
func (s *storedReader) named(k ledger.SumKey) (ledger.SumTarget, error) {
	if !s.wants(k) {
		return nil, nil
	}
	switch subject, prefix, stored := s.subjectOf(k.Value); subject {
	case "":
	case schema.SubjectMember:
		k.Value = s.memberName(stored)
	default:
		k.Value = schema.FoldedSubject(prefix + s.names.Name(subject, stored))
	}
	return s.want.into(k)
}

func (s *storedReader) memberName(stored string) string {
	return modelname.Fold(s.names.Name(schema.SubjectMember, stored))
}

func (s *storedReader) readSpenders(l *ledger.Reader, all ledger.SumRange) (err error) {
	one := s.q.Spender
	if one.ID == "" || one.IsKey {
		keys := all
		keys.Dimension, keys.Place, keys.Values = ledger.SumBySharedKey, s.place, only(one.ID)
		err = l.AddSums(keys, func(k ledger.SumKey) (ledger.SumTarget, error) {
			k.Value = keySpender + k.Value
			return s.named(k)
		})
	}
	if one.IsKey {
		return err
	}
	members := s.membersOf(all)
	for _, form := range s.names.StoredForms(schema.SubjectMember, one.ID) {
		members.Values = only(form)
		err = cmp.Or(err, l.AddSums(members, func(k ledger.SumKey) (ledger.SumTarget, error) {
			k.Value = memberSpender + s.memberName(k.Value)
			return s.named(k)
		}))
	}
	return err
}

func (s *storedReader) readSessions(l *ledger.Reader, all ledger.SumRange) (err error) {
	sessions := []string{""}
	if s.value != "" {
		sessions = s.forms
	}
	all.Dimension = ledger.SumBySessionOf
	for _, all.Place = range s.names.StoredForms(schema.SubjectMember, s.place) {
		for _, session := range sessions {
			all.Values = only(strings.TrimPrefix(session, sessionPrefix))
			err = cmp.Or(err, l.AddSums(all, func(k ledger.SumKey) (ledger.SumTarget, error) {
				k.Value = sessionPrefix + k.Value
				return s.named(k)
			}))
		}
	}
	return err
}

// readProviders gives the events that no gateway sent what the providers leave of the place's total.
func (s *storedReader) readProviders(l *ledger.Reader, all ledger.SumRange) error {
	providers, total := all, all
	providers.Place, providers.Values = s.place, only(s.value)
	if err := l.AddSums(providers, s.named); err != nil || s.value != "" {
		return err
	}
	total.Dimension, total.Values = ledger.SumByEntity, only(s.place)
	left, sent := sumsByKey{}, sumsByKey{}
	if err := cmp.Or(l.AddSums(total, left.ofAllValues), l.AddSums(providers, sent.ofAllValues)); err != nil {
		return err
	}
	left.subtract(sent)
	for k, sum := range left {
		into, err := s.named(k)
		if err != nil {
			return err
		}
		if into != nil {
			into.Merge(sum)
		}
	}
	return nil
}
