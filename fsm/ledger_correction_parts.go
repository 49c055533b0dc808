package fsm

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// The line that corrects a call with parts has the same parts in the same order, each with its
// differences. So sums by model stay right, and no part ever counts for less than nothing.

// RepricedPart is the new cost of one part of a call.
type RepricedPart struct {
	USD     int64           `msgpack:"u"`
	Pricing *schema.Pricing `msgpack:"p,omitempty"` // nil: the part keeps its cost
}

// countParts adds the parts of a line to what the event's parts count as.
func (e *correctedEvent) countParts(l *schema.Line) {
	if l.Kind == schema.KindUsage {
		e.parts = slices.Clone(l.Event.Parts())
		return
	}
	for i, p := range l.Event.Parts() {
		for _, q := range p.Usage {
			if i < len(e.parts) {
				e.parts[i].Usage = schema.AddUsage(e.parts[i].Usage, q.Capability, q.Amount)
			}
		}
	}
}

// unparted returns how much of a capability counts for the call and for none of its parts.
func (e *correctedEvent) unparted(capability string) int64 {
	rest := e.usage[capability]
	for i := range e.parts {
		rest -= schema.AmountOf(e.parts[i].Usage, capability)
	}
	return rest
}

// divide decides which parts the differences of a correction belong to.
func (x *correction) divide() *schema.Error {
	e, repriced := x.event, x.c.Parts
	x.parts = slices.Clone(e.parts)
	for i := range x.parts {
		x.parts[i].Usage, x.parts[i].Pricing = nil, nil
	}
	if len(repriced) == 0 {
		for _, q := range x.delta {
			x.divideAmount(q)
		}
		return nil
	}
	if x.c.Kind != schema.KindReprice || len(repriced) != len(e.parts) || len(x.c.Usage) != 1 ||
		x.c.Usage[0].Capability != schema.CapUSD {
		return schema.Invalid("parts", "Bursar could not apply the correction to the %d parts of this call. This is an internal error.", len(e.parts))
	}
	sum := e.unparted(schema.CapUSD)
	for i, p := range repriced {
		if p.USD < 0 || p.USD > schema.MaxAmount {
			return schema.Invalid("parts", "The new cost for part of this call is negative or too large: %[1]d billionths of a dollar. Check the model's prices.", p.USD, schema.MaxAmount)
		}
		sum, x.parts[i].Pricing = saturate.Add(sum, p.USD), p.Pricing
		if d := p.USD - schema.AmountOf(e.parts[i].Usage, schema.CapUSD); d != 0 {
			x.parts[i].Usage, x.moved = []schema.Quantity{{Capability: schema.CapUSD, Amount: d}}, true
		}
	}
	if sum != x.c.Usage[0].Amount {
		return schema.Conflict("The call %q was corrected while it was being repriced. Reprice it again.", x.c.Event)
	}
	return nil
}

// divideAmount gives an increase to the call itself if that has any of the capability, else to the first
// part that has any, else to the first part. It takes a decrease from them in the same order.
func (x *correction) divideAmount(q schema.Quantity) {
	e := x.event
	if len(e.parts) == 0 {
		return
	}
	own := e.unparted(q.Capability)
	if q.Amount > 0 {
		i := slices.IndexFunc(e.parts,
			func(p schema.CallPart) bool { return schema.AmountOf(p.Usage, q.Capability) > 0 })
		if own <= 0 && (i >= 0 || q.Capability != schema.CapRequests) {
			x.parts[max(i, 0)].Usage = append(x.parts[max(i, 0)].Usage, q)
		}
		return
	}
	left := -q.Amount - own
	for i := range e.parts {
		if n := min(left, schema.AmountOf(e.parts[i].Usage, q.Capability)); n > 0 {
			x.parts[i].Usage = append(x.parts[i].Usage, schema.Quantity{Capability: q.Capability, Amount: -n})
			left -= n
		}
	}
}

// billing returns the Billing of a correction's line.
func (x *correction) billing() *schema.Billing {
	was := x.event.line.Event.Billing
	if was == nil {
		return nil
	}
	b := *was
	b.Parts, b.Reported = x.parts, nil
	return b.OrNil()
}

// owed returns how much of a correction's difference q goes to a budget. line is the correction's.
//
// A budget for some models gets the differences of its models' parts. The node that accepted the event
// knew further names from the price book, so where the names alone cannot tell, what was charged decides.
func (x *correction) owed(
	v schema.Version, r *assignmentRecord, key lease.BudgetKey, line *schema.Event, q schema.Quantity,
) int64 {
	models, e := r.terms.Models, x.event
	charged, was := e.amounts[key]
	switch {
	case !v.Old(replay.VoidsRefundAmounts) && was && x.c.Kind == schema.KindVoid && e.times == 0: // the line of two reservations may have charged less than its amounts
		return -charged
	case len(models) == 0:
		return q.Amount
	case x.c.Kind == schema.KindVoid:
		return -charged
	case !was:
		return line.Share(q.Capability, models.ListsAt(v))
	case charged == e.usage[q.Capability]:
		return q.Amount
	}
	bare := slices.Clone(models)
	for i := range bare {
		bare[i] = schema.WithoutProvider(bare[i])
	}
	return max(-charged, line.Share(q.Capability, bare.ListsAt(v)))
}
