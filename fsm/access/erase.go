package access

import (
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

var _ fsm.Eraser = (*State)(nil)

// PlanErasure implements fsm.Eraser. A member's own keys lose their names, and policies no longer list the member.
func (s *State) PlanErasure(v fsm.ModuleView, x *fsm.Erasure) *schema.Error {
	owner := people.Of(v).MemberByAnyAddress(x.Account, x.Email())
	var keys []Key
	for id, k := range s.keys {
		if id.Account != x.Account {
			continue
		}
		next := *k
		if next.Name = x.Redact(k.Name); owner != nil && k.Member == owner.ID {
			next.Name = schema.ErasedText
			x.Rename(k.ID)
		}
		if next.Name != k.Name {
			keys = append(keys, next)
		}
	}
	slices.SortFunc(keys, func(a, b Key) int { return strings.Compare(a.ID, b.ID) })
	for i := range keys {
		x.Remove("keys", func(t *fsm.Txn) { s.write(t, &keys[i]) })
	}
	fsm.EachRowWithName(x, policyRow(x.Account, ""), func(p *Policy) {
		members := p.Members
		if x.Email() != "" {
			members = members.without(x)
		}
		if x.Mentions(p.Name) || !slices.Equal(members.Allow, p.Members.Allow) || !slices.Equal(members.Block, p.Members.Block) {
			p.Name, p.Members, p.Version, p.UpdatedAt = x.Redact(p.Name), members, v.Index(), v.Now()
			x.Remove("policies", func(t *fsm.Txn) { s.storePolicy(t, p) })
		}
	})
	return nil
}

// without returns lists of members that lack a name. An empty Allow would let everybody pass, so one that had only the
// name keeps an item that is nobody's.
func (l Lists) without(x *fsm.Erasure) Lists {
	next := Lists{Allow: slices.DeleteFunc(slices.Clone(l.Allow), x.Is), Block: slices.DeleteFunc(slices.Clone(l.Block), x.Is)}
	if len(l.Allow) > 0 && len(next.Allow) == 0 {
		next.Allow = []string{schema.ErasedText}
	}
	return next
}
