package whatif

import (
	"github.com/bursar-dev/bursar/enforcer/policy"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Proposal is what would have applied.
type Proposal struct {
	Zones       period.Rules // the cluster's
	Assignments []schema.Assignment
	Policies    []Policy
	Book        *price.Book // names of models; nil: there are none
}

// Policy is a policy with what it would be bound to; the account's default needs nothing.
type Policy struct {
	*access.Policy
	Entities []string // keys included
}

// bound is a policy where it is bound.
type bound struct {
	*access.Policy
	to    string
	lists *policy.Policy
	rates []rate
}

// rate is a rate limit with a bucket for each who has one to himself.
type rate struct {
	access.RateLimit
	per     access.Per
	buckets map[string]*bucket
}

// compile sorts a proposal by entity.
func (p *Proposal) compile(account string) *Replay {
	r := &Replay{
		book: p.Book, zones: p.Zones, budgets: map[string][]*budget{},
		policies: map[string][]*bound{}, groups: map[group]*Refused{},
	}
	for i := range p.Assignments {
		r.budget(&p.Assignments[i], "")
	}
	for _, x := range p.Policies {
		if x.Observe {
			continue
		}
		known := *x.Policy
		known.IPs = access.Lists{} // the ledger has no addresses
		lists := policy.Compile(&known)
		bind := func(to string, per access.Per) *bound {
			b := &bound{Policy: x.Policy, to: to, lists: lists}
			for _, l := range x.RateLimits {
				own := per
				if l.Per != "" {
					own = l.Per
				}
				b.rates = append(b.rates, rate{RateLimit: l, per: own, buckets: map[string]*bucket{}})
			}
			for i := range x.Budgets {
				a := x.Budgets[i]
				a.Entity = to
				r.budget(&a, x.ID)
			}
			return b
		}
		for _, e := range x.Entities {
			r.policies[e] = append(r.policies[e], bind(e, access.PerBinding))
		}
		if x.Default {
			r.floor = bind(account, access.PerKey)
		}
	}
	return r
}

func (r *Replay) budget(a *schema.Assignment, policy string) {
	r.budgets[a.Entity] = append(r.budgets[a.Entity], &budget{
		Assignment: *a, policy: policy, zones: r.zones, used: map[int64]int64{},
	})
}
