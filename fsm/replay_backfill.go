package fsm

import (
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// Before cluster version 13, only an entity's own budget for all its calls had a backfill; see replay.BudgetsStartAtZero.

// maxBackfillLines bounds the lines that such an entry reads.
const maxBackfillLines = 1_000_000

// scanBackfills returns, by index of change, what the present periods of the new assignments that ask
// for it have used already: the usage of every ledger line of the period whose chain has the
// entity. It reads the ledger once, from the end back to the earliest line that can lie in one of
// the periods, or to the last line that the proposer has summed.
func (p *assignmentPut) scanBackfills() (map[int]int64, *schema.Error) {
	targets := map[string][]schema.BackfillTarget{} // by entity
	oldest := schema.Forever
	for i, ch := range p.changes {
		if ch.old != nil || !ch.next.Backfill {
			continue
		}
		start, end := p.t.s.period(ch.next.Cadence, p.t.s.now)
		oldest = min(oldest, start)
		targets[ch.next.Entity] = append(targets[ch.next.Entity], schema.BackfillTarget{
			Change: i, Capability: ch.next.Capability, Start: start, End: end,
		})
	}
	if len(targets) == 0 {
		return nil, nil
	}
	if p.tn.closed(oldest) {
		return nil, schema.Conflict("Earlier usage cannot be counted, because the period began on %[3]s and retention has deleted the calls up to %[4]s. Start the budget at zero.", schema.Timestamp(oldest), schema.Timestamp(p.tn.mark.DroppedLast), message.Time(oldest), message.Time(p.tn.mark.DroppedLast))
	}
	used, summed, stale := p.summedUse(targets)
	if stale != nil {
		return nil, stale
	}
	lines := 0
	var line schema.LineReader
	err := p.t.Scan(schema.LedgerKey(p.tn.ID, summed+1), schema.LedgerKey(p.tn.ID, ledger.AllLines), true,
		func(_, value []byte) (bool, error) {
			if err := line.Read(value); err != nil {
				return false, err
			}
			if line.Settled < saturate.Sub(oldest, ledger.BackfillSlack) {
				return false, nil
			}
			lines++
			for _, id := range line.Chain {
				for _, target := range targets[id] {
					line.Add(target, used)
				}
			}
			return lines <= maxBackfillLines, nil
		})
	if err == nil && lines > maxBackfillLines {
		e := schema.Conflict("Earlier usage cannot be counted, because this period has more than %d calls. Start the budget at zero.", maxBackfillLines)
		e.Numbers = map[string]int64{"limit": maxBackfillLines}
		return nil, e
	}
	return used, nil
}

// summedUse returns the sums that the command carries, by index of change, and the last line in them. Without sums that
// fit, the entry reads all lines itself, unless some have left the store.
func (p *assignmentPut) summedUse(
	targets map[string][]schema.BackfillTarget,
) (used map[int]int64, through uint64, stale *schema.Error) {
	storeHasAll := p.tn.mark.Evicted <= p.tn.mark.Dropped
	if storeHasAll && p.t.old(replay.BackfillsReadTheLedger) {
		return map[int]int64{}, 0, nil
	}
	c, _ := p.t.cmd.Body.(PutAssignments)
	used, fits := c.History.UsedBy(targets)
	switch {
	case fits && c.History.Through >= p.tn.mark.Evicted:
		return used, c.History.Through, nil
	case storeHasAll:
		return map[int]int64{}, 0, nil
	}
	return nil, 0, staleHistory(p.tn)
}

// createIfSummed makes a default's budget with its period's usage, or leaves that to an entry that has the sum.
func (t *txn) createIfSummed(tn *accountState, a *schema.Assignment) {
	wanted := t.s.backfillFor(tn, a.Spender(), a)
	sum, isSummed := t.backfills[wanted.Key()]
	if !isSummed && !t.isNewKey(tn, a.Entity) {
		t.awaitBackfill(tn, a.Entity)
		return
	}
	a.Backfill = true
	a.BackfillWithin = wanted.Within
	t.createAssignment(tn, a, sum.Amount)
	if sum.Amount > 0 {
		t.put(schema.ResumedUsageKey(a.Account, a.Num), &schema.ResumedUsage{Start: sum.Start, Used: sum.Amount})
	}
}
