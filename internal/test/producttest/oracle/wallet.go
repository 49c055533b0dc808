package oracle

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// The actions of the audit trail that change a wallet. Renewals and expiries are the oracle's own.
const (
	granted = "credit_grant.put"
	voided  = "credit_grant.void"
	ended   = "credit_grant.end"
	debited = "credit_debit.put"
	moved   = "entity_plan.put"
)

// creditChange is a change of a limit at some instant of a span.
type creditChange struct {
	Span
	amount int64
}

// pot is one amount of a grant: the first, or that of a renewal.
type pot struct {
	grant               *CreditGrant
	order               int // of its grant
	since, until        Time
	left, used, debited int64
	over, void, last    bool // last: it is not renewed
	endedFrom           Time // the earliest time at which it may have been over
}

// overdraft is usage that found no credits, until all of it is paid or refunded.
type overdraft struct {
	owed   int64
	repaid []*payment
}

// payment is a part of a call's usage, with the pot that paid it or the overdraft that it is in.
type payment struct {
	by     *pot
	in     *overdraft
	amount int64
}

// replay is a wallet at one point of the log. Unlike the product, it keeps every pot and every payment, and draws at every step.
type replay struct {
	pots      []*pot
	overdraft *overdraft // nil: there is none
	debt      int64      // of debits
	paid      map[string][]*payment
	uncovered map[string]int64 // by grant: what the debits that name it have taken beyond its own credits
	changes   []creditChange
	passed    Time  // the latest boundary
	allowance int64 // of the present plan
	hasPlan   bool
	lateDraws []lateDraw

	choices, options []int // for each line whose payers depend on its admission: which of how many
}

// lateDraw is a line without a reservation that a pot which is over may have paid.
type lateDraw struct {
	step  CreditStep
	pot   *pot
	spare int64 // what the pot has beyond the line
}

// sorted returns the pots that are over, or those that are not, in the order in which they pay.
func (r *replay) sorted(over bool) []*pot {
	pots := slices.DeleteFunc(slices.Clone(r.pots), func(p *pot) bool { return p.over != over })
	slices.SortStableFunc(pots, func(a, b *pot) int {
		priority, expiry := cmp.Compare(a.grant.Priority, b.grant.Priority), cmp.Compare(a.until, b.until)
		if over {
			return cmp.Or(expiry, priority, a.order-b.order)
		}
		return cmp.Or(priority, expiry, a.order-b.order)
	})
	return pots
}

// plan says who would pay an amount, if some pots come first.
func (r *replay) plan(amount int64, first func(*pot) bool) []payment {
	others := func(p *pot) bool { return !first(p) }
	chosen := slices.DeleteFunc(slices.Concat(r.sorted(true), r.sorted(false)), others)
	return payFrom(slices.Concat(chosen, slices.DeleteFunc(r.sorted(false), first)), amount)
}

// planByDate says who would pay a line without a reservation on a plan: first the pots of its own period, unless they are void.
func (r *replay) planByDate(step CreditStep) []payment {
	at, end, isLate := step.Dated, step.Dated+time.Millisecond, false
	for _, p := range r.sorted(true) {
		isPreviousPeriod := p.grant.ID == PlanGrant && step.At < p.until+PlanPeriod
		switch {
		case at >= p.until || at >= step.At:
		case isPreviousPeriod && p.until-PlanPeriod <= at:
			end, isLate = p.until, true
		case p.since <= at && p.left > 0:
			isLate = true
		}
	}
	isOwn := func(p *pot) bool { return isLate && !p.void && p.since < end && at < p.until }
	rank := func(p *pot) int {
		switch {
		case !isOwn(p):
			return 3
		case p.grant.ID == PlanGrant:
			return 1
		case p.grant.Priority < 10 && p.since <= at:
			return 0
		}
		return 2
	}
	expired := slices.DeleteFunc(r.sorted(true), func(p *pot) bool { return !isOwn(p) || p.left == 0 })
	for _, p := range expired {
		r.lateDraws = append(r.lateDraws, lateDraw{step, p, max(0, p.left-step.Used)})
	}
	pots := slices.Concat(expired, r.sorted(false))
	slices.SortStableFunc(pots, func(a, b *pot) int { return rank(a) - rank(b) })
	return payFrom(pots, step.Used)
}

