package report

import (
	"cmp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/modelname"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// Stored sums have pseudonyms, and queries have names. A query's value is translated once, and each group's value is
// translated back. If the account has changed its setting, one name may have sums under both forms in a bucket. A
// member may also have sums in each letter case that calls have used.

// subjectOf splits the value of a sum. subject is empty in a dimension that has no names.
func (p *plan) subjectOf(value string) (subject, prefix, rest string) {
	switch p.dimension {
	case ledger.SumByMember:
		return schema.SubjectMember, "", value
	case ledger.SumBySubject:
		subject, rest, _ = strings.Cut(value, ":")
		return subject, subject + ":", rest
	}
	return "", "", value
}

// storedValues returns the values under which sums have a name, ascending.
func (p *plan) storedValues(names *ledger.Names, value string) []string {
	subject, prefix, name := p.subjectOf(value)
	if subject == "" {
		return []string{value}
	}
	values := names.StoredForms(subject, name)
	for i := range values {
		values[i] = prefix + values[i]
	}
	return values
}

// translate makes a plan read the stored forms of its one value.
func (p *plan) translate(names *ledger.Names) {
	if values := p.storedValues(names, p.value); p.value != "" && len(p.q.Only) == 0 {
		p.value, p.forms = values[0], values
	}
}

// twinsOf returns the other stored forms of a value that the plan reads.
func (p *plan) twinsOf(names *ledger.Names, stored string) []string {
	if !p.reads(stored) {
		return nil
	}
	forms := slices.Clone(p.forms)
	if p.value == "" {
		subject, prefix, rest := p.subjectOf(stored)
		forms = p.storedValues(names, prefix+names.Name(subject, rest))
	}
	if i := slices.Index(forms, stored); i >= 0 {
		return slices.Delete(forms, i, i+1)
	}
	return nil
}

// name puts names in the place of pseudonyms in a page's rows, and orders the rows by those.
func (p *page) name(names *ledger.Names) {
	subject := strings.TrimSuffix(p.stem, ":")
	ignoresCase := p.dimension == ledger.SumByMember || subject == schema.SubjectEndUser
	mayRename := names.HasPseudonyms() || ignoresCase
	if !mayRename || !p.byValue {
		return
	}
	for i := range p.rows {
		r := &p.rows[i]
		r.Member = modelname.Fold(names.Name(schema.SubjectMember, r.Member))
		r.Subject = schema.FoldedValue(subject, names.Name(subject, r.Subject))
	}
	sorting.StablyBy(p.rows, func(a, b ledger.UsageRow) int {
		return cmp.Or(cmp.Compare(a.Bucket, b.Bucket), cmp.Compare(a.Member, b.Member), cmp.Compare(a.Subject, b.Subject))
	})
}

// mergedSums implements sums. In each bucket, it has the sums of all forms of a name under the form that comes first.
type mergedSums struct {
	stored  *ledger.SumIterator
	bucket  func(start int64) (*ledger.SumIterator, error) // opens another iterator, because each goes forward only
	twinsOf func(value string) []string

	begun, more bool        // stored has been moved; it is at a sum that is not in group
	group       []mergedSum // what is left of the present value's sums, ascending by model
	err         error
}

type mergedSum struct {
	key ledger.SumKey
	sum ledger.Sum
}

// Seek implements sums, as the methods below do.
func (s *mergedSums) Seek(k ledger.SumKey) bool {
	before := func(x mergedSum) bool { return x.key.Compare(k) < 0 }
	if s.group = slices.DeleteFunc(s.group, before); len(s.group) > 0 {
		return true
	}
	if first := (ledger.SumKey{Start: k.Start, Value: k.Value}); !s.begun ||
		s.more && s.stored.Key().Compare(first) < 0 {
		s.begun, s.more = true, s.stored.Seek(first)
	}
	s.fill()
	s.group = slices.DeleteFunc(s.group, before)
	return s.fill()
}

func (s *mergedSums) Next() bool {
	s.group = s.group[1:]
	return s.fill()
}

func (s *mergedSums) Key() ledger.SumKey { return s.group[0].key }

func (s *mergedSums) AddTo(sum *ledger.Sum) error {
	sum.Merge(&s.group[0].sum)
	return nil
}

// fill reads the next value's sums unless some are left, and reports whether there are any.
func (s *mergedSums) fill() bool {
	for len(s.group) == 0 && s.more && s.err == nil {
		at := s.stored.Key()
		s.more = s.take(s.stored, at, at.Value)
		for _, twin := range s.twinsOf(at.Value) {
			if s.takeTwin(at, twin) && twin < at.Value {
				s.group = nil // it has counted under its twin
				break
			}
		}
	}
	return len(s.group) > 0 && s.err == nil
}

// takeTwin adds the sums of a twin in the same bucket, and reports whether it has any.
func (s *mergedSums) takeTwin(at ledger.SumKey, twin string) (found bool) {
	it, err := s.bucket(at.Start)
	if err != nil {
		s.err = err
		return false
	}
	if found = it.Seek(ledger.SumKey{Start: at.Start, Value: twin}) && it.Key().Value == twin; found {
		s.take(it, at, twin)
	}
	s.err = cmp.Or(s.err, it.Close())
	return found
}

// take adds the sums that an iterator has of a value to the group of at, and reports whether it has further ones.
func (s *mergedSums) take(it *ledger.SumIterator, at ledger.SumKey, value string) (more bool) {
	for more = true; more && it.Key().Start == at.Start && it.Key().Value == value; more = it.Next() {
		at.Model = it.Key().Model
		i, found := slices.BinarySearchFunc(s.group, at,
			func(x mergedSum, k ledger.SumKey) int { return x.key.Compare(k) })
		if !found {
			s.group = slices.Insert(s.group, i, mergedSum{key: at})
		}
		s.err = cmp.Or(s.err, it.AddTo(&s.group[i].sum))
	}
	return more
}

// readStored fills the page from an iterator of l.
func (p *page) readStored(
	l *ledger.Reader, it *ledger.SumIterator, names *ledger.Names, from ledger.SumKey,
) (next string, err error) {
	if subject, _, _ := p.subjectOf(cmp.Or(p.value, p.stem)); subject == "" || !names.HasSeveralForms(subject) {
		return p.read(it, from)
	}
	merged := &mergedSums{
		stored: it, twinsOf: func(value string) []string { return p.twinsOf(names, value) },
		bucket: func(start int64) (*ledger.SumIterator, error) {
			return l.Sums(p.q.Bucket, p.dimension, start,
				start+1)
		},
	}
	next, err = p.read(merged, from)
	return next, cmp.Or(err, merged.err)
}
