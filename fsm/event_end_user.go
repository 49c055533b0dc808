package fsm

import (
	"slices"
	"unicode"
	"unicode/utf8"

	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// The hazard: if Ann@x.test and ann@x.test were two end users, a change of case would get a fresh budget.
//
// So a node spells an end user's address before it decides a call, resolves an event or writes a budget. The spelling is
// lower case, unless an earlier release has stored budgets under capitals. Those budgets may hold credits, so they keep
// their spelling, and the other spellings count there. Other ids keep their case, which may tell users apart.

// capitalized has the spellings with capitals under which end users' addresses have budgets, by their lower case. Each
// list is ascending. It is nil in most accounts.
type capitalized map[string][]string

// set notes whether a value of a subject has budgets.
func (c *capitalized) set(subject string, hasBudgets bool) {
	if !schema.IsEndUserAddress(subject) {
		return
	}
	folded := schema.FoldAddress(subject)
	if folded == subject {
		return
	}
	all := slices.DeleteFunc((*c)[folded], func(other string) bool { return other == subject })
	if hasBudgets {
		all = append(all, subject)
		sorting.Strings(all)
	}
	switch {
	case len(all) == 0:
		delete(*c, folded)
	case *c == nil:
		*c = capitalized{folded: all}
	default:
		(*c)[folded] = all
	}
}

// HasCapitalizedEndUsers reports whether SpellEndUser may do more than write lower case in an account.
func (v *View) HasCapitalizedEndUsers(account string) bool {
	tn := v.s.accounts[account]
	return tn != nil && len(tn.capitalized) > 0
}

// SpellEndUser changes an end user's address, given as "end_user:ADDRESS", to the spelling under which it counts. It
// works in place, and allocates nothing.
func (m *Machine) SpellEndUser(account string, subject []byte) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	m.s.spellEndUser(account, subject)
}

func (s *state) spellEndUser(account string, subject []byte) {
	tn := s.accounts[account]
	if tn == nil || tn.values[string(subject)] != nil {
		return
	}
	schema.LowerAddressInPlace(subject)
	if stored := tn.capitalized[string(subject)]; len(stored) > 0 && tn.values[string(subject)] == nil {
		copy(subject, stored[0])
	}
}

// SpelledSubject returns a subject, given as "name:value", as an account's budgets have it.
func (v *View) SpelledSubject(account, subject string) string {
	if !schema.IsEndUserAddress(subject) {
		return schema.NormalSubject(subject)
	}
	spelled := []byte(subject)
	v.s.spellEndUser(account, spelled)
	return string(spelled)
}

// spellingsToErase returns an end user's address in lower case, and then its other spellings that may have budgets or
// pseudonyms.
func (x *Erasure) spellingsToErase(tn *accountState) []string {
	folded := schema.FoldAddress(x.Value)
	all := []string{x.Value, folded}
	for _, subject := range tn.capitalized[schema.EndUserPrefix+folded] {
		all = append(all, subject[len(schema.EndUserPrefix):])
	}
	// Only beginnings that some key has are followed, so this takes about two seeks a letter.
	table := schema.AppendPseudonymKey(nil, tn.ID, schema.SubjectEndUser, "")
	var follow func(begun []byte)
	follow = func(begun []byte) {
		n := len(begun)
		switch {
		case !x.hasKeyBelow(slices.Concat(table, begun)):
		case n == len(folded):
			all = append(all, string(begun))
		default:
			letter, size := utf8.DecodeRuneInString(folded[n:])
			follow(append(slices.Clip(begun), folded[n:n+size]...))
			if capital := schema.CapitalOf(letter); capital != letter && unicode.ToLower(capital) == letter {
				follow(utf8.AppendRune(slices.Clip(begun), capital))
			}
		}
	}
	follow(nil)
	sorting.Strings(all)
	all = slices.Compact(all)
	slices.Reverse(all) // capitals sort first
	return all
}

func (x *Erasure) hasKeyBelow(prefix []byte) (found bool) {
	lower, upper := schema.PrefixRange(prefix)
	err := x.store.Scan(lower, upper, false, func(_, _ []byte) (bool, error) {
		found = true
		return false, nil
	})
	if x.err == nil {
		x.err = err
	}
	return found
}
