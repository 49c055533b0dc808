package fsm

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// How long the proposer of a command counts. The leader finishes what is left.
const (
	// MaxLinesForCall bounds the lines that are counted while a call waits.
	MaxLinesForCall = 50_000
	// maxCountForCall also bounds the search for those lines. A call may wait for two counts: another batch's and its own.
	maxCountForCall  = 400 * time.Millisecond
	maxCountForWrite = 2 * time.Second
)

// historyFor returns the amounts of the sums that a command needs, or nil if it needs none.
func (m *Machine) historyFor(
	ctx context.Context, account string, sums []schema.BackfillSum, isForCall bool,
) (*schema.SealedLines, error) {
	if len(sums) == 0 {
		return nil, nil
	}
	patience, maxLines := maxCountForWrite, 0
	if isForCall {
		patience, maxLines = maxCountForCall, MaxLinesForCall
	}
	bounded, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	h, _, err := m.countUsage(bounded, account, sums, maxLines)
	if hasOpenedLedger := h.Through > 0; !hasOpenedLedger {
		return h, err
	}
	return h, ctx.Err() // the leader meets any other error again, and logs it
}

// backfillsOf returns the sums that a command's new budgets need, without amounts.
func (m *Machine) backfillsOf(c *PutAssignments) (sums []schema.BackfillSum) {
	m.View(func(v *View) {
		p := assignmentPut{t: &txn{s: v.s}, tn: v.s.accounts[c.Account]}
		for _, item := range c.Items {
			a := &item.Assignment
			if !item.Backfill || p.tn == nil || p.tn.entities[a.Entity] == nil {
				continue
			}
			p.normalize(a)
			if schema.ValidateCadence("cadence", a.Cadence) != nil || p.existing(a) != nil {
				continue
			}
			sums = append(sums, v.s.backfillFor(p.tn, a.Spender(), a))
		}
	})
	return sums
}

// backfillsDue returns the sums that an ApplyDefaults needs for some spenders, without amounts. It includes the counts
// that are unfinished, up to a state.
func (m *Machine) backfillsDue(
	account string, spenders []schema.Spender, upTo schema.BackfillState,
) (sums []schema.BackfillSum) {
	known := map[schema.BackfillKey]bool{}
	add := func(sum schema.BackfillSum) {
		if !known[sum.Key()] {
			known[sum.Key()] = true
			sums = append(sums, sum)
		}
	}
	for some := range slices.Chunk(spenders, MaxSpenders) {
		m.View(func(v *View) {
			tn := v.s.liveAccount(account)
			for i := 0; tn != nil && i < len(some); i++ {
				v.s.eachBackfillDue(tn, some[i], upTo, add)
			}
		})
	}
	return sums
}

func (s *state) eachBackfillDue(
	tn *accountState, sp schema.Spender, upTo schema.BackfillState, visit func(schema.BackfillSum),
) {
	for _, step := range s.steps(tn, sp) {
		isNew := step.r == nil && step.to.backfills
		if isNew || s.mayLackUsage(tn, step) {
			visit(s.backfillFor(tn, sp, step.to.assignment(sp, nil, s.now)))
		}
	}
	for _, step := range s.policySteps(tn, sp) {
		if step.r == nil && s.backfillsGiven(step.budget) {
			visit(s.backfillFor(tn, sp, step.budget))
		}
	}
	for r := range tn.records(sp) {
		if r.terms.Count.IsUnfinished() && r.terms.Count <= upTo {
			visit(s.backfillOf(r))
		}
	}
}

// Backfill has commit propose what some spenders lack of their earlier usage. It counts for as long as ctx allows, reads
// the lines that several spenders share once, and ends at the first error. The commands have their History.
func (m *Machine) Backfill(ctx context.Context, c ApplyDefaults, commit func(Body) error) error {
	sums := m.backfillsDue(c.Account, c.Spenders, schema.BackfillRunning)
	if len(sums) == 0 {
		return nil
	}
	h, _, err := m.countUsage(ctx, c.Account, sums, 0)
	if err != nil {
		return err
	}
	bySpender := sumsBySpender(h.Used)
	waiting := slices.DeleteFunc(slices.Clone(c.Spenders),
		func(sp schema.Spender) bool { return bySpender[sp.Folded()] == nil })
	for c.Spenders = range slices.Chunk(waiting, MaxSpenders) {
		if err := m.addNewLines(ctx, c.Account, h, bySpender); err != nil {
			return err
		}
		c.History = &schema.SealedLines{Through: h.Through}
		for _, sp := range c.Spenders {
			for _, sum := range bySpender[sp.Folded()] {
				c.History.Used = append(c.History.Used, *sum)
			}
		}
		if err := commit(c); err != nil {
			return err
		}
	}
	return nil
}

