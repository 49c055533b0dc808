package ledger

import (
	"math"
	"slices"

	"github.com/bursar-dev/bursar/fsm/schema"
)

// The hazard: a search for one entity's sealed lines reads each row group that has one of those lines. A customer's
// users share the same row groups, so a search for each user would read the customer's ledger once for each user.

// customerPass holds the readings that still need lines of one customer, by the ID of their entity.
type customerPass map[string][]*groupReading

// run adds the unread lines to each reading, and finishes the readings.
func (p customerPass) run(reader *Reader, customer string) (err error) {
	if len(p) > maxIndexedValues {
		err = p.readTogether(reader, customer)
	} else {
		err = p.readApart()
	}
	if err != nil {
		return err
	}
	for r := range p.readings {
		r.finish()
	}
	return nil
}

func (p customerPass) readings(yield func(*groupReading) bool) {
	for _, ofEntity := range p {
		for _, r := range ofEntity {
			if !yield(r) {
				return
			}
		}
	}
}

// readApart looks up each entity's own lines, so that a few entities do not wait for all lines of a large customer.
func (p customerPass) readApart() error {
	for r := range p.readings {
		for _, of := range r.unread {
			if err := r.lookUpLines([]string{""}, of); err != nil {
				return err
			}
		}
	}
	return nil
}

// readTogether reads the customer's lines once, from the earliest unread time to the latest.
func (p customerPass) readTogether(reader *Reader, customer string) error {
	f := Filter{Entity: customer, From: math.MaxInt64, To: math.MinInt64, SkipWrittenOff: true}
	for r := range p.readings {
		for _, of := range r.unread {
			f.From = min(f.From, of.Start)
			f.To = max(f.To, of.End)
		}
	}
	return reader.Each(&f, 0, AllLines, func(l *schema.Line) error { return p.addLine(&l.Event) })
}

// addLine adds an event to the readings of each entity that the event is charged to.
func (p customerPass) addLine(e *schema.Event) error {
	hasEvent := func(of schema.Interval) bool { return of.Start <= e.At && e.At < of.End }
	for i, id := range e.Chain {
		isRepeated := slices.Index(e.Chain, id) < i
		if isRepeated {
			continue
		}
		for _, r := range p[id] {
			// At other times, the reading has the event already, from the stored sums.
			if !slices.ContainsFunc(r.unread, hasEvent) {
				continue
			}
			if err := r.addLine(*e); err != nil {
				return err
			}
		}
	}
	return nil
}
