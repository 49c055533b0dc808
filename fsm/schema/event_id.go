package schema

import "github.com/bursar-dev/bursar/internal/saturate"

// An event is charged once, however often it is sent. The store keeps an EventRow under the event's ID, and the hash of
// the event's body tells a retry from a different event. The rows of old events leave the store, and their IDs are then
// searched for in the segments, the files of old ledger lines. Such a search is called a recall; see fsm/event_ids.go.

// Limits on removing the IDs of old events from the store, and on searching for those IDs in segment files.
const (
	// MaxForgetLines is the most ledger lines whose event IDs one Raft entry removes from the store.
	MaxForgetLines = 4096
	// MaxAwaitingRecall is the most late events that may wait while old ledger files are searched for duplicates. An
	// event that finds the queue full can join it when its node sends the event again.
	MaxAwaitingRecall = 8192
	// RecallMarginMS is how far before and after an event's time old ledger files are searched for the event's ID.
	RecallMarginMS = 60 * MinuteMS
	// RecallLifeMS is the least time for which the store keeps the result of searching old ledger files for an event's
	// ID. The result must last until the event's node sends the event again, which takes only seconds.
	RecallLifeMS = HourMS
)

// EventRow is the record that the store keeps under an event's ID, so that the event is charged only once.
type EventRow struct {
	// Hash is the hash of the event's body, which tells a retry from a different event with the same ID.
	Hash [32]byte `msgpack:"h"`
	// Seq is the number of the event's ledger line. 0 records that a search of old ledger files found no such event.
	Seq uint64 `msgpack:"s"`
}

// IsRecalled reports whether a stored EventRow is the result of searching old ledger files (fsm.RecallEvents). It tells
// by the encoding: such a row uses msgpack, whereas the row of a newly settled event is packed by hand.
func IsRecalled(value []byte) bool { return len(value) > 0 && value[0] == valueVersion }

// KeepsID reports whether an event's ID must stay in the store, because a copy of the event may arrive with another
// time. That can happen if the sender gave no time, or if the event was charged its reserved amounts and the caller may
// still report the real usage.
func KeepsID(e *Event) bool { return e.Untimed() || e.Basis == Held }

// MayHaveForgotten reports whether an event is so old that it may be in the ledger although the store lacks its ID.
func (k *LedgerMark) MayHaveForgotten(e *Event) bool {
	at := e.At
	// An event that is charged its reserved amounts (Held) carries the reservation's time. The caller's report of that
	// call may be in the ledger under an earlier time, so treat the event as RecallMarginMS older.
	if e.Basis == Held {
		at = saturate.Sub(at, RecallMarginMS)
	}
	return k.Forgotten > k.Dropped && at <= k.ForgottenAt
}

// An event's usual body hash covers its member and subjects, and a ledger line keeps the hash for good. After a person
// is erased, anybody could still use that hash to confirm a guess at the person's name.
//
// So in an account with pseudonyms, the node that accepts an event gives the event a split hash:
//
//	bytes  0 to 11   from the hash of the body without member and subjects
//	bytes 12 to 15   zero, which marks a split hash
//	bytes 16 to 31   from the usual hash
//
// The ledger line keeps only the first part. The last part recognizes a retry of an event that was settled before the
// account turned pseudonyms on.

const (
	namelessBytes = 12
	// UsualFrom is the byte offset from which SplitBodyHash copies the hash of an event's whole body into its result.
	UsualFrom = 16
)

// SplitBodyHash joins two hashes of an event's body into the split hash that accounts with pseudonyms use. usual covers
// the whole body, and nameless covers the body without member and subjects.
func SplitBodyHash(usual, nameless [32]byte) (hash [32]byte) {
	copy(hash[:namelessBytes], nameless[:])
	copy(hash[UsualFrom:], usual[UsualFrom:])
	return hash
}

// IsSplitBodyHash reports whether a hash was made by SplitBodyHash. It also recognizes the result of StoredBodyHash.
func IsSplitBodyHash(hash [32]byte) bool {
	return [UsualFrom - namelessBytes]byte(hash[namelessBytes:]) == [UsualFrom - namelessBytes]byte{} &&
		[namelessBytes]byte(hash[:]) != [namelessBytes]byte{}
}

// StoredBodyHash returns an event's body hash as a ledger line stores it. A hash made by SplitBodyHash loses its second
// half, which depends on people's names. Any other hash is unchanged.
func StoredBodyHash(hash [32]byte) [32]byte {
	if IsSplitBodyHash(hash) {
		clear(hash[UsualFrom:])
	}
	return hash
}

// SameBody reports whether two hashes belong to the same event body. Either hash may be in the usual form or come from
// SplitBodyHash. Two events with one ID are a Duplicate if their bodies are the same, and an IDConflict otherwise.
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
