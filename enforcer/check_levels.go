package enforcer

import (
	"sync/atomic"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
)

// level is one entity as calls see it. A call walks level by level from the entity that it names to
// the account's root. Entities below the same parent share its level. A level is compiled when a
// call first needs it, and again after a change of the entity or of its assignments.
//
// Invariant: a compiled level that has been replaced is marked stale, so a caller that still holds
// the old pointer notices (see compiled.above).
type level struct{ now atomic.Pointer[compiled] }

// set makes at the level's present form, unless the level has one already, and returns the present
// form.
func (l *level) set(at *compiled) *compiled {
	for !l.now.CompareAndSwap(nil, at) {
		if present := l.now.Load(); present != nil {
			return present
		}
	}
	return at
}

// forget makes the next call compile the level again.
func (l *level) forget() {
	if at := l.now.Swap(nil); at != nil {
		at.stale.Store(true)
	}
}

// compiled is a level as of one state of the replica. It is immutable, except for above, stale and
// what planItem caches. The fields that every call reads come last, because the items of most
// levels follow them in memory.
type compiled struct {
	id          string
	kind        string // the entity's type
	parent      string
	ready       uint64 // the index that the slots must have reached, or behind; see check_defaults.go
	pools       []*pool
	idleFrom    int64                    // of a subject's value; see fsm.Value
	up          *level                   // nil: this is the root
	above       atomic.Pointer[compiled] // the present form of up when it was last looked at
	stale       atomic.Bool
	provisioned bool
	defaulted   bool   // ready or pools is set
	costs       bool   // a budget may follow cost: it is in dollars, or in a capability that can be derived from them
	endUser     bool   // it is a value of that subject
	guard       *guard // nil: nothing but budgets refuses a call here
	items       []planItem
}

// newCompiled makes a level with room for n items. If they are few, they lie next to it in memory.
func newCompiled(n int) *compiled {
	switch n {
	case 0:
		return new(compiled)
	case 1:
		room := new(struct {
			compiled
			items [1]planItem
		})
		room.compiled.items = room.items[:]
		return &room.compiled
	case 2:
		room := new(struct {
			compiled
			items [2]planItem
		})
		room.compiled.items = room.items[:]
		return &room.compiled
	}
	return &compiled{items: make([]planItem, n)}
}

// planItem is one assignment of an entity.
type planItem struct {
	meter    meter
	terms    *fsm.Terms
	unit     uint32
	observed bool                           // it belongs to a policy that only observes
	scoped   bool                           // it applies only if the call's chain has every id of its scope
	carries  bool                           // its periods carry over what they have left
	listed   bool                           // it applies only to some models
	rest     bool                           // it applies only to calls without an allocation from its pool
	succeeds bool                           // it has replaced a budget of another billing day
	shown    atomic.Pointer[fsm.Assignment] // cached once a decision has shown it
}

// refuses reports whether the budget can refuse a call.
func (it *planItem) refuses() bool {
	return it.terms.Enforcement == fsm.Hard && !it.terms.Unlimited && !it.observed
}

// catalog is the compiled configuration, account by account.
type catalog struct {
	accounts      *lookup[accountRef]
	keys          *lookup[keyRef]   // by the digest of their secret
	policies      *lookup[rulesRef] // by account and policy
	unprovisioned atomic.Int64      // number of unprovisioned names, over all accounts
	gone          atomic.Int64      // number of entities removed since the catalog began
	loginTokens   atomic.Int64      // number of keys' secrets that are access tokens of logins
}

// accountRef leads to the present plans of an account. It is nil after a change of the account
// itself.
type accountRef struct{ now atomic.Pointer[accountPlans] }

// accountPlans are the levels of one account. The replica bounds the number of entities that exist.
type accountPlans struct {
	id            string
	frozen        bool
	pseudonyms    bool           // it has them, or had them once
	levels        *lookup[level] // entities that exist
	pools         *lookup[pool]  // by entity and subject
	unprovisioned *lookup[level] // names that calls have used although no such entity exists

	refusesUnknown bool // see fsm.Account.RefuseUnknownEntities

	stopped   map[string]bool     // see people.State.StoppedNames; never changed
	addresses map[string][]string // see people.State.ChangedAddresses; never changed
}

