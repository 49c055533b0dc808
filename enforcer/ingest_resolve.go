package enforcer

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// resolve fills in what an event charges: Chain, Unattributed, derived usage, Pricing, and the Budget
// and Amount of its Charges. Its reservation decides (ingest_inherit.go), and without one the tree as it stands. Errors: ErrAccountNotFound,
// *RequestError, ErrUnavailable. If it returns spenders, their defaults have to be applied, and the
// event has to be resolved again.
func (e *Enforcer) resolve(ev *schema.Event) (behind []schema.Spender, err error) {
	sc := getScratch()
	defer putScratch(sc)
	err = e.resolveIn(sc, ev)
	return sc.behind, err
}

func (e *Enforcer) resolveIn(sc *scratch, ev *schema.Event) error {
	var call Call
	admitted, reserved := e.reservedCall(ev, &call)
	return e.resolveCall(sc, ev, &call, admitted, reserved)
}

// resolveCall resolves an event. If reserved, it is that of a call that was admitted at a time.
func (e *Enforcer) resolveCall(sc *scratch, ev *schema.Event, call *Call, admitted int64, reserved bool) error {
	cat := e.catalog.Load()
	ap := e.account(cat, []byte(ev.Account))
	if ap == nil {
		return ErrAccountNotFound
	}
	if sc.lapsed = nil; call.lapsed && ev.Basis == schema.Held {
		sc.lapsed = new(*call) // a copy, so that other events keep theirs off the heap
	}
	if reserved {
		e.inherit(ev, call, admitted)
		sc.admitted = admitted
	} else {
		admitted = ev.At
	}
	e.spellEventsEndUser(ap, ev)
	ev.Subjects = e.readableByAll(ev.Subjects)
	if ev.At < ev.ReceivedAt-minRetention && e.timeClosed(ev) {
		return &RequestError{Field: fieldAt, Message: timeClosedDetail}
	}
	if len(ev.Entities) > schema.MaxCallEntities {
		return &RequestError{Field: "entities", Message: "The event names too many entities. Name fewer."}
	}
	if err := sc.addEventUsage(e, ev); err != nil {
		return err
	}
	if err := sc.matchEvent(e, cat, ap, ev, call); err != nil {
		return err
	}
	sc.markTokensWithoutCost(e, ev)
	ev.Chain, ev.Unattributed = sc.chain()
	ev.Unattributed = ev.Unattributed || len(ev.Entities) == 0 && ev.Key == ""
	ev.Charges = nil
	for i := range sc.targets {
		t := &sc.targets[i]
		if t.amount == 0 {
			continue
		}
		if ev.Charges == nil {
			ev.Charges = make([]lease.Charge, 0, len(sc.targets)-i)
		}
		start, _ := e.m.ZoneRules().Period(t.item.terms.Cadence, admitted)
		ev.Charges = append(ev.Charges, lease.Charge{Budget: lease.BudgetKey{Assignment: t.item.meter.num, Start: start}, Amount: t.amount})
		// Only the budgets that the call has reserved: a name that the event adds must not reach credits that have ended.
		if mayHaveCredits := t.item.terms.Cadence.Every == schema.EveryNever; mayHaveCredits && reserved && t.reserved {
			ev.Charges[len(ev.Charges)-1].Admitted = admitted
		}
	}
	return nil
}

// addEventUsage adds what an event has used, and gives the event its derived amounts and its price.
func (sc *scratch) addEventUsage(e *Enforcer, ev *schema.Event) error {
	for i := range ev.Usage {
		if err := sc.addUsage(e, []byte(ev.Usage[i].Capability), ev.Usage[i].Amount); err != nil {
			return err
		}
	}
	given := len(sc.usage)
	if err := sc.deriveTokens(); err != nil {
		return err
	}
	if len(sc.usage) > given {
		usage := append(make([]schema.Quantity, 0, len(ev.Usage)+1), ev.Usage...)
		ev.Usage = addQuantity(usage, schema.CapTokens, sc.usage[given].amount)
	}
	if err := e.priceEvent(ev, sc); err != nil {
		return err
	}
	return e.deriveEvent(ev, sc)
}

// matchEvent collects the assignments that an event charges. c is the call that it settles, or empty.
func (sc *scratch) matchEvent(e *Enforcer, cat *catalog, ap *accountPlans, ev *schema.Event, c *Call) error {
	pinned := len(c.chain) > 0
	var checked [][]byte
	if pinned {
		sc.addReserved(e, cat, ap, c)
		checked = c.Entities
	} else if ev.Key == "" {
		sc.addExpiredCustomer(e, cat, ap, ev)
	}
	if ev.Key != "" && !(pinned && (ev.Key == string(c.key) || c.chain.names(ev.Key))) {
		if err := sc.addKey(e, cat, ap, ev.Key); err != nil {
			return err
		}
	}
	if err := sc.addNamed(e, cat, ap, ev, checked); err != nil {
		return err
	}
	sc.keepOneCustomer(sc.reserved.chains)
	sc.markForeign(ev)
	if owner := sc.owner(); len(owner) > 0 {
		ev.Member = view(owner) // which never changes
	} else if all := ap.knownAs(ev.Member); all != nil {
		ev.Member = all[0]
	}
	if len(sc.named) == 0 {
		sc.addEntity(e, cat, ap, []byte(ap.id))
	}
	var added []string
	if pinned {
		added = sc.additions(ev, c)
	}
	if sc.event, sc.reserved.added = ev, len(added) > 0; !pinned || len(added) > 0 {
		sc.addSpenders(e, ap, ev.Subjects, sc.member([]byte(ev.Member)), e.now()) // a value without a place has no budget to charge
	}
	if err := sc.match(e); err != nil {
		return err
	}
	if pinned {
		sc.markUnreserved(ev, c, added)
	}
	return nil
}

// fieldAt is the field of an event's time.
const fieldAt = "at"

// minRetention is the least age, in milliseconds, of an event whose time retention may have closed.
// It is a day less than the shortest retention, because an event's time may lie a little after the
// moment at which it was settled.
const minRetention = (schema.MinRetentionDays - 1) * 24 * 60 * 60 * 1000

// timeClosed reports whether retention has closed the event's time and the ledger does not know its
// id.
func (e *Enforcer) timeClosed(ev *schema.Event) (closed bool) {
	e.m.View(func(v *fsm.View) { closed = v.Closed(ev.Account, ev.At) })
	if closed {
		_, _, known, err := e.m.Event(ev.Account, ev.ID)
		closed = !known && err == nil
	}
	return closed
}

// chain returns every entity that the call charges, each once: each named entity, followed by its
// ancestors. unattributed says that none of the named ones exists. Child keys are left out, so that
// sums and statements count their usage once, for the top key, and do not change when they are removed.
func (sc *scratch) chain() (ids []string, unattributed bool) {
	unattributed = true
	for _, at := range sc.named {
		unattributed = unattributed && !sc.path[at].provisioned
	}
	ids = slices.Grow(ids, len(sc.path))
	for _, at := range sc.path {
		if !at.isChild() && !slices.Contains(ids, at.id) {
			ids = append(ids, at.id)
		}
	}
	return ids, unattributed
}
