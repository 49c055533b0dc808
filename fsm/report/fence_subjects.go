package report

import (
	"context"

	"github.com/bursar-dev/bursar/fsm"
)

// The hazard: the budgets of end users and members are at an entity, and go with it when it moves. Their names and usage
// are those of the customer that it has left. So in an entity that has arrived, only this customer's lines count.

// SubjectSum returns what a subject's value has used within the customer in a range of its entity. It returns nil if all
// that the entity has used in that range was within the customer. Call it outside any view.
func (f *Fence) SubjectSum(ctx context.Context, r EntityRange, subject string) (*fsm.Sum, error) {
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
	if sum := f.subjects[r][fsm.FoldedSubject(subject)]; sum != nil {
		return sum, nil
	}
	return new(fsm.Sum), nil
}

// readSubjectSums adds up the customer's lines in a range by the values of their subjects.
func (f *Fence) readSubjectSums(ctx context.Context, r EntityRange) (map[string]*fsm.Sum, error) {
	sums, names := map[string]*fsm.Sum{}, f.m.Names(f.account)
	add := func(subject string, e *fsm.Event, events int64) {
		if sums[subject] == nil {
			sums[subject] = new(fsm.Sum)
		}
		sums[subject].Add(e, events)
	}
	visit := func(e *fsm.Event, events int64) error {
		named := fsm.Event{Member: e.Member, Subjects: e.Subjects}
		names.Reveal(&named)
		if named.Member != "" {
			add(fsm.NormalSubject(fsm.SubjectMember+":"+named.Member), e, events)
		}
		for pair := range named.Subjects.Pairs() {
			add(fsm.FoldedSubject(string(pair)), e, events)
		}
		return nil
	}
	filter := fsm.LedgerFilter{Entity: r.Entity, From: max(0, r.From), To: r.To}
	skipNone := func(*fsm.Segment) bool { return false }
	return sums, f.m.ReadLedger(ctx, f.account,
		func(l *fsm.Reader) error { return l.Lines(&filter, skipNone, f.within(visit)) })
}
