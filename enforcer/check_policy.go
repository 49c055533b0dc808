package enforcer

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"unsafe"

	"github.com/bursar-dev/bursar/enforcer/policy"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// guard has everything at one level that may refuse a call before any budget is asked. Most levels
// have none, and then it costs nothing.
type guard struct {
	archived bool
	key      *access.Key // nil: the entity is no key
	member   []byte      // email of the member whose own key it is; empty: nobody's
	team     []byte      // of that member; nil for a child key, which a move does not compile again
	bound    []*bound    // ascending by policy
	floor    *bound      // the account's default policy; only at the root

	observe    schema.Switch
	mayObserve bool // the switch, or a policy that is bound here, observes

	oldUseNotedAt atomic.Int64 // see noteOldSecret
}

// bound is a policy as it is bound to one entity.
type bound struct {
	rules  *rules
	to     string
	setAt  string // see access.Binding
	limits []limiter

	elsewhere *bound // what of it follows a team's members to their keys outside the team; may be nil
}

// rules is one version of a policy. All its bindings share it.
type rules struct {
	*access.Policy
	once  sync.Once
	lists *policy.Policy

	restrictions *rules // see access.Policy.Restrictions; may be nil
}

// compiled returns the policy's lists. The first call that needs them compiles them.
func (r *rules) compiled() *policy.Policy {
	r.once.Do(func() { r.lists = policy.Compile(r.Policy) })
	return r.lists
}

// rulesRef leads to the latest version of a policy.
type rulesRef struct{ now atomic.Pointer[rules] }

// guardOf compiles the guard of an entity as of a view, or returns nil if nothing there can refuse
// a call.
func (e *Enforcer) guardOf(v *fsm.View, c *catalog, en *schema.Entity) *guard {
	s := access.Of(v)
	g := &guard{archived: en.Archived, key: s.Key(en.Account, en.ID), observe: en.Observe}
	if g.key != nil {
		g.member = []byte(strings.ToLower(people.Of(v).Email(en.Account, g.key.Member)))
		if len(g.member) > 0 && g.key.Parent == "" {
			g.team = []byte(s.TeamOf(v, en.Account, en.ID))
		}
	}
	for _, b := range s.Bound(en.Account, en.ID) {
		per := access.PerBinding
		if g.key != nil {
			per = access.PerKey
		}
		bound := e.bind(c, s.Policy(en.Account, b.Policy), en.ID, per)
		bound.setAt = b.SetAt
		g.bound = append(g.bound, bound)
	}
	if en.ID == en.Account {
		if p := s.Default(en.Account); p != nil {
			g.floor = e.bind(c, p, en.ID, access.PerKey)
		}
	}
	if !g.archived && g.key == nil && len(g.bound) == 0 && g.floor == nil && g.observe == schema.SwitchUnset {
		return nil
	}
	observes := func(b *bound) bool { return b != nil && b.rules.Observe }
	g.mayObserve = g.observe == schema.SwitchObserve || observes(g.floor) || slices.ContainsFunc(g.bound, observes)
	return g
}

// bind returns a policy as it is bound to an entity. per is who shares a bucket of its rate limits,
// unless the policy says so itself.
func (e *Enforcer) bind(c *catalog, p *access.Policy, to string, per access.Per) *bound {
	ref := lookUpOrAdd(c.policies, p.Account+"\x00"+p.ID, nil)
	r := ref.now.Load()
	if r == nil || r.Policy != p {
		r = &rules{Policy: p}
		if part := p.Restrictions(); part != nil {
			r.restrictions = &rules{Policy: part}
		}
		ref.now.Store(r)
	}
	b := &bound{rules: r, to: to, limits: e.limitersOf(p, to, per)}
	if r.restrictions != nil {
		b.elsewhere = &bound{rules: r.restrictions, to: to}
	}
	return b
}

// chainRefusal returns why an entity of the call's chain refuses every call, or "".
func (sc *scratch) chainRefusal(now int64) Code {
	for _, at := range sc.path {
		g := at.guard
		if g == nil {
			continue
		}
		if g.archived {
			return CodeEntityArchived
		}
		if g.key != nil { // a call that names a key by its id is judged as one that shows the secret
			if status := g.key.Status(now); status != access.Active {
				return keyCodes[status]
			}
		}
		sc.guarded = true
		sc.mayObserve = sc.mayObserve || g.mayObserve
	}
	return ""
}

// policies collects the policies that apply to a call, in the order in which they are asked: those
// of the key, of its entity and of each entity above, then those of the other entities that the
// call names, and the account's default last.
func (sc *scratch) policies() {
	var floor *bound
	for n, at := range sc.path {
		g := at.guard
		if g == nil {
			continue
		}
		for _, b := range g.bound {
			if len(sc.named) == 1 || !slices.Contains(sc.bound, b) {
				sc.bound = append(sc.bound, b)
				if !sc.mayLoosen(n) {
					sc.foreign = append(sc.foreign, b)
				}
			}
		}
		if g.floor != nil {
			floor = g.floor
		}
	}
	if floor != nil {
		sc.bound = append(sc.bound, floor)
	}
}

