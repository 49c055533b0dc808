package fsm

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"

	"github.com/bursar-dev/bursar/internal/saturate"
)

// The hazard: a default with Backfill gives budgets that begin with their period's usage, but no entry may read a month of
// ledger lines.
//
// So only an ApplyDefaults makes such a budget. Its proposer adds up the usage from the stored sums, and the entry adds the
// lines that have come since. Any other entry leaves the entity behind, and INV5 keeps its calls from being decided meanwhile.
//
// Only usage within the entity's present customer counts, or that customer could work out what another has spent.

// Backfills reports whether a budget of the default begins with its period's usage.
func (d *Default) Backfills(b *Assignment) bool {
	return d.Backfill && len(b.Models) == 0 && b.Cadence.Every != EveryNever
}

// isBackfilledByDefault reports whether an assignment has begun with a sum of this file. It then has a resumedUsage.
func (a *Assignment) isBackfilledByDefault() bool {
	return a.Backfill && a.ID == followerID(a.CreatedAt, a.Num)
}

// backfillFor returns the sum that an entity's new budget needs, without its amount.
func (s *state) backfillFor(tn *tenant, entity string, b *Assignment) BackfillSum {
	sum := BackfillSum{Entity: entity, Capability: b.Capability}
	sum.Start, sum.End = s.period(b.Cadence, s.now)
	if customer := (&View{s: s}).CustomerOf(tn.ID, entity); customer != nil && customer.ID != entity {
		sum.Within = customer.ID
	}
	return sum
}

// backfillsDue returns the sums that a spender's missing budgets need.
func (s *state) backfillsDue(tn *tenant, sp Spender) (sums []BackfillSum) {
	for _, step := range s.steps(tn, sp) {
		isNew := step.r == nil && step.to.backfills
		if !isNew && !s.mayLackUsage(tn, step) {
			continue
		}
		if sum := s.backfillFor(tn, sp.Entity, step.to.Assignment); !slices.Contains(sums, sum) {
			sums = append(sums, sum)
		}
	}
	return sums
}

// mayLackUsage reports whether a step has a default with Backfill take over a budget that has begun during its period, and
// without the usage within its present customer. A budget with raises is taken over as it is, because they would end with it.
func (s *state) mayLackUsage(tn *tenant, x step) bool {
	if x.r == nil || !x.to.backfills {
		return false
	}
	old := s.assignment(x.r)
	sum := s.backfillFor(tn, old.Entity, old)
	isOfOtherDefault := old.Default != "" && old.Default != x.to.from.ID
	wasBackfilledHere := old.Backfill && old.BackfillWithin == sum.Within
	hasCounted := old.CreatedAt <= sum.Start || wasBackfilledHere
	return isOfOtherDefault && !hasCounted && len(old.Raises) == 0
}

// isCounted reports whether this entry has the sum for a step's budget, and the budget has used at least that.
func (t *txn) isCounted(tn *tenant, x step) bool {
	sum := t.s.backfillFor(tn, x.r.of.ID, x.to.Assignment)
	used, isSummed := t.backfills[sum]
	b, _ := t.s.peek(BudgetKey{Assignment: x.r.num, Start: sum.Start})
	return isSummed && used <= b.Used
}

// recount replaces a step's budget by one that begins with its period's usage, or leaves that to an entry that has the sum.
func (t *txn) recount(tn *tenant, sp Spender, x step) {
	a := x.to.assignment(sp, nil, t.s.now)
	if _, isSummed := t.backfills[t.s.backfillFor(tn, a.Entity, a)]; !isSummed {
		t.awaitBackfill(tn)
		return
	}
	t.deleteAssignment(tn, x.r)
	a.ID = followerID(t.s.now, t.s.nextAssignment)
	t.createBackfilled(tn, a)
}

// awaitBackfill has the leader look for the entities that this entry leaves behind.
func (t *txn) awaitBackfill(tn *tenant) {
	switch t.cmd.Body.(type) {
	case PutEntities, PutDefault: // their writers call Backfill, so that no sign-up has the leader walk the whole account
	default:
		tn.defaults.changed = t.index
	}
}

// createBackfilled makes a default's budget with its period's usage, or leaves that to an entry that has the sum.
func (t *txn) createBackfilled(tn *tenant, a *Assignment) {
	sum := t.s.backfillFor(tn, a.Entity, a)
	used, isSummed := t.backfills[sum]
	_, isByModule := t.cmd.Body.(ModuleCommand)
	holder := tn.entities[a.Entity]
	isNewKey := isByModule && holder.Type == TypeKey && holder.CreatedAt == t.s.now // no call can have named it
	if !isSummed && !isNewKey {
		t.awaitBackfill(tn)
		return
	}
	a.Backfill = true
	a.BackfillWithin = sum.Within
	t.createAssignment(tn, a, used)
	if used > 0 {
		t.put(resumedUsageKey(a.Account, a.Num), &resumedUsage{Start: sum.Start, Used: used})
	}
}

// takeBackfills keeps the sums that an ApplyDefaults carries, with the lines that its proposer has not seen.
func (t *txn) takeBackfills(tn *tenant, h *History) *Error {
	if h.Through < tn.mark.Evicted {
		return staleHistory(tn)
	}
	sums := slices.Clone(h.Used)
	byEntity := map[string][]*BackfillSum{}
	for i := range sums {
		byEntity[sums[i].Entity] = append(byEntity[sums[i].Entity], &sums[i])
	}
	var line lineReader
	_ = t.scan(ledgerKey(tn.ID, h.Through+1), ledgerKey(tn.ID, allLines), false, func(_, value []byte) (bool, error) { // an error fails the whole Apply call
		if err := line.read(value); err != nil {
			return false, err
		}
		for _, id := range line.chain {
			for _, sum := range byEntity[id] {
				sum.addLine(line.at, line.chain, line.usage)
			}
		}
		return true, nil
	})
	t.backfills = map[BackfillSum]int64{}
	for _, sum := range sums {
		amount := sum.Amount
		sum.Amount = 0
		t.backfills[sum] = amount
	}
	return nil
}

