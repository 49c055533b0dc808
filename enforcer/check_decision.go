package enforcer

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/enforcer/room"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/gateway"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// Reset empties a decision for reuse, keeping its memory.
func (d *Decision) Reset() {
	clear(d.Warnings)
	clear(d.Chain)
	remaining, warnings, chain, derived := d.Remaining[:0], d.Warnings[:0], d.Chain[:0], d.Derived[:0]
	guardrails, observed, unknown := d.Guardrails[:0], d.ObservedGuardrails[:0], d.UnknownEntities[:0]
	foreign := d.ForeignEntities[:0]
	*d = Decision{} // in place; a literal with fields would be built on the stack and copied
	d.Remaining = remaining
	d.Warnings = warnings
	d.Chain = chain
	d.Derived = derived
	d.Guardrails = guardrails
	d.ObservedGuardrails = observed
	d.UnknownEntities = unknown
	d.ForeignEntities = foreign
}

// fill completes a granted decision with what remains, the soft limits that are exceeded, and the
// chain if the caller wants an explanation.
func (e *Enforcer) fill(c *Call, d *Decision, sc *scratch) {
	d.Allowed, d.Priced, d.CostlyReasoning = true, sc.priced, sc.costly
	d.Ample = c.headroom == maxHeadroomCalls
	d.Padded = c.padding > 0
	if c.gathers {
		d.Headroom = c.headroom
	}
	for i := range sc.targets {
		t := &sc.targets[i]
		kind := t.slot.Kind()
		if kind == room.Unlimited || c.growth != nil && t.amount == 0 {
			continue
		}
		left := t.slot.Remaining()
		if sc.logged != 0 {
			left = t.leftAfter(sc.logged)
		}
		u := &sc.usage[t.use]
		isAskedAbout := !u.unstated // a proxy hands these amounts on
		if isAskedAbout && !sc.concealsLevel(c, t.level) {
			lowerRemaining(d, t, u, max(0, left))
		}
		if kind == room.Soft && t.exceeds(c, sc, left) {
			d.Warnings = append(d.Warnings, t.row(e))
		}
	}
	if c.Explain {
		e.explain(d, sc, nil, Row{})
	}
	if len(sc.observed) > 0 && c.growth == nil {
		e.judgeObserved(c, d, sc)
	}
}

// leftAfter returns what remains once the entry with a target's row is applied.
func (t *target) leftAfter(index uint64) int64 {
	t.slot.mu.Lock()
	defer t.slot.mu.Unlock()
	if t.slot.Index() < index {
		return t.slot.Remaining() - t.amount
	}
	return t.slot.Remaining()
}

// exceeds reports whether a soft limit is exceeded, by this call or before it.
func (t *target) exceeds(c *Call, sc *scratch, left int64) bool {
	if c.limited && c.growth == nil { // a hard limit would have it wait for the running calls, or hold less
		limit, _, used := t.slot.Shown()
		return saturate.Add(used, sc.amountWithoutPadding(t)) > limit
	}
	if c.ReserveTTL > 0 {
		return left < 0 // the amount is held already
	}
	return left < t.amount
}

// lowerRemaining lowers the capability's remaining amount to that of a target.
func lowerRemaining(d *Decision, t *target, u *unitAmount, amount int64) {
	if u.shown == 0 {
		d.Remaining = append(d.Remaining, Remaining{Capability: t.item.terms.Capability, Amount: amount})
		u.shown = len(d.Remaining)
		return
	}
	r := &d.Remaining[u.shown-1]
	r.Amount = min(r.Amount, amount)
}

// deny fills in a refused decision. The numbers of its row are those of the proof, with
//
//	reserved = max(0, limit − used − room)
//
// so used + reserved + requested > limit, because room < requested or requested > limit is what was
// proven. If used is beyond the limit already, reserved is 0.
func (e *Enforcer) deny(c *Call, d *Decision, sc *scratch, t *target, p proof, v verdict, now int64) {
	d.Code = CodeBudgetExhausted
	if v == tooLarge {
		d.Code = CodeExceedsLimit
	} else if t.slot.end != schema.Forever {
		d.RetryAfter = max(1, t.slot.end-now)
	}
	row := t.row(e)
	row.Limit, row.Used, row.Remaining, row.Allowed = p.limit, p.used, p.room, false
	row.Reserved = max(0, saturate.Sub(saturate.Sub(p.limit, p.used), p.room))
	if p.credits != nil {
		row.Credits = CreditBalanceOf(lease.Budget{Used: p.used, Credits: p.credits}, e.m.ZoneRules(), now)
	}
	if row.Credits != nil && row.Credits.Renewing > 0 {
		d.RetryAfter = max(1, row.Credits.RenewsAt-e.now())
	}
	if t.slot.isRestOfBalance {
		at := e.now()
		d.RetryAfter = sc.untilRenewal(t.item.terms.RestOf, at)
		if d.RetryAfter > 0 {
			row.End = at + d.RetryAfter
		}
	}
	d.Denied, d.Requested = row, t.amount
	if c.growth != nil {
		d.Own = min(row.Reserved, e.heldBefore(c.growth, t.item))
	}
	onlyReserved := t.amount <= saturate.Sub(p.limit, p.used)
	if c.stands && c.growth == nil && onlyReserved {
		d.Standing = min(row.Reserved, e.heldOn(t.slot.key, isStanding))
	}
	if len(c.OnExpiry) > 0 && onlyReserved {
		d.OutputLimits = min(row.Reserved, e.heldOn(t.slot.key, isLimited))
	}
	if p := row.Assignment.Policy; p != "" {
		d.Policy, d.BoundTo = p, row.Assignment.Entity
	}
	if c.Explain {
		e.explain(d, sc, t, row)
	}
}

