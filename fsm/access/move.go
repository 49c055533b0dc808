package access

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

var _ fsm.MemberEntityKeeper = (*State)(nil)

// MemberEntities implements fsm.MemberEntityKeeper. They are the member's own keys, which have their logins and child
// keys below them. An entity that stands for the member moves in place of the keys below it, which keep its budgets.
func (s *State) MemberEntities(v fsm.ModuleView, account, member string) (ids []string) {
	add := func(id string) {
		for e := v.Entity(account, id); e != nil && e.Parent != ""; e = v.Entity(account, e.Parent) {
			if isPersonal(v, e, member) {
				id = e.ID
			}
		}
		if !v.Entity(account, id).Archived && !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	for k := range s.Owned(account, member) {
		if k.OwnerStatus != OwnerRemoved && v.Entity(account, k.ID) != nil { // the email may now be another person's
			add(k.ID)
		}
	}
	if e := v.Entity(account, people.Of(v).Email(account, member)); e != nil && isPersonal(v, e, member) {
		add(e.ID)
	}
	return ids
}

// isPersonal reports whether an entity is a member's alone. A team or a project may name an email as its contact.
func isPersonal(v fsm.ModuleView, e *schema.Entity, member string) bool {
	shared := []string{schema.TypeAccount, schema.TypeKey, people.TierOrg, people.TierProject, people.TypeTeam}
	return !slices.Contains(shared, e.Type) && people.Of(v).StandsFor(e, member)
}

// MemberEntityMoved implements fsm.MemberEntityKeeper: a key and its child keys name their new entity.
func (s *State) MemberEntityMoved(t *fsm.Txn, v fsm.ModuleView, account, id string) {
	if s.Key(account, id) == nil {
		return
	}
	for _, key := range slices.Concat([]string{id}, s.family(account, id).ids) {
		k := *s.Key(account, key)
		k.Entity, k.UpdatedAt = v.Entity(account, id).Parent, v.Now()
		s.write(t, &k)
	}
	s.JudgeKey(t, account, id)
	t.TouchTokens() // a trusted token spends where its member's sign-in key is
}
