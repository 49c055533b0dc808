package fsm

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/plan"
)

// The hazard: a customer who moves onto a plan has had this period's credits already, and has used some of them.
//
// So the first period counts what it replaces:
//
//	a renewing grant of the same length       it is part of the allowance, and renews no more
//	a grant that expires with the period      likewise: it is an invoice's
//	a policy's budget of the same length      its usage is the opening usage
//	another system                            the request has the opening usage

// earlyInvoice is how long before its period an invoice's grant may have been made. An older one is a pack.
const earlyInvoice = dayMS

// renewsLike reports whether a grant is an allowance with periods of a cadence's length.
func (g *CreditGrant) renewsLike(c Cadence) bool {
	return g.Renews != nil && plan.SameLength(*g.Renews, c)
}

// replaces reports whether the plan's first period takes the place of a grant.
func (p *CustomerPlan) replaces(g *CreditGrant) bool {
	isOfInvoice := g.Renews == nil && g.ExpiresAt == p.Period.End && g.CreatedAt >= p.Period.Start-earlyInvoice
	return isOfInvoice || g.renewsLike(p.Cadence)
}

// adoptGrants makes the grants that the first period replaces a part of its allowance.
func (x *creditChange) adoptGrants() {
	p := x.Plan
	for _, spent := range slices.Clone(x.ended) {
		if spent.Ended == CreditDepleted && spent.Until > p.At && p.replaces(&spent) && len(x.Grants) < maxRevived {
			x.revive(&spent)
		}
	}
	p.UsedBefore = min(x.used, x.Drawn) // the allowance pays an overdraft
	for i := range x.Grants {
		g := &x.Grants[i]
		if !p.replaces(g) {
			continue
		}
		g.Stopped = true
		if g.Until > p.At { // otherwise it ends as the plan begins
			g.OfPlan, g.Until = true, p.Period.End
			p.Period.Granted, p.Adopted = p.Period.Granted+g.Amount, p.Adopted+g.Amount
			p.UsedBefore -= g.Amount - g.Remaining
		}
	}
}

// checkBillingDay refuses a first plan without an anchor beside a grant that looks like an invoice's: it is spent before
// packs, and expires within a period. Only the anchor tells whether that is this period's allowance.
func (t *txn) checkBillingDay(r *record, put *PlanPut) *Error {
	if r.credits() == nil || put.Request.Anchor != nil || put.Request.Choice.Plan == "" {
		return nil
	}
	start, end := t.s.period(put.terms().Cadence, t.s.now)
	for _, g := range scanAll[CreditGrant](t, creditPrefix(r.account(), t.s.assignmentID(r), creditGrants)) {
		expiresSoon := g.Renews == nil && g.ExpiresAt > t.s.now && g.ExpiresAt-t.s.now <= end-start
		isAllowance := g.Priority >= planPriority && g.Priority < DefaultCreditPriority
		if expiresSoon && isAllowance && g.Ended != CreditVoided {
			return conflict("%q needs an anchor, since its grant %q may be this period's allowance; give %s if it is, and otherwise the billing day",
				r.of.ID, g.ID, timestamp(g.ExpiresAt))
		}
	}
	return nil
}

// prepareFirstPeriod looks for what a customer has had so far. It returns the usage of a policy's budget that the plan
// replaces.
func (t *txn) prepareFirstPeriod(r *record, x *creditChange, terms *plan.Allowance, at int64) (used int64) {
	a, p := t.s.assignment(r), x.Plan
	if x.Made > 0 {
		for _, g := range scanAll[CreditGrant](t, creditPrefix(a.Account, a.ID, creditGrants)) {
			if g.Ended == CreditDepleted && g.Until > at && g.Until != Forever && x.find(g.ID) == nil {
				x.ended = append(x.ended, g)
			}
		}
	}
	continueFrom := func(c Cadence) {
		if p.Anchor == nil {
			p.Continue(c, x.zones, at)
		}
	}
	for _, g := range slices.Backward(x.Grants) {
		if g.renewsLike(terms.Cadence) {
			continueFrom(*g.Renews)
			return 0 // a policy's budget beside it is only a cap
		}
	}
	for _, b := range t.policyUsage(r.of) {
		if b.Capability == terms.Capability && len(b.Models) == 0 && plan.SameLength(b.Cadence, terms.Cadence) {
			continueFrom(b.Cadence)
			used = max(used, b.Used)
		}
	}
	return used
}

// policyUsage returns the present periods of the budgets that policies give an entity, or have given it.
func (t *txn) policyUsage(m *treeNode) (all []leftBudget) {
	_, _ = t.get(leftBudgetsKey(m.Account, m.ID), &all) // a read that fails, fails the entry
	all = slices.DeleteFunc(all, func(l leftBudget) bool { return l.End <= t.s.now })
	for r := range m.records() {
		if r.terms.Policy != "" {
			start, end := t.s.period(r.terms.Cadence, t.s.now)
			b, _ := t.s.peek(BudgetKey{Assignment: r.num, Start: start})
			all = append(all, leftBudget{r.terms.Capability, r.terms.Cadence, r.terms.Models, end, b.Used})
		}
	}
	return all
}

// countOpening charges what a customer has used in its first period, as far as the budget has not counted that itself.
// No ledger line has it.
func (t *txn) countOpening(r *record, used int64) {
	b := t.materialized(r, 0)
	x := t.beginCredits(r, b)
	uncounted := x.beginOpening(r, used)
	t.journalWrite(r, x, creditStep{Opening: &openingStep{Used: used, Uncounted: uncounted}})
	x.spendOpening(uncounted, t.nextLine(r))
	t.keepCredits(r, b, x)
	t.charge(t.s.accounts[r.account()], b.Key, uncounted)
	t.put(resumedUsageKey(r.account(), r.num), &resumedUsage{Used: uncounted})
}

// beginOpening notes the opening usage, and returns the part of it that the budget has not counted.
func (x *creditChange) beginOpening(r *record, used int64) (uncounted int64) {
	p := x.editPlan()
	if r.created >= p.Period.Start && p.Period.Seq == 1 { // all that a pack has paid is of this period, too
		p.UsedBefore = min(p.UsedBefore, 0)
	}
	p.Opening = used
	return max(0, used-(x.used-p.UsedBefore))
}

func (x *creditChange) spendOpening(amount int64, line uint64) {
	x.spend(amount, line, func(of creditPeriod) bool { return x.grant(of.Grant).OfPlan }, 0)
	x.Thresholds.Reached = x.percentUsed(x.used) // the earlier system has sent those alerts
}
