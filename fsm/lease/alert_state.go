package lease

import "slices"

// AlertState is what a budget remembers of its alerts, so that no alert is sent twice. An AlertState is never changed
// in place.
type AlertState struct {
	// Peak is the highest Used so far, if a correction has lowered Used since. Peak is 0 while Used is itself the
	// highest.
	Peak int64
	// Limits lists the limits at which the budget was reported as over its soft limit. Under replay.ExhaustionRepeats it
	// also lists those of a hard budget, and fsm.NoteRefusal explains the negative values.
	Limits []int64
	// Pace is true once an alert has reported the pace of spending.
	Pace bool
	// Exhaustion is set from the alert that a hard budget stops calls, until that can be news again.
	Exhaustion *Exhaustion
	// Shortfall is the latest refusal that left something of the budget. It decides no alert.
	Shortfall *Shortfall
}

// Exhaustion is how a budget that was reported as exhausted stood after the latest entry that changed it.
type Exhaustion struct {
	// Level is the budget's limit. For a balance, Level is what is left.
	Level int64
	// Period is the number of the billing period of a balance with a plan. Other budgets have 0.
	Period uint64
}

// IsEmpty reports whether there is nothing to remember.
func (alerts *AlertState) IsEmpty() bool {
	return alerts.Peak == 0 && !alerts.Pace && len(alerts.Limits) == 0 && alerts.Exhaustion == nil && alerts.Shortfall == nil
}

// AlertsSoFar returns a copy of the budget's AlertState.
func (budget *Budget) AlertsSoFar() AlertState {
	if budget.Alerts == nil {
		return AlertState{}
	}
	return *budget.Alerts
}

// SetAlerts replaces the budget's AlertState.
func (budget *Budget) SetAlerts(alerts AlertState) {
	budget.Alerts = nil
	if !alerts.IsEmpty() {
		budget.Alerts = new(alerts)
	}
}

// maxReportedLimits bounds AlertState.Limits. The oldest is forgotten first.
const maxReportedLimits = 64

// AddLimit records that a limit was reported. It makes a new list, because copies of the AlertState share the old list.
func (alerts *AlertState) AddLimit(limit int64) {
	alerts.Limits = append(slices.Clone(alerts.Limits[max(0, len(alerts.Limits)+1-maxReportedLimits):]), limit)
}

// Peak returns the highest Used for which alerts have been considered. An open budget sends no alerts, so its Used does
// not count yet. Peak reads only stored fields, because a replica that has restarted must send the same alerts as the
// others.
func (budget *Budget) Peak() int64 {
	highest := int64(0)
	if budget.Alerts != nil {
		highest = budget.Alerts.Peak
	}
	if !budget.Open {
		highest = max(highest, budget.Used)
	}
	return highest
}

// Reopen marks the carry-over as not yet fixed. It saves the peak first, so that earlier alerts are not sent again.
func (budget *Budget) Reopen() {
	if peak := budget.Peak(); peak > 0 {
		alerts := AlertState{}
		if budget.Alerts != nil {
			alerts = *budget.Alerts
		}
		alerts.Peak = peak
		budget.Alerts = &alerts
	}
	budget.Open = true
}

// ForgetReportedLimits lets the limit be reported again after a change between hard and soft. An alert that calls are
// refused must be followed by an alert that they are allowed, and the other way round.
func (budget *Budget) ForgetReportedLimits() {
	if budget.Alerts != nil {
		budget.Alerts = &AlertState{Peak: budget.Alerts.Peak, Pace: budget.Alerts.Pace}
	}
}
