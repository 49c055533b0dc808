package whatif

import (
	"cmp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/enforcer/policy"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/modelname"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// Replay is calls on their way through a proposal.
type Replay struct {
	zones           period.Rules
	Calls, Refusals int64

	book     *price.Book
	budgets  map[string][]*budget // by entity
	policies map[string][]*bound
	floor    *bound // the default policy
	groups   map[group]*Refused
}

// Refused is the refused calls of one entity by one rule.
type Refused struct {
	Entity     string // that called: the first of the call's chain
	Policy     string // that would have refused; empty: a budget made by itself would have
	BoundTo    string // the entity with the policy or the budget
	Capability string // of the budget or the rate limit; empty: a list
	Calls      int64
	USD        int64 // that they cost, in nano-dollars
	FirstAt    int64
}

type group struct{ entity, policy, bound, capability string }

// New begins a replay.
func New(account string, p Proposal) *Replay { return p.compile(account) }

// Call replays one recorded call. Calls come in the order of the ledger.
func (r *Replay) Call(e *schema.Event) {
	if len(e.Chain) == 0 {
		return
	}
	r.Calls++
	if by, refused := r.judge(e); refused {
		r.Refusals++
		by.entity = e.Chain[0]
		g := r.groups[by]
		if g == nil {
			g = &Refused{Entity: by.entity, Policy: by.policy, BoundTo: by.bound, Capability: by.capability, FirstAt: e.At}
			r.groups[by] = g
		}
		g.Calls++
		g.USD += amountOf(e, schema.CapUSD)
		g.FirstAt = min(g.FirstAt, e.At)
		return
	}
	r.use(e)
}

// judge asks in the order in which a check does: lists, rate limits, budgets.
func (r *Replay) judge(e *schema.Event) (by group, refused bool) {
	var conditions schema.Conditions
	if e.Billing != nil {
		conditions = e.Billing.Conditions
	}
	facts := []policy.Facts{r.facts(e, e.Model, conditions.PriceAs)}
	premium := policy.PremiumTier(e.Model, e.Tier, conditions.Speed)
	for _, p := range e.Parts() {
		facts = append(facts, r.facts(e, p.Model, p.Conditions.PriceAs))
		premium = cmp.Or(premium, policy.PremiumTier(p.Model, p.Tier, p.Conditions.Speed))
	}
	facts[0].Premium = premium
	if e.Billing != nil && e.Billing.Requested != "" {
		facts = append(facts, r.facts(e, e.Billing.Requested, nil))
	}
	met := r.met(e)
	for _, b := range met {
		isExempt := slices.ContainsFunc(b.ModelsExcept, func(team string) bool { return slices.Contains(e.Chain, team) })
		refuses := func(f policy.Facts) bool {
			f.AnyModel = isExempt
			return b.lists.Judge(&f) != policy.Passes
		}
		if slices.ContainsFunc(facts, refuses) {
			return group{policy: b.ID, bound: b.to}, true
		}
	}
	for _, b := range met {
		for i := range b.rates {
			l := &b.rates[i]
			need := int64(1) // of tokens and dollars, which are known afterwards
			if l.Capability == schema.CapRequests {
				need = amountOf(e, l.Capability)
			}
			if l.fill(l.subject(b, e), e.At).level < need {
				return group{policy: b.ID, bound: b.to, capability: l.Capability}, true
			}
		}
	}
	for _, id := range e.Chain {
		for _, b := range r.budgets[id] {
			if n := b.charged(e); n > 0 && b.applies(e.Chain) && !b.room(e.At, n) {
				return group{policy: b.policy, bound: b.Entity, capability: b.Capability}, true
			}
		}
	}
	return by, false
}

// facts returns what policies look at, with one of a call's models.
func (r *Replay) facts(e *schema.Event, model string, priceAs []string) policy.Facts {
	facts := policy.Facts{Model: policy.Fold(model), Member: policy.Fold(e.Member), Provider: e.Metadata[schema.MetadataProvider]}
	if tool, ok := modelname.Tool(model); ok {
		facts.Tool, facts.Provider = tool, ""
		return facts
	}
	policy.NameModel(new(policy.Namer), &facts, r.book, model, priceAs)
	return facts
}

// met returns the policies that a call meets.
func (r *Replay) met(e *schema.Event) (all []*bound) {
	for _, id := range e.Chain {
		all = append(all, r.policies[id]...)
	}
	if r.floor != nil {
		all = append(all, r.floor)
	}
	return all
}

// use counts a call that passed.
func (r *Replay) use(e *schema.Event) {
	for _, b := range r.met(e) {
		for i := range b.rates {
			l := &b.rates[i]
			bucket := l.fill(l.subject(b, e), e.At)
			bucket.level = max(bucket.level-amountOf(e, l.Capability), -l.Limit)
		}
	}
	for _, id := range e.Chain {
		for _, b := range r.budgets[id] {
			if n := b.charged(e); n > 0 && b.applies(e.Chain) {
				b.use(e.At, n)
			}
		}
	}
}

func (r *rate) subject(b *bound, e *schema.Event) string {
	switch r.per {
	case access.PerMember:
		return policy.Fold(e.Member)
	case access.PerKey:
		return e.Chain[0]
	}
	return b.to
}

// charged returns what a call of the budget's entity would charge it.
func (b *budget) charged(e *schema.Event) int64 {
	name, value, _ := strings.Cut(b.Subject, ":")
	switch {
	case name == schema.SubjectMember && policy.Fold(e.Member) != value:
		return 0
	case name != schema.SubjectMember && schema.FoldedSubject(string(e.Subjects.Pair(name))) != schema.FoldedSubject(b.Subject):
		return 0
	case len(b.Models) > 0:
		return e.Share(b.Capability, b.Models.Lists)
	}
	return amountOf(e, b.Capability)
}

func amountOf(e *schema.Event, capability string) int64 {
	for _, q := range e.Usage {
		if q.Capability == capability {
			return q.Amount
		}
	}
	return 0
}

// Refused returns who would have been refused by what, most calls first.
func (r *Replay) Refused() []Refused {
	out := make([]Refused, 0, len(r.groups))
	for _, g := range r.groups {
		out = append(out, *g)
	}
	sorting.By(out, func(a, b Refused) int {
		return cmp.Or(cmp.Compare(b.Calls, a.Calls), cmp.Compare(a.Entity, b.Entity), cmp.Compare(a.BoundTo, b.BoundTo), cmp.Compare(a.Policy, b.Policy), cmp.Compare(a.Capability, b.Capability))
	})
	return out
}
