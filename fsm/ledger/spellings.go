package ledger

import (
	"slices"
	"strings"
	"sync"

	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/modelname"
)

// maxSpellings bounds the spellings of one name that reports combine, because each is a read of its own.
const maxSpellings = 256

// Spellings has the members and the end users' addresses that history names with capitals. A budget ignores their case,
// but a line may have a name as it was sent, and a sealed one cannot change. So reports read each spelling. It is not
// replicated.
//
// Invariant: once a subject of an account is loaded, it has every spelling that its stored sums and pseudonyms have. A
// spelling is noted before its row is committed, and loading adds those of earlier rows.
type Spellings struct {
	mu     sync.Mutex
	loaded map[spelledSubject]bool
	of     map[spelledSubject]map[string][]string // by the value in lower case
}

// spelledSubject is SubjectMember or SubjectEndUser in an account.
type spelledSubject struct{ account, name string }

func (s *Spellings) note(of spelledSubject, value string) {
	folded := modelname.Fold(value)
	if of.name == schema.SubjectEndUser {
		folded = schema.FoldAddress(value)
	}
	if folded == value {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	known := s.of[of][folded]
	if len(known) == maxSpellings || slices.Contains(known, value) {
		return
	}
	if s.of == nil {
		s.of = map[spelledSubject]map[string][]string{}
	}
	if s.of[of] == nil {
		s.of[of] = map[string][]string{}
	}
	s.of[of][folded] = append(known, strings.Clone(value))
}

// NoteMember notes the spelling of a member's name.
func (s *Spellings) NoteMember(account, member string) {
	s.note(spelledSubject{account, schema.SubjectMember}, member)
}

// NoteSubject notes a subject, given as "name:value", if it is an end user's address.
func (s *Spellings) NoteSubject(account, subject string) {
	if schema.IsEndUserAddress(subject) {
		s.note(spelledSubject{account, schema.SubjectEndUser}, subject[len(schema.EndUserPrefix):])
	}
}

// Of returns the spellings with capitals that the ledger has of a value, given in lower case. hasAny says whether any
// value of the subject has such a spelling. On a subject's first use, Of calls read to load the stored spellings.
func (s *Spellings) Of(
	account, subject, value string, read func(func(*Reader) error) error,
) (all []string, hasAny bool) {
	of := spelledSubject{account, subject}
	s.mu.Lock()
	loaded := s.loaded[of]
	s.mu.Unlock()
	load := s.loadMembers
	if of.name == schema.SubjectEndUser {
		load = s.loadEndUsers
	}
	// If old sums cannot be read, neither can a report that needs them, and a report of recent days must still work.
	loaded = loaded || read(load) == nil
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.loaded == nil {
		s.loaded = map[spelledSubject]bool{}
	}
	s.loaded[of] = loaded
	return slices.Clone(s.of[of][value]), len(s.of[of]) > 0
}

func (s *Spellings) loadMembers(l *Reader) error {
	it, err := l.Sums(schema.BucketMonth, SumByMember, period.MinTime, period.MaxTime)
	if err != nil {
		return err
	}
	for more := it.Seek(SumKey{Start: period.MinTime}); more; more = it.Next() {
		s.NoteMember(l.account, it.Key().Value)
	}
	return it.Close()
}

func (s *Spellings) loadEndUsers(l *Reader) error {
	account := l.account
	lower, upper := schema.PrefixRange(schema.AppendPseudonymKey(nil, account, schema.SubjectEndUser, ""))
	err := l.Scan(lower, upper, false, func(key, _ []byte) (bool, error) {
		s.NoteSubject(account, schema.StringView(key[len(lower)-len(schema.EndUserPrefix):]))
		return true, nil
	})
	if err != nil {
		return err
	}
	it, err := l.Sums(schema.BucketMonth, SumBySubject, period.MinTime, period.MaxTime)
	if err != nil {
		return err
	}
	for more := it.Seek(SumKey{Start: period.MinTime}); more; {
		switch k := it.Key(); {
		case k.Value < schema.EndUserPrefix:
			more = it.Seek(SumKey{Start: k.Start, Value: schema.EndUserPrefix})
		case strings.HasPrefix(k.Value, schema.EndUserPrefix):
			s.NoteSubject(account, k.Value)
			more = it.Next()
		default:
			more = it.Seek(SumKey{Start: k.Start + 1})
		}
	}
	return it.Close()
}