// judge asks each policy's lists about the call. by is the index in sc.bound of the first policy
// whose lists refuse it, or −1.
func (e *Enforcer) judge(c *Call, d *Decision, cat *catalog, ap *accountPlans, sc *scratch, now int64) (by int, err error) {
	known := false
	sc.noteForGateways(c, d)
	for i, b := range sc.bound {
		if b.rules.AllowUnpriced && sc.loosens(b) {
			d.AllowUnpriced = true
		}
		if r := b.rules; !r.Observe {
			d.FullHold = d.FullHold || r.FullHold
			d.RefuseUnpricedTools = d.RefuseUnpricedTools || r.RefuseUnpricedTools
			d.ListsProviders = d.ListsProviders || r.compiled().Parts&policy.Providers != 0
		}
		if r := b.rules; r.ForbidChildKeys && sc.path[0].isChild() && sc.path[0].key().Login == "" {
			const why = "child keys are forbidden"
			if !r.Observe {
				d.Code, d.Policy, d.BoundTo, d.Detail = CodeKeyDisabled, r.ID, b.to, why
				return i, nil
			}
			e.observed(c, sc, Refusal{Code: CodeKeyDisabled, Policy: r.ID, BoundTo: b.to, Detail: why})
		}
		lists := b.rules.compiled()
		if lists.Parts == 0 {
			continue
		}
		if !known {
			if err := e.facts(c, c.own(), sc, now); err != nil {
				return -1, err
			}
			sc.facts.Alias, known = view(c.Alias), true
		}
		isExempt := len(b.rules.ModelsExcept) > 0 && e.isInTeam(b.rules.ModelsExcept, cat, ap, sc)
		sc.facts.AnyModel = isExempt
		if lists.Parts&policy.Tiers != 0 {
			sc.facts.Premium = c.premiumTier()
		}
		v := lists.Judge(&sc.facts)
		for n := 0; v == policy.Passes && lists.Parts&policy.Models != 0 && !isExempt && n < c.others(); n++ {
			if err := e.facts(c, c.other(n), sc, now); err != nil {
				return -1, err
			}
			v, known = lists.Judge(&sc.facts), false
		}
		if v == policy.Passes {
			continue
		}
		if b.rules.Observe {
			e.observed(c, sc, Refusal{Code: partCodes[v.Part()], Policy: b.rules.ID, BoundTo: b.to, Detail: v.Detail(&sc.facts)})
			continue
		}
		d.Code, d.Policy, d.BoundTo, d.Detail = partCodes[v.Part()], b.rules.ID, b.to, v.Detail(&sc.facts)
		return i, nil
	}
	return -1, nil
}

// premiumTier returns the first expensive tier that a call asks for with any of its models, or "".
func (c *Call) premiumTier() string {
	of := func(p CallPart) string { return policy.PremiumTier(view(p.Model), p.Tier, view(p.Conditions.Speed)) }
	tier := of(c.own())
	for n := 0; tier == "" && n < c.others(); n++ {
		// An alternative without a model says how a provider has served earlier calls, which the caller has not chosen.
		if n >= len(c.Alternatives) || len(c.Alternatives[n].Model) > 0 {
			tier = of(c.other(n))
		}
	}
	return tier
}

// noteForGateways adds to a decision what the call's policies leave to a gateway: guardrails, and lists of tools.
func (sc *scratch) noteForGateways(c *Call, d *Decision) {
	for _, b := range sc.bound {
		r := b.rules
		if r.Tools != nil && !r.Observe && policy.NamesServer(view(c.Tool)) && !slices.Contains(d.ToolLists, r.Tools) {
			d.ToolLists = append(d.ToolLists, r.Tools)
		}
		for _, id := range r.Guardrails {
			switch observed := slices.Index(d.ObservedGuardrails, id); {
			case slices.Contains(d.Guardrails, id):
			case !r.Observe:
				if d.Guardrails = append(d.Guardrails, id); observed >= 0 {
					d.ObservedGuardrails = slices.Delete(d.ObservedGuardrails, observed, observed+1)
				}
			case observed < 0:
				d.ObservedGuardrails = append(d.ObservedGuardrails, id)
			}
		}
	}
}

var partCodes = map[policy.Parts]Code{
	policy.Models: CodeModelBlocked, policy.IPs: CodeIPBlocked, policy.Members: CodeMemberBlocked, policy.Tools: CodeToolBlocked,
	policy.Providers: CodeProviderBlocked, policy.Tiers: CodeTierBlocked,
}

// facts fills in the facts that policies look at, with one of the call's models.
func (e *Enforcer) facts(c *Call, p CallPart, sc *scratch, now int64) error {
	sc.text = policy.FoldInto(sc.text[:0], c.Member)
	sc.facts = policy.Facts{IP: c.IP, Forwarded: view(c.Forwarded), Tool: view(c.Tool), Member: view(sc.text), Addresses: sc.addresses, Provider: view(c.Provider)}
	if len(p.Model) == 0 {
		return nil
	}
	prices, err := e.pricesAt(now)
	if err != nil {
		return err
	}
	policy.NameModel(&sc.namer, &sc.facts, prices.book, p.Model, p.Conditions.PriceAs)
	return nil
}

// view returns b as a string without copying it. The string is valid as long as b is not changed.
func view(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// tooManyLimits returns the error of a call to which too many rate limits apply.
func tooManyLimits() error {
	return &RequestError{Field: "entities", Message: fmt.Sprintf("More than %d rate limits apply to this call. Name fewer entities, or remove some of their rate limits.", maxCallLimits)}
}