// addLine adds a line of the sum's entity, if it is of the period and of the customer.
func (s *BackfillSum) addLine(at int64, chain []string, usage []Quantity) {
	isOfCustomer := s.Within == "" || slices.Contains(chain, s.Within)
	if isOfCustomer && s.Start <= at && at < s.End {
		s.add(usage)
	}
}

func (s *BackfillSum) add(usage []Quantity) {
	s.Amount = saturate.Add(s.Amount, AmountInPeriod(usage, s.Capability, s.Start, s.End))
}

// historyToFollow returns the sums that an ApplyDefaults needs, or nil.
func (m *Machine) historyToFollow(ctx context.Context, c *ApplyDefaults) (*History, error) {
	out, placedAt := &History{}, map[string]int64{}
	m.View(func(v *View) {
		tn := v.s.liveAccount(c.Account)
		for i := 0; tn != nil && i < min(len(c.Spenders), MaxSpenders); i++ {
			for _, sum := range v.s.backfillsDue(tn, c.Spenders[i]) {
				out.Used = append(out.Used, sum)
				placedAt[sum.Entity] = tn.withinSince(sum.Entity, sum.Within)
			}
		}
	})
	if len(out.Used) == 0 {
		return nil, nil
	}
	ledger := cmp.Or(m.origin, m) // a sandbox has none
	return out, ledger.ReadLedger(ctx, c.Account, func(l *Ledger) (err error) {
		out.Through, err = l.h.last()
		for period, sums := range sumsByPeriod(out.Used) {
			err = cmp.Or(err, l.sumPeriod(period, sums, placedAt))
		}
		return err
	})
}

// withinSince returns a time from which all of an entity's lines have a customer in their chains. The customer may be "".
func (tn *tenant) withinSince(entity, customer string) int64 {
	since := int64(math.MinInt64)
	for m := tn.entities[entity]; customer != "" && m.ID != customer; m = tn.entities[m.Parent] {
		since = max(since, m.UpdatedAt+backfillSlack) // a move sets it, and so does the entity's creation
	}
	return since
}

// sumPeriod adds up one period for some entities. An hour's stored sums count if the whole hour is in the period, and from
// the entity's placedAt on. Before and after those hours it reads the entity's lines, if the sums show that there are any.
func (l *Ledger) sumPeriod(period stretch, sums map[string][]*BackfillSum, placedAt map[string]int64) error {
	firstHour, _ := BucketHour.Period(l.zone, period.start)
	lastHour, _ := BucketHour.Period(l.zone, period.end)
	edges := map[LedgerFilter]bool{}
	hours := SumRange{
		Bucket: BucketHour, From: firstHour, To: period.end, PerBucket: true,
		Dimension: SumByEntity, Values: slices.Sorted(maps.Keys(sums)),
	}
	err := l.AddSums(hours, func(k SumKey) (SumTarget, error) {
		_, wholeFrom := BucketHour.Period(l.zone, max(period.start, placedAt[k.Value])-1)
		edge := LedgerFilter{Entity: k.Value, From: period.start, To: period.end, SkipWrittenOff: true}
		switch {
		case k.Start < wholeFrom:
			edge.To = min(wholeFrom, period.end)
		case k.Start >= lastHour:
			edge.From = lastHour
		default:
			return backfillSums(sums[k.Value]), nil
		}
		edges[edge] = true
		return nil, nil
	})
	for edge := range edges {
		if err != nil {
			break
		}
		err = l.h.each(&edge, 0, allLines, func(line *Line) error {
			for _, sum := range sums[edge.Entity] {
				sum.addLine(line.Event.At, line.Event.Chain, line.Event.Usage)
			}
			return nil
		})
	}
	return err
}

// backfillSums are the sums of one entity and period.
type backfillSums []*BackfillSum

// Merge implements SumTarget.
func (all backfillSums) Merge(stored *Sum) {
	usage := make([]Quantity, stored.Capabilities())
	for i := range usage {
		amount := stored.Amount(i)
		usage[i] = amount.Quantity
		if amount.TooLarge {
			usage[i].Amount = MaxAmount
		}
	}
	for _, sum := range all {
		sum.add(usage)
	}
}

// Backfill has commit propose the budgets of some entities that wait for their period's usage. It ends at the first error.
func (m *Machine) Backfill(account string, entities []string, commit func(Body) error) error {
	for some := range slices.Chunk(entities, MaxSpenders) {
		var waiting []Spender
		m.View(func(v *View) {
			tn := v.s.liveAccount(account)
			for _, id := range some {
				if sp := (Spender{Entity: id}); tn != nil && len(v.s.backfillsDue(tn, sp)) > 0 {
					waiting = append(waiting, sp)
				}
			}
		})
		if len(waiting) == 0 {
			continue
		}
		if err := commit(ApplyDefaults{Account: account, Spenders: waiting}); err != nil {
			return err
		}
	}
	return nil
}

// Subtree returns the ids of an entity and of all below it.
func (m *Machine) Subtree(account, top string) (ids []string) {
	m.View(func(v *View) {
		if v.Entity(account, top) == nil {
			return
		}
		v.s.accounts[account].walk(top, func(e *Entity, _ int) bool {
			ids = append(ids, e.ID)
			return true
		})
	})
	return ids
}
