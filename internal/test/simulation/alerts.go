package simulation

import (
	"slices"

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

// areRefusalsAndLimit reports whether alerts may repeat: a refusal far from a limit, one near it and reaching it each have one.
func areRefusalsAndLimit(t told, used []int64) bool {
	refusals := len(slices.DeleteFunc(slices.Clone(used), func(n int64) bool { return n >= t.limit }))
	return t.event == schema.EventExhausted && refusals <= 2 && len(used)-refusals <= 1
}

// readAlerts checks one replica's alerts: none came twice, whoever led and whatever was retried, and each
// limit that is used up now was told.
func (w *World) readAlerts(p *process) {
	o := w.oracle
	o.mu.Lock()
	defer o.mu.Unlock()
	seen := map[told]bool{}
	used := map[told][]int64{} // at each alert
	for after := uint64(0); ; {
		alerts, next, err := p.machine.ListAlerts(account, fsm.AlertFilter{Event: "budget.*"}, after, ledger.MaxPage)
		if err != nil {
			o.failLocked("%s cannot read its alerts: %v", p.h.name, err)
			return
		}
		for _, a := range alerts {
			for _, percent := range append([]int{a.Budget.Threshold}, a.Budget.Also...) {
				t := told{a.Budget.Assignment, a.Budget.Start, a.Event, a.Budget.Limit, percent}
				used[t] = append(used[t], a.Budget.Used)
				if seen[t] && !areRefusalsAndLimit(t, used[t]) {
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
			if b.Used > 0 && b.Used >= b.Limit && a.Leased() && !seen[told{a.ID, b.Key.Start, schema.EventExhausted, b.Limit, 0}] {
				o.failLocked("NOT TOLD: %s has no alert that %s has used %d of %d", p.h.name, entity, b.Used, b.Limit)
			}
		})
	})
}
