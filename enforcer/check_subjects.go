package enforcer

import (
	"cmp"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// A value of a subject is a level of its own beside the entity at which it has budgets.

// pool caches the levels of one subject's values at one entity. It outlives the entity's compiled level.
type pool struct {
	name   string
	values atomic.Pointer[lookup[level]] // by Spender.Subject; replaced when it is full or old
	count  atomic.Int64
	begun  atomic.Int64 // Unix milliseconds
}

// poolAt is a pool as one compiled level of its entity has it.
type poolAt struct {
	*pool
	// isCallers is schema.IsCallersSubject of the pool's name.
	isCallers bool
	// inherited and hasOwnDefault are fsm.View.InheritedDues.
	inherited     []fsm.DueID
	hasOwnDefault bool
}

const (
	// maxCachedValues bounds a pool. A value that is not cached costs its call one look at the replica.
	maxCachedValues = 1 << 17
	// poolLife is after how many milliseconds a pool of more than smallPool values begins anew, so that idle
	// values take no memory here.
	poolLife  = 10 * 60 * 1000
	smallPool = 1 << 10
)

func (p *pool) reset(now int64) {
	p.values.Store(newLookup[level]())
	p.count.Store(0)
	p.begun.Store(now)
}

func poolKey(entity, name string) string { return entity + "\x00" + name }

// poolsOf returns the pools of an entity as of a view.
func (e *Enforcer) poolsOf(v *fsm.View, ap *accountPlans, entity string) (pools []poolAt) {
	for _, name := range v.SubjectNames(ap.id, entity) {
		if name == schema.SubjectProvider && entity != ap.id { // only the root has such budgets; older data may have more
			continue
		}
		if !schema.IsUnknownSubject(name) { // no tag reaches those
			p := poolAt{pool: e.pool(ap, entity, name), isCallers: schema.IsCallersSubject(name)}
			p.inherited, p.hasOwnDefault = v.InheritedDues(ap.id, schema.Spender{Entity: entity, Subject: name + ":"})
			pools = append(pools, p)
		}
	}
	return pools
}

// pool returns the pool of a subject at an entity, which it makes if need be.
func (e *Enforcer) pool(ap *accountPlans, entity, name string) *pool {
	return lookUpOrAdd(ap.pools, poolKey(entity, name), func(p *pool) {
		p.name = name
		p.reset(e.now())
	})
}

// forgetValue makes the next call compile a value's level again. See forget.
func (c *catalog) forgetValue(id fsm.SpenderID) {
	ap := c.plansOf(id.Account)
	if ap == nil {
		return
	}
	if p := lookUp(ap.pools, []byte(poolKey(id.Entity, id.SubjectName()))); p != nil {
		if l := lookUp(p.values.Load(), []byte(id.Subject)); l != nil {
			l.forget()
		}
	}
}

// forgetSubject is forgetValue for all values of a subject at an entity.
func (c *catalog) forgetSubject(id fsm.SpenderID, now int64) {
	if ap := c.plansOf(id.Account); ap != nil {
		if p := lookUp(ap.pools, []byte(poolKey(id.Entity, id.Subject))); p != nil {
			p.reset(now)
		}
	}
}

// agePools empties large pools from time to time.
func (c *catalog) agePools(now int64) {
	for ref := range valuesOf(c.accounts) {
		if ap := ref.now.Load(); ap != nil {
			for p := range valuesOf(ap.pools) {
				if p.count.Load() > smallPool && now-p.begun.Load() > poolLife {
					p.reset(now)
				}
			}
		}
	}
}

// spellEndUser gives an end user's address the spelling under which it counts, in place; see fsm/event_end_user.go.
func (e *Enforcer) spellEndUser(ap *accountPlans, subjects schema.Subjects) {
	subject := subjects.Pair(schema.SubjectEndUser)
	switch {
	case !schema.IsEndUserAddress(view(subject)):
	case ap.capitalized:
		e.m.SpellEndUser(ap.id, subject)
	default:
		schema.LowerAddressInPlace(subject)
	}
}

// spellEventsEndUser is spellEndUser for an event, whose copies share its subjects.
func (e *Enforcer) spellEventsEndUser(ap *accountPlans, ev *schema.Event) {
	if !schema.IsEndUserAddress(view(ev.Subjects.Pair(schema.SubjectEndUser))) {
		return
	}
	spelled := slices.Clone(ev.Subjects)
	e.spellEndUser(ap, spelled)
	if !slices.Equal(spelled, ev.Subjects) {
		ev.Subjects = spelled
	}
}

// addSpenders adds the levels of the call's subjects, and notes what the call has to wait for.
func (sc *scratch) addSpenders(e *Enforcer, ap *accountPlans, subjects schema.Subjects, member []byte, now int64) {
	isPlaced := false
	for i, at := range sc.path {
		if !at.defaulted || len(sc.named) > 1 && slices.IndexFunc(sc.path, func(o *compiled) bool { return o.id == at.id }) < i {
			continue
		}
		if sc.ready = max(sc.ready, at.ready); at.ready == behind {
			sc.behind = append(sc.behind, schema.Spender{Entity: at.id})
		}
		if len(at.pools) > 0 && !isPlaced {
			sc.placeTags(e, ap, member)
			isPlaced = true
		}
		for n := range at.pools {
			p := &at.pools[n]
			var subject []byte
			if p.name != schema.SubjectMember {
				subject = subjects.Pair(p.name)
			} else if len(member) > 0 {
				subject = sc.memberSubject(member)
			}
			if len(subject) > 0 {
				sc.addValue(e, ap, at, p.pool, subject, sc.needAt(e, ap, at, p, subject, now), now)
			}
		}
	}
	if len(sc.foreignNames) > 0 || sc.namesUnprovisioned() {
		sc.addUnknownNames(e, ap, now)
	}
}

// limitsSubject reports whether values of a subject have budgets on the call's chain.
func (sc *scratch) limitsSubject(name string) bool {
	for _, at := range sc.path {
		for _, p := range at.pools {
			if p.name == name {
				return true
			}
		}
	}
	return false
}

// tagProvider has a check that names its provider meet that provider's budget. A gateway, whose reservations have an event
// on expiry, sets the subject itself.
func (sc *scratch) tagProvider(c *Call) {
	isDirect := len(c.OnExpiry) == 0 && c.growth == nil && !c.onlyAsks()
	if len(c.Provider) > 0 && isDirect && sc.limitsSubject(schema.SubjectProvider) {
		c.Subjects, _ = c.Subjects.With(providerSubject, c.Provider) // refused if the call has the subject, or no place for it
	}
}

var providerSubject = []byte(schema.SubjectProvider)

// readableByAll returns subjects that every node of the cluster can read. The last release refuses a ninth subject.
func (e *Enforcer) readableByAll(subjects schema.Subjects) schema.Subjects {
	if subjects.HasExtraTool() && e.m.Version().Old(replay.ToolTagIsOrdinary) {
		return subjects.Without(schema.SubjectTool)
	}
	return subjects
}

// meetsOperatorsCap reports whether an operator has capped the dollars at the call's provider.
func (sc *scratch) meetsOperatorsCap() bool {
	for _, at := range sc.values {
		for i := range at.items {
			if it := &at.items[i]; it.terms.OfOperator && it.unit == unitUSD && it.refuses() {
				return true
			}
		}
	}
	return false
}

func (sc *scratch) addValue(
	e *Enforcer, ap *accountPlans, under *compiled, p *pool, subject []byte, need valueNeed, now int64,
) {
	if at := sc.valueLevel(e, ap, under, p, subject, need, now); at != nil {
		sc.values, sc.ready = append(sc.values, at), max(sc.ready, at.ready)
	}
}

// valueLevel returns the level of a value, or nil as compileValue does.
func (sc *scratch) valueLevel(
	e *Enforcer, ap *accountPlans, under *compiled, p *pool, subject []byte, need valueNeed, now int64,
) *compiled {
	if l := lookUp(p.values.Load(), subject); l != nil {
		if at := l.now.Load(); at != nil && at.idleFrom > now && at.tag.serves(need) {
			return at
		}
	}
	return sc.compileValue(e, ap, under, p, schema.Spender{Entity: under.id, Subject: string(subject)}, need, now)
}

// mayTakePlace reports whether the call may add a value to a pool. A question may only where that locks nobody out.
func (sc *scratch) mayTakePlace(p *pool) bool {
	if !sc.trial {
		return true
	}
	isOwner := p.name == schema.SubjectMember && len(sc.member(nil)) > 0
	isHarmless := isOwner || schema.IsUnknownSubject(p.name)
	return isHarmless && !sc.call.probe
}

// compileValue compiles the level of a value, unless the value is behind or has no place. Neither is
// cached: both can end without an entry that names the value.
func (sc *scratch) compileValue(
	e *Enforcer, ap *accountPlans, under *compiled, p *pool, sp schema.Spender, need valueNeed, now int64,
) (at *compiled) {
	e.m.View(func(v *fsm.View) {
		value := v.Value(ap.id, sp)
		tag := &tagValue{name: p.name, isCallers: schema.IsCallersSubject(p.name), budgets: v.TagBudgets(ap.id, sp)}
		if p.name == schema.SubjectMember {
			inherited, _ := v.InheritedDues(ap.id, sp)
			tag.inherits = len(inherited) > 0
		}
		mayReach := slices.ContainsFunc(tag.budgets, func(b fsm.TagBudget) bool { return b.MayReach() })
		switch {
		case need == needsIndividual && !mayReach: // the call neither makes the value, nor keeps it from being forgotten
			tag = &tagValue{name: tag.name, isCallers: tag.isCallers, isBlank: true}
			value.IdleFrom = schema.Forever
		case !value.Known && value.Max > 0 && !value.Full && !sc.mayTakePlace(p):
			sc.lacksValue = true
			return // a question must not use up a place
		case value.Full && sc.observesAt(under.id):
			sc.wouldRefuse = cmp.Or(sc.wouldRefuse, &Decision{Code: CodeTooManySubjects})
			return
		case value.Full:
			sc.full = fmt.Sprintf("the tag %s already has %d different values, which is the most that its default budget allows. An admin can allow more values, or make unused values expire sooner", p.name, value.Values)
			return
		case value.IdleFrom <= now || v.Behind(ap.id, sp):
			sc.ready, sc.behind = behind, append(sc.behind, sp)
			if !value.Known && value.Max > 0 {
				sc.places++
			}
			return
		}
		at = newCompiled(0)
		if !tag.isBlank {
			at = e.compileItems(v, ap, sp)
		}
		at.id, at.kind, at.parent, at.idleFrom = under.id, under.kind, under.parent, value.IdleFrom
		at.tag = tag
		if p.count.Add(1) > maxCachedValues {
			p.reset(now)
		}
		// Stored under the view, so the forgetValue that follows a later change cannot come first.
		l := lookUpOrAdd(p.values.Load(), sp.Subject, nil)
		l.forget()
		at = l.set(at)
	})
	return at
}