// TidyAndBackfill is TidyBelow for a proposer. It holds back the entities within customers whose new budgets need their
// earlier usage, and counts for all of them at once. Otherwise each command would read the customer's lines again.
// commit must give a History to the commands that lack one.
func (m *Machine) TidyAndBackfill(
	ctx context.Context, account string, tops []string, now int64, commit func(Body) error,
) error {
	var heldBack []schema.Spender
	err := m.TidyBelow(account, tops, now, func(b Body) error {
		c, isApply := b.(ApplyDefaults)
		if !isApply {
			return commit(b)
		}
		var counting []schema.Spender
		counting, c.Spenders = m.splitByCustomerCount(account, c.Spenders)
		heldBack = append(heldBack, counting...)
		if len(c.Spenders) == 0 {
			return ctx.Err()
		}
		return commit(c)
	})
	if err != nil || len(heldBack) == 0 {
		return err
	}

	// If the count fails, the entities get their budgets below all the same. The leader counts again, and logs the error.
	_ = m.Backfill(ctx, ApplyDefaults{Account: account, Spenders: heldBack}, commit)
	for some := range slices.Chunk(heldBack, MaxSpenders) {
		var behind []schema.Spender
		m.View(func(v *View) {
			behind = slices.DeleteFunc(some, func(sp schema.Spender) bool { return !v.Behind(account, sp) })
		})
		if len(behind) == 0 {
			continue
		}
		if err := commit(ApplyDefaults{Account: account, Spenders: behind}); err != nil {
			return err
		}
	}
	return nil
}

// splitByCustomerCount separates the entities that need their earlier usage within a customer from the other spenders.
func (m *Machine) splitByCustomerCount(account string, spenders []schema.Spender) (counting, others []schema.Spender) {
	isCounting := map[schema.Spender]bool{}
	for _, sum := range m.backfillsDue(account, spenders, schema.BackfillDue) {
		if sum.Within != "" && sum.Subject == "" {
			isCounting[sum.Spender()] = true
		}
	}
	for _, sp := range spenders {
		if isCounting[sp] {
			counting = append(counting, sp)
		} else {
			others = append(others, sp)
		}
	}
	return counting, others
}

// addNewLines adds the lines that have come during a long count, so that no entry has to read them.
func (m *Machine) addNewLines(
	ctx context.Context, account string, h *schema.SealedLines, sums ledger.SpenderSums,
) error {
	origin := cmp.Or(m.origin, m)
	return origin.ReadLedger(ctx, account, func(l *ledger.Reader) error {
		names := origin.Names(account)
		err := l.Each(&ledger.Filter{}, h.Through, ledger.AllLines, func(line *schema.Line) error {
			sums.Add(names, line.Event, origin.callTest(account))
			h.Through = line.Seq
			return nil
		})
		return cmp.Or(err, names.Err())
	})
}

// NextAssignment returns the number that the next new assignment will have.
func (v *View) NextAssignment() uint64 { return v.s.nextAssignment }

// Uncounted returns a command for each account whose budgets have unfinished counts, for Backfill. It looks at the
// assignments from a number on, and at the counts up to a state.
func (v *View) Uncounted(from uint64, upTo schema.BackfillState) (all []ApplyDefaults) {
	byAccount := map[string]map[schema.Spender]bool{}
	for num := range v.s.uncounted {
		r := v.s.records.get(num)
		if r == nil || num < from || r.terms.Count > upTo {
			continue
		}
		if byAccount[r.account()] == nil {
			byAccount[r.account()] = map[schema.Spender]bool{}
		}
		sum := v.s.backfillOf(r)
		byAccount[r.account()][sum.Spender()] = true
	}
	for _, account := range sorting.Keys(byAccount) {
		all = append(all, ApplyDefaults{Account: account, Spenders: slices.SortedFunc(maps.Keys(byAccount[account]), compareSpenders)})
	}
	return all
}

func compareSpenders(a, b schema.Spender) int {
	return cmp.Or(cmp.Compare(a.Entity, b.Entity), cmp.Compare(a.Subject, b.Subject))
}

// maxCountedCustomers bounds the customers in which BusiestValues looks, because each takes a pass over the ledger.
const maxCountedCustomers = 200

// placesOfValues returns a default's entity, and then the first customers that count its tag for themselves.
func (s *state) placesOfValues(tn *accountState, d *schema.Default) []string {
	places := []string{d.Under}
	if !schema.IsCallersSubject(d.Subject) || !s.hasCustomersApart(tn) {
		return places
	}
	tn.walk(d.Under, func(e *schema.Entity, level int) bool {
		if level > 0 && e.Type == TypeCustomer {
			places = append(places, e.ID)
		}
		return len(places) <= maxCountedCustomers
	})
	return places
}

