package preview

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/policy"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/gateway"
)

// maxPolicySets bounds the different combinations of policies that one preview compares.
const maxPolicySets = 500

// comparePolicies notes the restrictions that callers lose and gain.
func (p *run) comparePolicies(ctx context.Context, before, after *rulesInEffect) {
	byEntity, bySet := map[string][]finding{}, map[string][]finding{}
	for _, id := range p.visible(ctx, after, "policy:read") {
		was, is := before.callers[id], after.callers[id]
		if !was.canCall() || !is.canCall() {
			continue
		}
		if slices.Equal(was.policies, is.policies) && !p.writes(kindGuardrail) {
			continue
		}
		set := policySetName(was) + "/" + policySetName(is)
		if _, isKnown := bySet[set]; !isKnown {
			if len(bySet) == maxPolicySets {
				p.out.Sample = true
				continue
			}
			bySet[set] = p.policyFindings(before, after, id)
		}
		byEntity[id] = bySet[set]
	}
	p.noteTopmost(after, byEntity)
}

// policySetName is the same for callers whose policies mean the same.
func policySetName(c *caller) string {
	var name strings.Builder
	for _, b := range c.policies {
		fmt.Fprintf(&name, "%p %t %t,", b.Policy, b.isExempt, b.at == "")
	}
	return name.String()
}

func (p *run) policyFindings(before, after *rulesInEffect, id string) []finding {
	was, is := before.callers[id], after.callers[id]
	all := p.unbound(was, is)
	for _, list := range nameLists {
		if list.field != "models" || !p.movesMember() { // describeMove has those
			all = append(all, list.compare(list.of(was), list.of(is))...)
		}
	}
	had, has := p.restrictions(before, was), p.restrictions(after, is)
	for _, words := range notCovered(had, has, true) {
		all = append(all, found("lifts_rule", "The "+words+" no longer applies to "+whoMark+"."))
	}
	for _, words := range notCovered(has, had, false) {
		all = append(all, found("stops_callers", "The "+words+" now applies to "+whoMark+".").expected())
	}
	for i := range all {
		all[i] = all[i].expectedIf(p.swapsPlan())
	}
	return all
}

// unbound names the policies that a caller has lost altogether.
func (p *run) unbound(was, is *caller) (all []finding) {
	hasDefault := slices.ContainsFunc(is.policies, func(b boundPolicy) bool { return b.at == "" })
	for _, old := range was.policies {
		if slices.ContainsFunc(is.policies, func(b boundPolicy) bool { return b.ID == old.ID }) {
			continue
		}
		name := cmp.Or(old.Name, old.ID)
		f := found("unbound", "Policy "+name+" no longer applies to "+whoMark+".")
		switch {
		case isKeyRules(old.ID):
			f.Detail = "The key's own rules no longer apply to " + whoMark + "."
		case p.kind == kindPlan:
			f.Detail = "The plan " + name + " no longer applies to " + whoMark + "."
		case old.at == "" && hasDefault:
			f.Detail += " An account can have only one default policy. To keep both policies, apply one of them directly to " + p.account + "."
		case p.kind == kindBindings && len(old.Budgets) > 0:
			f.Detail += " The budgets that the policy created there are deleted, together with their usage."
		}
		f.Keepable = p.kind == kindBindings && !p.isEdit()
		isItsPurpose := p.acts || p.kind == kindPlans || p.kind == kindPlan
		all = append(all, f.expectedIf(isItsPurpose))
	}
	return all
}

// nameList is a pair of a policy's lists of what is allowed and blocked.
type nameList struct {
	field, noun string
	lists       func(boundPolicy) access.Lists
}

var nameLists = []nameList{
	{"models", "models", func(b boundPolicy) (models access.Lists) {
		if !b.isExempt {
			models = b.Models
		}
		return models
	}},
	{"providers", "providers", func(b boundPolicy) access.Lists { return b.ProviderLists() }},
	{"tools", "tools", func(b boundPolicy) access.Lists { return *cmp.Or(b.Tools, new(access.Lists)) }},
	{"ips", "IP addresses", func(b boundPolicy) access.Lists { return b.IPs }},
	{"members", "members", func(b boundPolicy) access.Lists { return b.Members }},
}