func payFrom(pots []*pot, amount int64) (plan []payment) {
	for _, p := range pots {
		if part := min(amount, p.left); part > 0 {
			plan, amount = append(plan, payment{by: p, amount: part}), amount-part
		}
	}
	if amount > 0 {
		plan = append(plan, payment{amount: amount})
	}
	return plan
}

// choose returns the plan that this replay follows, out of those that the admissions give.
func (r *replay) choose(step CreditStep, admissions []Time) []payment {
	var plans [][]payment
	for _, t := range admissions {
		plan := r.plan(step.Used, func(p *pot) bool { return p.since <= t && t < p.until })
		if t == unreserved && r.hasPlan {
			plan = r.planByDate(step)
		}
		if !slices.ContainsFunc(plans, func(o []payment) bool { return slices.Equal(o, plan) }) {
			plans = append(plans, plan)
		}
	}
	if len(plans) == 1 {
		return plans[0]
	}
	if r.options = append(r.options, len(plans)); len(r.choices) < len(r.options) {
		r.choices = append(r.choices, 0)
	}
	return plans[r.choices[len(r.options)-1]]
}

func (r *replay) use(step CreditStep, admissions func(CreditStep) []Time) {
	var plan []payment
	if replaced, late := strings.CutSuffix(step.ID, "-late"); late {
		plan = r.plan(step.Used, func(p *pot) bool {
			return slices.ContainsFunc(r.paid[replaced], func(x *payment) bool { return x.by == p })
		})
	} else {
		plan = r.choose(step, admissions(step))
	}
	for _, x := range plan {
		if x.by == nil {
			r.overdraft = cmp.Or(r.overdraft, &overdraft{})
			x.in = r.overdraft
			x.in.owed += x.amount
		} else if x.by.left, x.by.used = x.by.left-x.amount, x.by.used+x.amount; x.by.over {
			r.changes = append(r.changes, creditChange{Span{x.by.endedFrom, step.At}, x.amount}) // it may have been kept all the while
		}
		r.paid[step.ID] = append(r.paid[step.ID], &x)
	}
}

// refund undoes payments, the last one first.
func (r *replay) refund(payments []*payment, amount int64, at Time) {
	for _, x := range slices.Backward(payments) {
		part := min(amount, x.amount)
		x.amount, amount = x.amount-part, amount-part
		if x.by == nil {
			forgiven := min(part, x.in.owed)
			x.in.owed -= forgiven
			r.refund(x.in.repaid, part-forgiven, at)
		} else if x.by.left, x.by.used = x.by.left+part, x.by.used-part; x.by.over {
			if id := x.by.grant.ID; r.livePot(id) == nil {
				owed := min(part, r.uncovered[id], r.debt)
				r.takeDebit(x.by, owed)
				part -= owed
			}
			r.changes = append(r.changes, creditChange{Span{at, at}, -part})
		}
	}
}

// payDebts has the pots pay the overdraft in their order, and then the debits in the reverse order.
func (r *replay) payDebts() {
	live := r.sorted(false)
	if o := r.overdraft; o != nil {
		for _, p := range live {
			if part := min(o.owed, p.left); part > 0 {
				p.left, p.used, o.owed, o.repaid = p.left-part, p.used+part, o.owed-part, append(o.repaid, &payment{by: p, amount: part})
			}
		}
		if o.owed == 0 {
			r.overdraft = nil
		}
	}
	for _, p := range slices.Backward(live) {
		r.payDebit(p)
	}
}

func (r *replay) payDebit(p *pot) { r.takeDebit(p, min(r.debt, p.left)) }

// takeDebit has a pot pay a part of the debits.
func (r *replay) takeDebit(p *pot, part int64) {
	p.left -= part
	p.debited += part
	r.debt -= part
	if uncovered := r.uncovered[p.grant.ID]; uncovered > 0 {
		r.uncovered[p.grant.ID] = max(0, uncovered-part)
	}
}

// debitLapsed has the pots of a grant that is over pay a debit that names it, the oldest first.
func (r *replay) debitLapsed(d *CreditDebit) {
	rest := d.Amount
	for _, p := range r.pots {
		if p.grant.ID != d.Grant {
			continue
		}
		part := min(rest, p.left)
		r.takeDebit(p, part)
		rest -= part
		r.changes = append(r.changes, creditChange{Span{p.endedFrom, d.Written.To}, part}) // a call may have held it until now
	}
}

