package price

import (
	"slices"
	"strings"
)

// The hazard: the imports have both the operator's contract prices and the list prices that the daily refresh
// brings. A refresh that cannot tell them apart overwrites a contract, and one that believes every number in a
// public file makes a model free.

// Origin says who has imported an entry.
type Origin uint8

// The origins. They are stored.
const (
	UnknownOrigin Origin = iota // imported before cluster version 8; it counts as the operator's
	FromOperator
	FromRefresh // a list price, which the next refresh may replace
)

// CountOrigin returns the number of entries that have an origin.
func CountOrigin(entries []Entry, origin Origin) (n int) {
	for i := range entries {
		if entries[i].Origin == origin {
			n++
		}
	}
	return n
}

// NewImports compiles the imported entries. The refreshed ones get a layer of their own below the operator's, so that
// a contract's pattern or undated name counts as it does against the catalog. Its error is of type Faults.
func NewImports(entries []Entry) (*Book, error) {
	if CountOrigin(entries, FromRefresh) == 0 {
		return NewBook(entries)
	}
	var own, refreshed []Entry
	for _, e := range entries {
		if e.Origin == FromRefresh {
			refreshed = append(refreshed, e)
		} else {
			own = append(own, e)
		}
	}
	upper, err := NewBook(own)
	if err != nil {
		return nil, err
	}
	lower, err := NewBook(refreshed)
	return Stack(upper, lower), err
}

// isListPrice reports whether a model is from the catalog or from a refresh.
func (m *Model) isListPrice() bool { return m.layer == Builtin || m.entry.Origin == FromRefresh }

// listPrice returns the list price that has exactly this name, or nil.
func (b *Book) listPrice(name string) *Entry {
	for _, l := range b.stack() {
		if m := l.names[name]; m != nil && m.Name == name && m.isListPrice() {
			return m.entry
		}
	}
	return nil
}

// Refresh returns the entries of a newer price map that are to be merged into a book's imports, and the names of those
// that are held back because a price would fall to zero.
func Refresh(b *Book, newer []Entry) (changed []Entry, heldBack []string) {
	var accepted []Entry
	touched, paid := map[string]bool{}, b.paidFamilies()
	for _, e := range newer {
		old := b.listPrice(e.Name)
		keepsChanges := old != nil && old.Origin == FromRefresh // the catalog's are not copied, so that a newer catalog can move them
		if keepsChanges {
			e = *e.beforeChangesOf(old, b.at)
		}
		switch {
		case !e.Adds(old) && old == nil:
			continue
		case old == nil && e.isPlaceholder() && paid[e.family()]: // so far, a relative or the undated name prices it
			heldBack = append(heldBack, e.Name)
			continue
		case !e.Adds(old): // an entry that only repeats some prices would hide the others
			retiresOn := e.RetiresOn
			e = *old
			if retiresOn != old.RetiresOn {
				e.RetiresOn = retiresOn
				touched[WithoutSize(e.Name)] = true
			}
		case old != nil && everFallsToZero(old, &e, b.at):
			heldBack = append(heldBack, e.Name)
			e = *old
		default:
			if keepsChanges {
				e = *e.WithChangesOf(old)
			}
			touched[WithoutSize(e.Name)] = true
		}
		e.Origin = FromRefresh
		accepted = append(accepted, e)
	}
	// A call finds all sizes of an image model in one layer, so they move together.
	changed = slices.DeleteFunc(accepted, func(e Entry) bool { return !touched[WithoutSize(e.Name)] })
	isSettled := func(name string) bool { // the operator has given it a price
		m := b.exactly(name)
		return m != nil && !m.isListPrice()
	}
	return changed, slices.DeleteFunc(heldBack, isSettled)
}

// family returns an entry's seller with the first word of its model.
func (e *Entry) family() string {
	model := e.Name[strings.LastIndexByte(e.Name, '/')+1:]
	word, _, _ := strings.Cut(model, "-")
	return e.Provider + " " + strings.TrimRight(word, "0123456789.")
}

func (e *Entry) costsSomething() bool {
	return slices.ContainsFunc(e.Prices, func(p Price) bool { return p.Value.Coef != 0 })
}

// isPlaceholder reports whether all of an entry's prices are zero, although its name does not say that it is free.
func (e *Entry) isPlaceholder() bool {
	return len(e.Prices) > 0 && !e.At(e.lastChange()).costsSomething() && !strings.HasSuffix(e.Name, "free")
}

func (b *Book) paidFamilies() map[string]bool {
	paid := map[string]bool{}
	for m := range b.Models {
		if m.entry.costsSomething() {
			paid[m.entry.family()] = true
		}
	}
	return paid
}

// everFallsToZero is fallsToZero at a time, and after each of the next entry's changes.
func everFallsToZero(from, to *Entry, now int64) bool {
	to = to.WithChangesOf(from)
	fallsAt := func(at int64) bool { return fallsToZero(from.At(at), to.At(at)) }
	return fallsAt(now) || slices.ContainsFunc(to.Schedule, func(c Change) bool { return fallsAt(c.At) })
}

// fallsToZero reports whether usage that costs something by one entry is free by the next.
func fallsToZero(from, to *Entry) bool {
	if len(to.Prices) == 0 { // it has become an alias
		return false
	}
	for _, was := range from.Prices {
		if was.Value.Coef == 0 {
			continue
		}
		i := slices.IndexFunc(to.Prices, func(p Price) bool { return p.Field == was.Field })
		if i >= 0 && to.Prices[i].Value.Coef == 0 {
			return true
		}
		if i < 0 && was.Field.isPlain() {
			return true
		}
	}
	return false
}

// isPlain reports whether a field is the standard price of input or output. Other prices of tokens fall back on these two,
// which fall back on nothing.
func (f Field) isPlain() bool {
	return f == newField(baseInput, 0, Standard) || f == newField(baseOutput, 0, Standard)
}

// withoutOverwrites returns added without the refreshed entries that would take a name from the operator's in old.
func withoutOverwrites(old, added []Entry) []Entry {
	own := map[string]bool{}
	for _, e := range old {
		if e.Origin == FromRefresh {
			continue
		}
		own[e.Name] = true
		for _, alias := range e.Aliases {
			own[alias] = true
		}
	}
	isOwn := func(name string) bool { return own[name] }
	return slices.DeleteFunc(slices.Clone(added), func(e Entry) bool {
		overwrites := isOwn(e.Name) || slices.ContainsFunc(e.Aliases, isOwn)
		return e.Origin == FromRefresh && overwrites
	})
}

// HandOver returns imported entries with those of unknown origin, or with all, as list prices. An entry that names no
// seller, or is a pattern, is the operator's own work and stays so.
func HandOver(entries []Entry, all bool) []Entry {
	entries = slices.Clone(entries)
	for i := range entries {
		e := &entries[i]
		switch {
		case e.Origin == FromRefresh:
		case e.Provider == "" || e.Glob():
			e.Origin = FromOperator
		case all || e.Origin == UnknownOrigin:
			e.Origin = FromRefresh
		}
	}
	return entries
}
