package people

import (
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/fold"
	"github.com/bursar-dev/bursar/internal/sorting"
)

const membersPerFilter = 128

// memberIndex has an account's members in order, with filters of their names and emails. The first search after a
// change makes it.
type memberIndex struct {
	ids     []string
	filters []fold.Filter // one for each membersPerFilter of ids
}

func (s *State) indexOf(a *account) *memberIndex {
	if x := a.index.Load(); x != nil {
		return x
	}
	x := &memberIndex{ids: sorting.Keys(a.members), filters: make([]fold.Filter, len(a.members)/membersPerFilter+1)}
	for i, id := range x.ids {
		if p := s.persons[a.members[id].Person]; p != nil {
			x.filters[i/membersPerFilter].Add(s.Address(a.members[id]), s.NameOf(a.members[id]))
		}
	}
	a.index.Store(x)
	return x
}

// FindMembers is ListMembers for those whose name or email contains a text, in any case.
func (s *State) FindMembers(account, text, after string, limit int) (found []Member, next string) {
	a := s.in(account)
	if len(a.members) == 0 {
		return nil, ""
	}
	x, text := s.indexOf(a), strings.ToLower(text)
	i, _ := slices.BinarySearch(x.ids, after+"\x00")
	for ; i < len(x.ids); i++ {
		if i%membersPerFilter == 0 && x.filters[i/membersPerFilter].Best(text) == fold.None {
			i += membersPerFilter - 1
			continue
		}
		m := a.members[x.ids[i]]
		if p := s.persons[m.Person]; m.Removed || p == nil || fold.RankOf(text, s.Address(m), s.NameOf(m)) == fold.None {
			continue
		}
		if len(found) == limit {
			return found, found[limit-1].ID
		}
		found = append(found, *m)
	}
	return found, ""
}
