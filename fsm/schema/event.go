package schema

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// Quantity is an amount of one capability.
type Quantity struct {
	Capability string `msgpack:"c"`
	Amount     int64  `msgpack:"a"`
}

// Event is one accepted event on its way into the ledger. It counts once, by (Account, ID).
type Event struct {
	// Account and ID identify the event.
	Account string `msgpack:"ac"`
	ID      string `msgpack:"id"`
	// Hash is the hash of the event's canonical body. It tells a duplicate from another event with the same ID.
	Hash [32]byte `msgpack:"h"`
	// Entities lists the entities that the sender named.
	Entities []string `msgpack:"en,omitempty"`
	// Chain lists every entity that the event charges: each named entity, followed by its ancestors.
	Chain []string `msgpack:"ch,omitempty"`
	// Key is the API key that made the call, if any.
	Key string `msgpack:"ky,omitempty"`
	// Member is the member who made the call, if any.
	Member string `msgpack:"me,omitempty"`
	// Subjects has the call's subjects, such as its end user. It is zero in older records.
	Subjects Subjects `msgpack:"su,omitempty"`
	// Model is the model that was called.
	Model string `msgpack:"mo,omitempty"`
	// Tier is the provider's service tier, such as batch.
	Tier price.Tier `msgpack:"ti,omitempty"`
	// Basis says whether Usage was reported, estimated or only reserved.
	Basis Basis `msgpack:"ba,omitempty"`
	// Pricing records how the cost was computed. It is nil if the sender gave the cost, or named no model.
	Pricing *Pricing `msgpack:"pr,omitempty"`
	// Billing has further details of the bill. It is nil for a call with one model, no price conditions and nothing
	// uncertain.
	Billing *Billing `msgpack:"bi,omitempty"`
	// Usage lists what was used, including derived amounts such as the cost, ascending by capability.
	Usage []Quantity `msgpack:"us"`
	// At is the time of the call, in Unix milliseconds.
	At int64 `msgpack:"at"`
	// ReceivedAt is when a node accepted the event.
	ReceivedAt int64 `msgpack:"rt"`
	// TimeFlag marks an exception to the rule of Untimed. It is zero in older records.
	TimeFlag bool `msgpack:"tf,omitempty"`
	// Node is the node that accepted the event.
	Node lease.NodeNum `msgpack:"no"`
	// Reservation is the ID of the reservation that the event settles, if any.
	Reservation string `msgpack:"rs,omitempty"`
	// Unattributed is true if none of the event's entities exists.
	Unattributed bool `msgpack:"un,omitempty"`
	// Metadata has the sender's labels. Events may share the map, so replace it instead of changing it.
	Metadata map[string]string `msgpack:"md,omitempty"`
	// Charges lists what the event adds to each budget.
	Charges []lease.Charge `msgpack:"ln,omitempty"`
}

// Untimed reports whether the sender gave the event no time, so that a retry may arrive with another At. As a rule, an
// event is untimed exactly if At equals ReceivedAt. TimeFlag reverses that rule.
func (event *Event) Untimed() bool { return (event.At == event.ReceivedAt) != event.TimeFlag }

// SetTime sets At, and sets TimeFlag so that Untimed returns untimed.
func (event *Event) SetTime(at int64, untimed bool) {
	event.At = at
	event.TimeFlag = (at == event.ReceivedAt) != untimed
}

// EventOutcome is what happened to one event of a Reconcile.
type EventOutcome uint8

// The outcomes of an event.
const (
	// Settled means that the event was charged now.
	Settled EventOutcome = iota + 1
	// Duplicate means that the same event had been charged before.
	Duplicate
	// IDConflict means that the ID had been used for another body.
	IDConflict
	// Dropped means that the event's account is gone, or that its ID is invalid.
	Dropped
	// TooOld means that retention or a write-off has removed the IDs of the event's time, so it might be a duplicate.
	TooOld
)

// SameBody reports whether two hashes belong to the same body. Each may be a usual or a split hash. For two events with
// the same ID, that tells a Duplicate from an IDConflict.
func SameBody(a, b [32]byte) bool {
	if a == b {
		return true
	}
	splitA := IsSplitBodyHash(a)
	splitB := IsSplitBodyHash(b)
	switch {
	case splitA && splitB:
		return StoredBodyHash(a) == StoredBodyHash(b)
	case splitA || splitB:
		usual := [32 - UsualFrom]byte(a[UsualFrom:])
		return usual == [32 - UsualFrom]byte(b[UsualFrom:]) && usual != [32 - UsualFrom]byte{}
	}
	return false
}

