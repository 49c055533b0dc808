package fsm

import "slices"

// Sums by model count each part of a call under its own model, and the call itself once, under the
// model of its line.

// EachShare calls f with what a line adds under each of its models, as events without parts. events is
// the line's effect on the number of events. The first share has all of that, and every capability of
// the line, so that sums over all models count the call once for each capability, too.
func (e *Event) EachShare(events int64, f func(share *Event, events int64)) {
	if len(e.Parts()) == 0 {
		f(e, events)
		return
	}
	shares := []Event{*e}
	for _, p := range e.Parts() {
		i := slices.IndexFunc(shares, func(s Event) bool { return s.Model == p.Model })
		if i == 0 || len(p.Usage) == 0 {
			continue
		}
		if i < 0 {
			i, shares = len(shares), append(shares, *e)
			shares[i].Model, shares[i].Usage = p.Model, nil
		}
		for _, q := range p.Usage {
			shares[i].Usage = plus(shares[i].Usage, q.Capability, q.Amount)
			shares[0].Usage = plus(shares[0].Usage, q.Capability, -q.Amount)
		}
	}
	for i := range shares {
		shares[i].Billing = nil
		f(&shares[i], events)
		events = 0
	}
}

// usesModel reports whether a model is the line's or that of one of its parts.
func usesModel(model, ofLine string, parts []CallPart) bool {
	for i := range parts {
		if parts[i].Model == model {
			return true
		}
	}
	return ofLine == model
}
