package access

import (
	"fmt"
	"iter"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// ExemptsFromModels reports whether the policy's lists of models pass over the calls of a team.
func (p *Policy) ExemptsFromModels(v fsm.ModuleView, team string) bool {
	return slices.ContainsFunc(p.ModelsExcept, func(listed string) bool { return v.Within(p.Account, team, listed) })
}

// TeamOf returns the entity that decides whether the calls of another are exempt: the owner's team for a member's own
// key, and otherwise the entity itself.
func (s *State) TeamOf(v fsm.ModuleView, account, entity string) string {
	if k := s.Key(account, entity); k != nil {
		if owner := people.Of(v).Member(account, k.Member); owner != nil {
			return owner.Team()
		}
	}
	return entity
}

// restricts reports whether a policy lists models or providers.
func (p *Policy) restricts() bool {
	return len(p.Models.Allow)+len(p.Models.Block) > 0 || p.Providers != nil
}

// Restrictions returns the part of a policy that follows a team's members to their own keys elsewhere: its lists of
// models and providers. It is nil if there are none.
func (p *Policy) Restrictions() *Policy {
	if !p.restricts() {
		return nil
	}
	return &Policy{
		ID: p.ID, Account: p.Account, Observe: p.Observe,
		Models: p.Models, ModelsExcept: p.ModelsExcept, Providers: p.Providers,
	}
}

// TeamRestrictions yields the Restrictions at and above a team that are not above an entity anyway, and where each is bound.
func (s *State) TeamRestrictions(v fsm.ModuleView, account, team, entity string) iter.Seq2[*Policy, string] {
	return func(yield func(*Policy, string) bool) {
		for e := v.Entity(account, team); e != nil && !v.Within(account, entity, e.ID); e = v.Entity(account, e.Parent) {
			for _, b := range s.Bound(account, e.ID) {
				if p := s.Policy(account, b.Policy).Restrictions(); p != nil && !yield(p, e.ID) {
					return
				}
			}
		}
	}
}

// EnforcedOnMember is Enforced for an own key, at an entity, of a member of a team.
func (s *State) EnforcedOnMember(v fsm.ModuleView, account, team, entity string) []*Policy {
	all := slices.Collect(s.Enforced(v, account, entity))
	for p := range s.TeamRestrictions(v, account, team, entity) {
		if !p.Observe {
			all = append(all, p)
		}
	}
	return all
}

// RestrictedElsewhere returns the ids of an account's active keys that are outside their owner's team, and under its
// restrictions. They ascend.
func (s *State) RestrictedElsewhere(v fsm.ModuleView, account string, now int64) (ids []string) {
	for _, member := range people.Of(v).MemberIDs(account) {
		for k := range s.Owned(account, member) {
			for p := range s.TeamRestrictions(v, account, s.TeamOf(v, account, k.ID), k.ID) {
				if !p.Observe && k.Status(now) == Active {
					ids = append(ids, k.ID)
					break
				}
			}
		}
	}
	sorting.Strings(ids)
	return ids
}

// checkModelsExcept checks the exempt teams, and sorts them.
func checkModelsExcept(f *schema.Faults, p *Policy, v fsm.ModuleView) {
	if len(p.ModelsExcept) > MaxListed {
		f.Add("models_except", "This policy exempts %d teams from its model restrictions, and the maximum is %d. Exempt fewer teams, or exempt the project that they belong to.", len(p.ModelsExcept), MaxListed)
		return
	}
	for i, id := range p.ModelsExcept {
		if e := v.Entity(p.Account, id); e == nil || e.Type == schema.TypeKey || id == p.Account {
			f.Add(fmt.Sprintf("models_except[%d]", i), "There is no team or customer with the ID %q to exempt. Check the ID.", id)
		}
	}
	p.ModelsExcept = slices.Compact(sorting.Collect(slices.Values(p.ModelsExcept)))
}

var _ fsm.TeamListener = (*State)(nil)

// MemberTeamChanged implements fsm.TeamListener: nodes keep a member's team with each of their own keys.
func (s *State) MemberTeamChanged(t *fsm.Txn, account, member string) {
	for k := range s.Owned(account, member) {
		t.Touch(account, k.ID)
	}
}
