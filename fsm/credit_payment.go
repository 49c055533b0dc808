package fsm

import (
	"encoding/binary"
	"math"
	"slices"
	"strings"
)

// A correction returns credits to the grants that paid, so from Version7 on the store says who has paid each ledger
// line. Nearly all lines are paid by the same grant as the line before, and write nothing. There are three kinds of rows:
//
//	payer       from this line on, all are paid by one period of one grant. Without such a row: by the overdraft
//	payments    of one line that has several payers, or has been corrected
//	repayment   what grants have paid of the overdraft after this line, and whether that has cleared it
//
// Events only write these rows. Corrections read them, and nothing of them is in memory but the present payer.

// The payers that are no grant.
const (
	paidByOverdraft = 0
	paidByRefund    = -1 // see Credits.Drawn
)

// Bounds of a refund. What finds no grant within them only lowers Used; see Credits.Drawn.
const (
	maxRepayments = 64                  // of one overdraft
	maxRevived    = 2 * MaxCreditGrants // live grants, with those that were spent and have got a refund
)

// The kinds of rows below creditPayments.
const (
	rowsOfPayers     = 'p'
	rowsOfPayments   = 'l'
	rowsOfRepayments = 'r'
)

// creditPayment is the part of a line's amount that one payer has paid, and has not got back.
type creditPayment struct {
	By     creditPeriod `msgpack:"p"`
	Amount int64        `msgpack:"a,omitempty"`
	Line   uint64       `msgpack:"l,omitempty"` // that has overdrawn, if By is the overdraft
}

// creditRepayment is what grants have paid of an overdraft at one time.
type creditRepayment struct {
	Payments []creditPayment `msgpack:"p,omitempty"`
	Clears   bool            `msgpack:"c,omitempty"` // later ones are of another overdraft
}

func paymentPrefix(a *Assignment, rows byte) []byte {
	return append(creditPrefix(a.Account, a.ID, creditPayments), rows)
}

func paymentKey(a *Assignment, rows byte, line uint64) []byte {
	return binary.BigEndian.AppendUint64(paymentPrefix(a, rows), line)
}

// payer returns who pays next at a Used, and how much it can. room is negative if it cannot pay what is not drawn yet.
func (c *Credits) payer(used int64) (p creditPeriod, room int64) {
	if used < c.Drawn {
		return creditPeriod{Grant: paidByRefund}, c.Drawn - used
	}
	for i := range c.Grants {
		if g := &c.Grants[i]; g.Remaining > 0 {
			return g.period(), g.Remaining - (used - c.Drawn)
		}
	}
	return creditPeriod{Grant: paidByOverdraft}, math.MaxInt64
}

func (c *Credits) isStoredPayer(p creditPeriod) bool {
	return p.Grant == c.Payer && p.Since == c.PayerSince
}

// paysAsBefore reports whether the payer of the line before pays all of a further amount. admitted is 0 without a reservation.
func (c *Credits) paysAsBefore(used, amount, admitted int64) bool {
	p, room := c.payer(used)
	if !c.isStoredPayer(p) || amount > room {
		return false
	}
	return admitted == 0 || p.Since <= admitted && !c.hasLeftoverFor(admitted)
}

// spending is the payment of one line. Its methods that are named after a payer return what that has paid of an amount.
type spending struct {
	*creditChange
	paid []creditPayment
}

func (s *spending) pay(by creditPeriod, amount int64) int64 {
	if amount <= 0 {
		return 0
	}
	s.paid = append(s.paid, creditPayment{By: by, Amount: amount})
	s.used += amount
	return amount
}

func (s *spending) fromGrant(g *CreditGrant, amount int64) int64 {
	part := s.pay(g.period(), min(amount, g.Remaining))
	g.Remaining -= part
	g.Used += part
	s.Drawn += part
	return part
}

func (s *spending) fromLeftover(l *creditLeftover, amount int64) int64 {
	g, part := s.grant(l.Period.Grant), s.pay(l.Period, min(amount, l.Amount))
	g.Used += part
	s.Drawn += part
	s.changeLeftover(g, l, -part)
	return part
}

// fromRollOver draws on what has rolled over from the periods that first chooses.
func (s *spending) fromRollOver(amount int64, first func(creditPeriod) bool) (paid int64) {
	for g := range s.planGrants {
		if earlier := (creditPeriod{Grant: int64(g.Seq), Since: g.CreatedAt, Until: g.Since}); first(earlier) {
			part := s.fromGrant(g, min(amount-paid, g.Rolled))
			g.Rolled -= part
			paid += part
		}
	}
	return paid
}

