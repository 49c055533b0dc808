package schema

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/period"
)

// Line is an event as the ledger keeps it. Each event is one line, and each correction of it
// another. Lines are only appended.
type Line struct {
	// Seq numbers the account's lines: 1, 2, 3 and so on, without gaps.
	Seq uint64 `msgpack:"seq"`
	// Kind is KindUsage, or the kind of a correction.
	Kind string `msgpack:"kind"`
	// Index is the index of the log entry that wrote the line.
	Index uint64 `msgpack:"index"`
	// Settled is the log's time at that entry.
	Settled int64 `msgpack:"settled"`
	// Overage is true if one of the event's budgets was over its limit afterwards.
	Overage bool `msgpack:"overage,omitempty"`
	// Late is true if the period of one of the event's budgets had already ended.
	Late bool `msgpack:"late,omitempty"`
	// Event is the event. In a correction, its Usage and Charges are differences.
	Event Event `msgpack:"event"`

	// Corrects is the Seq of the line that this line corrects. It and the next two fields are set only in a correction.
	Corrects uint64 `msgpack:"corrects,omitempty"`
	// Correction is the correction's ID.
	Correction string `msgpack:"correction,omitempty"`
	// Reason is the note of the correction's author.
	Reason string `msgpack:"reason,omitempty"`

	// Hash chains the line to the one before it; see ledger_hash.go.
	Hash [32]byte `msgpack:"hash"`
}

// CorrectionRow is what is stored under a correction's id.
type CorrectionRow struct {
	Hash [32]byte `msgpack:"h"` // of the correction; tells a repeat from another correction
	Seq  uint64   `msgpack:"s"` // of its line; 0: it changed nothing
}

// KindUsage is the kind of a line that records an event. The kinds that correct one are in
// ledger_correction.go.
const KindUsage = "usage"

// The kinds of ledger lines that correct an event.
const (
	KindVoid    = "void"    // the event counts for nothing
	KindAdjust  = "adjust"  // the event counts with other amounts
	KindReprice = "reprice" // the event's usd was computed again
)

// Basis says how the amounts of an event are known.
type Basis uint8

// String returns the basis' name: "told", "counted" or "held".
func (b Basis) String() string {
	if b < bases {
		return basisNames[b]
	}
	return ""
}

// The bases. Their numbers stand in ledger lines and are never reused.
const (
	// Told means that the provider or the sender reported the amounts. It is the basis of an event that names none.
	Told Basis = iota
	// Counted means that the amounts were estimated from as much of the response as arrived.
	Counted
	// Held means that the usage is unknown, so the reserved amounts were charged.
	Held

	bases
)

var basisNames = [bases]string{"told", "counted", "held"}

// BasisOf returns the basis of a name.
func BasisOf(name string) (b Basis, ok bool) {
	for b := range bases {
		if basisNames[b] == name {
			return b, true
		}
	}
	return 0, false
}

// WouldHaveCharged reports whether an assignment of the event's chain existed when the event was
// accepted.
func (a *Assignment) WouldHaveCharged(e *Event) bool {
	// A default gives a budget at the first call, which may be a moment after the event was received.
	return (a.CreatedAt <= e.ReceivedAt || a.Subject != "") && !slices.ContainsFunc(a.Scope, func(s string) bool { return !slices.Contains(e.Chain, s) })
}

// Backfilled is record.hasCounted for an assignment of the line's chain that was made before cluster version 13.
func (a *Assignment) Backfilled(zones period.Rules, l *Line) bool {
	start, end := zones.Period(a.Cadence, a.CreatedAt)
	isOfCustomer := a.BackfillWithin == "" || slices.Contains(l.Event.Chain, a.BackfillWithin)
	return a.Backfill && a.Count == BackfillNone && isOfCustomer && a.CreatedAt >= l.Settled && l.Event.At >= start &&
		l.Event.At < end
}

// Replaces reports whether an event may take the place of one that the ledger has under its id.
func (e *Event) Replaces(held *Event) bool {
	switch {
	case held.Basis != Held || held.Reservation == "":
		return false
	case e.Reservation == held.Reservation:
		return e.Basis != Held // the node knows best what was reserved
	}
	return slices.Equal(e.callers(), held.callers())
}

// callers returns the key and the entities that an event names. A gateway may name a key as an entity.
func (e *Event) callers() []string {
	names := slices.Clone(e.Entities)
	if e.Key != "" {
		names = append(names, e.Key)
	}
	slices.Sort(names)
	return slices.Compact(names)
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

// AddEvent adds the usage of a line.
func (r *Rollup) AddEvent(e *Event, events int64) {
	r.Events += events
	for _, q := range e.Usage {
		r.Add(q.Capability, q.Amount, events)
	}
}
