package people

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Rights are what somebody may use in one account at one moment. Only and Within narrow the roles. So
// a personal token, an embedded view or an API key is judged as its maker is, and never has more.
type Rights struct {
	Account string
	ID      string // of the member or the access token
	Grants  []Grant
	Only    []Permission // nil: all that the roles allow
	Within  string       // an entity: only it and what is below it; empty: the whole account
	Basis   int64        // as in schema.Actor

	// OfCustomers confines the rights to customers and what is below them.
	OfCustomers bool
}

// Judgement says whether somebody may do something to an entity, place and role each by itself.
type Judgement struct {
	Path  []string // from the account's root to the entity; nil: there is no such entity
	At    string   // the entity where the role has to be held
	Place bool     // the entity is where the rights reach
	Role  bool     // a role that is held there allows the action
}

// Allowed reports whether place and role both allow the action.
func (j *Judgement) Allowed() bool { return j.Place && j.Role }

// Judge decides whether rights allow an action on an entity. Every other decision about people asks it.
//
// Tiers are the entities at which roles are held. What changes an entity itself is decided by the
// nearest tier above it, and every other change by the nearest tier at or above it. The role must be
// held exactly there, so an org's admin changes nothing inside a project. What is read at a tier covers
// all below it, because an org's usage is that of its projects.
func (s *State) Judge(v fsm.ModuleView, r *Rights, p Permission, entity string) (j Judgement) {
	path := pathOf(v, r.Account, entity)
	if path == nil {
		return j
	}
	from := path
	if p.above() && len(path) > 1 {
		from = path[1:]
	}
	j = s.judge(v, r, p, path, from)
	if r.Within == entity && limitsItself(p) {
		j.Place = false // what limits the entity itself is not within
	}
	return j
}

// JudgeBudget is Judge for a budget. Those of end users and other subjects are stored at the top of an embedded view,
// but count as below it, unless the vendor has written one. The state machine holds the view to the vendor's defaults.
func (s *State) JudgeBudget(v fsm.ModuleView, r *Rights, p Permission, a *schema.Assignment) Judgement {
	isOpenToView := a.OfView || a.Default != ""
	if r.Within == a.Entity && a.Subject != "" && isOpenToView && !v.Old(replay.ViewsHaveNoCeiling) {
		return s.JudgeBelow(v, r, p, a.Entity)
	}
	return s.Judge(v, r, p, a.Entity)
}

// limitsItself reports whether somebody who is confined to an entity could lift its own limits with a
// permission: its budgets, and the policies that are bound to it.
func limitsItself(p Permission) bool { return p.above() || p == Write("policy") }

// JudgeBelow decides about something that is still to hang below an entity.
func (s *State) JudgeBelow(v fsm.ModuleView, r *Rights, p Permission, parent string) (j Judgement) {
	path := pathOf(v, r.Account, parent)
	if path == nil {
		return j
	}
	return s.judge(v, r, p, path, path)
}

// judge decides an action on the first entity of path by a role at the first tier of from.
func (s *State) judge(v fsm.ModuleView, r *Rights, p Permission, path, from []*schema.Entity) (j Judgement) {
	for i := range path {
		e := path[len(path)-1-i]
		j.Path = append(j.Path, e.ID)
		j.Place = j.Place || r.Within == "" || r.Within == e.ID
	}
	if r.OfCustomers && !slices.ContainsFunc(path, isCustomer) {
		j.Place = false
	}
	for len(from) > 1 && !s.isTier(r.Account, from[0].Type) {
		if from[0].Type == TypeTeam && slices.ContainsFunc(r.Grants, func(g Grant) bool { return g.Entity == from[0].ID }) && s.holds(v, r, p, from[:1]) {
			break // as a member, the lead or the admin of the team
		}
		from = from[1:]
	}
	j.At, j.Role = from[0].ID, s.holds(v, r, p, from)
	return j
}

// holds reports whether a permission is held at a tier, which is the first entity of from. The rest of
// from are those above it.
func (s *State) holds(v fsm.ModuleView, r *Rights, p Permission, from []*schema.Entity) bool {
	if r.Only != nil && !p.IsAmong(r.Only) {
		return false
	}
	if !p.Reads() {
		from = from[:1]
	}
	return slices.ContainsFunc(r.Grants, func(g Grant) bool {
		role := s.Role(r.Account, g.Role)
		return role != nil && role.Allows(v.Version(), p) && (role.everywhere() ||
			slices.ContainsFunc(from,
				func(e *schema.Entity) bool { return e.ID == g.Entity && role.HeldAt(v.Version(), e.Type) }))
	})
}

