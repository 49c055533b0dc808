package enforcer

import (
	"fmt"
	"slices"
	"sync"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/enforcer/policy"
	"github.com/bursar-dev/bursar/enforcer/rate"
	"github.com/bursar-dev/bursar/enforcer/room"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// target is one matching assignment of a call with the amount it charges.
type target struct {
	item *planItem
	// level is the entity, or the subject's value, that the assignment belongs to.
	level *compiled
	// slot is this node's account of the budget in the call's period. place sets it.
	slot   *slot
	amount int64
	// taken is the receipt for what the check has set aside of the lease so far.
	taken room.Taken
	// use is the index in scratch.usage of the capability that the target charges.
	use uint16

	// reserved is set if the level was part of the reservation that the event settles.
	reserved bool
	// unknown is set if the check does not know all that the call will charge; see check_unknown.go.
	unknown bool
}

// scratch is the working memory of one check, growth or event. It is pooled, so that a check allocates nothing.
type scratch struct {
	// addresses has the email addresses of the call's member, if they have changed; see accountPlans.knownAs.
	addresses []string

	// usage has the call's amounts, one for each capability.
	usage []unitAmount
	// path has a chain for each entity that the call names, one after the other. A chain leads up to the root.
	path []*compiled
	// named has the index in path at which each chain begins.
	named []int
	// targets has the assignments that the call charges. match fills it.
	targets []target
	// observed has the assignments that the call charges, but that are not asked; see check_observe.go.
	observed []target
	// wouldRefuse is the first refusal that was only observed.
	wouldRefuse *Decision
	// unknown has the parts of the call whose amounts the check cannot know; see check_unknown.go.
	unknown []unknownPart
	// seen has the assignments that match has visited. It is used only if chains can overlap.
	seen map[uint64]struct{}
	// holds is a buffer for what the call's reservation holds of each budget.
	holds []hold.Placed
	// claims has what the call costs of the rate limits in its policies.
	claims []rate.Claim
	// ties is a buffer for what the call's reservation holds of rate limits.
	ties []hold.Tie
	// caller and pinned are buffers for what a reservation keeps of its check, and of its chain.
	caller caller
	pinned chain
	// ownCost is the cost of the call by its own model; see candidateCost.
	ownCost price.Cost
	// priced and costly become Decision.Priced and Decision.CostlyReasoning.
	priced bool
	costly bool
	// logged is the index of the log entry that has granted the call. It is 0 if the leases have granted it.
	logged uint64

	// unpadded has the targets' amounts from before padOutput raised them.
	unpadded []unpadded

	// guarded is set if some level of path has a guard.
	guarded bool
	// mayObserve is set if some level of a check's path observes. It stays unset when an event is matched.
	mayObserve bool
	// bound has the policies that apply to the call, in the order in which they are asked.
	bound []*bound
	// foreign has the policies of bound that apply only through an entity that the call names; see mayLoosen.
	foreign []*bound
	// claimed says which policy each of the claims belongs to.
	claimed []claimed
	// watched and watchedBy are claims and claimed for the rate limits that are only observed.
	watched   []rate.Claim
	watchedBy []claimed
	// facts is what policies know of the call. It is filled when the first policy needs it.
	facts policy.Facts
	// text and namer hold the memory that facts points into.
	text  []byte
	namer policy.Namer
	// listNamer works out the names under which a budget may list the call's model.
	listNamer policy.Namer
	// subject is a buffer for the subject by which a rate limit counts the call.
	subject []byte

	// namesRefusedBy is the policy that forbids an entity that the call names. namesObservedBy is a policy that
	// would forbid it, but only observes. See keepsName.
	namesRefusedBy, namesObservedBy *bound

	// foreignNames has the names that are not charged because they are outside the call's customer.
	foreignNames []string

	// call is the check that is being matched, unless event is set.
	call *Call
	// event is the event that is being matched; see share.
	event *schema.Event
	// lapsed is the call of an expired reservation, if event is that reservation's event on expiry.
	lapsed *Call
	// values has the levels of the call's subjects, such as its end user.
	values []*compiled
	// tags says within which customer the call counts its subjects.
	tags tagPlaces
	// sparesAllCredits is set if a member's own key spares the credits of every tag, and not only those of end users.
	sparesAllCredits bool
	// escapes is set if the call has left out a hard budget that belongs to somebody else.
	escapes bool
	// lacksValue is set if the check only asks, and so lacks the budgets that a new value would get.
	lacksValue bool
	// ready is the highest compiled.ready of the call's levels.
	ready uint64
	// behind lists the entities and values whose default budgets are still to be applied.
	behind []schema.Spender
	// full explains a refusal because a subject has as many values as it may have. It is empty otherwise.
	full string
	// places counts the entries of behind that are new values and would count towards that bound.
	places int
	// unmet has the capabilities of the budgets that such values would get, if the call was refused before that.
	unmet []string
	// hasUnmetCredits is set if one of those budgets is in credits.
	hasUnmetCredits bool
	// trial is set if nobody is making the call; see Call.asked.
	trial bool
	// name is a buffer for the name of a member or a model, with its case folded.
	name []byte

	// The remaining fields say what a growth or an event has taken from its reservation.

	// growth is set if the call is the growth of a reservation.
	growth *growth
	// reserved says which levels were part of the reservation.
	reserved reservedLevels
	// admitted is when the event's call was admitted. It is 0 if the event has no reservation.
	admitted int64
	// keyGone is set if a child key in the reservation's chain has been removed since.
	keyGone bool
	// exempt is set if the call was admitted without drawing on its tags' credits; see chainExempt.
	exempt bool
	// confinement is that of the call's key when the call was admitted.
	confinement confinement
}

// unitAmount is how much a call uses of one capability.
type unitAmount struct {
	unit   uint32
	amount int64
	// shown is one more than the capability's index in Decision.Remaining. It is 0 until a budget with a limit is seen.
	shown int

	// ofFeatures is set if the amount is the price of the check's features, whatever the call costs.
	ofFeatures bool
	// unstated is set if the call does not state the amount. The entry then only serves a budget that counts an
	// unknown amount.
	unstated bool
}

var scratchPool = sync.Pool{New: func() any { return &scratch{seen: make(map[uint64]struct{})} }}

func getScratch() *scratch { return scratchPool.Get().(*scratch) }

// putScratch keeps the memory for another call. Its pointers are not cleared: until they are
// overwritten, they keep the levels and slots of one call alive.
func putScratch(sc *scratch) {
	clear(sc.seen)
	sc.addresses = nil
	sc.usage = sc.usage[:0]
	sc.path = sc.path[:0]
	sc.named = sc.named[:0]
	sc.targets = sc.targets[:0]
	sc.unknown = sc.unknown[:0]
	sc.holds = sc.holds[:0]
	sc.claims = sc.claims[:0]
	sc.ties = sc.ties[:0]
	sc.logged = 0

	sc.guarded = false
	sc.mayObserve = false
	sc.observed = sc.observed[:0]
	sc.wouldRefuse = nil
	sc.bound = sc.bound[:0]
	sc.foreign = sc.foreign[:0]
	sc.claimed = sc.claimed[:0]
	sc.watched = sc.watched[:0]
	sc.watchedBy = sc.watchedBy[:0]
	sc.facts = policy.Facts{}
	sc.namesRefusedBy = nil
	sc.namesObservedBy = nil
	sc.foreignNames = sc.foreignNames[:0]

	sc.call = nil
	sc.event = nil
	sc.values = sc.values[:0]
	sc.tags = tagPlaces{}
	sc.escapes = false
	sc.lacksValue = false
	sc.ready = 0
	sc.behind = nil
	sc.full = ""
	sc.places = 0
	sc.unmet = nil
	sc.hasUnmetCredits = false
	sc.trial = false

	sc.growth = nil
	sc.reserved = reservedLevels{}
	sc.admitted = 0
	sc.keyGone = false
	sc.exempt = false
	sc.confinement = undecided
	scratchPool.Put(sc)
}

// addUsage adds one amount of a call.
func (sc *scratch) addUsage(e *Enforcer, capability []byte, amount int64) error {
	if amount < 0 || amount > schema.MaxAmount {
		return &RequestError{
			Field: "usage." + string(capability), Message: fmt.Sprintf("The amount of %q must be from 0 to %d.", string(capability), schema.MaxAmount),
		}
	}
	u, ok := e.unit(capability)
	if !ok && price.UsageOf(capability).Extended() {
		// The price book knows this usage, but the cluster has no such capability. It has a price, and no budget.
		return nil
	}
	if !ok {
		return &RequestError{Field: "usage." + string(capability), Message: fmt.Sprintf("There is no metric %q. Check its ID, or create it first.", string(capability))}
	}
	sc.usage = append(sc.usage, unitAmount{unit: u, amount: amount})
	return nil
}

// deriveTokens adds tokens as input plus output, if the call does not give them.
func (sc *scratch) deriveTokens() error {
	var sum int64
	derive := false
	for i := range sc.usage {
		switch sc.usage[i].unit {
		case unitTokens:
			return nil
		case unitInput, unitOutput:
			sum = saturate.Add(sum, sc.usage[i].amount)
			derive = true
		}
	}
	if sum > schema.MaxAmount {
		message := fmt.Sprintf("The sum of input_tokens and output_tokens must be from 0 to %d.", schema.MaxAmount)
		return &RequestError{Field: fieldTokens, Message: message}
	}
	if derive {
		sc.usage = append(sc.usage, unitAmount{unit: unitTokens, amount: sum})
	}
	return nil
}

// fieldTokens names the derived amount in errors.
const fieldTokens = "usage." + schema.CapTokens

// addEntity adds one named entity, and those above it.
func (sc *scratch) addEntity(e *Enforcer, c *catalog, ap *accountPlans, entity []byte) {
	sc.named = append(sc.named, len(sc.path))
	at := e.level(c, ap, entity)
	sc.path = append(sc.path, at)
	// While a change is being applied, one level may be new and another old. Together they could form a
	// cycle, so the walk is bounded.
	for range schema.MaxDepth {
		if at.up == nil {
			return
		}
		at = e.above(ap, at)
		sc.path = append(sc.path, at)
	}
}

// The two lists of levels that match goes through. The subjects come first, so that a refusal names the caller's own budget.
const (
	subjectLevels = iota
	entityLevels
)

// match fills sc.targets with the assignments that a call charges, each once, and with their amounts. Checks, growths
// and events all use it, so they cannot disagree. A growth gets what the whole grown call needs beyond its holds.
func (sc *scratch) match(e *Enforcer) (err error) {
	// With a single chain, no assignment can be met twice.
	single := len(sc.named) == 1 && !sc.reserved.added
	for list, levels := range [...][]*compiled{subjectLevels: sc.values, entityLevels: sc.path} {
		for n, at := range levels {
			for i := range at.items {
				it := &at.items[i]

				// Does the call use the assignment's capability, by a stated amount or by an unknown one?
				u := sc.find(it.unit)
				stated := u >= 0 && !sc.usage[u].unstated
				unknown := false
				if len(sc.unknown) > 0 {
					unknown, err = sc.countsUnknown(e, it)
					if err != nil {
						return err
					}
				}
				if !stated && !unknown && !it.listed {
					continue
				}

				// Does the assignment apply to this caller?
				if it.scoped && !sc.inChain(it.terms.Scope) {
					continue
				}
				if at.tag != nil && sc.leavesOut(e, at, i) {
					continue
				}
				if it.rest && sc.hasAllocation(it.terms) {
					continue
				}
				if !single {
					if list == entityLevels && sc.guaranteedToOthers(n, it) {
						continue
					}
					if _, dup := sc.seen[it.meter.num]; dup {
						continue
					}
					sc.seen[it.meter.num] = struct{}{}
				}
				reserved := n < sc.reserved.count[list]
				if reserved && !sc.isBackfilledBy(it) && e.firstNumber(it) > sc.reserved.newest {
					// The assignment was made while the call ran, and does not count such earlier usage.
					continue
				}

				// How much does the call charge? An assignment that lists models counts only their share.
				var amount int64
				if it.listed {
					var listed bool
					amount, listed, err = sc.share(e, it)
					if err != nil {
						return err
					}
					hasAmount := stated || amount > 0
					stated = listed && hasAmount
				} else if stated {
					amount = sc.usage[u].amount
				}
				if !stated && !unknown {
					continue
				}
				if u < 0 {
					u = len(sc.usage)
					sc.usage = append(sc.usage, unitAmount{unit: it.unit, unstated: !stated})
				}
				if sc.growth != nil {
					amount = max(0, amount-e.heldBefore(sc.growth, it))
				}

				if len(sc.targets) == schema.MaxCallAssignments {
					return &RequestError{
						Field: "entities", Message: fmt.Sprintf("More than %d budgets apply to this call. Name fewer entities, or delete some of their budgets.", schema.MaxCallAssignments),
					}
				}
				// The target is filled in place: to build it on the stack and copy it stalls the processor.
				sc.targets = append(sc.targets, target{})
				t := &sc.targets[len(sc.targets)-1]
				t.item = it
				t.level = at
				t.amount = amount
				t.use = uint16(u)
				t.reserved = reserved
				t.unknown = unknown
			}
		}
	}
	if sc.mayObserve {
		sc.setObservedAside()
	}
	return nil
}

// isBackfilledBy reports whether a budget counts the call even if that is older. It counts none of another customer.
func (sc *scratch) isBackfilledBy(it *planItem) bool {
	within := it.terms.BackfillWithin
	isOfCustomer := within == "" || sc.chainHas(within)
	return it.terms.Backfill && isOfCustomer
}

// find returns the index of a capability in usage, or −1.
func (sc *scratch) find(unit uint32) int {
	for i := range sc.usage {
		if sc.usage[i].unit == unit {
			return i
		}
	}
	return -1
}

// amountOf returns how much the call uses of a capability.
func (sc *scratch) amountOf(unit uint32) int64 {
	if u := sc.find(unit); u >= 0 {
		return sc.usage[u].amount
	}
	return 0
}

// inChain reports whether every id of a scope is in the call's chain.
func (sc *scratch) inChain(scope []string) bool {
	for _, id := range scope {
		if !sc.chainHas(id) {
			return false
		}
	}
	return true
}

func (sc *scratch) chainHas(id string) bool {
	for _, at := range sc.path {
		if at.id == id {
			return true
		}
	}
	return false
}

// place finds the targets' slots for the periods that contain at. It leaves out targets whose
// assignment is gone.
func (sc *scratch) place(e *Enforcer, at int64) {
	gone := false
	for i := range sc.targets {
		t := &sc.targets[i]
		t.slot = e.slotAt(&t.item.meter, t.item.terms, at)
		gone = gone || t.slot == nil
	}
	if gone {
		sc.targets = slices.DeleteFunc(sc.targets, func(t target) bool { return t.slot == nil })
	}
}

// hasAllocation reports whether the caller may spend an allocation from the pool of a rest. Such a call does not
// charge the rest; see fsm/budget_allocation_guarantee.go.
func (sc *scratch) hasAllocation(rest *fsm.Terms) bool {
	for n, at := range sc.path {
		for i := range at.items {
			own := at.items[i].terms
			if own.Mode != schema.Allocated {
				continue
			}
			if pool := sc.poolAbove(n, own); pool != nil && pool.meter.num == rest.RestOf && sc.mayLoosen(n) {
				return true
			}
		}
	}
	return false
}

// guaranteedToOthers reports whether a budget at a level of the path is a guaranteed allocation, or the rest of one,
// that the caller may not spend. The call pays from the pool's rest, and must not use up the allocation as well.
func (sc *scratch) guaranteedToOthers(n int, it *planItem) bool {
	own := it.terms
	for i := 0; it.rest && i < len(sc.path[n].items); i++ {
		if pool := &sc.path[n].items[i]; pool.meter.num == it.terms.RestOf {
			own = pool.terms
		}
	}
	if own.Mode != schema.Allocated || sc.mayLoosen(n) {
		return false
	}
	pool := sc.poolAbove(n, own)
	return pool != nil && pool.terms.Guarantee
}

// poolAbove returns the budget from which one at a level of the path is allocated, or nil.
func (sc *scratch) poolAbove(n int, own *fsm.Terms) (pool *planItem) {
	// The root ends a chain.
	for ; pool == nil && sc.path[n].up != nil && n+1 < len(sc.path); n++ {
		for i := range sc.path[n+1].items {
			it := &sc.path[n+1].items[i]
			if it.terms.IsBalanceFor(own) {
				return it
			}
			if it.terms.Divides(own) {
				pool = it
			}
		}
	}
	return pool
}
