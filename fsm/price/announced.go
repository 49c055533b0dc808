package price

import (
	"cmp"
	"maps"
	"slices"
	"sync"
)

// The hazard: public lists lag behind a vendor's announcement. A refresh that still has the introductory price would
// bring it back, and an older catalog would keep it for the calls of its time.
//
// So a list price that is still the one before an announced change takes that change. A list that has another price, or
// that announces something later, knows better. An operator's price takes nothing.

// WithChangesOf returns the entry with those changes of another list's entry for the model that it has not caught up with.
//
// If the other has $1, and $2 from January, then $1 becomes $2 in January. $1.50 stays, and so does $1 with $2 from March.
func (e *Entry) WithChangesOf(other *Entry) *Entry {
	if other == nil {
		return e
	}
	for _, change := range other.Schedule {
		if change.At <= e.lastChange() || len(e.Prices) == 0 || len(e.Schedule) == maxChanges {
			continue
		}
		ours := e.At(change.At).Prices
		theirs := other.At(change.At - 1).Prices
		if !agreeOnTokens(ours, theirs, change.Prices) {
			continue
		}
		differs := func(f Field) bool { return priceIn(ours, f) != priceIn(theirs, f) }
		change.Prices = slices.DeleteFunc(slices.Clone(change.Prices), func(p Price) bool { return differs(p.Field) })
		change.Removed = slices.DeleteFunc(slices.Clone(change.Removed), differs)
		if change.isEmpty() {
			continue
		}
		e = new(*e)
		e.Schedule = append(slices.Clip(e.Schedule), change)
		e.Gaps = slices.DeleteFunc(slices.Clone(e.Gaps), func(key string) bool { return key == fieldSchedule })
	}
	return e
}

// agreeOnTokens reports whether one of some lists has each of the plain prices of input and output, as far as the first has them.
func agreeOnTokens(prices []Price, lists ...[]Price) bool {
	for _, p := range prices {
		isListed := slices.ContainsFunc(lists, func(list []Price) bool { return slices.Contains(list, p) })
		if p.Field.isPlain() && hasField(lists[0], p.Field) && !isListed {
			return false
		}
	}
	return true
}

// startAlike reports whether two entries have the same price, before any change, in each field that both have.
func startAlike(a, b *Entry) bool {
	return !slices.ContainsFunc(a.Prices, func(p Price) bool { return hasField(b.Prices, p.Field) && !slices.Contains(b.Prices, p) })
}

// beforeChangesOf returns an entry that has caught up with another's past changes as it was before them. With those changes it
// costs the same, and still says which price is the old one.
func (e *Entry) beforeChangesOf(other *Entry, now int64) *Entry {
	if len(e.Schedule) > 0 {
		return e
	}
	was := *e
	for _, change := range slices.Backward(other.Schedule) {
		if change.At > now {
			continue
		}
		var undo Change
		for _, p := range other.At(change.At - 1).Prices {
			if slices.Contains(change.Prices, priceIn(was.Prices, p.Field)) {
				undo.Prices = append(undo.Prices, p)
			}
		}
		was.Prices = undo.applyTo(was.Prices)
	}
	if !slices.Equal(was.WithChangesOf(other).At(now).Prices, e.Prices) {
		return e
	}
	return &was
}

// priceIn returns the price of a field, or the zero Price.
func priceIn(prices []Price, f Field) Price {
	if i := slices.IndexFunc(prices, func(p Price) bool { return p.Field == f }); i >= 0 {
		return prices[i]
	}
	return Price{}
}

// KeepChanges gives the entries of a newer list the changes that an older one has announced. Both are ascending by name.
func KeepChanges(older, newer []Entry, now int64) {
	for i := range older {
		if at, found := slices.BinarySearchFunc(newer, older[i], byName); found {
			newer[at] = *newer[at].beforeChangesOf(&older[i], now).WithChangesOf(&older[i])
		}
	}
}

// Announces reports whether a newer list has a schedule that an older one lacks. Both are ascending by name.
func Announces(older, newer []Entry) bool {
	return slices.ContainsFunc(newer, func(e Entry) bool {
		at, found := slices.BinarySearchFunc(older, e, byName)
		isKnown := found && slices.EqualFunc(older[at].Schedule, e.Schedule, Change.equal)
		return len(e.Schedule) > 0 && !isKnown
	})
}

// Announced returns the book with the changes that newer lists announce. They also count for the time before those lists
// came, so that the calls of that time can be repriced. An operator's import follows only their own announcements.
func (b *Book) Announced(newer *Book) *Book {
	if b == nil || newer == nil {
		return b
	}
	announced := map[*Model]*Model{}
	maps.Copy(announced, b.announced)
	for source := range newer.scheduled {
		for _, l := range b.layers {
			m := l.names[source.Name]
			isOtherEntry := m != nil && m != source && m.Name == source.Name
			if !isOtherEntry || m.layer == Override {
				continue
			}
			if source.isListPrice() && !m.isListPrice() {
				continue
			}
			entry := *cmp.Or(announced[m], m).entry
			if m.layer <= source.layer && startAlike(&entry, source.entry) { // the newer list may have moved a date
				entry.Schedule = nil
			}
			announced[m] = new(entry.WithChangesOf(source.entry).compile(m.layer))
		}
	}
	with := *b
	with.announced = announced
	return &with
}

// dated returns a model with the prices of a time; 0 stands for the book's. It allocates nothing.
func (b *Book) dated(m *Model, at int64) *Model {
	if m == nil {
		return nil
	}
	m = cmp.Or(b.announced[m], m)
	at = cmp.Or(at, b.at)
	for m.next != nil && m.entry.Schedule[0].At <= at {
		m = m.next
	}
	return m
}

// scheduled yields each model that has announced changes, as it is before them.
func (b *Book) scheduled(yield func(*Model) bool) {
	if b == nil {
		return
	}
	for _, l := range b.layers {
		for _, m := range l.scheduled {
			if !yield(m) {
				return
			}
		}
	}
	for _, m := range b.announced {
		if !yield(m) {
			return
		}
	}
}

// Changes yields the time and the model of each announced change, in no order.
func (b *Book) Changes(yield func(at int64, model string) bool) {
	for m := range b.scheduled {
		for _, c := range m.entry.Schedule {
			if !yield(c.At, m.Name) {
				return
			}
		}
	}
}

// datedBooks keeps the latest result of Book.At, because callers cache what they compute from a book by its address.
type datedBooks struct {
	mu     sync.Mutex
	source *Book
	dated  *Book
}

// At returns the book as it is at a time, for lists and for calls that have no time of their own.
func (b *Book) At(at int64) *Book {
	var since int64
	for changed := range b.Changes {
		if changed <= at {
			since = max(since, changed)
		}
	}
	if b == nil || since == b.at {
		return b
	}
	kept := b.kept
	kept.mu.Lock()
	defer kept.mu.Unlock()
	if kept.source != b || kept.dated.at != since {
		kept.source = b
		kept.dated = new(*b)
		kept.dated.at = since
	}
	return kept.dated
}