// noteShares notes the largest share of a default's limits that each value at an entity has used in the present periods.
func (m *Machine) noteShares(ctx context.Context, d *schema.Default, place string, shares map[schema.Spender]float64) {
	all := schema.Spender{Entity: place, Subject: d.Subject + ":"}
	limits := map[schema.BackfillKey]int64{}
	var wanted []schema.BackfillSum
	m.View(func(v *View) {
		tn := v.s.liveAccount(d.Account)
		for i := 0; tn != nil && i < len(d.Budgets); i++ {
			b := v.s.defaultBudget(tn, schema.Spender{Entity: d.Under, Subject: all.Subject}, d, &d.Budgets[i])
			if v.s.backfills(d, b) {
				sum := v.s.backfillFor(tn, all, b)
				sum.Calls = v.s.callsCountedBy(tn, all, d.ID)
				limits[sum.Key()] = b.Limit
				wanted = append(wanted, sum)
			}
		}
	})
	if len(wanted) == 0 {
		return
	}
	_, found, _ := m.countUsage(ctx, d.Account, wanted, 0)
	for _, sum := range found {
		key := sum.Key()
		key.Spender = all
		if sum.Amount > 0 {
			shares[sum.Spender()] = max(shares[sum.Spender()], float64(sum.Amount)/float64(max(1, limits[key])))
		}
	}
}

// BusiestValues returns the values of a default's subject that have used the most of its limits in their present periods,
// the busiest first. They are at most half of what the default admits, so that new callers find a place. If ctx ends, it
// chooses among those that it has found.
func (m *Machine) BusiestValues(ctx context.Context, d *schema.Default) (values []schema.Spender) {
	var places []string
	m.View(func(v *View) {
		if tn := v.s.liveAccount(d.Account); tn != nil {
			places = v.s.placesOfValues(tn, d)
		}
	})
	shares := map[schema.Spender]float64{}
	for i := 0; i < len(places) && ctx.Err() == nil; i++ {
		m.noteShares(ctx, d, places[i], shares)
	}
	values = slices.SortedFunc(maps.Keys(shares), func(a, b schema.Spender) int {
		return cmp.Or(cmp.Compare(shares[b], shares[a]), compareSpenders(a, b))
	})
	values = values[:min(len(values), MaxSandboxSample, (d.Max+1)/2)]
	m.View(func(v *View) {
		for i := range values {
			values[i].Subject = v.SpelledSubject(d.Account, values[i].Subject)
		}
	})
	return values
}

// countUsage fills in the amounts of some sums. After an error, those that it has not completed are Unfinished.
// A Subject without a value stands for all values: found then gets a sum for each value that has lines.
func (m *Machine) countUsage(
	ctx context.Context, account string, sums []schema.BackfillSum, maxLines int,
) (h *schema.SealedLines, found []*schema.BackfillSum, err error) {
	h = &schema.SealedLines{Used: sums}
	var count *ledger.BackfillCount
	m.View(func(v *View) { count = ledger.NewBackfillCount(sums, maxLines, v.s.accounts[account].withinSince) })
	if m.origin != nil { // a sandbox has no ledger
		m = m.origin
	}
	err = m.ReadLedger(ctx, account, func(l *ledger.Reader) (err error) {
		names := m.Names(account)
		if h.Through, err = l.LastSeq(); err != nil {
			return err
		}
		found, err = count.Run(l, names, m.callTest(account))
		return err
	})
	return h, found, err
}

// callTest returns state.isAmongCalls for a caller that does not hold the lock.
func (m *Machine) callTest(account string) ledger.CallTest {
	return func(e *schema.Event, sum *schema.BackfillSum) (isAmong bool) {
		m.View(func(v *View) {
			tn := v.s.accounts[account]
			isAmong = tn != nil && v.s.isAmongCalls(tn, e, sum)
		})
		return isAmong
	}
}

// withinSince returns a time from which all of an entity's lines have a customer in their chains. The customer may be "".
func (tn *accountState) withinSince(entity, customer string) int64 {
	if tn == nil || customer == "" {
		return period.MinTime
	}
	since := int64(period.MinTime)
	for m := tn.entities[entity]; m != nil; m = tn.entities[m.Parent] {
		if m.ID == customer {
			return since
		}
		since = max(since, m.UpdatedAt+ledger.BackfillSlack) // a move sets it, and so does the entity's creation
	}
	return period.MaxTime
}
