package access

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// BindPolicy replaces all bindings of a policy, but for those of the customers whose plan it is.
type BindPolicy struct {
	Account  string   `msgpack:"a"`
	ID       string   `msgpack:"i"`
	Keys     []string `msgpack:"k,omitempty"`
	Entities []string `msgpack:"e,omitempty"`
	Seed     Seed     `msgpack:"s"`
	Borrowed []string `msgpack:"w,omitempty"` // policies whose new bindings are borrowed; see Binding
	Author   *Author  `msgpack:"u,omitempty"`
}

func (BindPolicy) kind() kind { return kindBindPolicy }

func (c BindPolicy) plan(s *State, v fsm.ModuleView) (plan fsm.Plan, err *schema.Error) {
	p, err := s.findPolicy(c.Account, c.ID)
	if err != nil {
		return plan, err
	}
	want := map[string]bool{}
	var f schema.Faults
	if n := len(c.Keys) + len(c.Entities); n > MaxBindings && v.Old(replay.BindingsAreBounded) {
		f.Add("entities", "The policy would apply to %[1]d keys, teams and customers, and the limit is %[2]d. Instead, apply it once to a team or project that contains them.", n, MaxBindings)
		return plan, f.Err()
	}
	for i, id := range c.Keys {
		if _, secret := Digest([]byte(id)); secret { // which no error repeats
			f.Add(fmt.Sprintf("keys[%d]", i), "You entered the secret API key instead of its ID. Enter the key's ID, which begins with %s.", IDPrefix)
		} else if s.Key(c.Account, id) == nil {
			f.Add(fmt.Sprintf("keys[%d]", i), "There is no key with the ID %[1]q. Check the ID. If you meant several keys, enter each ID separately.", id, c.Account)
		}
		want[id] = true
	}
	for i, id := range c.Entities {
		if v.Entity(c.Account, id) == nil {
			f.Add(fmt.Sprintf("entities[%d]", i), "There is no team or customer with the ID %[1]q. Check the ID, or create it before you apply the policy to it.", id, c.Account)
		}
		want[id] = true
	}
	if err := f.Err(); err != nil {
		return plan, err
	}
	for _, id := range slices.Concat(c.Keys, c.Entities) {
		if k := s.Key(c.Account, id); k != nil && k.Parent != "" {
			return plan, conflict("You cannot apply a policy directly to the child key %s. Apply the policy to the key %s instead, and the child key will inherit it.", message.Entity(id), message.Entity(k.Top))
		}
	}
	b := binder{s: s, v: v, borrowed: c.Borrowed, author: c.Author, spread: spread{s: s, v: v, seed: c.Seed, plan: &plan}}
	for _, e := range s.Bindings(c.Account, c.ID) {
		if !want[e] && !IsPlanOf(v, c.Account, c.ID, e) {
			b.unbind(p, e)
		}
	}
	for _, e := range slices.Concat(c.Keys, c.Entities) {
		if want[e] {
			want[e] = false // once
			if err := b.room(p, e); err != nil {
				return plan, err
			}
			b.bind(p, e)
		}
	}
	if n := len(b.bound) + len(b.unbound); n > MaxRebound && !v.Old(replay.BindingsAreBounded) { // keys can have bound it to more
		f.Add("entities", "This would apply or remove the policy for %d keys, teams and customers. Change at most %d at a time.", n, MaxRebound)
		refusal := f.Err()
		if len(b.bound) <= MaxRebound {
			refusal.Numbers = map[string]int64{numberRemoved: int64(len(b.unbound))}
		}
		return plan, refusal
	}
	deferred := b.spread.setOrDefer(p, b.bound)
	if err := b.spread.err(); err != nil || len(b.changes) == 0 {
		return plan, err
	}
	plan.Do = func(t *fsm.Txn) {
		before := len(s.bindings[schema.EntityID{Account: c.Account, ID: c.ID}])
		b.do(t)
		if deferred {
			next := *p
			next.Deferred = true
			s.keepPolicy(&next)
			t.Put(policyRow(p.Account, p.ID), &next)
			t.Defer(p.Account)
		}
		after := len(s.bindings[schema.EntityID{Account: c.Account, ID: c.ID}])
		t.Audit("policy.bind", c.Account, c.ID, bindingsDocument{Count: before, Unbound: b.unbound}, bindingsDocument{Count: after, Bound: b.bound})
	}
	return plan, nil
}

// numberRemoved is among the numbers of a refusal that is only for how much a command removes.
const numberRemoved = "removed"

// RemovesTooMuch reports whether a BindPolicy or a DeletePolicy can pass after UnbindInParts. refusal may be nil.
func RemovesTooMuch(refusal *schema.Error) bool {
	return refusal != nil && refusal.Numbers[numberRemoved] > 0
}

