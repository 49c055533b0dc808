package schema

import (
	"cmp"
	"slices"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/internal/saturate"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// Event records what one call used, from the time that a node accepts the report until the ledger stores it. An event
// is charged only once for each Account and ID.
type Event struct {
	// Account and ID identify the event.
	Account string `msgpack:"ac"`
	ID      string `msgpack:"id"`
	// Hash is the hash of the event's canonical body. The hash tells a retry from another event with the same ID.
	Hash [32]byte `msgpack:"h"`
	// Entities lists the entities that the sender named.
	Entities []string `msgpack:"en,omitempty"`
	// Chain lists every entity that the event charges: each named entity, followed by its ancestors.
	Chain []string `msgpack:"ch,omitempty"`
	// Key is the API key that made the call, if any.
	Key string `msgpack:"ky,omitempty"`
	// Member is the member who made the call, if any.
	Member string `msgpack:"me,omitempty"`
	// Subjects holds the call's tags, such as its end user. The field is empty in older records.
	Subjects Subjects `msgpack:"su,omitempty"`
	// Model is the model that was called.
	Model string `msgpack:"mo,omitempty"`
	// Tier is the provider's service tier, such as batch.
	Tier price.Tier `msgpack:"ti,omitempty"`
	// Basis says whether Usage was reported, was estimated, or is the reserved amount because the usage is unknown.
	Basis Basis `msgpack:"ba,omitempty"`
	// Pricing records how the cost was computed. It is nil if the sender gave the cost, or named no model.
	Pricing *Pricing `msgpack:"pr,omitempty"`
	// Billing holds what else affects the cost, such as the region or the usage of further models. Billing is nil if
	// there are no such details, and no doubt about the cost.
	Billing *Billing `msgpack:"bi,omitempty"`
	// Usage lists what was used, including derived amounts such as the cost, ascending by capability.
	Usage []Quantity `msgpack:"us"`
	// At is the time of the call, in Unix milliseconds.
	At int64 `msgpack:"at"`
	// ReceivedAt is when a node accepted the event, in Unix milliseconds.
	ReceivedAt int64 `msgpack:"rt"`
	// TimeFlag corrects the guess that the sender gave no time if At equals ReceivedAt, and gave one otherwise. It is
	// true if that guess is wrong for this event; see Untimed.
	TimeFlag bool `msgpack:"tf,omitempty"`
	// Node is the node that accepted the event.
	Node lease.NodeNum `msgpack:"no"`
	// Reservation is the ID of the reservation that the event settles, if any.
	Reservation string `msgpack:"rs,omitempty"`
	// Unattributed is true if none of the event's entities exists.
	Unattributed bool `msgpack:"un,omitempty"`
	// Metadata holds the sender's labels. Events may share the map, so replace the map instead of changing it.
	Metadata map[string]string `msgpack:"md,omitempty"`
	// Charges lists what the event adds to each budget.
	Charges []lease.Charge `msgpack:"ln,omitempty"`
}

// Untimed reports whether the sender gave the event no time, so that a retry may arrive with another At. It is true if
// At equals ReceivedAt and TimeFlag is false, or if they differ and TimeFlag is true.
func (event *Event) Untimed() bool { return (event.At == event.ReceivedAt) != event.TimeFlag }

// SetTime sets the event's time, and records in TimeFlag whether the sender left the time out (untimed).
func (event *Event) SetTime(at int64, untimed bool) {
	event.At = at
	event.TimeFlag = (at == event.ReceivedAt) != untimed
}

// Replaces reports whether e may replace held, an event that the ledger already has under the same ID. held must have
// been charged its reserved amounts because its usage was unknown. If e names held's reservation, e must give reported
// or estimated usage. Otherwise e must name the same key and entities as held.
func (e *Event) Replaces(held *Event) bool {
	switch {
	case held.Basis != Held || held.Reservation == "":
		return false
	case e.Reservation == held.Reservation:
		// If the new event's usage is unknown too (Held), it adds nothing, so it does not replace the stored event.
		return e.Basis != Held
	}
	return slices.Equal(e.callers(), held.callers())
}

// callers returns the event's key and entities as one sorted set, because a gateway may name a key as an entity.
func (e *Event) callers() []string {
	names := slices.Clone(e.Entities)
	if e.Key != "" {
		names = append(names, e.Key)
	}
	sorting.Strings(names)
	return slices.Compact(names)
}

// Quantity is an amount of one capability (a metric, such as usd), in the capability's smallest unit.
type Quantity struct {
	Capability string `msgpack:"c"`
	Amount     int64  `msgpack:"a"`
}

func findQuantity(usage []Quantity, capability string) (int, bool) {
	return slices.BinarySearchFunc(usage, capability, func(q Quantity, c string) int { return cmp.Compare(q.Capability, c) })
}

// HasCapability reports whether a usage, which must be sorted by capability, lists the given capability.
func HasCapability(usage []Quantity, capability string) bool {
	_, found := findQuantity(usage, capability)
	return found
}

// AmountOf returns the amount of a capability in a sorted usage, or 0 if the usage does not list the capability.
func AmountOf(usage []Quantity, capability string) int64 {
	if i, found := findQuantity(usage, capability); found {
		return usage[i].Amount
	}
	return 0
}

// AddUsage returns a copy of a sorted usage, with amount added to one capability. The sum saturates on overflow.
func AddUsage(usage []Quantity, capability string, amount int64) []Quantity {
	i, found := findQuantity(usage, capability)
	if !found {
		return slices.Concat(usage[:i], []Quantity{{capability, amount}}, usage[i:])
	}
	usage = slices.Clone(usage)
	usage[i].Amount = saturate.Add(usage[i].Amount, amount)
	return usage
}

// without returns a copy of a usage from which one capability is removed.
func without(usage []Quantity, capability string) []Quantity {
	return slices.DeleteFunc(slices.Clone(usage), func(q Quantity) bool { return q.Capability == capability })
}

// Basis says whether the amounts of an event were reported (Told), estimated (Counted) or only reserved (Held).
type Basis uint8

// The values of Basis. Ledger lines store these numbers, so a number is never reused.
const (
	// Told means that the provider or the sender reported the amounts. Told is the default.
	Told Basis = iota
	// Counted means that the amounts were estimated from as much of the response as arrived.
	Counted
	// Held means that the usage is unknown, so the reserved amounts were charged.
	Held

	bases
)

var basisNames = [bases]string{"told", "counted", "held"}

// String returns the name of the basis: "told", "counted" or "held". An unknown basis has the empty name.
func (b Basis) String() string {
	if b < bases {
		return basisNames[b]
	}
	return ""
}

// BasisOf parses "told", "counted" or "held". It returns false for any other name.
func BasisOf(name string) (b Basis, ok bool) {
	for b := range bases {
		if basisNames[b] == name {
			return b, true
		}
	}
	return 0, false
}

// EventOutcome says what the state machine did with one of the events that a node sent in a Reconcile command.
type EventOutcome uint8

// The outcomes of an event.
const (
	// Settled means that the event was charged now.
	Settled EventOutcome = iota + 1
	// Duplicate means that the same event had been charged before.
	Duplicate
	// IDConflict means that an event with different content already has the same ID.
	IDConflict
	// Dropped means that the event was discarded, because its account is gone or its ID is invalid.
	Dropped
	// TooOld means that the event was refused because it might be a duplicate: the IDs of events that old were deleted
	// by retention, or lost with their ledger lines.
	TooOld
)
