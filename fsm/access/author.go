package access

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The hazard: an entity's own admin may bind policies to it. If they could also unbind any, they could leave the plan
// that limits them. So a binding keeps how high up its author stood, and the control plane lets only those remove it who
// stand as high.

// Author says where the member or token that binds policies has rights.
type Author struct {
	Policies []string `msgpack:"p,omitempty"` // entities at which they may write policies
	Budgets  []string `msgpack:"b,omitempty"` // entities below which they may set budgets, and so choose plans
}

// SetAt returns the highest entity of a chain at which the author has the right to bind a policy to its first, or "".
func (a *Author) SetAt(p *Policy, chain []string) string {
	if a == nil {
		return ""
	}
	for _, id := range slices.Backward(chain) {
		if slices.Contains(a.Policies, id) || p.IsPlan() && slices.Contains(a.Budgets, id) {
			return id
		}
	}
	return ""
}

// IsPlan reports whether a policy gives budgets or an allowance.
func (p *Policy) IsPlan() bool { return len(p.Budgets) > 0 || p.Allowance != nil }

// OnlyLimits reports whether a policy restricts nothing but amounts and rates.
func (p *Policy) OnlyLimits(version schema.Version) bool {
	listed := func(l *Lists) bool { return l != nil && len(l.Allow)+len(l.Block) > 0 }
	hasLists := p.restricts() || listed(&p.IPs) || listed(&p.Members) || listed(p.Tools) || len(p.Guardrails) > 0
	forbids := p.RefuseUnpriced || p.RefuseUnpricedTools || p.ForbidChildKeys || p.ConfineObjects || p.OwnNames || p.ForbidPremiumTiers
	isStrict := p.Strict && !version.Old(replay.StrictPlansOnlyLimit) // it refuses calls and tools without a price
	return !hasLists && !forbids && !isStrict && p.MaxKeyDays == 0
}

// Chain returns an entity and those above it, nearest first.
func Chain(v fsm.ModuleView, account, entity string) (chain []string) {
	for e := v.Entity(account, entity); e != nil; e = v.Entity(account, e.Parent) {
		chain = append(chain, e.ID)
	}
	return chain
}

// Rank returns the index, in the Chain of its entity, from which a binding was set. If its author is unknown, or the
// entity has moved away from them, it counts as set from just above.
func (b Binding) Rank(chain []string) int {
	if at := slices.Index(chain, b.SetAt); at >= 0 {
		return at
	}
	return min(1, len(chain)-1)
}

// inherit sets a binding from as high up as those that it is exchanged for. Otherwise a second exchange could end it.
func (b *Binding) inherit(exchanged []Binding, chain []string) {
	for _, old := range exchanged {
		if rank := old.Rank(chain); rank > b.Rank(chain) {
			b.SetAt = chain[rank]
		}
	}
}
