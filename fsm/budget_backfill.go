package fsm

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// backfillSlack is how much earlier than its own time a line can have been settled, by the log's
// clock. An event's time may be up to MaxFuture ahead of the clock of the node that accepted it,
// and that clock may be off by as much again.
const backfillSlack = 2 * int64(MaxFuture/time.Millisecond)

// backfillTarget is a new assignment that counts what its present period has used already.
type backfillTarget struct {
	change     int // index in the changes
	capability string
	start, end int64
}

// backfill returns, by index of change, what the present periods of the new assignments that ask
// for it have used already: the usage of every ledger line of the period whose chain has the
// entity. It reads the ledger once, from the end back to the earliest line that can lie in one of
// the periods, or to the last line that the proposer has summed.
func (p *assignmentPut) backfill() (map[int]int64, *Error) {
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
		return nil, conflict("the present period begins at %s, and lines of events until %s were dropped by retention; make the assignment without backfill",
			timestamp(oldest), timestamp(p.tn.mark.DroppedLast))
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
		return lines <= MaxBackfillLines, nil
	})
	if err == nil && lines > MaxBackfillLines {
		e := conflict("the present period has more than %d ledger lines, more than one write may read; make the assignment without backfill", MaxBackfillLines)
		e.Numbers = map[string]int64{"limit": MaxBackfillLines}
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

// BackfillSum is what an entity has used of a capability in [Start, End), in the lines up to History.Through.
type BackfillSum struct {
	Entity     string `msgpack:"e"`
	Capability string `msgpack:"c"`
	Start      int64  `msgpack:"s"`
	End        int64  `msgpack:"n"`
	Amount     int64  `msgpack:"a"`
	Within     string `msgpack:"w,omitempty"` // only lines that also have this entity count; see budget_default_backfill.go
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
func (h *History) usedBy(targets map[string][]backfillTarget) (used map[int]int64, fits bool) {
	if h == nil {
		return nil, false
	}
	used = map[int]int64{}
	for entity, list := range targets {
		for _, target := range list {
			i := slices.IndexFunc(h.Used, func(s BackfillSum) bool {
				return s == BackfillSum{Entity: entity, Capability: target.capability, Start: target.start, End: target.end, Amount: s.Amount}
			})
			if i < 0 {
				return nil, false
			}
			used[target.change] = h.Used[i].Amount
		}
	}
	return used, true
}

// historyToBackfill returns the sums with their amounts. It does so even if no line is sealed: every
// new budget may have a backfill, and an entry that read the month's lines would hold up all others.
func (m *Machine) historyToBackfill(ctx context.Context, account string, sums []BackfillSum) (out *History, err error) {
	out = &History{}
	ledger := cmp.Or(m.origin, m) // a sandbox has none
	return out, ledger.readHistory(ctx, account, func(h *history) error {
		return (&lineRecorder{history: h, into: out}).sumBackfills(sums)
	})
}

// CanBackfill reports whether a new budget accepts a backfill of its period at a time.
func (v *View) CanBackfill(a *Assignment, now int64) bool {
	tn := v.s.accounts[a.Account]
	countsPart := len(a.Scope) > 0 || len(a.Models) > 0 || a.Subject != ""
	if tn == nil || countsPart || ValidateCadence("cadence", a.Cadence) != nil {
		return false
	}
	start, _ := v.Period(a.Cadence, now)
	return !tn.closed(start)
}

// backfillsOf returns the sums that a command needs now, without amounts.
func (m *Machine) backfillsOf(c *PutAssignments) (sums []BackfillSum) {
	m.View(func(v *View) {
		p := assignmentPut{t: &txn{s: v.s}, tn: v.s.accounts[c.Account]}
		for _, item := range c.Items {
			a := &item.Assignment
			if !item.Backfill || p.tn == nil || p.tn.entities[a.Entity] == nil {
				continue
			}
			var wrong faults
			p.normalize(a)
			if wrong.cadence("cadence", a.Cadence); wrong.err() == nil && p.existing(a) == nil {
				start, end := v.s.period(a.Cadence, v.s.now)
				sums = append(sums, BackfillSum{Entity: a.Entity, Capability: a.Capability, Start: start, End: end})
			}
		}
	})
	return sums
}

// sumBackfills adds up all lines for the sums, with one pass for each period.
func (r *lineRecorder) sumBackfills(sums []BackfillSum) (err error) {
	if r.into.Through, err = r.last(); err != nil {
		return err
	}
	r.into.Used = sums
	for period, entities := range sumsByPeriod(sums) {
		f := LedgerFilter{From: period.start, To: period.end}
		if len(entities) == 1 {
			f.Entity = slices.Collect(maps.Keys(entities))[0]
		}
		err := r.eachTotal(&f, r.into.Through, func(l *Line, _ int64) error {
			for _, id := range l.Event.Chain {
				for _, s := range entities[id] {
					s.Amount = saturate.Add(s.Amount, AmountInPeriod(l.Event.Usage, s.Capability, s.Start, s.End))
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// sumsByPeriod groups sums by their periods, and then by their entities.
func sumsByPeriod(sums []BackfillSum) map[stretch]map[string][]*BackfillSum {
	periods := map[stretch]map[string][]*BackfillSum{}
	for i := range sums {
		s := &sums[i]
		period := stretch{start: s.Start, end: s.End}
		if periods[period] == nil {
			periods[period] = map[string][]*BackfillSum{}
		}
		periods[period][s.Entity] = append(periods[period][s.Entity], s)
	}
	return periods
}
