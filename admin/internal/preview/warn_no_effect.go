package preview

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/policy"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Every policy and every default for a subject applies, so a more generous rule below a stricter one does nothing. Either
// may be written first. So a preview lists such pairs before and after its write, and warns of the new ones.

// Bounds of the search.
const (
	maxPlacesOfRule = 20      // of one policy
	maxModelChecks  = 200_000 // names that are matched or judged
)

// overruled returns a sentence for each rule that another keeps from taking effect.
func (p *run) overruled(ctx context.Context) []string {
	switch {
	case p.kind == kindDefault:
		return p.overruledLimits(ctx)
	case p.concernsModels():
		return p.overruledModels(ctx)
	}
	return nil
}

// warnOfNew warns of the sentences that the write has made true.
func (p *run) warnOfNew(code string, before, after []string) {
	known := api.SetOf(before)
	for _, sentence := range after {
		if !known[sentence] {
			p.warn(client.WriteWarning{Code: code}, "%s", sentence)
		}
	}
}

// mayKnow reports whether what is set at an entity counts for a part of the account that the caller may read.
func (p *run) mayKnow(ctx context.Context, v *fsm.View, needs people.Permission, entity string) bool {
	who := api.Caller(ctx)
	return who.Token() != nil || people.Of(v).Meets(v, who.In(p.account), needs, entity)
}

// limitConflict is a limit for the members of a place, and a lower one that they also have.
type limitConflict struct {
	place         string
	higher, lower *schema.Assignment
	of            *schema.Default // that has the lower limit
	isTeamLimit   bool            // the higher one is
}

func (p *run) overruledLimits(ctx context.Context) (sentences []string) {
	var all []limitConflict
	p.box.Machine.View(func(v *fsm.View) {
		defaults := slices.DeleteFunc(v.Defaults(p.account), func(d *schema.Default) bool {
			return d.Subject != schema.SubjectMember || !p.mayKnow(ctx, v, "assignment:read", d.Under)
		})
		for _, d := range defaults {
			for _, other := range defaults {
				isWritten := d.ID == p.id || other.ID == p.id
				if isWritten && d != other {
					all = append(all, limitConflicts(v, d, other)...)
				}
			}
		}
	})
	for _, c := range all {
		advice := "To give one team a higher limit, edit that default budget and add a separate limit for the team."
		if c.isTeamLimit {
			advice = "Raise or delete the lower default budget."
		}
		sentences = append(sentences, fmt.Sprintf("The members of %s cannot reach their limit of %s. The default budget %s also applies to them, and has a lower limit of %s. %s",
			p.scope.Spender(c.place, ""), p.scope.Amount(c.higher.Capability, c.higher.Limit), c.of.ID, p.scope.Amount(c.lower.Capability, c.lower.Limit), advice))
	}
	return sentences
}

// limitConflicts returns the limits of one default that another keeps the members of a place from reaching.
func limitConflicts(v *fsm.View, d, other *schema.Default) (all []limitConflict) {
	compare := func(place string, b *schema.Assignment, isTeamLimit bool) {
		for i := 0; i < len(other.Budgets) && v.Within(d.Account, place, other.Under); i++ {
			lower := v.BudgetForTeam(other, i, place)
			if b.Leased() && lower.Leased() && lower.HasPeriodsLike(b) && lower.Limit < b.Limit {
				all = append(all, limitConflict{place, b, lower, other, isTeamLimit})
			}
		}
	}
	for i := 0; i < len(d.Budgets) && d.Under != other.Under; i++ {
		compare(d.Under, &d.Budgets[i], false)
	}
	for _, l := range d.TeamLimits {
		compare(l.Entity, d.BudgetOf(l), true)
	}
	return all
}

// modelRule gives models to a place: an allowlist that is bound there, or a block that exempts it.
type modelRule struct {
	place, policy string
	patterns      []string
	others        []*access.Policy // that limit the place's models, too
}

// policyName returns a policy's name in quotes, or its id if it has no name.
func policyName(p *access.Policy) string {
	switch {
	case p.Name != "":
		return "“" + p.Name + "”"
	case isKeyRules(p.ID):
		return "“the key's own rules”"
	}
	return p.ID
}

// modelRules returns the rules of the sandbox that the caller may read.
func (p *run) modelRules(ctx context.Context) (all []modelRule) {
	policies, _, _ := access.ListPolicies(p.box.Machine, p.account, "", access.MaxPolicies) // it is in memory
	p.box.Machine.View(func(v *fsm.View) {
		s := access.Of(v)
		add := func(of *access.Policy, places, patterns []string) {
			for _, place := range places[:min(len(places), maxPlacesOfRule)] {
				if of.Observe || len(patterns) == 0 || !p.mayKnow(ctx, v, "policy:read", place) {
					continue
				}
				others := slices.DeleteFunc(slices.Collect(s.Enforced(v, p.account, place)), func(o *access.Policy) bool {
					listsNone := len(o.Models.Allow)+len(o.Models.Block) == 0
					return o.ID == of.ID || listsNone || o.ExemptsFromModels(v, s.TeamOf(v, p.account, place))
				})
				all = append(all, modelRule{place, policyName(of), patterns, others})
			}
		}
		for _, x := range policies {
			add(&x, s.Bindings(p.account, x.ID), x.Models.Allow)
			add(&x, x.ModelsExcept, x.Models.Block)
		}
	})
	return all
}

func (p *run) overruledModels(ctx context.Context) (sentences []string) {
	book, err := p.real.BookAt(0)
	if err != nil {
		return nil
	}
	checks := 0
	for _, rule := range p.modelRules(ctx) {
		for _, other := range rule.others {
			lists := policy.Compile(&access.Policy{Models: other.Models})
			checks += len(other.Models.Allow) + len(other.Models.Block)
			for _, pattern := range rule.patterns {
				names := []string{policy.Fold(pattern)}
				if strings.Contains(pattern, "*") {
					names = p.knownModels()
				}
				if checks += len(names); checks > maxModelChecks {
					p.out.Sample = true
					return sentences
				}
				if refusesAll(lists, book, pattern, names) {
					sentences = append(sentences, fmt.Sprintf("Policy %s allows %s for %s, but policy %s also applies and refuses those calls. To allow the calls, add the team to the exceptions of policy %[4]s.",
						rule.policy, pattern, p.scope.Spender(rule.place, ""), policyName(other)))
				}
			}
		}
	}
	return sentences
}

// refusesAll reports whether a pattern matches some of the names, and a policy refuses each of those.
func refusesAll(lists *policy.Policy, book *price.Book, pattern string, names []string) (refuses bool) {
	matching, namer := policy.NewNames([]string{pattern}), new(policy.Namer)
	for _, name := range names {
		if !matching.Has(name) || strings.HasPrefix(name, client.AliasPrefix) {
			continue
		}
		var facts policy.Facts
		policy.NameModel(namer, &facts, book, name, nil)
		if lists.Judge(&facts) == policy.Passes {
			return false
		}
		refuses = true
	}
	return refuses
}
