package report

import (
	"context"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The hazard: the budgets of end users and members are at an entity, and go with it when it moves. Their names and usage
// are those of the customer that it has left. So in an entity that has arrived, only this customer's lines count.

// SubjectSum returns what a subject's value has used within the customer in a range of its entity. It returns nil if all
// that the entity has used in that range was within the customer. Call it outside any view.
func (f *Fence) SubjectSum(ctx context.Context, r EntityRange, subject string) (*ledger.Sum, error) {
	arrivals, err := f.Arrivals(ctx)
	if err != nil || !arrivals.mayBeForeign(r.Entity, r.From) {
		return nil, err
	}
	f.subjectsMu.Lock()
	defer f.subjectsMu.Unlock()
	if f.subjects[r] == nil {
		sums, err := f.readSubjectSums(ctx, r)
		if err != nil {
			return nil, err
		}
		f.subjects[r] = sums
	}
	if sum := f.subjects[r][schema.FoldedSubject(subject)]; sum != nil {
		return sum, nil
	}
	return new(ledger.Sum), nil
}

// readSubjectSums adds up the customer's lines in a range by the values of their subjects.
func (f *Fence) readSubjectSums(ctx context.Context, r EntityRange) (map[string]*ledger.Sum, error) {
	sums, names := map[string]*ledger.Sum{}, f.m.Names(f.account)
	add := func(subject string, e *schema.Event, events int64) {
		if sums[subject] == nil {
			sums[subject] = new(ledger.Sum)
		}
		sums[subject].Add(e, events)
	}
	visit := func(e *schema.Event, events int64) error {
		named := schema.Event{Member: e.Member, Subjects: e.Subjects}
		names.Reveal(&named)
		if named.Member != "" {
			add(schema.NormalSubject(schema.SubjectMember+":"+named.Member), e, events)
		}
		for pair := range named.Subjects.Pairs() {
			add(schema.FoldedSubject(string(pair)), e, events)
		}
		return nil
	}
	filter := ledger.Filter{Entity: r.Entity, From: max(0, r.From), To: r.To}
	skipNone := func(*schema.Segment) bool { return false }
	return sums, f.m.ReadLedger(ctx, f.account,
		func(l *ledger.Reader) error { return l.Lines(&filter, skipNone, f.within(visit)) })
}
