package enforcer

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/enforcer/policy"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The hazard: a name without an entity stands directly under the root. So a user whose first call overtakes their
// provisioning escapes every budget of their customer, and nothing tells the caller.
//
// So in a call without a key, each such name gets a warning and the default limits; see fsm/budget_default_unknown.go.
// A check is refused if a name differs only in case from an id, or if no name exists and its account says so. A refusal
// needs a proof, as a budget's does: the entity may have been created through another node a moment ago.

const noEntityDetail = "none of the call's entities exists, and the account refuses unknown entities. Create the entity first, or also name the customer that it belongs to"

// namesNoEntity reports whether none of the entities that a call names exists. A key is an entity.
func (sc *scratch) namesNoEntity() bool {
	for _, at := range sc.named {
		if sc.path[at].provisioned {
			return false
		}
	}
	return true
}

// warnOfUnprovisioned lists the names of a call that do not exist.
func (sc *scratch) warnOfUnprovisioned(d *Decision) {
	for _, at := range sc.named {
		if level := sc.path[at]; !level.provisioned && !slices.Contains(d.UnknownEntities, level.id) {
			d.UnknownEntities = append(d.UnknownEntities, level.id)
		}
	}
}

// refuseUnprovisioned refuses a check for a name that does not exist. Errors: errOutdated, and those of awaitLog.
func (e *Enforcer) refuseUnprovisioned(
	ctx context.Context, c *Call, d *Decision, sc *scratch, ap *accountPlans, at time.Time,
) error {
	if c.shared {
		return ErrWouldWait
	}
	c.needs(neededAnswer)
	if err := e.awaitLog(ctx, at, at.Add(e.tripWait(c))); err != nil {
		return err
	}
	e.forgetProvisioned(sc, ap)
	if sc.outdated(e, ap) {
		return errOutdated
	}
	d.Code = CodeEntityUnknown
	return nil
}

// forgetProvisioned outdates the levels of a call's names that exist by now. The replica has an entry a moment before the
// catalog hears of it.
func (e *Enforcer) forgetProvisioned(sc *scratch, ap *accountPlans) {
	e.m.View(func(v *fsm.View) {
		for _, at := range sc.path {
			if !at.provisioned && v.Entity(ap.id, at.id) != nil {
				e.catalog.Load().forgetEntity(schema.EntityID{Account: ap.id, ID: at.id})
			}
		}
	})
}

// misspeltDetail explains the first unknown name that differs only in case from an entity's id, or returns "". Another
// customer's entity does not count, because the call could not charge it.
func (sc *scratch) misspeltDetail(e *Enforcer, cat *catalog, ap *accountPlans, unknown []string) string {
	for _, name := range unknown {
		id := sc.spelling(e, ap, name)
		if id == "" {
			continue
		}
		last := len(sc.named)
		sc.addEntity(e, cat, ap, []byte(id))
		isForeign := sc.yields(last, last)
		sc.path = sc.path[:sc.named[last]]
		sc.named = sc.named[:last]
		if !isForeign {
			return fmt.Sprintf("the entity %q does not exist, but %q does. IDs are case-sensitive", name, id)
		}
	}
	return ""
}

// spelling returns the id that a name has in another case, or "".
func (sc *scratch) spelling(e *Enforcer, ap *accountPlans, name string) (id string) {
	sc.name = policy.FoldInto(sc.name[:0], readOnlyBytes(name))
	if cached := lookUp(ap.spellings, sc.name); cached != nil {
		if known := cached.Load(); known != nil {
			return *known
		}
	}
	lower := string(sc.name)
	e.m.View(func(v *fsm.View) {
		id = v.Spelling(ap.id, lower)
		// Store under the view, so that a later forgetEntity cannot come first.
		lookUpOrAdd(ap.spellings, lower, nil).Store(new(id))
	})
	return id
}

func (sc *scratch) namesUnprovisioned() bool {
	for _, at := range sc.named {
		if !sc.path[at].provisioned {
			return true
		}
	}
	return false
}

// addUnknownNames adds the levels that limit a call's unknown and foreign names. Beside an entity below the call's
// customer, such a name is a label, and gets none.
func (sc *scratch) addUnknownNames(e *Enforcer, ap *accountPlans, now int64) {
	if sc.beginsWithKey() {
		return
	}
	place := sc.placeOfUnknownNames()
	for n := range sc.named {
		if chain := sc.chainAt(n); chain[0].provisioned && hasLevel(chain[1:], place[0].id) {
			return
		}
	}
	if hasDefaultFor(schema.SubjectUnknownEntity, place) {
		sc.addUnknownValues(e, ap, place[0], schema.SubjectUnknownEntity, now)
	}
	if sc.namesNoEntity() && hasDefaultFor(schema.SubjectUnknownCustomer, place) {
		sc.addUnknownValues(e, ap, place[0], schema.SubjectUnknownCustomer, now)
	}
}

// placeOfUnknownNames returns the chain of the call's customer, or else the root's. Of several customers, it prefers one
// with that type to one that is only prepaid, and a reseller's customer to the reseller.
func (sc *scratch) placeOfUnknownNames() []*compiled {
	place := sc.path[len(sc.path)-1:]
	for n := range sc.named {
		customer := fromCustomer(sc.chainAt(n))
		if customer == nil {
			continue
		}
		isTyped := customer[0].kind == fsm.TypeCustomer && place[0].kind != fsm.TypeCustomer
		if isTyped || hasLevel(customer, place[0].id) {
			place = customer
		}
	}
	return place
}

// hasDefaultFor reports whether a default gives budgets to the values of a subject for unknown names, at the start of a chain.
func hasDefaultFor(subject string, place []*compiled) bool {
	for _, at := range place {
		for _, kind := range at.defaultTypes {
			isTypeOfPlace := slices.ContainsFunc(place, func(o *compiled) bool { return o.kind == kind })
			if fsm.UnknownSubjectFor(kind) == subject && !isTypeOfPlace {
				return true
			}
		}
	}
	return false
}

// addUnknownValues adds each unknown or foreign name as a value of a subject at a level.
func (sc *scratch) addUnknownValues(e *Enforcer, ap *accountPlans, under *compiled, subject string, now int64) {
	sc.name = append(append(append(sc.name[:0], under.id...), 0), subject...) // poolKey, without an allocation
	p := lookUp(ap.pools, sc.name)
	if p == nil {
		p = e.pool(ap, under.id, subject)
	}
	for _, at := range sc.named {
		if !sc.path[at].provisioned {
			sc.addUnknownValue(e, ap, under, p, sc.path[at].id, now)
		}
	}
	for _, name := range sc.foreignNames {
		sc.addUnknownValue(e, ap, under, p, name, now)
	}
}

// addUnknownValue adds one name's value, unless the call has it. The names that get no value of their own share one.
func (sc *scratch) addUnknownValue(e *Enforcer, ap *accountPlans, under *compiled, p *pool, name string, now int64) {
	if schema.CheckSubjectValue(readOnlyBytes(name)) != nil {
		name = schema.SharedUnknownName
	}
	sc.name = append(append(append(sc.name[:0], p.name...), ':'), name...)
	had, full := len(sc.values), sc.full
	sc.addValue(e, ap, under, p, sc.name, needsAll, now)
	switch {
	case sc.full != full && name != schema.SharedUnknownName:
		sc.full = full
		sc.addUnknownValue(e, ap, under, p, schema.SharedUnknownName, now)
	case len(sc.values) > had && slices.Contains(sc.values[:had], sc.values[had]):
		sc.values = sc.values[:had]
	}
}
