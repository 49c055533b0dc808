package oracle

import (
	"maps"
	"slices"
)

// Line is a ledger line that has amounts.
type Line struct {
	Bill    string           // the key in Call.Bills that it is for
	Amounts map[string]int64 // by metric, with input_tokens, output_tokens and reasoning_tokens
	Charges map[Budget]Charge
}

// Charge is what a line says that it has charged to a budget.
type Charge struct {
	Amount      int64
	PeriodStart Time
}

// Balance is a budget's current period, at a time when no call runs.
type Balance struct {
	PeriodStart    Time
	Used, Reserved int64
}

// Forfeit is an operator's decision to charge the leases of a lost node.
type Forfeit struct {
	Span
	Leased map[Budget]int64 // to that node, as the balances showed just before
}

// forfeited returns the most that a forfeit has charged to p by t.
func (j *judge) forfeited(p budgetPeriod, t Time) int64 {
	mayHaveSpent := func(c *Call) bool {
		if c.Admitted.From > j.Forfeit.To {
			return false
		}
		return j.mayCharge(c, p.Budget) || j.mayBeStrangerAt(c, p.Budget)
	}
	switch f := j.Forfeit; {
	case !j.forfeitPrecedesCredits(p.Budget) || t < f.From || p.period.From > f.To:
		return 0
	case !slices.ContainsFunc(j.Calls, mayHaveSpent):
		return 0 // the node cannot have spent any of it
	case p.period.From <= f.From && f.To <= p.period.To:
		return f.Leased[p.Budget]
	}
	return unlimited // balances show only the current period
}

// checkLedger matches lines and bills one to one, and works out the charges.
func (j *judge) checkLedger() {
	lines := map[string]Line{}
	for _, l := range j.Lines {
		if _, twice := lines[l.Bill]; twice {
			j.report(WrongLedger, "%s has two lines", l.Bill)
		}
		lines[l.Bill] = l
	}
	for _, c := range j.Calls {
		for _, id := range slices.Sorted(maps.Keys(c.Bills)) {
			bill := c.Bills[id]
			if l, ok := lines[id]; ok {
				j.checkAmounts(c, bill, l)
				j.checkCharges(c, l)
				j.checkStrangers(c, l)
				j.checkOneTree(c, l)
			} else if !bill.Optional {
				j.report(WrongLedger, "%s was billed %+v and has no line", id, bill.Least)
			}
			delete(lines, id)
		}
	}
	for id, l := range lines {
		j.report(WrongLedger, "%s has a line of %v and no bill", id, l.Amounts)
	}
}

func (j *judge) checkAmounts(c *Call, bill Bill, l Line) {
	// An estimate has to be priced right, too.
	stated := Usage{Requests: l.Amounts["requests"], Input: l.Amounts["input_tokens"], Output: l.Amounts["output_tokens"], Reasoning: l.Amounts["reasoning_tokens"]}
	stated.Images = l.Amounts["images"]
	stated.Tokens = max(0, l.Amounts["tokens"]-stated.Input-stated.Output)
	if stated.Images < bill.Least.Images || stated.Images > bill.Most.Images {
		j.report(WrongLedger, "%s was billed %s images, and its line has %d", l.Bill, between(bill.Least.Images, bill.Most.Images), stated.Images)
	}
	byTokens := bill.Most.USD == 0 && bill.Most.Credits == 0
	for _, metric := range Metrics {
		least, most, got := c.amount(metric, bill.Least), c.amount(metric, bill.Most), l.Amounts[metric]
		isEstimated := metric == "credits" && bill.Estimate != nil
		if isEstimated {
			least = c.amount(metric, bill.Estimate.Least)
			most = min(c.amount(metric, bill.Estimate.Most), c.amount(metric, stated))
		}
		if got < least || got > most {
			j.report(WrongLedger, "%s was billed %s %s, and its line has %d", l.Bill, between(least, most), metric, got)
		} else if want := c.amount(metric, stated); byTokens && metric != "tokens" && !isEstimated && got != want {
			j.report(WrongLedger, "%s has %d %s for %+v, want %d", l.Bill, got, metric, stated, want)
		}
	}
}

// checkCharges compares a line's charges with the budgets that its call concerns. Where a write or the end of a period
// raced with the call, the line may have either outcome, and the oracle goes on with that one.
func (j *judge) checkCharges(c *Call, l Line) {
	for _, b := range j.budgets {
		amount, periods := l.Amounts[b.Metric], b.periods(c.Admitted)
		mayCount, mustCount := j.countsEarlier(c, b)
		possible, certain := j.mayCharge(c, b) || mayCount, j.mustCharge(c, b)
		got, charged := l.Charges[b]
		chosen := slices.Index(periods, b.period(got.PeriodStart))
		_, listed := j.Balances[b]
		switch {
		case charged && (!possible || chosen < 0):
			j.report(WrongCharge, "%s, admitted at %v, is charged to %v", l.Bill, c.Admitted.To, budgetPeriod{b, b.period(got.PeriodStart)})
		case charged && got.Amount != amount:
			j.report(WrongCharge, "%s used %d of %v and is charged %d", l.Bill, amount, b, got.Amount)
		case !charged && certain && amount > 0 && j.versions[len(j.versions)-1].surelyHas(b):
			j.report(WrongCharge, "%s used %d of %v and is not charged", l.Bill, amount, b)
		}
		switch {
		case !charged && mustCount:
			j.add(budgetPeriod{b, periods[0]}, c, charge{amount, amount})
		case !charged && mayCount && !certain:
			for _, period := range periods {
				j.add(budgetPeriod{b, period}, c, charge{0, amount})
			}
		case charged && possible && chosen >= 0:
			j.add(budgetPeriod{b, periods[chosen]}, c, charge{amount, amount})
		case certain && len(periods) == 1:
			j.add(budgetPeriod{b, periods[0]}, c, charge{amount, amount})
		case certain || possible && !listed:
			for _, period := range periods {
				j.add(budgetPeriod{b, period}, c, charge{0, amount})
			}
		}
	}
}

