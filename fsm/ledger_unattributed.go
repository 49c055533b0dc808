package fsm

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/message"
)

// UnattributedPage is the sum of some of an account's unattributed events, with their corrections.
// No entity that such an event names existed when it was accepted, so it is charged to the
// account's root.
type UnattributedPage struct {
	Entities []UnattributedSum // by the entity that the events named, most events first
	Total    UnattributedSum   // each event once; its Entity is empty
	Next     uint64            // line after which the next page begins; 0: this is the last page
}

// UnattributedSum is a part of an UnattributedPage.
type UnattributedSum struct {
	Entity string // as the events named it; empty: they named none
	Events int64
	Usage  []Quantity // ascending by capability
}

// The bounds of one page.
const (
	maxUnattributedLines    = 10 * MaxPage
	maxUnattributedEntities = 1000
)

// Unattributed adds up an account's unattributed events of [from, to), oldest first, after a line.
// from and to are Unix milliseconds; 0 means no bound. An event that named several entities counts
// under each of them. Errors: *Error with CodeConflict for a sum beyond int64.
func (m *Machine) Unattributed(ctx context.Context, account string, from, to int64, after uint64) (page *UnattributedPage, err error) {
	err = m.readHistory(ctx, account, func(l *Reader) error {
		page, err = l.Unattributed(from, to, after)
		return err
	})
	return page, err
}

// Unattributed adds up one page of the unattributed events of [from, to), oldest first, after a line.
func (l *Reader) Unattributed(from, to int64, after uint64) (*UnattributedPage, error) {
	total, entities := &rollup{}, map[string]*rollup{}
	f := LedgerFilter{Unattributed: true, From: from, To: to, OldestFirst: true}
	for read := 0; read < maxUnattributedLines && len(entities) < maxUnattributedEntities; {
		lines, next, err := l.page(&f, after, MaxPage)
		if err = cmp.Or(l.ctx.Err(), err); err != nil {
			return nil, err
		}
		for i := range lines {
			e, events := &lines[i].Event, lines[i].Counts()
			total.addEvent(e, events)
			named := slices.Clone(e.Entities)
			if len(named) == 0 {
				named = append(named, "")
			}
			slices.Sort(named)
			for _, id := range slices.Compact(named) {
				if entities[id] == nil {
					entities[id] = &rollup{}
				}
				entities[id].addEvent(e, events)
			}
		}
		read += len(lines)
		if after = next; next == 0 {
			break
		}
	}
	page := &UnattributedPage{Next: after}
	var err error
	if page.Total, err = unattributedSum("", total); err != nil {
		return nil, err
	}
	for id := range maps.Keys(entities) {
		s, err := unattributedSum(id, entities[id])
		if err != nil {
			return nil, err
		}
		page.Entities = append(page.Entities, s)
	}
	slices.SortFunc(page.Entities, byMostEvents)
	return page, nil
}

// Counts returns how many events a line adds: 1 for an event, -1 for a void, otherwise 0.
func (l *Line) Counts() int64 {
	switch l.Kind {
	case KindUsage:
		return 1
	case KindVoid:
		return -1
	}
	return 0
}

// addEvent adds the usage of a line.
func (r *rollup) addEvent(e *Event, events int64) {
	r.events += events
	for _, q := range e.Usage {
		r.add(q.Capability, q.Amount, events)
	}
}

func unattributedSum(id string, r *rollup) (UnattributedSum, error) {
	s := UnattributedSum{Entity: id, Events: r.events}
	for _, c := range r.sums {
		amount, fits := c.amount()
		if !fits {
			return s, conflict("The total of %s is too large to report. Choose a shorter time range.", message.Metric(c.capability))
		}
		s.Usage = append(s.Usage, Quantity{c.capability, amount})
	}
	return s, nil
}

// Bounds of UnknownNames.
const (
	unknownNamesDays    = 7
	maxUnknownNamesRows = 100_000 // of stored sums
)

// UnknownNames adds up the events by each name that they had and that is no entity now, most events first. It reads the stored
// sums of the whole days that [from, to) touches, the latest first, within its bounds. from may be 0.
func (m *Machine) UnknownNames(ctx context.Context, account string, from, to int64) (all []UnattributedSum, err error) {
	exists := func(entity string) (ok bool) {
		m.View(func(v *View) { ok = v.Entity(account, entity) != nil })
		return ok
	}
	err = m.ReadLedger(ctx, account, func(l *Reader) error {
		all, err = l.UnknownNames(from, to, exists)
		return err
	})
	return all, err
}

// UnknownNames adds up the events by each entity ID that they named and for which exists returns false, most events
// first. It reads the stored sums of the whole days that [from, to) touches, the latest first, within its bounds.
func (l *Reader) UnknownNames(from, to int64, exists func(entity string) bool) (all []UnattributedSum, err error) {
	names, rows := map[string]*Sum{}, 0
	into := func(k SumKey) (SumTarget, error) {
		rows++
		if rows > maxUnknownNamesRows || len(names) == maxUnattributedEntities {
			return nil, errEnough
		}
		isKey := strings.HasPrefix(k.Value, keyIDPrefix) // a key may be gone, but was not misspelled
		if isKey || exists(k.Value) {
			return nil, nil
		}
		if names[k.Value] == nil {
			names[k.Value] = new(Sum)
		}
		return names[k.Value], nil
	}
	for days := 0; days < unknownNamesDays && to > from && err == nil; days++ {
		day, _ := BucketDay.Period(l.zone, to-1)
		err = l.AddSums(SumRange{Bucket: BucketDay, From: day, To: to, Dimension: SumByEntity, PerBucket: true}, into)
		to = day
	}
	if err != nil && !errors.Is(err, errEnough) {
		return nil, err
	}
	for name, sum := range names {
		s, err := unattributedSum(name, &sum.r)
		if err != nil {
			return nil, err
		}
		if s.Events > 0 {
			all = append(all, s)
		}
	}
	slices.SortFunc(all, byMostEvents)
	return all, nil
}

func byMostEvents(a, b UnattributedSum) int {
	return cmp.Or(cmp.Compare(b.Events, a.Events), cmp.Compare(a.Entity, b.Entity))
}
