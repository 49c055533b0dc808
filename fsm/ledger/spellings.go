package ledger

import (
	"slices"
	"strings"
	"sync"

	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/modelname"
)

// maxSpellings bounds the capitalizations of one name that a report combines, because each needs a separate read.
const maxSpellings = 256

// Spellings remembers the member names and end users' email addresses that the ledger contains with capital letters.
// Budgets ignore the case of these names. But a line may store a name as it was sent, and a sealed line cannot change,
// so reports must read every spelling. Spellings is not replicated, and is safe for concurrent use.
//
// Invariant: once an account's members or end users are loaded, every spelling in their stored sums and pseudonyms is
// known. A new spelling is noted before its row is committed, and loading adds the spellings of earlier rows.
type Spellings struct {
	mu     sync.Mutex
	loaded map[spelledSubject]bool
	// of maps an account's members or end users, and then a lower-case name, to the name's spellings with capitals.
	of map[spelledSubject]map[string][]string
}

// spelledSubject identifies the members or the end users of one account. name is schema.SubjectMember or
// schema.SubjectEndUser.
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

// NoteMember remembers the spelling of a member's name, if the name has capital letters.
func (s *Spellings) NoteMember(account, member string) {
	s.note(spelledSubject{account, schema.SubjectMember}, member)
}

// NoteSubject remembers the spelling of a tag, given as "name:value", if the tag is an end user's email address with
// capital letters.
func (s *Spellings) NoteSubject(account, subject string) {
	if schema.IsEndUserAddress(subject) {
		s.note(spelledSubject{account, schema.SubjectEndUser}, subject[len(schema.EndUserPrefix):])
	}
}

// Of returns the spellings with capital letters, such as "Ann" for "ann", in which the ledger stores a lower-case name.
// subject selects members or end users, and hasAny reports whether any of their names is stored with capitals. Of calls
// read to load an account's stored spellings for the subject, until one load has succeeded.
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
	// Ignore a failure to load the stored spellings; the next call tries again. Usage reports of recent days must work
	// even if old sums are unreadable, and a report that needs the old sums fails when it reads them.
	loaded = loaded || read(load) == nil
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.loaded == nil {
		s.loaded = map[spelledSubject]bool{}
	}
	s.loaded[of] = loaded
	return slices.Clone(s.of[of][value]), len(s.of[of]) > 0
}

func (s *Spellings) loadMembers(r *Reader) error {
	it, err := r.Sums(schema.BucketMonth, SumByMember, period.MinTime, period.MaxTime)
	if err != nil {
		return err
	}
	for more := it.Seek(SumKey{Start: period.MinTime}); more; more = it.Next() {
		s.NoteMember(r.account, it.Key().Value)
	}
	return it.Close()
}

func (s *Spellings) loadEndUsers(r *Reader) error {
	account := r.account
	lower, upper := schema.PrefixRange(schema.AppendPseudonymKey(nil, account, schema.SubjectEndUser, ""))
	err := r.Scan(lower, upper, false, func(key, _ []byte) (bool, error) {
		s.NoteSubject(account, schema.StringView(key[len(lower)-len(schema.EndUserPrefix):]))
		return true, nil
	})
	if err != nil {
		return err
	}
	it, err := r.Sums(schema.BucketMonth, SumBySubject, period.MinTime, period.MaxTime)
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
