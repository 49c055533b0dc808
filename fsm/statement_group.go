package fsm

import (
	"iter"
	"maps"
	"slices"
	"strings"
)

const byMetadataPrefix = "metadata:"

// maxGroupKeyBytes bounds the key in a dimension by metadata.
const maxGroupKeyBytes = 128

// Metadata returns the key of a dimension such as metadata:cost_center. ok is false for every other.
func (d Dimension) Metadata() (key string, ok bool) {
	return strings.CutPrefix(string(d), byMetadataPrefix)
}

// groupFault says what is wrong with a dimension by metadata or by a subject, or returns "".
func groupFault(d Dimension) string {
	if key, ok := d.Metadata(); ok {
		if key == "" || len(key) > maxGroupKeyBytes {
			return "needs a key of 1 to 128 bytes, as metadata:cost_center"
		}
		return textFault(key)
	}
	name, ok := d.Subject()
	switch {
	case !ok:
		return "is neither metadata:KEY nor subject:NAME; write it as metadata:cost_center"
	case name == SubjectMember:
		return "is subject:member, which is not a tag; choose another subject"
	}
	if err := CheckSubjectName(name); err != nil {
		return "has a subject, which " + err.Error()
	}
	return ""
}

// nearestFirst yields the chain of an event with the account last, so that the account's cost center
// or markup applies only if no entity that the event names has one.
func nearestFirst(e *Event) iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, id := range e.Chain {
			if id != e.Account && !yield(id) {
				return
			}
		}
		yield(e.Account)
	}
}

// CostCenter is the value that an entity had for a statement's metadata key.
type CostCenter struct {
	Entity string `msgpack:"e"`
	Value  string `msgpack:"v"`
}

// costCenters assigns events to the metadata value of their nearest entity that has one. Each entity
// is looked up once, so a change during a long read cannot split its lines.
type costCenters struct {
	values map[string]string // by entity; "": it has none
	lookUp func(entity string) string
}

// presentCenters reads a key from the entities as they are.
func (m *Machine) presentCenters(account, key string) *costCenters {
	return &costCenters{values: map[string]string{}, lookUp: func(id string) (value string) {
		m.View(func(v *View) {
			if e := v.Entity(account, id); e != nil {
				value = e.Metadata[key]
			}
		})
		return value
	}}
}

// frozenCenters repeats the assignment of a statement.
func frozenCenters(list []CostCenter) *costCenters {
	c := &costCenters{values: make(map[string]string, len(list))}
	for _, x := range list {
		c.values[x.Entity] = x.Value
	}
	return c
}

func (c *costCenters) of(e *Event) string {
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
func (c *costCenters) used() (list []CostCenter) {
	for _, id := range slices.Sorted(maps.Keys(c.values)) {
		if value := c.values[id]; value != "" {
			list = append(list, CostCenter{id, value})
		}
	}
	return list
}

// groupOf returns the one group of an event, or "".
func (s *StatementSum) groupOf(e *Event) string {
	by := s.head.Layout.GroupBy
	if name, ok := by.Subject(); ok {
		return string(e.Subjects.Get(name))
	}
	if by == "" {
		return ""
	}
	return s.centers.of(e)
}