// nameRules are the lists of all of a caller's policies. A name passes if every allowlist has it, and it is not blocked.
type nameRules struct {
	allowlists [][]string
	blocked    []string
}

func (l nameList) of(c *caller) (r nameRules) {
	for _, b := range c.policies {
		if b.Observe {
			continue
		}
		lists := l.lists(b)
		r.blocked = append(r.blocked, lists.Block...)
		if len(lists.Allow) > 0 {
			r.allowlists = append(r.allowlists, lists.Allow)
		}
	}
	r.blocked = sortedSet(r.blocked)
	return r
}

func (l nameList) compare(was, is nameRules) (all []finding) {
	add := func(f finding, rule string) {
		f.field = l.field + "." + rule
		all = append(all, f)
	}
	sentence := func(items []string, state string) string {
		return change.Some(items) + " " + isOrAre(items) + " " + state + " for " + whoMark + "."
	}
	if gone := l.uncovered(was.blocked, is.blocked); len(gone) > 0 {
		add(found("lifts_rule", sentence(gone, "no longer blocked")), "block")
	}
	if added := l.uncovered(is.blocked, was.blocked); len(added) > 0 {
		all = append(all, found("stops_callers", sentence(added, "now blocked")).expected())
	}
	switch {
	case slices.EqualFunc(was.allowlists, is.allowlists, slices.Equal):
	case len(is.allowlists) == 0:
		formerly := change.Some(sortedSet(slices.Concat(was.allowlists...)))
		add(found("lifts_rule", "All "+l.noun+" are now allowed for "+whoMark+", not only "+formerly+"."), "allow")
	case len(was.allowlists) == 0:
		for _, list := range is.allowlists {
			all = append(all, found("stops_callers", "Only "+sentence(list, "now allowed")).expected())
		}
	default:
		if gone := l.allowedOnlyBy(was, is); len(gone) > 0 {
			add(found("stops_callers", sentence(gone, "no longer allowed")).expected(), "allow")
		}
		if added := l.allowedOnlyBy(is, was); len(added) > 0 {
			isListed := len(is.allowlists) >= len(was.allowlists)
			all = append(all, found("lifts_rule", sentence(added, "now allowed")).expectedIf(isListed))
		}
	}
	return all
}

// allowedOnlyBy returns items that the allowlists of r may let pass, and those of other do not.
func (l nameList) allowedOnlyBy(r, other nameRules) (items []string) {
	for _, narrow := range other.allowlists {
		beyond := l.uncovered(r.allowlists[0], narrow)
		for _, list := range r.allowlists[1:] { // a name has to be on each, so the shortest rest says most
			if rest := l.uncovered(list, narrow); len(rest) < len(beyond) {
				beyond = rest
			}
		}
		items = append(items, beyond...)
	}
	return sortedSet(items)
}

// uncovered returns the items of a list that match something which the items of another do not.
func (l nameList) uncovered(list, other []string) []string {
	names, sorted := policy.NewNames(other), sortedSet(other)
	return slices.DeleteFunc(slices.Clone(list), func(item string) bool {
		if _, isListed := slices.BinarySearch(sorted, item); isListed {
			return true
		}
		if l.field != "ips" {
			return names.Has(strings.ReplaceAll(policy.Fold(item), "*", "\x00")) // only a star matches what stands for a star
		}
		inner, err := policy.ParseRange(item)
		return err == nil && slices.ContainsFunc(other, func(text string) bool {
			outer, err := policy.ParseRange(text)
			return err == nil && outer.Bits() <= inner.Bits() && outer.Contains(inner.Addr())
		})
	})
}

func isOrAre(items []string) string {
	if len(items) == 1 {
		return "is"
	}
	return "are"
}

// restriction is any rule of a policy other than its lists and budgets.
type restriction struct {
	kind   string // restrictions of one kind can stand in for each other
	most   int64  // what it lets pass
	period int64  // of a rate limit, in milliseconds
	words  string
	policy string
}

// atProvider narrows the kind of a restriction.
const atProvider = " at provider "