// MayGive reports whether somebody may give a member a role at an entity, or take it away. to is the
// member, and empty for somebody new or if the role is taken away.
//
// A member with member:write at the tier above appoints others, and never himself. Everybody else needs
// member:write at the entity, and all that the role allows there.
func (s *State) MayGive(v fsm.ModuleView, by *Rights, to string, role *Role, entity string) bool {
	path := pathOf(v, by.Account, entity)
	if path == nil || by.Within != "" {
		return false
	}
	if len(path) > 1 && to != by.ID {
		if j := s.judge(v, by, Write("member"), path, path[1:]); j.Allowed() {
			return true
		}
	}
	if !s.holds(v, by, Write("member"), path) {
		return false
	}
	return !slices.ContainsFunc(role.Permissions, func(p Permission) bool {
		return !s.holds(v, by, p, path) || role.everywhere() && !s.holdsEverywhere(by, p)
	})
}

// MayAppoint reports whether somebody may give a role at an entity to somebody new.
func (s *State) MayAppoint(v fsm.ModuleView, by *Rights, role *Role, e *schema.Entity) bool {
	return role.givenAt(v.Version(), e.Type) && s.MayGive(v, by, "", role, e.ID) && !s.lacksTeamBudgets(v, by, role, e)
}

// lacksTeamBudgets reports whether a role would make a team's admin, although by sets none of that team's budgets.
// Otherwise the lead of a team above would get an admin's rights through an accomplice.
func (s *State) lacksTeamBudgets(v fsm.ModuleView, by *Rights, role *Role, e *schema.Entity) bool {
	if role.ID != ProjectAdmin || e.Type != TypeTeam {
		return false
	}
	own := s.Judge(v, by, Write("assignment"), e.ID)
	below := s.JudgeBelow(v, by, Write("assignment"), e.ID)
	return !own.Allowed() && !below.Allowed()
}

// Rules reports whether somebody may do all that an owner may.
func (s *State) Rules(v fsm.ModuleView, r *Rights) bool {
	return s.MayGive(v, r, "", s.Role(r.Account, Owner), r.Account)
}

// holdsEverywhere reports whether a permission is held at every tier of the account.
func (s *State) holdsEverywhere(r *Rights, p Permission) bool {
	return r.Within == "" && (r.Only == nil || p.IsAmong(r.Only)) && slices.ContainsFunc(r.Grants, func(g Grant) bool {
		role := s.Role(r.Account, g.Role)
		return role != nil && role.everywhere() && p.IsAmong(role.Permissions)
	})
}

// Part returns a part of the account outside of which somebody lacks a permission to read.
func (s *State) Part(v fsm.ModuleView, r *Rights, p Permission) fsm.Subtrees {
	if j := s.Judge(v, r, p, r.Account); j.Allowed() {
		return nil
	}
	if r.Within != "" {
		return fsm.Subtrees{r.Within}
	}
	if r.SpansCustomers() && p.IsAmong(r.Only) {
		return nil // customers may be anywhere
	}
	return append(fsm.Subtrees{}, s.Places(v, r, p)...)
}

// Places lists the entities at which somebody has a permission. A read covers all below them.
func (s *State) Places(v fsm.ModuleView, r *Rights, p Permission) (entities []string) {
	if r.Within != "" {
		judge := s.Judge
		if limitsItself(p) {
			judge = s.JudgeBelow // what limits the entity itself is for others
		}
		if j := judge(v, r, p, r.Within); j.Allowed() {
			return []string{r.Within}
		}
		return nil
	}
	if r.SpansCustomers() {
		return nil
	}
	for _, g := range r.Grants {
		if slices.Contains(entities, g.Entity) {
			continue
		}
		if path := pathOf(v, r.Account, g.Entity); path != nil && s.holds(v, r, p, path) {
			entities = append(entities, g.Entity)
		}
	}
	return entities
}

// Meets reports whether something that counts for an entity and all below it counts for a part of the
// account that somebody may read: a policy, for instance, that is bound above his project.
func (s *State) Meets(v fsm.ModuleView, r *Rights, p Permission, entity string) bool {
	if j := s.Judge(v, r, p, entity); j.Allowed() {
		return true
	}
	return slices.ContainsFunc(s.Places(v, r, p), func(at string) bool {
		return slices.ContainsFunc(pathOf(v, r.Account, at), func(e *schema.Entity) bool { return e.ID == entity })
	})
}

// pathOf returns an entity and those above it, up to the root; nil if it does not exist.
func pathOf(v fsm.ModuleView, account, id string) (path []*schema.Entity) {
	for id != "" {
		e := v.Entity(account, id)
		if e == nil {
			return nil
		}
		path, id = append(path, e), e.Parent
	}
	return path
}
