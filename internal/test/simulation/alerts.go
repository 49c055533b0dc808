package simulation

import (
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// thresholds are those of every budget of the simulation.
var thresholds = []int{25, 50, 90}

// told is what nobody hears twice.
type told struct {
	assignment string
	start      int64
	event      string
	limit      int64
	threshold  int
}

// readAlerts checks one replica's alerts: none came twice, whoever led and whatever was retried, and each
// limit that is used up now was told.
func (w *World) readAlerts(p *process) {
	o := w.oracle
	o.mu.Lock()
	defer o.mu.Unlock()
	seen := map[told]bool{}
	repeats := map[told]int64{} // of EventExhausted, which a limit that has risen allows once more
	for after := uint64(0); ; {
		alerts, next, err := p.machine.ListAlerts(account, fsm.AlertFilter{Event: "budget.*"}, after, ledger.MaxPage)
		if err != nil {
			o.failLocked("%s cannot read its alerts: %v", p.h.name, err)
			return
		}
		for _, a := range alerts {
			for _, percent := range append([]int{a.Budget.Threshold}, a.Budget.Also...) {
				t := told{a.Budget.Assignment, a.Budget.Start, a.Event, a.Budget.Limit, percent}
				isExhausted := a.Event == schema.EventExhausted
				if isExhausted {
					t.limit = 0
				}
				if isExhausted && seen[t] {
					repeats[t]++
				}
				followsRise := isExhausted && repeats[t] <= o.stats.Limits+o.stats.Raises
				if seen[t] && !followsRise {
					o.failLocked("TOLD TWICE: %s has %+v twice", p.h.name, t)
				}
				seen[t] = true
			}
		}
		if after = next; next == 0 {
			break
		}
	}
	p.machine.View(func(v *fsm.View) {
		rows(v, func(entity string, b lease.Budget) {
			a := v.AssignmentByNum(b.Key.Assignment)
			if b.Used > 0 && b.Used >= b.Limit && a.Leased() && !seen[told{a.ID, b.Key.Start, schema.EventExhausted, 0, 0}] {
				o.failLocked("NOT TOLD: %s has no alert that %s has used %d of %d", p.h.name, entity, b.Used, b.Limit)
			}
		})
	})
}