// spend pays an amount as a line, in this order: the leftovers that first chooses, a refund that has found no grant, the
// period of lateAt unless that is 0, what has rolled over from the periods that first chooses, the grants that it chooses,
// all other grants, the overdraft. Leftovers come before a lower priority, or INV11 would not hold.
func (x *creditChange) spend(amount int64, line uint64, first func(creditPeriod) bool, lateAt int64) []creditPayment {
	s := spending{creditChange: x}
	x.countLate(lateAt, amount)
	for i := range x.Leftovers {
		if l := &x.Leftovers[i]; first(l.Period) {
			amount -= s.fromLeftover(l, amount)
		}
	}
	amount -= s.pay(creditPeriod{Grant: paidByRefund}, min(amount, x.Drawn-x.used))
	if lateAt != 0 {
		amount -= s.fromPeriod(lateAt, amount)
	}
	amount -= s.fromRollOver(amount, first)
	for _, chosen := range [...]bool{true, false} {
		for i := range x.Grants {
			if g := &x.Grants[i]; first(g.period()) == chosen {
				amount -= s.fromGrant(g, amount)
			}
		}
	}
	if s.pay(creditPeriod{Grant: paidByOverdraft}, amount) > 0 {
		s.paid[len(s.paid)-1].Line = line
	}
	x.draw()
	return s.paid
}

// grant returns a grant that is live, has a leftover or has ended in this change; or nil.
func (x *creditChange) grant(seq int64) *CreditGrant {
	return x.findFunc(func(g CreditGrant) bool { return int64(g.Seq) == seq })
}

// amongPayers returns a test of whether a period has made one of some payments.
func amongPayers(paid []creditPayment) func(creditPeriod) bool {
	return func(p creditPeriod) bool {
		return slices.ContainsFunc(paid, func(o creditPayment) bool { return o.By.is(p) })
	}
}

// settlement is what decides which grants pay for an event, beside its charges.
type settlement struct {
	row      *Reservation // that the event has ended; may be nil
	replaces uint64       // the line whose place it takes; 0: none
}

// admittedAt returns when the call of a charge was admitted, or 0 if it has not reserved that budget. A row's time counts
// before the node's, because that is the time by which the row is covered.
func (t *txn) admittedAt(e *Event, l *Charge, row *Reservation) int64 {
	if row == nil && l.Admitted != 0 {
		id, _, _ := strings.Cut(e.Reservation, "/") // one of a batch's results
		row = t.s.reservations[id]
	}
	if row.Of(l.Budget) > 0 && row.Admitted != 0 {
		return row.Admitted
	}
	return l.Admitted
}

// payCredits decides who pays a charge of the event that is the ledger's next line. The budget's Used does not have the
// charge yet. It reads the store only for a replacement, which is no entry with events only.
func (t *txn) payCredits(r *record, b *cachedBudget, e *Event, l *Charge, s settlement) {
	if b.Credits == nil || l.Amount == 0 || t.s.version() < Version7 {
		return
	}
	admitted := t.admittedAt(e, l, s.row)
	t.journalCall(r, b, lineStep{CalledAt: e.At, Amount: l.Amount, Admitted: admitted, Replaces: s.replaces})
	lateAt := t.lateAt(b.Credits, e.At, admitted, s.replaces != 0)
	if s.replaces == 0 && lateAt == 0 && b.Credits.paysAsBefore(b.Used, l.Amount, admitted) {
		return
	}
	x, a, line := t.beginCredits(r, b), t.s.assignment(r), t.nextLine(r)
	first := t.firstPayers(a, admitted, s.replaces)
	paid := x.spend(min(l.Amount, math.MaxInt64-x.used), line, first, lateAt)
	// A batch's results may be thousands of lines that one leftover pays, and they share one row. While anything is
	// overdrawn the overdraft stays the payer, because draw notes repayments only then.
	if overdrawn := x.used > x.Drawn; len(paid) == 1 && paid[0].By.Grant > 0 && !overdrawn {
		x.solePayer = &paid[0].By
	}
	t.keepCredits(r, b, x)
	if len(paid) != 1 || !x.isStoredPayer(paid[0].By) {
		t.put(paymentKey(a, rowsOfPayments, line), paid)
	}
}

// firstPayers chooses the periods that pay first for a call: those of the line that it replaces, or else of its reservation.
func (t *txn) firstPayers(a *Assignment, admitted int64, replaces uint64) func(creditPeriod) bool {
	if replaces != 0 {
		return amongPayers(t.paymentsOf(a, replaces, 0))
	}
	return func(p creditPeriod) bool { return admitted != 0 && p.contains(admitted) }
}

// nextLine returns the number of the next line in the ledger of r's account.
func (t *txn) nextLine(r *record) uint64 { return t.s.accounts[r.account()].ledgerSeq + 1 }

