package enforcer

import (
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The hazard: the holder of a key can name any entity. If the name were taken at its word, a header would spend another
// customer's credits, earn their discount, or lift the key's limits.
//
// A key's own part of the tree is its chain and what is below its entity. Another key is not in it, because its id is no
// secret. Any other name joins the call's chain only under a policy with AnyNames. Credits, markups and invoices follow the
// chain, so they need no rule of their own. A foreign name that does join can only tighten; see mayLoosen.

// foreignNameDetail explains CodeEntityBlocked. It repeats no name, and is the same whether or not the entity exists.
const foreignNameDetail = "the call names a team or customer that its key may not charge. An owner can change the policy to let keys name anybody"

// addName adds an entity that a call or an event names, unless the call's key may not charge it.
func (sc *scratch) addName(e *Enforcer, cat *catalog, ap *accountPlans, id []byte) {
	sc.addEntity(e, cat, ap, id)
	sc.judgeName(e)
}

// judgeName takes the latest chain off the path again, unless the call's key may charge it.
func (sc *scratch) judgeName(e *Enforcer) {
	last := len(sc.named) - 1
	if from := sc.named[last]; !sc.keepsName(e, from) {
		if !sc.isOwn(from) {
			sc.noteIfOutsideCustomer()
		}
		sc.path, sc.named = sc.path[:from], sc.named[:last]
	}
}

// keepsName reports whether the named chain that begins at a level of the path is charged. It notes a policy that
// refuses the name.
func (sc *scratch) keepsName(e *Enforcer, from int) bool {
	ofMember := from > 0 && len(sc.owner()) > 0
	if sc.isOwn(from) {
		return !ofMember
	}
	enforced, observed := sc.ownNamesPolicies()
	if observed != nil {
		sc.namesObservedBy = observed
	}
	switch {
	case enforced != nil:
		sc.namesRefusedBy = enforced
		return false
	case ofMember, !sc.namesAny():
		return false
	case !sc.path[from].provisioned: // a label, which has no balance and no markup
		return true
	}
	return !sc.prepaidApartFrom(e, from)
}

// keyChain returns the first chain of the path, which is the key's if the call has one.
func (sc *scratch) keyChain() []*compiled {
	if len(sc.named) == 1 {
		return sc.path
	}
	return sc.path[:sc.named[1]]
}

// isOwn reports whether a level of the path is in the own part of the call's key. A call without a key comes with a
// service token, which may spend for everybody.
func (sc *scratch) isOwn(n int) bool {
	key, at := sc.path[0].key(), sc.path[n]
	if key == nil || hasLevel(sc.keyChain(), at.id) {
		return true
	}
	top := key.Entity
	if at.key() != nil {
		top = key.ID
	}
	for _, above := range sc.path[n:] {
		if above.id == top {
			return true
		}
		if above.up == nil {
			break
		}
	}
	return false
}

func hasLevel(chain []*compiled, id string) bool {
	return slices.ContainsFunc(chain, func(at *compiled) bool { return at.id == id })
}

// ownNamesPolicies returns policies of the key's chain that refuse foreign names: one that is enforced, and one that
// only observes. Either may be nil.
func (sc *scratch) ownNamesPolicies() (enforced, observed *bound) {
	note := func(b *bound) {
		switch {
		case b == nil || !b.rules.OwnNames:
		case b.rules.Observe:
			observed = b
		case enforced == nil:
			enforced = b
		}
	}
	for _, at := range sc.keyChain() {
		if g := at.guard; g != nil {
			for _, b := range g.bound {
				note(b)
			}
			note(g.floor)
		}
	}
	return enforced, observed
}

// namesAny reports whether a policy of the key's chain lets it charge entities outside its own part.
func (sc *scratch) namesAny() bool {
	optsOut := func(b *bound) bool { return b != nil && b.rules.AnyNames && !b.rules.Observe }
	for _, at := range sc.keyChain() {
		if g := at.guard; g != nil && (slices.ContainsFunc(g.bound, optsOut) || optsOut(g.floor)) {
			return true
		}
	}
	return false
}

// prepaidApartFrom reports whether the key pays from credit grants that the chain which begins at a level does not share.
// It is then a customer's key and no backend's. Credits of the whole account, or of an org above both, say nothing.
func (sc *scratch) prepaidApartFrom(e *Enforcer, from int) bool {
	for _, at := range sc.keyChain() {
		if hasLevel(sc.path[from:], at.id) {
			break
		}
		for i := range at.items {
			if e.hasCredits(&at.items[i]) {
				return true
			}
		}
	}
	return false
}

// hasCredits reports whether an assignment has had a credit grant.
func (e *Enforcer) hasCredits(it *planItem) bool {
	if it.terms.Cadence.Every != schema.EveryNever {
		return false
	}
	s := e.slotAt(&it.meter, it.terms, e.now())
	if s == nil {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.Budget().Credits != nil
}

// refusesNames reports whether a policy refuses an entity that a check names, and says so in the decision.
func (e *Enforcer) refusesNames(c *Call, d *Decision, sc *scratch) bool {
	if b := sc.namesRefusedBy; b != nil {
		d.Code, d.Policy, d.BoundTo, d.Detail = CodeEntityBlocked, b.rules.ID, b.to, foreignNameDetail
		return true
	}
	if b := sc.namesObservedBy; b != nil {
		e.observed(c, sc, Refusal{Code: CodeEntityBlocked, Policy: b.rules.ID, BoundTo: b.to, Detail: foreignNameDetail})
	}
	return false
}

// addNamed adds the entities that an event names beyond those of its check, which has decided about these. An event is
// never refused for a name, because the call was made. Errors: those of addKey.
func (sc *scratch) addNamed(e *Enforcer, cat *catalog, ap *accountPlans, ev *schema.Event, checked [][]byte) error {
	for _, id := range ev.Entities {
		wasChecked := slices.ContainsFunc(checked, func(name []byte) bool { return string(name) == id })
		if wasChecked || hasLevel(sc.path[:sc.reserved.count[1]], id) {
			continue
		}
		if ev.Key != "" || !strings.HasPrefix(id, access.IDPrefix) { // a holder must not charge, unchecked, the parent of a key that is gone
			sc.addName(e, cat, ap, []byte(id))
			continue
		}
		if err := sc.addKey(e, cat, ap, id); err != nil {
			return err
		}
		sc.judgeName(e)
	}
	return nil
}

// isForeign reports whether an entity is on the path only because a name outside the key's own part has brought it.
func (sc *scratch) isForeign(id string) bool {
	if len(sc.named) < 2 {
		return false
	}
	n := slices.IndexFunc(sc.path, func(at *compiled) bool { return at.id == id })
	return n >= 0 && !sc.isOwn(n)
}

// mayLoosen reports whether a level of the path may loosen the call's limits, by an allocation in place of the rest,
// allow_unpriced or a fallback. It has to be in the key's chain, or in that of an entity below the key's.
func (sc *scratch) mayLoosen(n int) bool {
	if len(sc.named) == 1 {
		return true
	}
	key, isKey := sc.path[0].key(), sc.path[n].key() != nil
	for n > 0 && sc.path[n-1].up != nil { // back to where its chain begins, after the root of the one before
		n--
	}
	if key == nil || n == 0 {
		return true
	}
	if isKey {
		return false
	}
	for _, at := range sc.path[n:] {
		if at.id == key.Entity {
			return true
		}
		if at.up == nil {
			break
		}
	}
	return false
}

// loosens reports whether one of the call's policies may loosen its limits.
func (sc *scratch) loosens(b *bound) bool { return !b.rules.Observe && !slices.Contains(sc.foreign, b) }