// The hazard: an event's body hash covers its member and subjects, and a line keeps that hash for good. After an
// erasure, anybody could still confirm a guess at the name with it.
//
// So in an account with pseudonyms, the node that accepts an event gives it a hash of two parts:
//
//	bytes  0 to 11   of the hash of the body without member and subjects
//	bytes 12 to 15   zero, which marks this form
//	bytes 16 to 31   of the usual hash
//
// The ledger line keeps only the first part. The last part recognizes a retry of an event that was settled before the
// account turned pseudonyms on.

const (
	namelessBytes = 12
	UsualFrom     = 16
)

// SplitBodyHash returns the hash of two parts. nameless is the hash of the body without member and subjects.
func SplitBodyHash(usual, nameless [32]byte) (hash [32]byte) {
	copy(hash[:namelessBytes], nameless[:])
	copy(hash[UsualFrom:], usual[UsualFrom:])
	return hash
}

// IsSplitBodyHash reports whether a hash is of two parts, or is what a line keeps of such a hash.
func IsSplitBodyHash(hash [32]byte) bool {
	return [UsualFrom - namelessBytes]byte(hash[namelessBytes:]) == [UsualFrom - namelessBytes]byte{} &&
		[namelessBytes]byte(hash[:]) != [namelessBytes]byte{}
}

// StoredBodyHash returns what a line keeps of a hash.
func StoredBodyHash(hash [32]byte) [32]byte {
	if IsSplitBodyHash(hash) {
		clear(hash[UsualFrom:])
	}
	return hash
}

// Sums by model count each part of a call under its own model, and the call itself once, under the
// model of its line.

// EachShare splits a ledger line by model, and calls f with each model's share as an event without parts. events is the
// line's effect on the count of events. Only the first share gets that count, and it has every capability of the line.
// So a sum over all models counts the call once in each capability.
func (event *Event) EachShare(events int64, f func(share *Event, events int64)) {
	if len(event.Parts()) == 0 {
		f(event, events)
		return
	}
	shares := []Event{*event}
	for _, p := range event.Parts() {
		i := slices.IndexFunc(shares, func(s Event) bool { return s.Model == p.Model })
		if i == 0 || len(p.Usage) == 0 {
			continue
		}
		if i < 0 {
			i = len(shares)
			shares = append(shares, *event)
			shares[i].Model = p.Model
			shares[i].Usage = nil
		}
		for _, q := range p.Usage {
			shares[i].Usage = AddUsage(shares[i].Usage, q.Capability, q.Amount)
			shares[0].Usage = AddUsage(shares[0].Usage, q.Capability, -q.Amount)
		}
	}
	for i := range shares {
		shares[i].Billing = nil
		f(&shares[i], events)
		events = 0
	}
}

// UsesModel reports whether a ledger line or one of its parts has the given model. ofLine is the line's own model.
func UsesModel(model, ofLine string, parts []CallPart) bool {
	for i := range parts {
		if parts[i].Model == model {
			return true
		}
	}
	return ofLine == model
}

// KeepsID reports whether an event's ID stays in the state, because a copy may come with another time: the
// event had no time of its own, or it stands in for one that its caller may still send.
func KeepsID(e *Event) bool { return e.Untimed() || e.Basis == Held }

// IsRecalled reports whether RecallEvents has written the row of an ID. Settling packs its rows.
func IsRecalled(value []byte) bool { return len(value) > 0 && value[0] == valueVersion }

// EventRow is what the store keeps under an event's ID, so that the event counts only once.
type EventRow struct {
	// Hash is the hash of the event's body, which tells a duplicate from a conflict.
	Hash [32]byte `msgpack:"h"`
	// Seq is the number of the event's ledger line. 0 records that a lookup has found no such event.
	Seq uint64 `msgpack:"s"`
}

const (
	MaxForgetLines = 4096 // in one entry
	// MaxAwaitingRecall bounds the events that wait for a search. Others are noted when they are sent again.
	MaxAwaitingRecall = 8192
	// RecallMarginMS is how far from an event's time the search looks for its ID.
	RecallMarginMS = 60 * MinuteMS
	// RecallLifeMS is how long the result of a search stays at least. A node sends its event again within seconds.
	RecallLifeMS = HourMS
)

// MayHaveForgotten reports whether an event may be in the ledger without a row for its ID.
func (k *LedgerMark) MayHaveForgotten(e *Event) bool {
	at := e.At
	if e.Basis == Held { // it has its reservation's time, and the caller's own event may have another
		at = saturate.Sub(at, RecallMarginMS)
	}
	return k.Forgotten > k.Dropped && at <= k.ForgottenAt
}

func (s TimeSpan) Overlaps(first, last int64) bool { return first <= s.Last && last >= s.First }