// explain lists the whole chain. The decisive target, if there is one, is shown as row.
func (e *Enforcer) explain(d *Decision, sc *scratch, decisive *target, row Row) {
	for i := range sc.targets {
		t := &sc.targets[i]
		r := t.row(e)
		if t == decisive {
			r = row
		}
		if sc.logged != 0 {
			left := t.leftAfter(sc.logged)
			r.Reserved, r.Remaining = max(0, r.Limit-r.Used-left), max(0, left)
		}
		r.Allowed = r.Allowed || d.Allowed
		t.showPlanPeriod(e, &r)
		d.Chain = append(d.Chain, r)
	}
}

// showPlanPeriod gives the row of a budget that holds a plan the figures of the running period. What remains stays as it is.
func (t *target) showPlanPeriod(e *Enforcer, r *Row) {
	t.slot.mu.Lock()
	b := *t.slot.Budget()
	t.slot.mu.Unlock()
	if b.Credits.PlanOrNil() == nil {
		return
	}
	b = b.WithCreditsAt(e.m.ZoneRules(), e.now())
	s, isOpen := b.Credits.PlanStanding(b.Used)
	if !isOpen {
		return
	}
	r.Assignment = new(*r.Assignment)
	r.Assignment.Cadence = s.Cadence
	r.Start = s.Start
	r.End = s.End
	r.Limit = s.Limit()
	r.Raised = 0
	r.Used = s.Used
}

// row shows a target as this node sees it now.
func (t *target) row(e *Enforcer) Row {
	s := t.slot
	limit, raised, used := s.Shown()
	left := s.Remaining()
	r := Row{
		Assignment: t.assignment(e), EntityType: t.level.kind, Parent: t.level.parent,
		Limit: limit, Raised: raised, Used: used, Reserved: max(0, limit-used-left), Remaining: max(0, left),
		Start: s.start, End: s.end, Requested: t.amount,
	}
	r.Allowed = s.Kind() > room.Tight || left >= t.amount
	return r
}

// assignment returns the target's assignment. If it was deleted meanwhile, it returns what this
// node still knows of it.
func (t *target) assignment(e *Enforcer) (a *schema.Assignment) {
	if a = t.item.shown.Load(); a != nil {
		return a
	}
	e.m.View(func(v *fsm.View) { a = v.AssignmentByNum(t.item.meter.num) })
	if a == nil {
		terms := t.item.terms
		limit, _, _ := t.slot.Shown()
		a = &schema.Assignment{
			Num: t.item.meter.num, Account: t.slot.account, Entity: t.level.id, Capability: terms.Capability, Scope: terms.Scope,
			Cadence: terms.Cadence, Limit: limit, Unlimited: terms.Unlimited, Enforcement: terms.Enforcement, Mode: terms.Mode,
			Models: terms.Models, Default: terms.Default, RestOf: terms.RestOf,
		}
	}
	t.item.shown.Store(a)
	return a
}

// advise adds to a budget's refusal what its caller needs to go on: the name of the budget's entity, where
// to ask for more, and a model to try instead. Every decision learns of its derived capabilities, and every
// refusal of the account's help text, unless the caller is a stranger.
func (e *Enforcer) advise(c *Call, d *Decision, sc *scratch) {
	e.noteDerived(c, d, sc)
	d.LimitsProviders = sc.limitsSubject(schema.SubjectProvider)
	if !d.Allowed && d.Code != CodeKeyUnknown {
		e.m.View(func(v *fsm.View) {
			d.Help = gateway.Of(v).Help(c.Account)
			sc.noteCause(v, view(c.Account), d)
		})
	}
	a := d.Denied.Assignment
	if a == nil {
		d.Foreign = d.BoundTo != "" && sc.isForeign(d.BoundTo)
		return
	}
	d.Foreign = sc.isForeign(a.Entity)
	// A member requests no more for an end user, a session or a child key.
	ofMember := a.Subject == "" || a.Spender().SubjectName() == schema.SubjectMember
	e.m.View(func(v *fsm.View) {
		d.Denied.HasBookings = v.HasBookings(lease.BudgetKey{Assignment: a.Num, Start: d.Denied.Start})
		if capability := v.Capability(a.Capability); capability != nil {
			d.Decimals = capability.Decimals
		}
		if en := v.Entity(a.Account, a.Entity); en != nil {
			d.DeniedName = en.Name
			ofMember = ofMember && access.Of(v).Key(a.Account, en.Parent) == nil
		}
	})
	if e.c.ConsoleURL != "" && len(sc.owner()) > 0 && a.ID != "" && ofMember {
		d.RequestURL = e.c.ConsoleURL + "#/" + url.PathEscape(a.Account) + "/home?budget=" + url.QueryEscape(a.ConfiguredID())
	}
	if len(a.Models) > 0 {
		d.Fallback = e.fallback(c, sc)
	}
}

