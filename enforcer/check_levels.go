package enforcer

import (
	"sync/atomic"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/modelname"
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
	// id, kind and parent are the entity's id, its type and its parent's id.
	id     string
	kind   string
	parent string
	// ready is the log index that the slots must have reached before a call is decided here. While the entity's
	// default budgets are still to be applied, it is the largest index, named "behind"; see check_defaults.go.
	ready uint64
	// pools has one entry for each subject, such as the end user, whose values have budgets at this entity.
	pools []poolAt
	// defaultTypes has the entity types that have defaults under this entity.
	defaultTypes []string
	// idleFrom is when a subject's value, such as an end user, must have its defaults applied again; see fsm.Value.
	idleFrom int64
	// up is the parent's level. It is nil at the account's root.
	up *level
	// above caches the compiled form of up. The cached form is valid until it is marked stale.
	above atomic.Pointer[compiled]
	// stale is set once the level has dropped this form. The next call compiles a new one.
	stale atomic.Bool
	// provisioned is false for a name that a call has used although no such entity exists.
	provisioned bool
	// mayBeCustomer is fsm.View.MayBeCustomer.
	mayBeCustomer bool
	// defaulted is set if ready or pools is set, so that most calls need to look at neither.
	defaulted bool
	// costs is set if a budget here is in dollars, or in a capability that can be derived from dollars.
	costs bool
	// holdsOwnCredits is set if fsm.View.HoldsOwnCredits is true of a budget here.
	holdsOwnCredits bool
	// isOlderCustomer is fsm.View.IsOlderCustomer.
	isOlderCustomer bool
	// tag is set if the level is that of a subject's value, and not of an entity.
	tag *tagValue
	// guard has the entity's key, policies and archived state. It is nil if only budgets can refuse a call here.
	guard *guard
	// items has the entity's assignments.
	items []planItem
}

// newCompiled makes a level with space for n items. If they are few, they lie next to it in memory.
func newCompiled(n int) *compiled {
	switch n {
	case 0:
		return new(compiled)
	case 1:
		block := new(struct {
			compiled
			items [1]planItem
		})
		block.compiled.items = block.items[:]
		return &block.compiled
	case 2:
		block := new(struct {
			compiled
			items [2]planItem
		})
		block.compiled.items = block.items[:]
		return &block.compiled
	}
	return &compiled{items: make([]planItem, n)}
}

// planItem is one assignment of an entity.
type planItem struct {
	// meter leads to the slot of the assignment's present period.
	meter meter
	terms *fsm.Terms
	// unit is the number of the assignment's capability; see units.
	unit uint32
	// observed is set if the assignment would refuse calls, were its policy or plan enforced; see check_observe.go.
	observed bool
	// scoped is set if the assignment applies only to calls whose chain has every id of its scope.
	scoped bool
	// carries is set if each period carries what it has left over into the next.
	carries bool
	// listed is set if the assignment applies only to the models that it lists.
	listed bool
	// rest is set if the assignment is the unallocated part of a pool. Only calls without an allocation charge it.
	rest bool
	// succeeds is set if the assignment has replaced one with another billing day; see lease_successor.go.
	succeeds bool
	// shown caches the whole assignment once a decision has included it.
	shown atomic.Pointer[schema.Assignment]
}

// refuses reports whether the budget can refuse a call, unless it is observed.
func (it *planItem) refuses() bool {
	return it.terms.Enforcement == schema.Hard && !it.terms.Unlimited
}

// catalog is the compiled configuration, account by account.
type catalog struct {
	accounts *lookup[accountRef]
	// keys finds an API key by the digest of its secret.
	keys *lookup[keyRef]
	// policies finds a policy's rules by its account and its id.
	policies *lookup[rulesRef]
	// unprovisioned counts the names without an entity that are cached, over all accounts.
	unprovisioned atomic.Int64
	// gone counts the entities that were removed since the catalog began.
	gone atomic.Int64
	// loginTokens counts the cached secrets that are access tokens of logins.
	loginTokens atomic.Int64
}

// accountRef leads to the present plans of an account. It is nil after a change of the account
// itself.
type accountRef struct{ now atomic.Pointer[accountPlans] }

