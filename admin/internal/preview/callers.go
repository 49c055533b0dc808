package preview

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/gateway"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// A rule can end in many ways: by an edit, a deletion, a binding, a move, or another rule that displaces it. So who is
// stopped or freed does not follow from the kind of write, but from the rules in effect before and after it.
//
// Invariant: equal rules give no finding.

// rulesInEffect is what decides the calls of a sandbox's entities at one moment.
type rulesInEffect struct {
	callers    map[string]*caller // by entity
	budgets    []fsm.BudgetState
	stopped    map[restCaller]bool // see stoppedByRests
	renewals   map[uint64]renewal  // by the number of a balance; see shortRenewals
	defaults   []*schema.Default
	guardrails map[string]*gateway.Guardrail
	frozen     bool
}

// caller is an entity or a key.
type caller struct {
	schema.Entity
	policies []boundPolicy // its own, and those from above
	plan     string        // that renews, or is still to begin
	observes bool          // by its own switch, or one above

	key      *access.Key // nil: it is none
	status   access.Status
	owner    string // of an own key
	lostRole bool   // it has stopped because its owner, who is still a member, has no role there
}

// boundPolicy is a policy as it applies to one caller.
type boundPolicy struct {
	*access.Policy
	at       string // the entity of its binding; empty: it is the default policy
	isExempt bool   // from its lists of models
}

// canCall takes nil, which stands for an entity that does not exist.
func (c *caller) canCall() bool { return c != nil && !c.Archived && c.status == access.Active }

// readRules fails if the previewer has left, because it then has only a part of them.
func (p *run) readRules(ctx context.Context, now int64) (*rulesInEffect, error) {
	r := &rulesInEffect{callers: map[string]*caller{}, guardrails: map[string]*gateway.Guardrail{}}
	r.budgets = p.box.Budgets(ctx, p.account, now)
	entities := p.box.Entities(p.account)
	p.box.Machine.View(func(v *fsm.View) {
		r.defaults = v.Defaults(p.account)
		r.frozen = cmp.Or(v.Account(p.account), new(schema.Account)).Frozen
		for _, g := range gateway.Of(v).Guardrails(p.account) {
			r.guardrails[g.ID] = g
		}
		for _, e := range entities {
			if ctx.Err() != nil {
				return
			}
			r.callers[e.ID] = readCaller(v, e, now)
		}
		r.stopped = r.stoppedByRests(v)
		r.renewals = r.shortRenewals(v)
	})
	return r, ctx.Err()
}

func readCaller(v *fsm.View, e schema.Entity, now int64) *caller {
	s := access.Of(v)
	c := &caller{Entity: e, key: s.Key(e.Account, e.ID), status: access.Active}
	team := s.TeamOf(v, e.Account, e.ID)
	add := func(policy *access.Policy, at string) {
		if policy != nil {
			c.policies = append(c.policies, boundPolicy{policy, at, policy.ExemptsFromModels(v, team)})
		}
	}
	for at := &e; at != nil; at = v.Entity(e.Account, at.Parent) {
		for _, b := range s.Bound(e.Account, at.ID) {
			add(s.Policy(e.Account, b.Policy), at.ID)
		}
	}
	for policy, at := range s.TeamRestrictions(v, e.Account, team, e.ID) {
		add(policy, at)
	}
	add(s.Default(e.Account), "")
	c.plan = v.PlanToRenew(e.Account, e.ID)
	c.observes = v.Observes(e.Account, e.ID)
	if c.key == nil {
		return c
	}
	c.status = s.Standing(c.key, now)
	if m := people.Of(v).Member(e.Account, c.key.Member); m != nil {
		c.owner = cmp.Or(api.MemberOrKeyName(v, e.Account, m.ID), people.Of(v).Email(e.Account, m.ID))
		top := s.Key(e.Account, c.key.TopID())
		c.lostRole = top != nil && top.OwnerRole == access.RoleLost && !top.Stopped()
	}
	return c
}

// above returns the entities above a caller.
func (r *rulesInEffect) above(c *caller) (ids []string) {
	for c = r.callers[c.Parent]; c != nil; c = r.callers[c.Parent] {
		ids = append(ids, c.ID)
	}
	return ids
}

// visible returns the ids of the callers at which the previewer has a permission, ascending.
func (p *run) visible(ctx context.Context, r *rulesInEffect, needs people.Permission) []string {
	ids := sortedKeys(r.callers)
	p.box.Machine.View(func(v *fsm.View) {
		if may := api.Sees(ctx, v, p.account, needs); may != nil {
			ids = slices.DeleteFunc(ids, func(id string) bool { return !may(id) })
		}
	})
	return ids
}

// whoMark stands for the callers in the sentence of a finding.
const whoMark = "\x00"

// finding is a warning that may be true of many callers.
type finding struct {
	client.WriteWarning
	field string // the list of a policy that it follows from, such as models.block; may be empty
}

func found(code, detail string) finding {
	return finding{Code: code, Detail: detail}
}

func (f finding) expectedIf(condition bool) finding {
	f.Expected = f.Expected || condition
	return f
}

func (f finding) expected() finding { return f.expectedIf(true) }

// audience is the callers of one finding, so that a default gets one warning and not thousands.
type audience struct {
	groups []string // such as each member
	names  []string
}

func (a audience) String() string {
	parts := []string{change.Some(sortedSet(a.groups)), change.Some(sortedSet(a.names))}
	return strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), ", including ")
}

func (p *run) note(f finding, who schema.Spender) {
	a := p.findings[f]
	a.names = append(a.names, p.spenderName(who))
	p.findings[f] = a
}

func (p *run) noteGroup(f finding, group string) {
	a := p.findings[f]
	a.groups = append(a.groups, group)
	p.findings[f] = a
}

// noteTopmost notes each finding for the highest entities that have it, which stand for all below them.
func (p *run) noteTopmost(r *rulesInEffect, byEntity map[string][]finding) {
	for id, all := range byEntity {
		for _, f := range all {
			switch {
			case slices.Contains(byEntity[r.callers[id].Parent], f):
			case id == p.account:
				p.noteGroup(f, "the whole account")
			default:
				p.note(f, schema.Spender{Entity: id})
			}
		}
	}
}

// compareRules notes what the writes mean for callers.
func (p *run) compareRules(ctx context.Context, before, after *rulesInEffect) {
	for _, compare := range []func(context.Context, *rulesInEffect, *rulesInEffect){
		p.compareBudgets, p.compareRests, p.compareLimits, p.comparePolicies, p.compareEntities, p.compareKeys,
	} {
		if ctx.Err() == nil {
			compare(ctx, before, after)
		}
	}
}

func (p *run) warnOfFindings() {
	rank := map[string]int{"unbound": -1} // the cause comes before its effects
	byDetail := func(a, b finding) int {
		return cmp.Or(cmp.Compare(rank[a.Code], rank[b.Code]), cmp.Compare(a.Detail, b.Detail))
	}
	for _, f := range sorting.CollectBy(maps.Keys(p.findings), byDetail) {
		w := f.WriteWarning
		if cause, isCleared := p.clearedLists[f.field]; isCleared {
			w = cause
		}
		w.OfCallers = f.Code != "second_budget" && f.Code != "starts_at_zero"
		p.warn(w, "%s", strings.ReplaceAll(f.Detail, whoMark, p.findings[f].String()))
	}
}
