package schema

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/internal/message"
)

// LedgerMark is what is stored about an account's ledger as a whole.
type LedgerMark struct {
	// Dropped is the last line that retention has dropped, or 0.
	Dropped uint64 `msgpack:"d,omitempty"`
	// DroppedHash is the hash of that line, from which the chain continues.
	DroppedHash [32]byte `msgpack:"h"`
	// DroppedLast is the latest time of a dropped event, in Unix milliseconds.
	DroppedLast int64 `msgpack:"l,omitempty"`

	// Retention says how long the account keeps its lines.
	Retention Retention `msgpack:"r"`
	// Exported is the last line whose export was acknowledged.
	Exported uint64 `msgpack:"e,omitempty"`

	// Sealed is the last line that is in a segment; see ledger_seal.go.
	Sealed uint64 `msgpack:"s,omitempty"`
	// Evicted is the last line that has left the store, and so is only in a segment.
	Evicted uint64 `msgpack:"v,omitempty"`

	// Filtered is the first line whose block has a filter, or 0; see ledger_index.go.
	Filtered uint64 `msgpack:"f,omitempty"`

	// BrokenDown is the first line that the breakdowns include, or 0; see ledger_rollup_breakdown.go.
	BrokenDown uint64 `msgpack:"b,omitempty"`
	// Gap is the latest time of an event that was gone before the breakdowns could include it.
	Gap int64 `msgpack:"n,omitempty"`

	// Forgotten is the last line whose event ID may have left the store; see event_ids.go.
	Forgotten uint64 `msgpack:"g,omitempty"`
	// ForgottenAt is the latest time of such an event, in Unix milliseconds.
	ForgottenAt int64 `msgpack:"t,omitempty"`

	// PrunedBefore is the time before which the budgets of old periods may be gone; see store_prune.go.
	PrunedBefore int64 `msgpack:"p,omitempty"`

	// WriteOffs lists the ranges of lines that were written off, ascending, with no two adjacent; see
	// ledger_write_off.go.
	WriteOffs []WriteOff `msgpack:"w,omitempty"`
	// Closed lists the times of written-off events whose IDs had left the store. Its tag is "x" because legacyMark uses
	// "c".
	Closed []TimeSpan `msgpack:"x,omitempty"`
}

// LostUntil returns the latest time of an event that was dropped or written off. If there is none, it returns
// period.MinTime.
func (k *LedgerMark) LostUntil() int64 {
	until := int64(period.MinTime)
	if k.Dropped > 0 {
		until = k.DroppedLast
	}
	for _, w := range k.WriteOffs {
		until = max(until, w.LastAt)
	}
	return until
}

// The bounds of retention.
const (
	MinRetentionDays = 30     // longer than any event takes to arrive
	MaxRetentionDays = 36_500 // a hundred years
	MaxDropLines     = 4096   // in one entry, because applying reads each of them
)

func WriteOffOf(s *Segment) WriteOff {
	return WriteOff{s.File.From, s.File.Through, s.FirstAt, s.LastAt}
}

// Retention is how long an account's ledger lines are kept.
type Retention struct {
	Days          int  `msgpack:"d,omitempty"` // since a line was settled; 0: for ever
	RequireExport bool `msgpack:"x,omitempty"` // drop only lines that MarkExported has acknowledged

	Paused bool `msgpack:"p,omitempty"` // by a restore: nothing is dropped until the next SetRetention
}

func (r Retention) Document() any { return retentionDocument(r) }

type retentionDocument struct {
	Days          int  `json:"days"`
	RequireExport bool `json:"require_export"`
	Paused        bool `json:"paused,omitempty"`
}

// WriteOff describes consecutive lines that are written off.
type WriteOff struct {
	From    uint64 `msgpack:"f"`
	Through uint64 `msgpack:"t"`
	FirstAt int64  `msgpack:"a"` // the earliest time of their events, in Unix milliseconds
	LastAt  int64  `msgpack:"b"` // the latest
}

// Text names the lines within a sentence.
func (w WriteOff) Text() *message.Text {
	return message.New("calls from %[3]s to %[4]s", w.From, w.Through, message.Time(w.FirstAt), message.Time(w.LastAt))
}

func (w WriteOff) Refusal() *Error {
	return Conflict("This request needs the records of %s, which were permanently lost. Choose another time range, or view hourly usage totals, which still include those calls.", w.Text())
}

type WriteOffDocument struct {
	Segment string `json:"segment,omitempty"`
	Hash    string `json:"hash,omitempty"`
	From    uint64 `json:"from_seq"`
	Through uint64 `json:"through_seq"`
	Reason  string `json:"reason,omitempty"`
}

// WriteOff adds a write-off. It replaces the lists, because readers share them with copies of the mark.
func (k *LedgerMark) WriteOff(w WriteOff) {
	if someForgotten := w.From <= k.Forgotten && w.FirstAt <= k.ForgottenAt; someForgotten {
		k.Closed = append(slices.Clip(k.Closed), TimeSpan{w.FirstAt, min(w.LastAt, k.ForgottenAt)})
	}
	var before, after []WriteOff
	for _, x := range k.WriteOffs {
		switch {
		case x.Through+1 < w.From:
			before = append(before, x)
		case x.From > w.Through+1:
			after = append(after, x)
		default:
			w = WriteOff{min(x.From, w.From), max(x.Through, w.Through), min(x.FirstAt, w.FirstAt), max(x.LastAt, w.LastAt)}
		}
	}
	k.WriteOffs = slices.Concat(before, []WriteOff{w}, after)
}

// DropWriteOffs forgets what retention has overtaken.
func (k *LedgerMark) DropWriteOffs() {
	k.WriteOffs = slices.DeleteFunc(slices.Clone(k.WriteOffs), func(w WriteOff) bool { return w.Through <= k.Dropped })
	k.Closed = slices.DeleteFunc(slices.Clone(k.Closed), func(s TimeSpan) bool { return s.Last <= k.DroppedLast })
}

func (k *LedgerMark) IsWrittenOff(seq uint64) bool {
	return slices.ContainsFunc(k.WriteOffs, func(w WriteOff) bool { return seq >= w.From && seq <= w.Through })
}

// IsLost reports whether a line is written off and has left the store.
func (k *LedgerMark) IsLost(seq uint64) bool { return seq <= k.Evicted && k.IsWrittenOff(seq) }

func (k *LedgerMark) WriteOffsOf(s *StatementHead) (all []WriteOff) {
	for _, w := range k.WriteOffs {
		inRange, adjusts := w.LastAt >= s.From, !s.Loose && w.Through > s.After
		if w.From <= s.Through && w.FirstAt < s.To && (inRange || adjusts) {
			all = append(all, w)
		}
	}
	return all
}

// NotBrokenDown returns the last line that the breakdowns lack, or 0.
func (k *LedgerMark) NotBrokenDown(last uint64) uint64 {
	if k.BrokenDown == 0 {
		return last
	}
	return k.BrokenDown - 1
}

// NoteGap widens the gap by those of some lines that were dropped or written off, and so could not be summed.
func (k *LedgerMark) NoteGap(from, through uint64) {
	if from <= k.Dropped {
		k.Gap = max(k.Gap, k.DroppedLast)
	}
	for _, w := range k.WriteOffs {
		if w.From <= through && w.Through >= from {
			k.Gap = max(k.Gap, w.LastAt)
		}
	}
}
