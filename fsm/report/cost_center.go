package report

import (
	"iter"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// nearestFirst yields the chain of an event with the account last, so that the account's cost center
// or markup applies only if no entity that the event names has one.
func nearestFirst(e *schema.Event) iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, id := range e.Chain {
			if id != e.Account && !yield(id) {
				return
			}
		}
		yield(e.Account)
	}
}

// costCenters assigns events to the metadata value of their nearest entity that has one. Each entity
// is looked up once, so a change during a long read cannot split its lines.
type costCenters struct {
	values map[string]string // by entity; "": it has none
	lookUp func(entity string) string
}

// presentCenters reads a key from the entities as they are.
func presentCenters(m *fsm.Machine, account, key string) *costCenters {
	return &costCenters{values: map[string]string{}, lookUp: func(id string) (value string) {
		m.View(func(v *fsm.View) {
			if e := v.Entity(account, id); e != nil {
				value = e.Metadata[key]
			}
		})
		return value
	}}
}

// frozenCenters repeats the assignment of a statement.
func frozenCenters(list []schema.CostCenter) *costCenters {
	c := &costCenters{values: make(map[string]string, len(list))}
	for _, x := range list {
		c.values[x.Entity] = x.Value
	}
	return c
}

func (c *costCenters) of(e *schema.Event) string {
	for id := range nearestFirst(e) {
		value, known := c.values[id]
		if !known && c.lookUp != nil {
			value = c.lookUp(id)
			c.values[id] = value
		}
		if value != "" {
			return value
		}
	}
	return ""
}

// used lists the entities that have decided an event's cost center.
func (c *costCenters) used() (list []schema.CostCenter) {
	for _, id := range sorting.Keys(c.values) {
		if value := c.values[id]; value != "" {
			list = append(list, schema.CostCenter{Entity: id, Value: value})
		}
	}
	return list
}
