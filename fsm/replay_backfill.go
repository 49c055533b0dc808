package fsm

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// Before cluster version 13, only an entity's own budget for all its calls had a backfill; see replay.BudgetsStartAtZero.

// maxBackfillLines bounds the lines that such an entry reads.
const maxBackfillLines = 1_000_000

// backfillTarget is a new assignment that counts what its present period has used already.
type backfillTarget struct {
	change     int // index in the changes
	capability string
	start, end int64
}

// scanBackfills returns, by index of change, what the present periods of the new assignments that ask
// for it have used already: the usage of every ledger line of the period whose chain has the
// entity. It reads the ledger once, from the end back to the earliest line that can lie in one of
// the periods, or to the last line that the proposer has summed.
func (p *assignmentPut) scanBackfills() (map[int]int64, *Error) {
	targets := map[string][]backfillTarget{} // by entity
	oldest := Forever
	for i, ch := range p.changes {
		if ch.old != nil || !ch.next.Backfill {
			continue
		}
		start, end := p.t.s.period(ch.next.Cadence, p.t.s.now)
		oldest = min(oldest, start)
		targets[ch.next.Entity] = append(targets[ch.next.Entity], backfillTarget{i, ch.next.Capability, start, end})
	}
	if len(targets) == 0 {
		return nil, nil
	}
	if p.tn.closed(oldest) {
		return nil, conflict("Earlier usage cannot be counted, because the period began on %[3]s and retention has deleted the calls up to %[4]s. Start the budget at zero.", timestamp(oldest), timestamp(p.tn.mark.DroppedLast), message.Time(oldest), message.Time(p.tn.mark.DroppedLast))
	}
	used, summed, stale := p.summedUse(targets)
	if stale != nil {
		return nil, stale
	}
	lines := 0
	var line lineReader
	err := p.t.scan(ledgerKey(p.tn.ID, summed+1), ledgerKey(p.tn.ID, allLines), true, func(_, value []byte) (bool, error) {
		if err := line.read(value); err != nil {
			return false, err
		}
		if line.settled < saturate.Sub(oldest, backfillSlack) {
			return false, nil
		}
		lines++
		for _, id := range line.chain {
			for _, target := range targets[id] {
				line.add(target, used)
			}
		}
		return lines <= maxBackfillLines, nil
	})
	if err == nil && lines > maxBackfillLines {
		e := conflict("Earlier usage cannot be counted, because this period has more than %d calls. Start the budget at zero.", maxBackfillLines)
		e.Numbers = map[string]int64{"limit": maxBackfillLines}
		return nil, e
	}
	return used, nil
}

func (l *lineReader) add(target backfillTarget, used map[int]int64) {
	if l.at < target.start || l.at >= target.end {
		return
	}
	used[target.change] = saturate.Add(used[target.change], AmountInPeriod(l.usage, target.capability, target.start, target.end))
}

// summedUse returns the sums that the command carries, by index of change, and the last line in them. Without sums that
// fit, the entry reads all lines itself, unless some have left the store.
func (p *assignmentPut) summedUse(targets map[string][]backfillTarget) (used map[int]int64, through uint64, stale *Error) {
	storeHasAll := p.tn.mark.Evicted <= p.tn.mark.Dropped
	if storeHasAll && p.t.old(replay.BackfillsReadTheLedger) {
		return map[int]int64{}, 0, nil
	}
	c, _ := p.t.cmd.Body.(PutAssignments)
	used, fits := c.History.usedBy(targets)
	switch {
	case fits && c.History.Through >= p.tn.mark.Evicted:
		return used, c.History.Through, nil
	case storeHasAll:
		return map[int]int64{}, 0, nil
	}
	return nil, 0, staleHistory(p.tn)
}

// usedBy returns the sum of each target, by index of change. fits is false if one is missing, as after the end of a period.
func (h *SealedLines) usedBy(targets map[string][]backfillTarget) (used map[int]int64, fits bool) {
	if h == nil {
		return nil, false
	}
	used = map[int]int64{}
	for entity, list := range targets {
		for _, target := range list {
			i := slices.IndexFunc(h.Used, func(s BackfillSum) bool {
				return s.key() == sumKey{Entity: entity, capability: target.capability, start: target.start, end: target.end}
			})
			if i < 0 {
				return nil, false
			}
			used[target.change] = h.Used[i].Amount
		}
	}
	return used, true
}

// addToEachInChain is spenderSums.add for sums of entities. An entity that a chain has twice counts twice.
func (all spenderSums) addToEachInChain(e *Event) {
	for _, id := range e.Chain {
		for _, sum := range all[Spender{Entity: id}] {
			sum.Amount = saturate.Add(sum.Amount, sum.amountOf(e))
		}
	}
}

// createIfSummed makes a default's budget with its period's usage, or leaves that to an entry that has the sum.
func (t *txn) createIfSummed(tn *accountState, a *Assignment) {
	wanted := t.s.backfillFor(tn, a.Spender(), a)
	sum, isSummed := t.backfills[wanted.key()]
	if !isSummed && !t.isNewKey(tn, a.Entity) {
		t.awaitBackfill(tn, a.Entity)
		return
	}
	a.Backfill = true
	a.BackfillWithin = wanted.Within
	t.createAssignment(tn, a, sum.Amount)
	if sum.Amount > 0 {
		t.put(resumedUsageKey(a.Account, a.Num), &resumedUsage{Start: sum.Start, Used: sum.Amount})
	}
}

// isBackfilledByDefault reports whether createIfSummed has made an assignment. It then has a resumedUsage.
func (a *Assignment) isBackfilledByDefault() bool {
	return a.Backfill && a.ID == followerID(a.CreatedAt, a.Num)
}
