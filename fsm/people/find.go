package people

import (
	"cmp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/fold"
)

// FindMembers is ListMembers for those whose name or email contains a text, in any case.
func (s *State) FindMembers(account, text, after string, limit int) (found []Member, next string) {
	text = strings.ToLower(text)
	var all []*Member
	for _, m := range s.in(account).members {
		if m.Removed || m.ID <= after || len(all) > limit && m.ID > all[limit].ID {
			continue
		}
		if p := s.persons[m.Person]; p != nil && (fold.Contains(p.Email, text) || fold.Contains(p.Name, text)) {
			at, _ := slices.BinarySearchFunc(all, m, func(a, b *Member) int { return cmp.Compare(a.ID, b.ID) })
			all = slices.Insert(all, at, m)
			all = all[:min(len(all), limit+1)]
		}
	}
	if len(all) > limit {
		all, next = all[:limit], all[limit-1].ID
	}
	for _, m := range all {
		found = append(found, *m)
	}
	return found, next
}