// maxUnprovisioned bounds the names that are kept although no such entity exists. Beyond it, a new
// catalog begins.
const maxUnprovisioned = 1 << 18

func newCatalog() *catalog {
	return &catalog{accounts: newLookup[accountRef](), keys: newLookup[keyRef](), policies: newLookup[rulesRef]()}
}

// forget drops an account's plans. The apply goroutine calls it after the state has changed, so
// plans that are compiled later show the new state.
func (c *catalog) forget(account string) {
	if ref := c.accounts.get([]byte(account)); ref != nil {
		ref.now.Store(nil)
	}
}

// plansOf returns the plans that an account has now, or nil.
func (c *catalog) plansOf(account string) *accountPlans {
	if ref := c.accounts.get([]byte(account)); ref != nil {
		return ref.now.Load()
	}
	return nil
}

// forgetEntity makes the next call compile an entity's level again. See forget.
func (c *catalog) forgetEntity(id fsm.EntityID) {
	ap := c.plansOf(id.Account)
	if ap == nil {
		return
	}
	for _, known := range []*lookup[level]{ap.levels, ap.unprovisioned} {
		if l := known.get([]byte(id.ID)); l != nil {
			l.forget()
		}
	}
}

// account returns an account's plans, or nil if it does not exist.
func (e *Enforcer) account(c *catalog, id []byte) *accountPlans {
	ref := c.accounts.get(id)
	if ref != nil {
		if p := ref.now.Load(); p != nil {
			return p
		}
	}
	var p *accountPlans
	e.m.View(func(v *fsm.View) {
		a := v.Account(string(id))
		if a == nil {
			return
		}
		p = &accountPlans{id: a.ID, frozen: a.Frozen, pseudonyms: a.Pseudonyms != nil, levels: newLookup[level](), unprovisioned: newLookup[level](), pools: newLookup[pool]()}
		p.refusesUnknown = a.RefuseUnknownEntities
		p.stopped = people.Of(v).StoppedNames(a.ID)
		p.addresses = people.Of(v).ChangedAddresses(a.ID)
		// Stored under the view, so the forget that follows a later change cannot come first.
		if ref == nil {
			ref = c.accounts.put(a.ID, nil)
		}
		ref.now.Store(p)
	})
	return p
}

// level returns the compiled level of an entity.
func (e *Enforcer) level(c *catalog, ap *accountPlans, entity []byte) *compiled {
	if l := ap.levels.get(entity); l != nil {
		return e.compiled(ap, l, entity)
	}
	if l := ap.unprovisioned.get(entity); l != nil {
		if at := l.now.Load(); at != nil {
			return at
		}
	}
	var at *compiled
	e.m.View(func(v *fsm.View) {
		id := string(entity)
		en := v.Entity(ap.id, id)
		if en != nil {
			at = e.compile(v, ap, ap.levels.put(en.ID, nil), en)
			return
		}
		// A name without an entity stands directly under the root.
		at = ap.unprovisioned.put(id, nil).set(&compiled{id: id, up: ap.levels.put(ap.id, nil)})
	})
	if !at.provisioned && c.unprovisioned.Add(1) > maxUnprovisioned {
		e.catalog.Store(newCatalog())
	}
	return at
}

// compiled returns the present form of the level of an entity that exists.
func (e *Enforcer) compiled(ap *accountPlans, l *level, entity []byte) *compiled {
	at := l.now.Load()
	if at == nil {
		e.m.View(func(v *fsm.View) {
			if en := v.Entity(ap.id, string(entity)); en != nil {
				at = e.compile(v, ap, l, en)
			} else {
				at = l.set(goneLevel(ap, string(entity)))
			}
		})
	}
	return at
}