// checkOneTree reports a line that charges both the old and the new parent of a caller who has moved.
func (j *judge) checkOneTree(c *Call, l Line) {
	charged := slices.Collect(maps.Keys(l.Charges))
	charged = slices.DeleteFunc(charged, func(b Budget) bool { return j.mayBeStrangerAt(c, b) })
	if !j.sometimes(c.chainSpan(), func(v version) bool {
		return !slices.ContainsFunc(charged, func(b Budget) bool { return !c.matches(b)(v) })
	}) {
		j.report(WrongCharge, "%s is charged to %v, which were never all above it", l.Bill, charged)
	}
}

func (j *judge) add(p budgetPeriod, c *Call, more charge) {
	if j.charges[p] == nil {
		j.charges[p] = map[*Call]charge{}
	}
	if c.Refunded { // at some time, so each check takes the outcome that is harder to break
		more.least = 0
	}
	sum := j.charges[p][c]
	j.charges[p][c] = charge{sum.least + more.least, sum.most + more.most}
}

func (j *judge) mayCharge(c *Call, b Budget) bool {
	return j.sometimes(c.chainSpan(), c.matches(b)) && j.sometimes(c.life(), c.mayUse(b)) && j.sometimes(c.life(), func(v version) bool { return v.has(b) })
}

// mustCharge is true if the budget has existed from the call's last grant to its event.
func (j *judge) mustCharge(c *Call, b Budget) bool {
	if c.Unanswered && b.Model != "" && b.Model == c.Unforeseen {
		return false
	}
	exists := c.life()
	if n := len(c.Grants); n > 0 {
		exists.From = c.Grants[n-1].From
	}
	return j.always(c.chainSpan(), c.concerns(b)) && j.always(c.life(), c.mayUse(b)) && j.always(exists, func(v version) bool { return v.surelyHas(b) })
}

// countsEarlier reports whether a budget that was made with a backfill may count a call of its first period, and whether it
// must. Earlier calls count by their line's model, and only within a customer, which is an entity that has had credits.
func (j *judge) countsEarlier(c *Call, b Budget) (may, must bool) {
	i := slices.IndexFunc(j.versions, func(v version) bool { return v.has(b) })
	if !j.versions[i].budgets[b].Backfill {
		return false, false
	}
	first, periods := b.periods(j.versions[i].written), b.periods(c.Admitted)
	isOfPeriod := slices.ContainsFunc(periods, func(p Span) bool { return slices.Contains(first, p) })
	may = isOfPeriod && j.sometimes(c.chainSpan(), c.matches(b))
	isOnePeriod := len(first) == 1 && len(periods) == 1
	countsAll := b.Model == "" && len(j.Wallets) == 0
	return may, may && isOnePeriod && countsAll && j.always(c.chainSpan(), c.matches(b)) && j.always(c.life(), c.mayUse(b))
}

// used returns the sum of the charges to p.
func (j *judge) used(p budgetPeriod) (sum charge) {
	for _, c := range j.charges[p] {
		sum = charge{sum.least + c.least, sum.most + c.most}
	}
	return sum
}

// checkBalances compares each budget's used with the oracle's charges.
func (j *judge) checkBalances() {
	latest := j.versions[len(j.versions)-1]
	budgets := slices.Clone(j.budgets)
	for b := range j.Balances {
		isStrangers := slices.ContainsFunc(j.Calls, func(c *Call) bool { return j.mayBeStrangerAt(c, b) })
		if isStrangers {
			budgets = append(budgets, b)
		} else if !latest.has(b) {
			j.report(WrongBalance, "%v has a balance, and no such budget exists", b)
		}
	}
	for _, b := range budgets {
		balance, listed := j.Balances[b]
		if !listed {
			if latest.surelyHas(b) && b.Subject == "" { // a subject's value is listed from its first call on
				j.report(WrongBalance, "%v has no balance", b)
			}
			continue
		}
		p := budgetPeriod{b, b.period(balance.PeriodStart)}
		want := j.used(p)
		if most := want.most + j.forfeited(p, Never); balance.Used < want.least || balance.Used > most {
			j.report(WrongBalance, "%v has used %d, want %s", p, balance.Used, between(want.least, most))
		}
		if balance.Reserved != 0 && len(j.faults) == 0 {
			j.report(WrongBalance, "%v has %d reserved after the last call", p, balance.Reserved)
		}
	}
}