// putPayer writes who has paid the overdraft in a change, and who pays from the next line on.
func (t *txn) putPayer(a *Assignment, x *creditChange, line uint64) {
	p, _ := x.payer(x.used)
	if x.solePayer != nil {
		p = *x.solePayer
	}
	if x.Payer == paidByOverdraft && p.Grant != paidByOverdraft && x.used > 0 {
		x.clearOverdraft() // also if there was none: lines from before Version7 must not take a later one for theirs
	}
	for i := range x.repaid {
		x.Repayments++
		t.put(binary.BigEndian.AppendUint64(paymentKey(a, rowsOfRepayments, line-1), x.Repayments), &x.repaid[i])
	}
	if !x.isStoredPayer(p) {
		x.Payer, x.PayerSince = p.Grant, p.Since
		t.put(paymentKey(a, rowsOfPayers, line), p)
	}
}

// clearOverdraft notes that the lines so far owe nothing.
func (x *creditChange) clearOverdraft() {
	if n := len(x.repaid); n == 0 || !x.repaid[n-1].Clears {
		x.repaid = append(x.repaid, creditRepayment{Clears: true})
	}
}

// paymentsOf returns who has paid what a line has charged.
func (t *txn) paymentsOf(a *Assignment, line uint64, charged int64) (paid []creditPayment) {
	if ok, _ := t.get(paymentKey(a, rowsOfPayments, line), &paid); ok || charged <= 0 { // t has the error
		return paid
	}
	whole := creditPayment{Amount: charged, Line: line}
	_ = t.scan(paymentPrefix(a, rowsOfPayers), paymentKey(a, rowsOfPayers, line+1), true, func(_, value []byte) (bool, error) { // t has the error
		return false, decodeValue(value, &whole.By)
	})
	return []creditPayment{whole}
}

// chargeCorrection is charge for a correction of an event. What it adds is paid by the event's payers first. What it
// takes off returns to them, to the last one first.
func (t *txn) chargeCorrection(tn *tenant, e *correctedEvent, key BudgetKey, amount int64) *cachedBudget {
	r := t.s.records.get(key.Assignment)
	if r.credits() == nil || r.account() != tn.ID || t.s.version() < Version7 {
		return t.charge(tn, key, amount)
	}
	b, a := t.materialized(r, 0), t.s.assignment(r)
	x, paid := t.beginCredits(r, b), t.paymentsOf(a, e.line.Seq, e.amounts[key])
	lateAt := t.lateAt(b.Credits, e.line.Event.At, 0, true)
	t.journalWrite(r, x, creditStep{Correction: &lineStep{Line: e.line.Seq, CalledAt: e.line.Event.At, Amount: amount, Paid: paid}})
	// The limit rises before Used and falls after it, or the budget would become tight in between.
	if amount > 0 {
		paid = append(paid, x.spend(min(amount, math.MaxInt64-x.used), t.nextLine(r), amongPayers(paid), lateAt)...)
		t.keepCredits(r, b, x)
		t.charge(tn, key, amount)
	} else {
		refund{t, x, a, lateAt, t.s.now}.ofLine(e.line.Seq, paid, min(-amount, x.used))
		t.charge(tn, key, amount)
		t.keepCredits(r, b, x)
	}
	t.put(paymentKey(a, rowsOfPayments, e.line.Seq), paid)
	return b
}

// refund is a correction that lowers the usage of one budget.
type refund struct {
	t *txn
	x *creditChange
	a *Assignment

	lateAt int64 // see txn.lateAt
	now    int64
}

// ofLine gives an amount back to a line's payers, and takes it off their payments.
func (f refund) ofLine(line uint64, paid []creditPayment, amount int64) {
	overdrawn := f.x.used > f.x.Drawn
	f.x.countLate(f.lateAt, -amount)
	f.toOverdraft(line, f.toPayers(paid, amount)) // a line that a backfill has counted has no payments
	if overdrawn && f.x.used <= f.x.Drawn {
		f.x.clearOverdraft()
	}
	f.x.arrange()
	f.x.draw()
}

// toPayers returns what is left of an amount when the payments are undone, the last one first.
func (f refund) toPayers(paid []creditPayment, amount int64) (rest int64) {
	for i := len(paid) - 1; i >= 0; i-- {
		p := &paid[i]
		part := min(amount, p.Amount)
		p.Amount, amount = p.Amount-part, amount-part
		switch {
		case part == 0:
		case p.By.Grant == paidByOverdraft:
			f.toOverdraft(p.Line, part)
		case p.By.Grant == paidByRefund:
			f.x.used -= part
		default:
			f.toGrant(p.By, part)
		}
	}
	return amount
}