// accountPlans are the levels of one account. The replica bounds the number of entities that exist.
type accountPlans struct {
	id     string
	frozen bool
	// pseudonyms is set if the account stores names as pseudonyms, or once did.
	pseudonyms bool
	// capitalized is set if end users' addresses may have budgets under capitals. No new such spelling arises once it is unset.
	capitalized bool
	// separatesTags is set once the cluster no longer follows replay.CustomersShareTags.
	separatesTags bool
	// levels has the entities that exist, by id.
	levels *lookup[level]
	// pools has the levels of subjects' values, by entity and subject.
	pools *lookup[pool]
	// unprovisioned has the names that calls have used although no such entity exists.
	unprovisioned *lookup[level]
	// spellings caches fsm.View.Spelling for those names, by their lower case.
	spellings *lookup[atomic.Pointer[string]]

	// refusesUnknown is schema.Account.RefuseUnknownEntities.
	refusesUnknown bool

	// stopped and addresses are people.State.StoppedNames and ChangedAddresses. Neither map is ever changed.
	stopped   map[string]bool
	addresses map[string][]string

	// mcpServers caches who may use each MCP server, by the server's ID. It is nil until a call names a tool.
	mcpServers atomic.Pointer[map[string]mcpAccess]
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
	if ref := lookUp(c.accounts, []byte(account)); ref != nil {
		ref.now.Store(nil)
	}
}

// plansOf returns the plans that an account has now, or nil.
func (c *catalog) plansOf(account string) *accountPlans {
	if ref := lookUp(c.accounts, []byte(account)); ref != nil {
		return ref.now.Load()
	}
	return nil
}

// forgetEntity makes the next call compile an entity's level again. See forget.
func (c *catalog) forgetEntity(id schema.EntityID) {
	ap := c.plansOf(id.Account)
	if ap == nil {
		return
	}
	for _, known := range []*lookup[level]{ap.levels, ap.unprovisioned} {
		if l := lookUp(known, []byte(id.ID)); l != nil {
			l.forget()
		}
	}
	if spelling := lookUp(ap.spellings, []byte(modelname.Fold(id.ID))); spelling != nil {
		spelling.Store(nil)
	}
}

// account returns an account's plans, or nil if it does not exist.
func (e *Enforcer) account(c *catalog, id []byte) *accountPlans {
	ref := lookUp(c.accounts, id)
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
		p = &accountPlans{
			id:             a.ID,
			frozen:         a.Frozen,
			pseudonyms:     a.Pseudonyms != nil,
			capitalized:    v.HasCapitalizedEndUsers(a.ID),
			separatesTags:  !v.Old(replay.CustomersShareTags),
			levels:         newLookup[level](),
			pools:          newLookup[pool](),
			unprovisioned:  newLookup[level](),
			spellings:      newLookup[atomic.Pointer[string]](),
			refusesUnknown: a.RefuseUnknownEntities,
			stopped:        people.Of(v).StoppedNames(a.ID),
			addresses:      people.Of(v).ChangedAddresses(a.ID),
		}
		// The plans are stored while the view keeps the state from changing. Otherwise the forget that follows
		// a change could run first, and these outdated plans would stay.
		if ref == nil {
			ref = lookUpOrAdd(c.accounts, a.ID, nil)
		}
		ref.now.Store(p)
	})
	return p
}

// level returns the compiled level of an entity.
func (e *Enforcer) level(c *catalog, ap *accountPlans, entity []byte) *compiled {
	if l := lookUp(ap.levels, entity); l != nil {
		return e.compiled(ap, l, entity)
	}
	if l := lookUp(ap.unprovisioned, entity); l != nil {
		if at := l.now.Load(); at != nil {
			return at
		}
	}
	var at *compiled
	e.m.View(func(v *fsm.View) {
		id := string(entity)
		en := v.Entity(ap.id, id)
		if en != nil {
			at = e.compile(v, ap, lookUpOrAdd(ap.levels, en.ID, nil), en)
			return
		}
		// A name without an entity stands directly under the root.
		at = lookUpOrAdd(ap.unprovisioned, id, nil).set(&compiled{id: id, up: lookUpOrAdd(ap.levels, ap.id, nil)})
	})
	if !at.provisioned {
		cached := c.unprovisioned.Add(1)
		if cached > maxUnprovisioned {
			e.catalog.Store(newCatalog())
		}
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
		// A name without an entity stands directly under the root.
		id = ap.id
	}
	at := e.compiled(ap, below.up, []byte(id))
	below.above.Store(at)
	return at
}