// noteCause notes whether a refusal comes from above a customer. Unless it does, it names what is archived.
func (sc *scratch) noteCause(v *fsm.View, account string, d *Decision) {
	if d.Code == CodeEntityArchived {
		d.Detail = sc.archivedDetail(v, account)
		return
	}
	holder := d.BoundTo
	if a := d.Denied.Assignment; a != nil {
		holder = a.Entity
	}
	d.AboveCustomer = holder != "" && sc.isAboveCustomer(v, account, holder)
}

// archivedDetail returns "the team Web is archived", or "" if the caller must not learn the name. Archiving
// reaches everything below, so it names the highest entity.
func (sc *scratch) archivedDetail(v *fsm.View, account string) string {
	for _, at := range slices.Backward(sc.keyChain()) { // a further chain may be somebody else's
		en := v.Entity(account, at.id)
		if en != nil && en.Archived && !sc.isAboveCustomer(v, account, en.ID) {
			return "the " + strings.ReplaceAll(en.Type, "_", " ") + " " + cmp.Or(en.Name, en.ID) + " is archived"
		}
	}
	return ""
}

// isAboveCustomer reports whether an entity is above a customer of any chain that the call names.
func (sc *scratch) isAboveCustomer(v *fsm.View, account, id string) bool {
	return slices.ContainsFunc(sc.named, func(first int) bool { return IsAboveCustomer(v, account, sc.path[first].id, id) })
}

// IsAboveCustomer reports whether holder is above a customer that an entity belongs to. A reseller is above its own
// customers.
func IsAboveCustomer(v *fsm.View, account, entity, holder string) bool {
	if entity == holder {
		return false
	}
	customer := v.CustomerOf(account, entity)
	if customer == nil {
		return false
	}
	hasPassedCustomer := false
	for en := v.Entity(account, entity); en != nil; en = v.Entity(account, en.Parent) {
		if en.ID == holder {
			return hasPassedCustomer
		}
		if en.ID == customer.ID || en.Type == fsm.TypeCustomer {
			hasPassedCustomer = true
		}
	}
	return false
}

// fallback returns the model that the first policy with a fallback for the call's model names, or "".
func (e *Enforcer) fallback(c *Call, sc *scratch) string {
	if len(c.Model) == 0 || e.facts(c, c.own(), sc, e.now()) != nil {
		return ""
	}
	for _, b := range sc.bound {
		if to := b.rules.compiled().Fallback(&sc.facts); to != "" && sc.loosens(b) {
			return to
		}
	}
	return ""
}

// ListRefusal adds a call that a gateway has refused by itself to this node's refusals. It returns false if
// the account has no such key.
func (e *Enforcer) ListRefusal(account string, x Refusal) (ok bool) {
	if ok = e.addReported(account, &storedRefusal{Refusal: x}); ok {
		x.At = e.now()
		e.alertIfUnpriced(account, &x)
	}
	return ok
}

// KeepSentRefusal is ListRefusal for what a gateway has sent to its client. Only its Request finds it, so no call is
// listed twice.
func (e *Enforcer) KeepSentRefusal(account string, x Refusal) (ok bool) {
	return e.addReported(account, &storedRefusal{Refusal: x, IsSent: true})
}

func (e *Enforcer) addReported(account string, s *storedRefusal) (ok bool) {
	x := &s.Refusal
	e.m.View(func(v *fsm.View) {
		key := access.Of(v).Key(account, x.Key)
		if key == nil {
			return
		}
		ok = true
		x.Entities = []string{key.Entity}
		x.Path = access.Chain(v, account, x.Key)
		s.Owner = cmp.Or(v.CustomerOf(account, key.Entity), &schema.Entity{ID: key.Entity}).ID
		s.Caller = x.Key
	})
	cat := e.catalog.Load()
	ap := e.account(cat, []byte(account))
	if !ok || ap == nil {
		return false
	}

	// The member and the end user are spelt as in a check.
	sc := getScratch()
	defer putScratch(sc)
	sc.addEntity(e, cat, ap, []byte(x.Key))
	x.Member = string(sc.member([]byte(x.Member)))
	if addresses := ap.knownAs(x.Member); addresses != nil {
		x.Member = addresses[0]
	}
	e.spellEndUser(ap, x.Subjects)
	x.At = e.now()
	e.keepRefusal(account, s)
	return true
}