// above returns the present form of the level above another.
func (e *Enforcer) above(ap *accountPlans, below *compiled) *compiled {
	if at := below.above.Load(); at != nil && !at.stale.Load() {
		return at
	}
	id := below.parent
	if id == "" {
		id = ap.id // below is a name without an entity
	}
	at := e.compiled(ap, below.up, []byte(id))
	below.above.Store(at)
	return at
}

// compile compiles the level of an entity. It stores the result under the view, so the forgetEntity
// that follows a later change cannot come first.
func (e *Enforcer) compile(v *fsm.View, ap *accountPlans, l *level, en *fsm.Entity) *compiled {
	at := e.compileItems(v, ap, fsm.Spender{Entity: en.ID})
	at.id, at.provisioned, at.kind, at.parent = en.ID, true, en.Type, en.Parent
	at.guard = e.guardOf(v, e.catalog.Load(), en)
	if en.Parent != "" {
		at.up = ap.levels.put(en.Parent, nil)
	}
	if v.Behind(ap.id, fsm.Spender{Entity: en.ID}) {
		at.ready = behind
	}
	at.pools = e.poolsOf(v, ap, en.ID)
	at.defaulted = at.ready != 0 || len(at.pools) > 0
	return l.set(at)
}

// compileItems makes a level with the assignments of a spender.
func (e *Enforcer) compileItems(v *fsm.View, ap *accountPlans, sp fsm.Spender) *compiled {
	n := 0
	v.EachAssignment(ap.id, sp, func(uint64, *fsm.Terms) { n++ })
	at := newCompiled(n)
	n = 0
	v.EachAssignment(ap.id, sp, func(num uint64, t *fsm.Terms) {
		it := &at.items[n]
		it.listed = len(t.Models) > 0
		follows := t.Default != "" // ApplyDefaults may just have changed it
		it.carries = t.Carries()
		it.meter.num, it.terms, it.unit, it.scoped = num, t, e.units.number(t.Capability), len(t.Scope) > 0
		it.rest = t.RestOf != 0
		it.succeeds = len(v.Predecessors(num)) > 0
		at.costs = at.costs || it.unit >= unitUSD
		if t.Policy != "" {
			p := access.Of(v).Policy(ap.id, t.Policy)
			it.observed, follows = p != nil && p.Observe, p != nil && p.Deferred
		}
		if follows {
			at.ready = v.Index()
		}
		n++
	})
	return at
}

// units gives each capability a small number, so that a check compares no strings. Capabilities are
// never deleted, so a number stays valid.
type units struct {
	numbers  *lookup[uint32]
	decimals *lookup[uint8] // of capabilities that were priced
	next     atomic.Uint32
	derived  atomic.Pointer[[]derivation] // nil: not read since the catalog changed
}

func newUnits() *units {
	u := &units{numbers: newLookup[uint32](), decimals: newLookup[uint8]()}
	u.number(fsm.CapInputTokens)
	u.number(fsm.CapOutputTokens)
	u.number(fsm.CapTokens)
	u.number(fsm.CapRequests)
	u.number(fsm.CapUSD)
	return u
}

// The numbers of the capabilities that most calls name. Those before unitUSD never follow cost.
const (
	unitInput = iota
	unitOutput
	unitTokens
	unitRequests
	unitUSD
)

// number returns the number of a capability that exists.
func (u *units) number(id string) uint32 {
	return *u.numbers.put(id, func(n *uint32) { *n = u.next.Add(1) - 1 })
}

// unit returns the number of a capability that a caller names. ok is false if there is no such
// capability.
func (e *Enforcer) unit(id []byte) (n uint32, ok bool) {
	switch string(id) { // without a hash
	case fsm.CapInputTokens:
		return unitInput, true
	case fsm.CapOutputTokens:
		return unitOutput, true
	case fsm.CapTokens:
		return unitTokens, true
	case fsm.CapRequests:
		return unitRequests, true
	case fsm.CapUSD:
		return unitUSD, true
	}
	if n := e.units.numbers.get(id); n != nil {
		return *n, true
	}
	e.m.View(func(v *fsm.View) { ok = v.Capability(string(id)) != nil })
	if !ok {
		return 0, false
	}
	return e.units.number(string(id)), true
}
