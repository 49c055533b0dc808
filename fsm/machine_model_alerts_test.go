package fsm

import (
	"cmp"
	"slices"

	gocmp "github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// This file is the specification of the alerts about budgets, and holds a Machine to it.

// modelThresholds are the thresholds of every assignment of the property tests.
var modelThresholds = []int{20, 50, 80, 100, 250}

func warned(a *schema.Assignment) { a.Thresholds = modelThresholds }

// modelAlert is what people hear at most once.
type modelAlert struct {
	budget    lease.BudgetKey
	event     string
	limit     int64
	threshold int // of EventThreshold
}

// tell returns what people hear after a command, and remembers it.
func (m *model) tell() (all []modelAlert) {
	for k, b := range m.budgets {
		if b.open {
			continue // its limit is still to be decided
		}
		a := m.assignments[k.Assignment]
		for _, percent := range modelThresholds {
			reached := func(used int64) bool { return used > 0 && used*100 >= b.limit*int64(percent) }
			if reached(b.used) && !reached(b.highest) {
				all = append(all, modelAlert{k, schema.EventThreshold, b.limit, percent})
			}
		}
		full, event := b.used >= b.limit, schema.EventExhausted
		if !b.hard {
			full, event = b.used > b.limit, schema.EventSoftExceeded
		}
		if b.told == nil {
			b.told = map[int64]bool{}
		}
		if full && b.used > 0 && !b.told[b.limit] {
			b.told[b.limit] = true
			all = append(all, modelAlert{k, event, b.limit, 0})
		}
		_, end := period.Newest().Period(a.cadence, k.Start)
		length, passed := end-k.Start, m.now-k.Start
		counts := end != schema.Forever && m.now < end && 10*passed >= length
		if !b.paced && counts && b.used > b.highest && b.used < b.limit && b.limit*passed < b.used*length {
			b.paced = true
			all = append(all, modelAlert{k, schema.EventPace, b.limit, 0})
		}
		b.highest = max(b.highest, b.used)
	}
	sortAlerts(all)
	return all
}

func sortAlerts(all []modelAlert) {
	slices.SortFunc(all, func(a, b modelAlert) int {
		return cmp.Or(a.budget.Compare(b.budget), cmp.Compare(a.event, b.event), cmp.Compare(a.threshold, b.threshold))
	})
}

// checkAlerts holds the alerts of the last command to the model, and all of them to the promise that
// nobody hears anything twice.
func (d *driver) checkAlerts() {
	nums := map[string]uint64{}
	for num := range d.model.assignments {
		nums[d.assignment(num).ID] = num
	}
	var got []modelAlert
	for _, a := range d.newAlerts() {
		of := modelAlert{lease.BudgetKey{Assignment: nums[a.Budget.Assignment], Start: a.Budget.Start}, a.Event, a.Budget.Limit, a.Budget.Threshold}
		got = append(got, of)
		for _, also := range a.Budget.Also {
			of.threshold = also
			got = append(got, of)
		}
	}
	sortAlerts(got)
	if diff := gocmp.Diff(d.model.tell(), got, gocmp.AllowUnexported(modelAlert{})); diff != "" {
		d.t.Fatalf("alerts (-model +machine):\n%s", diff)
	}
	for _, a := range got {
		if d.announced[a] {
			d.t.Fatalf("told twice: %+v", a)
		}
		d.announced[a] = true
	}
}

// newAlerts returns the alerts since the last call.
func (d *driver) newAlerts() (all []schema.Alert) {
	last := d.alerts
	for after := uint64(0); ; {
		page, next, err := d.m.ListAlerts("acme", AlertFilter{}, after, ledger.MaxPage)
		if err != nil {
			d.t.Fatal(err)
		}
		for _, a := range page {
			if a.Seq <= last {
				return all
			}
			d.alerts = max(d.alerts, a.Seq)
			all = append(all, a)
		}
		if after = next; next == 0 {
			return all
		}
	}
}