// fill adds a grant's pot for the period of a time.
func (r *replay) fill(g *CreditGrant, order int, t Time) {
	p := &pot{grant: g, order: order, since: t, until: g.Expires, left: cmp.Or(g.Amount, r.allowance)}
	every := time.Minute
	if g.ID == PlanGrant {
		every = PlanPeriod
	}
	if g.Renews {
		p.until = min(g.Expires, (t+every-g.Anchor).Truncate(every)+g.Anchor)
	}
	p.last = p.until == g.Expires
	r.pots = append(r.pots, p)
}

// pass renews and expires grants up to a time.
func (r *replay) pass(to Time) {
	for {
		at, amount, live := Never, int64(0), r.sorted(false)
		for _, p := range live {
			at = min(at, p.until)
		}
		if at > to {
			return
		}
		for _, p := range live {
			if p.until != at {
				continue
			}
			if p.over, p.endedFrom, amount = true, at, amount-p.left; !p.last {
				r.fill(p.grant, p.order, at)
				amount += r.livePot(p.grant.ID).left
			}
		}
		r.changes, r.passed = append(r.changes, creditChange{Span{at, at}, amount}), at
		r.payDebts()
	}
}

// livePot returns the pot of a grant that is not over, or nil.
func (r *replay) livePot(grant string) *pot {
	if i := slices.IndexFunc(r.pots, func(p *pot) bool { return p.grant.ID == grant && !p.over }); i >= 0 {
		return r.pots[i]
	}
	return nil
}

// move changes the plan. The present period gets the difference to the most that it has had.
func (r *replay) move(w *Wallet, m *PlanMove, at Time) {
	if r.livePot(PlanGrant) == nil {
		r.fill(w.Grants[0], len(r.pots), at)
	}
	p := r.livePot(PlanGrant)
	more := max(0, m.Amount-p.left-p.used-p.debited)
	p.left, r.allowance = p.left+more, m.Amount
	r.changes = append(r.changes, creditChange{m.Written, more})
}

// write makes a grant, a void, an end, a debit or a change of plans.
func (r *replay) write(w *Wallet, step CreditStep) {
	for _, m := range w.Moves {
		if step.Action == moved && m.ID == step.ID {
			r.move(w, m, step.At)
		}
	}
	for _, g := range w.Grants {
		if step.Action == granted && g.ID == step.ID {
			r.fill(g, len(r.pots), step.At)
			r.changes = append(r.changes, creditChange{g.Written, g.Amount})
		}
	}
	for _, d := range w.Debits {
		if step.Action != debited || d.ID != step.ID {
			continue
		}
		r.debt, r.changes = r.debt+d.Amount, append(r.changes, creditChange{d.Written, -d.Amount})
		if r.uncovered == nil {
			r.uncovered = map[string]int64{}
		}
		r.uncovered[d.Grant] += d.Amount
		if p := r.livePot(d.Grant); p != nil {
			r.payDebit(p)
		} else {
			r.debitLapsed(d)
		}
	}
	switch p := r.livePot(step.ID); {
	case p == nil:
	case step.Action == ended:
		p.last = true
	case step.Action == voided:
		p.over, p.void, p.until, p.endedFrom = true, true, step.At+time.Millisecond, p.grant.Voided.From
		r.changes = append(r.changes, creditChange{p.grant.Voided, -p.left})
	}
}

// run goes through a wallet's steps, up to a time.
func (r *replay) run(w *Wallet, to Time, admissions func(CreditStep) []Time) {
	for _, step := range w.Steps {
		switch r.pass(step.At); {
		case step.Action != "":
			r.write(w, step)
		case step.Used < 0:
			r.refund(r.paid[step.ID], -step.Used, step.At)
		default:
			r.use(step, admissions)
		}
		r.payDebts()
	}
	r.pass(to)
}

// figures returns what has become of each grant, and the books.
func (r *replay) figures() (grants map[string]CreditFigures, books CreditFigures) {
	grants, owed := map[string]CreditFigures{}, cmp.Or(r.overdraft, &overdraft{}).owed
	books = CreditFigures{Used: owed, Debited: r.debt, Remaining: -owed - r.debt}
	for _, p := range r.pots {
		grants[p.grant.ID], books = p.addTo(grants[p.grant.ID]), p.addTo(books)
	}
	return grants, books
}

func (p *pot) addTo(f CreditFigures) CreditFigures {
	f.Used, f.Debited = f.Used+p.used, f.Debited+p.debited
	switch {
	case p.void:
		f.Voided += p.left
	case p.over:
		f.Expired += p.left
	default:
		f.Remaining += p.left
	}
	return f
}
