package people

import (
	"cmp"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
)

// The hazard: roles are mapped to a group's name, and whoever renames the group in the directory need not know that. Its
// members would lose their roles, and their keys would stop. So a mapping that has matched a group stays with that group.

// maxFormerNames bounds Group.Former.
const maxFormerNames = 8

// isCalled reports whether a mapping to a name matches the group.
func (g *Group) isCalled(name string) bool {
	return name == g.ID || name == g.Name || name == g.ExternalID
}

// followRename gives the mappings of a group's old name and external id the new ones, and notes the old ones in next.
func (s *State) followRename(t *fsm.Txn, v fsm.ModuleView, old, next *Group) {
	if old.Name == next.Name && old.ExternalID == next.ExternalID {
		return
	}
	was := s.Directory(old.Account)
	d := *was
	d.Roles = nil
	keep := func(r GroupRole) {
		if !slices.Contains(d.Roles, r) {
			d.Roles = append(d.Roles, r)
		}
	}
	groups := s.Groups(old.Account)
	isChanged := false
	for _, r := range was.Roles {
		name := r.Group
		if !old.isCalled(name) || next.isCalled(name) {
			keep(r)
			continue
		}
		if slices.ContainsFunc(groups, func(g *Group) bool { return g.ID != old.ID && g.isCalled(name) }) {
			keep(r) // it stays with that group, too
		}
		r.Group = next.Name
		if name != old.Name {
			r.Group = cmp.Or(next.ExternalID, next.ID)
		}
		keep(r)
		next.noteFormer(name)
		isChanged = true
	}
	if !isChanged {
		return
	}
	d.UpdatedAt = v.Now()
	s.keepDirectory(&d)
	t.Put(rowDirectory+d.Account, d)
	t.TouchTokens()
	t.Audit("directory.put", d.Account, d.Account, was.document(), d.document())
}

func (g *Group) noteFormer(name string) {
	if !slices.Contains(g.Former, name) {
		latest := g.Former[max(0, len(g.Former)+1-maxFormerNames):]
		g.Former = append(slices.Clone(latest), name)
	}
}

// withPresentNames returns mappings in which a former name is replaced as followRename has replaced it. So a file or a
// script that still has the old name takes no role away. It adds no mapping that d lacks. d may be nil.
func (s *State) withPresentNames(d *Directory, roles []GroupRole) []GroupRole {
	if d == nil {
		return roles
	}
	groups := s.Groups(d.Account)
	roles = slices.Clone(roles)
	for i, r := range roles {
		if slices.ContainsFunc(groups, func(g *Group) bool { return g.isCalled(r.Group) }) {
			continue
		}
		stored := slices.IndexFunc(d.Roles, func(x GroupRole) bool {
			wasRenamed := func(g *Group) bool { return g.isCalled(x.Group) && slices.Contains(g.Former, r.Group) }
			return x.Role == r.Role && x.Entity == r.Entity && slices.ContainsFunc(groups, wasRenamed)
		})
		// A write that has the present name as well means the old one for another group.
		if stored >= 0 && !slices.Contains(roles, d.Roles[stored]) {
			roles[i].Group = d.Roles[stored].Group
		}
	}
	return roles
}
