package price

import (
	"math/big"
	"slices"
)

// Lost returns the keys of the prices that one entry of a model has and the next lacks. Either may be nil.
func Lost(from, to *Entry) (keys []string) {
	if from == nil {
		return nil
	}
	if to == nil {
		to = new(Entry)
	}
	for _, p := range from.Prices {
		if !hasField(to.Prices, p.Field) {
			keys = append(keys, p.Field.String())
		}
	}
	if from.OffPeak != nil && to.OffPeak == nil {
		keys = append(keys, fieldOffPeak)
	}
	return keys
}

// ChangesMuch reports whether a price of an entry at least doubles or halves in the next.
func ChangesMuch(from, to *Entry) bool {
	for _, was := range from.Prices {
		i := slices.IndexFunc(to.Prices, func(p Price) bool { return p.Field == was.Field })
		if i < 0 || to.Prices[i].Value == was.Value {
			continue
		}
		a, b := was.Value.rat(), to.Prices[i].Value.rat()
		if new(big.Rat).Add(a, a).Cmp(b) <= 0 || new(big.Rat).Add(b, b).Cmp(a) <= 0 {
			return true
		}
	}
	return false
}

func (d Decimal) rat() *big.Rat {
	r, _ := new(big.Rat).SetString(d.String()) // it is a plain decimal
	return r
}

// Adds reports whether an entry says anything about money that the one in force does not. That may be nil.
func (e *Entry) Adds(to *Entry) bool {
	if to == nil || !e.Priced() {
		return e.Priced()
	}
	if slices.Contains(e.Gaps, fieldSchedule) && !slices.Contains(to.Gaps, fieldSchedule) {
		return true
	}
	for _, change := range e.Schedule {
		if !slices.ContainsFunc(to.Schedule, change.equal) {
			return true
		}
	}
	isNew := func(p Price) bool { return !slices.Contains(to.Prices, p) }
	return slices.ContainsFunc(e.Prices, isNew) || e.AliasOf != to.AliasOf || e.OffPeak != nil && !e.OffPeak.equal(to.OffPeak)
}

// Inherit gives an entry the prices, and the seller, of another that it lacks. It takes no prices by the hour, which
// would replace its own for most of the week.
func (e *Entry) Inherit(from *Entry) {
	for _, p := range from.Prices {
		if !hasField(e.Prices, p.Field) {
			e.Prices = append(e.Prices, p)
		}
	}
	slices.SortFunc(e.Prices, byField)
	e.Provider, e.SearchUnit, e.Gaps = from.Provider, from.SearchUnit, from.Gaps
}

// Exactly returns the entry of a name in the highest layer that has one, or nil.
func (b *Book) Exactly(name string) *Entry {
	if m := b.exactly(name); m != nil {
		return b.dated(m, 0).entry
	}
	return nil
}