// compile compiles the level of an entity. It stores the result under the view, so the forgetEntity
// that follows a later change cannot come first.
func (e *Enforcer) compile(v *fsm.View, ap *accountPlans, l *level, en *schema.Entity) *compiled {
	at := e.compileItems(v, ap, schema.Spender{Entity: en.ID})
	at.id = en.ID
	at.provisioned = true
	at.mayBeCustomer = v.MayBeCustomer(en)
	at.isOlderCustomer = v.IsOlderCustomer(en)
	at.defaultTypes = v.DefaultTypes(ap.id, en.ID)
	at.kind = en.Type
	at.parent = en.Parent
	at.guard = e.guardOf(v, e.catalog.Load(), en)
	if en.Parent != "" {
		at.up = lookUpOrAdd(ap.levels, en.Parent, nil)
	}
	if v.Behind(ap.id, schema.Spender{Entity: en.ID}) {
		at.ready = behind
	}
	at.pools = e.poolsOf(v, ap, en.ID)
	at.defaulted = at.ready != 0 || len(at.pools) > 0
	return l.set(at)
}

// compileItems makes a level with the assignments of a spender.
func (e *Enforcer) compileItems(v *fsm.View, ap *accountPlans, sp schema.Spender) *compiled {
	n := 0
	v.EachAssignment(ap.id, sp, func(uint64, *fsm.Terms) { n++ })
	at := newCompiled(n)
	n = 0
	v.EachAssignment(ap.id, sp, func(num uint64, t *fsm.Terms) {
		it := &at.items[n]
		it.meter.num = num
		it.terms = t
		it.unit = e.units.number(t.Capability)
		it.scoped = len(t.Scope) > 0
		it.listed = len(t.Models) > 0
		it.carries = t.Carries()
		it.rest = t.RestOf != 0
		it.succeeds = len(v.Predecessors(num)) > 0
		at.costs = at.costs || it.unit >= unitUSD
		mayHoldCredits := it.unit > unitUSD && t.Cadence.Every == schema.EveryNever
		if mayHoldCredits && v.HoldsOwnCredits(v.AssignmentByNum(num)) {
			at.holdsOwnCredits = true
		}
		// If the assignment follows a default or a plan, ApplyDefaults may just have changed its limit.
		// If it has a count, ApplyDefaults may just have added its earlier usage.
		// Calls then wait until the slots show the state that this level is compiled from.
		follows := t.Default != ""
		if t.Policy != "" {
			p := access.Of(v).Policy(ap.id, t.Policy)
			follows = p != nil && p.Deferred
		}
		it.observed = v.PolicyObserves(num)
		if follows || t.Count != schema.BackfillNone {
			at.ready = v.Index()
		}
		n++
	})
	return at
}

// units gives each capability a small number, so that a check compares no strings. Capabilities are
// never deleted, so a number stays valid.
type units struct {
	numbers *lookup[uint32]
	// decimals caches the number of decimals of each capability that has been priced.
	decimals *lookup[uint8]
	// next is the number that the next capability gets.
	next atomic.Uint32
	// derived caches the capabilities that are derived from others. It is nil after a change, until it is read again.
	derived atomic.Pointer[[]derivation]
}

func newUnits() *units {
	u := &units{numbers: newLookup[uint32](), decimals: newLookup[uint8]()}
	u.number(schema.CapInputTokens)
	u.number(schema.CapOutputTokens)
	u.number(schema.CapTokens)
	u.number(schema.CapRequests)
	u.number(schema.CapUSD)
	return u
}

// The numbers of the capabilities that most calls name. Those before unitUSD are never derived from a cost.
const (
	unitInput = iota
	unitOutput
	unitTokens
	unitRequests
	unitUSD
)

// number returns the number of a capability that exists.
func (u *units) number(id string) uint32 {
	return *lookUpOrAdd(u.numbers, id, func(n *uint32) { *n = u.next.Add(1) - 1 })
}

// unit returns the number of a capability that a caller names. ok is false if there is no such
// capability.
func (e *Enforcer) unit(id []byte) (n uint32, ok bool) {
	// The usual capabilities are found without hashing their names.
	switch string(id) {
	case schema.CapInputTokens:
		return unitInput, true
	case schema.CapOutputTokens:
		return unitOutput, true
	case schema.CapTokens:
		return unitTokens, true
	case schema.CapRequests:
		return unitRequests, true
	case schema.CapUSD:
		return unitUSD, true
	}
	if n := lookUp(e.units.numbers, id); n != nil {
		return *n, true
	}
	e.m.View(func(v *fsm.View) { ok = v.Capability(string(id)) != nil })
	if !ok {
		return 0, false
	}
	return e.units.number(string(id)), true
}
