package fsm

import "slices"

// owed returns how much of a correction's difference q goes to a budget. line is the correction's.
//
// A budget for some models gets the differences of its models' parts. The node that accepted the event
// knew further names from the price book, so where the names alone cannot tell, what was charged decides.
func (x *correction) owed(v Version, r *record, key BudgetKey, line *Event, q Quantity) int64 {
	models, e := r.terms.Models, x.event
	charged, was := e.amounts[key]
	switch {
	case v >= Version5 && was && x.c.Kind == KindVoid && e.times == 0: // the line of two reservations may have charged less than its amounts
		return -charged
	case len(models) == 0:
		return q.Amount
	case x.c.Kind == KindVoid:
		return -charged
	case !was:
		return line.Share(q.Capability, models.listsAt(v))
	case charged == e.usage[q.Capability]:
		return q.Amount
	}
	bare := slices.Clone(models)
	for i := range bare {
		bare[i] = withoutProvider(bare[i])
	}
	return max(-charged, line.Share(q.Capability, bare.listsAt(v)))
}
