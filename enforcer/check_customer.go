package enforcer

import (
	"maps"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The hazard: a call charges each entity that it names, and all above them. If it named a customer beside a user who has
// moved to another one, both would pay in full.
//
// So a call pays one customer: its reservation's or its key's, or else the first that it names, or else that of its first
// name. A name under another customer is foreign, and leaves the path. Only customers of one type exclude each other,
// because a prepaid project that a call names as a scope must still limit it.

// MetadataForeign is the name under which a line's metadata has the first foreign name of its event.
const MetadataForeign = "bursar.entity_foreign"

// chainAt returns the levels of the path's nth chain, from the named entity to the root.
func (sc *scratch) chainAt(n int) []*compiled {
	if n+1 < len(sc.named) {
		return sc.path[sc.named[n]:sc.named[n+1]]
	}
	return sc.path[sc.named[n]:]
}

// fromCustomer returns the part of a chain that begins with its customer, or nil. It differs from fsm.View.CustomerOf
// in taking a reseller's customer, and not the reseller.
func fromCustomer(chain []*compiled) (prepaid []*compiled) {
	for i, at := range chain {
		if !at.mayBeCustomer {
			continue
		}
		if at.kind == fsm.TypeCustomer {
			return chain[i:]
		}
		prepaid = chain[i:]
	}
	return prepaid
}

// areOfTwoCustomers reports whether no call pays for both of two chains.
func areOfTwoCustomers(a, b []*compiled) bool {
	a, b = fromCustomer(a), fromCustomer(b)
	if a == nil || b == nil || a[0].kind != b[0].kind {
		return false
	}
	return !hasLevel(a, b[0].id) && !hasLevel(b, a[0].id)
}

// keepOneCustomer takes the foreign chains off the path. Its first chains are those of a reservation, and stay.
func (sc *scratch) keepOneCustomer(reserved int) {
	if len(sc.named) < 2 || !sc.mayHaveTwoCustomers() {
		return
	}
	firm := reserved
	if sc.beginsWithKey() {
		firm = max(firm, 1)
	}
	// The customers that the call names come first, so that a foreign one displaces no other name.
	for _, ofCustomers := range [...]bool{true, false} {
		for n := firm; n < len(sc.named); {
			if sc.namesCustomer(n) == ofCustomers && sc.yields(n, firm) {
				sc.dropForeign(n)
			} else {
				n++
			}
		}
	}
}

func (sc *scratch) mayHaveTwoCustomers() bool {
	var first *compiled
	for _, at := range sc.path {
		switch {
		case !at.mayBeCustomer:
		case first == nil:
			first = at
		case at != first:
			return true
		}
	}
	return false
}

// namesCustomer reports whether the nth chain begins with its customer.
func (sc *scratch) namesCustomer(n int) bool {
	chain := sc.chainAt(n)
	return len(fromCustomer(chain)) == len(chain)
}

// yields reports whether a chain of another customer has precedence over the nth. The first firm chains always have.
func (sc *scratch) yields(n, firm int) bool {
	for other := range sc.named {
		precedes := other < n
		if other >= firm && sc.namesCustomer(other) != sc.namesCustomer(n) {
			precedes = sc.namesCustomer(other)
		}
		if precedes && areOfTwoCustomers(sc.chainAt(other), sc.chainAt(n)) {
			return true
		}
	}
	return false
}

func (sc *scratch) dropForeign(n int) {
	from, levels := sc.named[n], len(sc.chainAt(n))
	sc.noteForeign(sc.path[from].id)
	sc.path = slices.Delete(sc.path, from, from+levels)
	sc.named = slices.Delete(sc.named, n, n+1)
	for ; n < len(sc.named); n++ {
		sc.named[n] -= levels
	}
}

func (sc *scratch) noteForeign(name string) {
	if !slices.Contains(sc.foreignNames, name) {
		sc.foreignNames = append(sc.foreignNames, name)
	}
}

// noteIfOutsideCustomer notes the latest name, which the call's key may not charge, if it is outside the key's customer.
// A name without an entity is outside, too, or the warning would tell which ids other customers have.
func (sc *scratch) noteIfOutsideCustomer() {
	chain := sc.chainAt(len(sc.named) - 1)
	if customer := fromCustomer(sc.keyChain()); customer != nil && !hasLevel(chain, customer[0].id) {
		sc.noteForeign(chain[0].id)
	}
}

// beginsWithKey reports whether the call is a key's, which may have been removed.
func (sc *scratch) beginsWithKey() bool { return strings.HasPrefix(sc.path[0].id, access.IDPrefix) }

// recallForeign notes the names that a reservation without a key has left out. The path has only its chains.
func (sc *scratch) recallForeign(c *Call) {
	if sc.beginsWithKey() {
		return
	}
	for _, name := range c.Entities {
		if !hasLevel(sc.path, view(name)) {
			sc.noteForeign(string(name))
		}
	}
}

// markForeign notes on an event whether it has a foreign name. A node that lacked its reservation may have judged otherwise.
func (sc *scratch) markForeign(ev *schema.Event) {
	var name string
	if len(sc.foreignNames) > 0 {
		name = sc.foreignNames[0]
	}
	if name == ev.Metadata[MetadataForeign] {
		return
	}
	metadata := map[string]string{}
	maps.Copy(metadata, ev.Metadata) // copies of the event share theirs
	metadata[MetadataForeign] = name
	if name == "" {
		delete(metadata, MetadataForeign)
	}
	ev.Metadata = metadata
}

// addExpiredCustomer begins an event's path with the customer of its reservation, if this node remembers that it has expired.
func (sc *scratch) addExpiredCustomer(e *Enforcer, cat *catalog, ap *accountPlans, ev *schema.Event) {
	id, ok := namedReservation(ev)
	if !ok {
		return
	}
	var reserved chain
	e.table.with(id, func(_ *tableShard, _ *reservation, past *ending) {
		if past != nil && past.account == ev.Account {
			reserved = past.chain
		}
	})
	if len(reserved) == 0 {
		return
	}
	old := getScratch()
	defer putScratch(old)
	old.addChain(e, cat, ap, reserved)
	for n := range old.named {
		if customer := fromCustomer(old.chainAt(n)); customer != nil {
			sc.addEntity(e, cat, ap, []byte(customer[0].id))
			sc.reserved.chains = 1
			return
		}
	}
}