// toOverdraft gives back what a line has overdrawn. It lowers what is still owed of that overdraft, and the rest returns
// to the grants that have paid it off.
func (f refund) toOverdraft(line uint64, amount int64) {
	if amount == 0 {
		return
	}
	var keys [][]byte
	var rows []creditRepayment
	cleared := false
	_, upper := prefixRange(paymentPrefix(f.a, rowsOfRepayments))
	_ = f.t.scan(paymentKey(f.a, rowsOfRepayments, line), upper, false, func(key, value []byte) (bool, error) { // t has the error
		row, _, err := all[creditRepayment](value)
		keys, rows, cleared = append(keys, slices.Clone(key)), append(rows, row), row.Clears
		return !cleared && len(rows) < maxRepayments, err
	})
	// Usage from before Version7 is repaid when it is first drawn, which may be in this very change.
	if !cleared && len(rows) < maxRepayments && len(f.x.repaid) > 0 {
		rows, cleared = append(rows, f.x.repaid[0]), f.x.repaid[0].Clears
	}
	if !cleared {
		owed := max(0, min(amount, f.x.used-f.x.Drawn))
		f.x.used, amount = f.x.used-owed, amount-owed
	}
	for i := len(rows) - 1; i >= 0 && amount > 0; i-- {
		if amount = f.toPayers(rows[i].Payments, amount); i < len(keys) {
			f.t.put(keys[i], &rows[i])
		}
	}
	f.x.used -= amount
}

// toGrant gives an amount back to one period of a grant. If that is over, the amount shares its expiry or its void.
func (f refund) toGrant(p creditPeriod, amount int64) {
	x := f.x
	x.used -= amount
	if x.grant(p.Grant) == nil {
		var stored CreditGrant
		if ok, _ := f.t.get(creditGrantKey(f.a.Account, f.a.ID, uint64(p.Grant)), &stored); !ok { // t has the error
			return
		}
		x.ended = append(x.ended, stored)
	}
	g := x.grant(p.Grant)
	amount = min(amount, g.Used)
	if c := x.closingWithOverage(g.Seq); c != nil { // nobody has invoiced it yet
		x.addOverage(c, -amount)
		return
	}
	onlySpent := g.Ended == CreditDepleted && g.Until > f.now
	switch periodGoesOn := p.is(g.period()) && (g.Ended == "" || onlySpent); {
	case !periodGoesOn || g.PausedAt != 0:
		g.Used, x.Drawn = g.Used-amount, x.Drawn-amount
		x.loseRefund(g, p, amount)
	case g.Ended == "" || len(x.Grants) < maxRevived:
		amount = min(amount, g.Amount-g.Remaining)
		g.Used, x.Drawn, g.Remaining = g.Used-amount, x.Drawn-amount, g.Remaining+amount
		if c := x.closingAt(f.lateAt); c != nil && g.OfPlan {
			x.recallRollOver(c, -min(amount, c.Recalled))
		}
		x.revive(g)
	}
}

// loseRefund adds a refund to the leftover of a period that is over.
func (x *creditChange) loseRefund(g *CreditGrant, p creditPeriod, amount int64) {
	if g.Ended == CreditDepleted && p.is(g.period()) {
		g.Ended = CreditExpired
	}
	if g.OfPlan && x.settlesPeriods { // the period may have been cut short since it paid
		p.Until = min(p.Until, g.Until)
		if !p.is(g.period()) {
			p.Until = min(p.Until, g.Since)
		}
	}
	isOfPeriod := func(l creditLeftover) bool { return l.Period.is(p) }
	if !slices.ContainsFunc(x.Leftovers, isOfPeriod) {
		x.addLeftover(g.leftoverOf(p))
	}
	x.changeLeftover(g, &x.Leftovers[slices.IndexFunc(x.Leftovers, isOfPeriod)], amount)
}

// changeLeftover adds a refund to a leftover, or takes usage off it. The grant's Used has the amount already.
func (x *creditChange) changeLeftover(g *CreditGrant, l *creditLeftover, amount int64) {
	l.Amount += amount
	x.lose(g, l, amount)
	x.bookLate(g, l, -amount)
	for i := range x.Closing {
		if c := &x.Closing[i]; x.isAllowanceOf(c, l) {
			c.Expired += amount
		}
	}
}

// revive makes a grant live again if it has ended.
func (x *creditChange) revive(g *CreditGrant) {
	if g.Ended == "" {
		return
	}
	live := *g
	live.Ended, live.Older = "", x.held // nobody has counted the older rows since it ended, and too many are safe
	if live.Since == 0 {
		live.Older = 0
	}
	x.ended = slices.DeleteFunc(x.ended, func(o CreditGrant) bool { return o.Seq == live.Seq })
	x.Grants = append(x.Grants, live)
}
