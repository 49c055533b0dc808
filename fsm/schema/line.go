package schema

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/period"
)

// Line is one record of an account's ledger: an event, a correction of an event, or a booking, which is a cost from a
// provider's bill or a manual entry. Lines are only appended.
type Line struct {
	// Seq numbers the account's lines: 1, 2, 3 and so on, without gaps.
	Seq uint64 `msgpack:"seq"`
	// Kind is KindUsage, the kind of a correction such as KindVoid, or the kind of a booking such as KindBill.
	Kind string `msgpack:"kind"`
	// Index is the index of the Raft entry that wrote the line.
	Index uint64 `msgpack:"index"`
	// Settled is the Raft log's time when the line was written, in Unix milliseconds.
	Settled int64 `msgpack:"settled"`
	// Overage is true if one of the event's budgets was over its limit after the event was charged.
	Overage bool `msgpack:"overage,omitempty"`
	// Late is true if the period of one of the event's budgets had ended before the event was charged.
	Late bool `msgpack:"late,omitempty"`
	// Event is the recorded event. In a correction, the event's Usage and Charges are the changes in amount.
	Event Event `msgpack:"event"`

	// Corrects is the Seq of the line that this line corrects. Only a correction sets Corrects, Correction and Reason.
	Corrects uint64 `msgpack:"corrects,omitempty"`
	// Correction is the ID of the correction that wrote the line.
	Correction string `msgpack:"correction,omitempty"`
	// Reason is the explanation that the correction's author gave.
	Reason string `msgpack:"reason,omitempty"`

	// Hash covers the line's content and the previous line's hash; see line_hash.go.
	Hash [32]byte `msgpack:"hash"`
}

// KindUsage is the kind of a ledger line that records an event, as opposed to a correction or a booking.
const KindUsage = "usage"

// The kinds of ledger lines that correct an event; see fsm/ledger_correction.go.
const (
	// KindVoid cancels the event's amounts.
	KindVoid = "void"
	// KindAdjust changes the event's amounts.
	KindAdjust = "adjust"
	// KindReprice changes the event's cost to a newly computed cost.
	KindReprice = "reprice"
)

// EventDelta returns the line's effect on the number of events: 1 for an event, -1 for a void, and otherwise 0.
func (l *Line) EventDelta() int64 {
	switch l.Kind {
	case KindUsage:
		return 1
	case KindVoid:
		return -1
	}
	return 0
}

// CorrectionRow is the record that the store keeps under a correction's ID, so that the correction applies only once.
type CorrectionRow struct {
	// Hash is the hash of the correction, which tells a retry from a different correction with the same ID.
	Hash [32]byte `msgpack:"h"`
	// Seq is the number of the correction's ledger line, or 0 if the correction changed nothing.
	Seq uint64 `msgpack:"s"`
}

// WouldHaveCharged reports whether an event counts against the assignment (a limit set on an entity): the assignment
// existed when the event was accepted, or is a subject's, and the event charges every entity in its Scope. The caller
// must check that the event also charges the assignment's own entity.
func (a *Assignment) WouldHaveCharged(e *Event) bool {
	// The budget of a subject, such as an end user, is created by the subject's first call. So it applies even if it
	// was created just after the event was received.
	return (a.CreatedAt <= e.ReceivedAt || a.Subject != "") && !slices.ContainsFunc(a.Scope, func(s string) bool { return !slices.Contains(e.Chain, s) })
}

// Backfilled reports whether a ledger line's usage was in the opening total of an assignment that counted earlier usage
// when it was created. It covers only assignments from before cluster version 13; for newer ones, see hasCounted in
// fsm. The caller must check that the line charges the assignment's entity.
func (a *Assignment) Backfilled(zones period.Rules, l *Line) bool {
	start, end := zones.Period(a.Cadence, a.CreatedAt)
	isOfCustomer := a.BackfillWithin == "" || slices.Contains(l.Event.Chain, a.BackfillWithin)
	return a.Backfill && a.Count == BackfillNone && isOfCustomer && a.CreatedAt >= l.Settled && l.Event.At >= start &&
		l.Event.At < end
}
