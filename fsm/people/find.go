package people

import (
	"cmp"
	"slices"
	"strings"
)

// FindMembers is ListMembers for those whose name or email contains a text, in any case.
func (s *State) FindMembers(account, text, after string, limit int) (found []Member, next string) {
	text = strings.ToLower(text)
	var all []*Member
	for _, m := range s.in(account).members {
		if m.Removed || m.ID <= after {
			continue
		}
		if p := s.persons[m.Person]; p != nil && (strings.Contains(strings.ToLower(p.Email), text) || strings.Contains(strings.ToLower(p.Name), text)) {
			all = append(all, m)
		}
	}
	slices.SortFunc(all, func(a, b *Member) int { return cmp.Compare(a.ID, b.ID) })
	if len(all) > limit {
		all, next = all[:limit], all[limit-1].ID
	}
	for _, m := range all {
		found = append(found, *m)
	}
	return found, next
}