// UnbindInParts returns commands that together unbind a policy from all but the entities that stay. Each fits one entry.
func (s *State) UnbindInParts(v fsm.ModuleView, account, policy string, stays map[string]bool) (parts []BindPolicy) {
	p := s.Policy(account, policy)
	var kept, leaving []string
	for _, e := range s.Bindings(account, policy) {
		switch {
		case IsPlanOf(v, account, policy, e): // no BindPolicy removes it
		case stays[e]:
			kept = append(kept, e)
		default:
			leaving = append(leaving, e)
		}
	}
	bound := slices.Concat(kept, leaving)
	room := 0 // for budgets in the last part
	for i := len(bound) - 1; i >= len(kept); i-- {
		present := spread{s: s, v: v, plan: new(fsm.Plan)}
		present.clear(p, bound[i])
		budgets := max(1, present.size(), len(p.Budgets)) // an entity that is behind may get them meanwhile
		if budgets > room {
			parts = append(parts, BindPolicy{Account: account, ID: policy})
			room = MaxSpread
		}
		room -= budgets
		parts[len(parts)-1].Entities = bound[:i]
	}
	return parts
}

// binder plans bindings with the budgets that go with them.
type binder struct {
	s       *State
	v       fsm.ModuleView
	spread  spread
	changes []func(t *fsm.Txn)

	author         *Author
	parent         string   // of the key that the command makes; empty: it makes none
	borrowed       []string // policies
	bound, unbound []string // entities

	exchanged []Binding // of the plans with restrictions that rebind removes
}

// room refuses one policy more for an entity that has as many as it can have.
func (b *binder) room(p *Policy, entity string) *schema.Error {
	n := len(b.s.Bound(p.Account, entity))
	if _, found := b.s.findBinding(p.Account, Binding{Policy: p.ID, Entity: entity}); found || n < MaxBound {
		return nil
	}
	e := conflict("The policy %[4]s cannot be applied, because %[2]s already has %[1]d policies. The limit is %[3]d. Remove a policy first, or apply this policy to a parent team or customer.", n, message.Entity(entity), MaxBound, message.Policy(p.ID))
	e.Numbers = map[string]int64{"limit": MaxBound}
	return e
}

// bind plans a binding without its budgets, and reports whether it is new. One that exists becomes the author's if they
// stand higher, or an admin could bind a plan beforehand in order to leave it later.
func (b *binder) bind(p *Policy, entity string) (isNew bool) {
	x := Binding{Policy: p.ID, Entity: entity, Since: b.v.Now(), Borrowed: slices.Contains(b.borrowed, p.ID)}
	chain := Chain(b.v, p.Account, cmp.Or(b.parent, entity))
	x.SetAt = b.author.SetAt(p, chain)
	if takesTheirPlace := x.Borrowed && p.IsPlan() && !p.Observe; takesTheirPlace {
		x.inherit(b.exchanged, chain)
	}
	old, found := b.s.Binding(p.Account, p.ID, entity)
	switch {
	case !found:
		b.bound = append(b.bound, entity)
	case x.SetAt != "" && x.Rank(chain) > old.Rank(chain):
		x.Since, x.Borrowed = old.Since, old.Borrowed
	default:
		return false
	}
	b.changes = append(b.changes, func(t *fsm.Txn) { b.s.bind(t, p.Account, x) })
	return !found
}

func (b *binder) unbind(p *Policy, entity string) {
	if !p.Default || entity != p.Account {
		b.spread.clear(p, entity)
	}
	b.unbound = append(b.unbound, entity)
	b.changes = append(b.changes, func(t *fsm.Txn) { b.s.unbind(t, p.Account, Binding{Policy: p.ID, Entity: entity}) })
}

// rebind plans that exactly these policies are bound to a key or to another entity.
func (b *binder) rebind(account, key string, policies []string) *schema.Error {
	var f schema.Faults
	for i, id := range policies {
		if b.s.Policy(account, id) == nil {
			f.Add(fmt.Sprintf("policies[%d]", i), "There is no policy with the ID %[1]q. Check the ID, or create the policy first.", id, account)
		}
	}
	if len(policies) > MaxBound {
		f.Add("policies", "The list has %d policies. Apply at most %d to one key, team or customer.", len(policies), MaxBound)
	}
	if err := f.Err(); err != nil {
		return err
	}
	for _, x := range b.s.Bound(account, key) {
		if slices.Contains(policies, x.Policy) {
			continue
		}
		if IsPlanOf(b.v, account, x.Policy, key) {
			return conflict("The policy %s is the billing plan of %s, so you cannot remove it here. To remove it, change the billing plan instead.", message.Policy(x.Policy), message.Entity(key))
		}
		p := b.s.Policy(account, x.Policy)
		b.unbind(p, key)
		if restricts := p.IsPlan() && !p.OnlyLimits(b.v.Version()); restricts && !b.v.Old(replay.RestrictingPlansChangeUnchecked) {
			b.exchanged = append(b.exchanged, x)
		}
	}
	for i, id := range policies {
		if slices.Contains(policies[:i], id) {
			continue
		}
		if p := b.s.Policy(account, id); b.bind(p, key) {
			b.spread.set(p, key)
		}
	}
	if !b.v.Old(replay.RebindingResetsUsage) {
		b.spread.keepUsage()
	}
	return b.spread.err()
}

func (b *binder) do(t *fsm.Txn) {
	for _, change := range b.changes {
		change(t)
	}
}

func (s *State) bind(t *fsm.Txn, account string, b Binding) {
	s.keepBinding(account, b)
	t.Put(bindingRow(account, b), b)
	t.Touch(account, b.Entity)
}

func (s *State) unbind(t *fsm.Txn, account string, b Binding) {
	s.dropBinding(account, b)
	t.Delete(bindingRow(account, b))
	t.Touch(account, b.Entity)
}