// notCovered returns the words of the restrictions that the others lack. A policy's own new number was chosen on purpose,
// and counts as a change only if it is stricter.
func notCovered(all, others []restriction, mayRise bool) (words []string) {
	for _, r := range all {
		covers := func(o restriction) bool {
			isRaised := mayRise && o.policy == r.policy && o.period == r.period
			isAsStrict := o.most <= r.most && o.period >= r.period
			isEnough := isAsStrict || isRaised
			isAsWide := o.kind == r.kind || strings.HasPrefix(r.kind, o.kind+atProvider)
			return isAsWide && isEnough
		}
		if !slices.ContainsFunc(others, covers) {
			words = append(words, r.words)
		}
	}
	return words
}

func (p *run) restrictions(r *rulesInEffect, c *caller) (all []restriction) {
	declared := change.Of[client.Policy]()
	for _, b := range c.policies {
		if b.Observe {
			continue
		}
		add := func(kind string, most int64, words string) {
			all = append(all, restriction{kind: kind, most: most, words: words, policy: b.ID})
		}
		for _, l := range b.RateLimits {
			words := fmt.Sprintf("rate limit of %s per %s", p.scope.Amount(l.Capability, l.Limit), l.Every)
			all = append(all, restriction{"rate of " + l.Capability, l.Limit, access.Periods[l.Every], words, b.ID})
		}
		if b.Concurrent > 0 {
			add("concurrent", b.Concurrent, fmt.Sprint("concurrency limit of ", b.Concurrent))
		}
		if b.MaxKeyDays > 0 {
			add("max_key_days", int64(b.MaxKeyDays), fmt.Sprintf("expiry of new keys after %d days", b.MaxKeyDays))
		}
		for _, id := range b.Guardrails {
			for _, words := range scansOf(r.guardrails[id]) {
				add(words, 0, words)
			}
		}
		for field, isOn := range map[string]bool{
			"strict":                b.Strict,
			"refuse_unpriced_tools": b.RefuseUnpricedTools,
			"forbid_child_keys":     b.ForbidChildKeys,
			"forbid_premium_tiers":  b.ForbidPremiumTiers,
			"named_entities":        b.OwnNames,
		} {
			if isOn {
				add(field, 0, strings.Replace(declared.Field(field).Label(), "refusing", "refusal of", 1))
			}
		}
	}
	return append(all, protections(c)...)
}

// protections returns those of every account's protections that a caller's policies do not lift.
func protections(c *caller) (all []restriction) {
	var lifted access.Policy
	var stated access.Policy
	for _, b := range c.policies {
		if b.Observe {
			continue
		}
		lifted.AllowUnpriced = lifted.AllowUnpriced || b.AllowUnpriced
		lifted.ShareObjects = lifted.ShareObjects || b.ShareObjects
		lifted.AnyNames = lifted.AnyNames || b.AnyNames
		stated.Strict = stated.Strict || b.Strict
		stated.ConfineObjects = stated.ConfineObjects || b.ConfineObjects
		stated.OwnNames = stated.OwnNames || b.OwnNames
	}
	add := func(holds bool, words string) {
		if holds {
			all = append(all, restriction{kind: words, words: words})
		}
	}
	add(stated.Strict || !lifted.AllowUnpriced, "refusal of calls without a price")
	add(stated.ConfineObjects || !lifted.ShareObjects, "rule that keeps each project's files, batches and stored responses private")
	add(stated.OwnNames || !lifted.AnyNames, "rule that a key charges only its own team or customer")
	return all
}

// scansOf names what a guardrail, which may be nil, can block.
func scansOf(g *gateway.Guardrail) (all []string) {
	if g == nil || g.Mode == "observe" {
		return nil
	}
	for _, side := range []string{"requests", "responses"} {
		if scan := cmp.Or(g.Scan, "requests"); scan != side && scan != "both" {
			continue
		}
		words := "guardrail " + g.ID + " on " + side
		if len(g.Providers) == 0 {
			all = append(all, words)
		}
		for _, provider := range g.Providers {
			all = append(all, words+atProvider+provider)
		}
	}
	return all
}
