package access

import (
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// SetPolicies replaces all policies that are bound to one entity. It is how a customer changes plans: there is no
// entry between the old limits and the new ones, and alike budgets keep their usage.
type SetPolicies struct {
	Account  string   `msgpack:"a"`
	Entity   string   `msgpack:"e"`
	Policies []string `msgpack:"p,omitempty"`
	Seed     Seed     `msgpack:"s"`
	Borrowed []string `msgpack:"w,omitempty"` // policies whose new bindings are borrowed; see Binding
	Author   *Author  `msgpack:"u,omitempty"`
}

func (SetPolicies) kind() kind { return kindSetPolicies }

type boundDocument struct {
	Policies []string `json:"policies"`
}

func (c SetPolicies) plan(s *State, v fsm.ModuleView) (plan fsm.Plan, err *schema.Error) {
	if v.Entity(c.Account, c.Entity) == nil {
		return plan, notFound("There is no team, customer or key with the ID %[2]q.", c.Account, c.Entity)
	}
	if k := s.Key(c.Account, c.Entity); k != nil && k.Parent != "" && len(c.Policies) > 0 {
		return plan, conflict("You cannot apply a policy directly to the child key %s. Apply the policy to the key %s instead, and the child key will inherit it.", message.Entity(c.Entity), message.Entity(k.Top))
	}
	b := binder{s: s, v: v, borrowed: c.Borrowed, author: c.Author, spread: spread{s: s, v: v, seed: c.Seed, plan: &plan}}
	if err := b.rebind(c.Account, c.Entity, c.Policies); err != nil || len(b.changes) == 0 {
		return plan, err
	}
	plan.Do = func(t *fsm.Txn) {
		before := boundDocument{s.BoundPolicies(c.Account, c.Entity)}
		b.do(t)
		t.Audit("entity.policies", c.Account, c.Entity, before, boundDocument{s.BoundPolicies(c.Account, c.Entity)})
	}
	return plan, nil
}

// BoundPolicies returns the ids of the policies that are bound to an entity itself, ascending. It is never nil.
func (s *State) BoundPolicies(account, entity string) []string {
	ids := []string{}
	for _, b := range s.Bound(account, entity) {
		ids = append(ids, b.Policy)
	}
	return ids
}

// Deferred implements fsm.PolicySource.
func (s *State) Deferred(account, entity string, f func(policy string, budgets []schema.Assignment)) {
	var root *Policy // the account's default, unless it is bound to the root as well
	if entity == account {
		root = s.Default(account)
	}
	for _, b := range s.Bound(account, entity) {
		p := s.Policy(account, b.Policy)
		if p == root {
			root = nil
		}
		if p.Deferred {
			f(p.ID, p.givenBudgets())
		}
	}
	if root != nil && root.Deferred {
		f(root.ID, root.givenBudgets())
	}
}
