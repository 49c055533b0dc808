package access

import (
	"maps"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// SandboxRows implements fsm.SandboxedModule: the named policies, a sample of what the changed ones are bound to,
// the default policy, and the keys and policies of the sandbox's entities.
func (s *State) SandboxRows(c *fsm.SandboxCopy) {
	n := 0
	for _, name := range s.policiesConcerned(c) {
		c.Row(policyRow(c.Account, name))
		if !c.Bindings {
			continue
		}
		for entity := range s.bindings[schema.EntityID{Account: c.Account, ID: name}] {
			if c.Names[entity] { // the sample is of those that a list leaves out
				continue
			}
			if n++; c.Full(n) {
				break
			}
			c.Entity(entity)
		}
	}
	s.copyOwnKeys(c)
	if c.Models {
		s.copyPlacesOfModels(c)
	}
	c.Row(policyRow(c.Account, s.defaults[c.Account]))
	for id := range c.Entities() {
		if s.Key(c.Account, id) != nil {
			c.Row(keyRow(c.Account, id))
		}
		for _, b := range s.Bound(c.Account, id) {
			c.Row(bindingRow(c.Account, b))
			c.Row(policyRow(c.Account, b.Policy))
		}
	}
}

// policiesConcerned returns the ids of the policies that the scope names, and of those with a guardrail that it changes.
func (s *State) policiesConcerned(c *fsm.SandboxCopy) []string {
	ids := slices.Collect(maps.Keys(c.Names))
	if !c.Guardrails {
		return ids
	}
	isNamed := func(guardrail string) bool { return c.Names[guardrail] }
	for id, p := range s.policies {
		if id.Account == c.Account && slices.ContainsFunc(p.Guardrails, isNamed) {
			ids = append(ids, p.ID)
		}
	}
	return ids
}

// copyOwnKeys adds what moves with the scope's members, and the keys whose roles the writes may change.
func (s *State) copyOwnKeys(c *fsm.SandboxCopy) {
	for _, email := range c.Members {
		if m := people.Of(c.View()).MemberByAnyAddress(c.Account, email); m != nil {
			c.Entity(email) // which stands for them
			for k := range s.Owned(c.Account, m.ID) {
				c.Entity(k.ID)
			}
		}
	}
	members := people.Of(c.View())
	if c.Roles {
		for n, id := range members.MemberIDs(c.Account) {
			if c.Full(n) {
				break
			}
			c.Member(members.Email(c.Account, id))
			for k := range s.Owned(c.Account, id) {
				c.Entity(k.ID)
			}
		}
	}
	for _, id := range slices.Collect(maps.Keys(c.Entities())) { // a key's owner's roles say whether it works
		if k := s.Key(c.Account, id); k != nil && k.Member != "" && len(c.Moved) > 0 {
			c.Member(members.Email(c.Account, k.Member))
		}
	}
}

// maxPlacesOfAllowlist bounds the bindings that a sandbox has of a policy that no write names.
const maxPlacesOfAllowlist = 20

// copyPlacesOfModels adds the entities to which policies give models, since a write may take those away.
func (s *State) copyPlacesOfModels(c *fsm.SandboxCopy) {
	for id, p := range s.policies {
		if id.Account != c.Account {
			continue
		}
		for _, team := range p.ModelsExcept {
			c.Entity(team)
		}
		n := 0
		for entity := range s.bindings[id] {
			if n++; n > maxPlacesOfAllowlist || len(p.Models.Allow) == 0 {
				break
			}
			c.Entity(entity)
		}
	}
}
