package schema

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/internal/message"
)

// LedgerMark is the stored state of an account's ledger as a whole: how far its lines have been deleted, exported,
// sealed into segment files and indexed. Lines are named by their Seq, and times are in Unix milliseconds.
type LedgerMark struct {
	// Dropped is the last line that retention has deleted, or 0 if no line was deleted.
	Dropped uint64 `msgpack:"d,omitempty"`
	// DroppedHash is the hash of the last line that retention has deleted. The hash chain continues from this hash.
	DroppedHash [32]byte `msgpack:"h"`
	// DroppedLast is the latest time of any event that retention has deleted.
	DroppedLast int64 `msgpack:"l,omitempty"`

	// Retention says how long the account keeps its lines.
	Retention Retention `msgpack:"r"`
	// Exported is the last line whose export was acknowledged.
	Exported uint64 `msgpack:"e,omitempty"`

	// Sealed is the last line that was written to a segment file; see fsm/ledger_seal.go.
	Sealed uint64 `msgpack:"s,omitempty"`
	// Evicted is the last line that has left the store, and so is only in a segment file.
	Evicted uint64 `msgpack:"v,omitempty"`

	// Filtered is the first line that is indexed by filters, which are lists of hashed values for blocks of 64 lines.
	// It is 0 if no line is indexed that way; see line_index.go.
	Filtered uint64 `msgpack:"f,omitempty"`

	// BrokenDown is the first line that the breakdowns (sums by provider, member and so on) include, or 0 if they
	// include no line; see rollup_breakdown.go.
	BrokenDown uint64 `msgpack:"b,omitempty"`
	// Gap is the latest time of an event that is missing from the breakdowns (sums by provider, member and so on),
	// because its line was deleted or lost before it could be summed.
	Gap int64 `msgpack:"n,omitempty"`

	// Forgotten is the last line whose event ID the store may no longer hold for finding duplicates; see
	// fsm/event_ids.go.
	Forgotten uint64 `msgpack:"g,omitempty"`
	// ForgottenAt is the latest time of any event whose ID has left the store.
	ForgottenAt int64 `msgpack:"t,omitempty"`

	// PrunedBefore is the time before which the budgets of old periods may have been deleted; see fsm/store_prune.go.
	PrunedBefore int64 `msgpack:"p,omitempty"`

	// WriteOffs lists the ranges of lines that were declared lost for good. The ranges ascend, and no two are adjacent.
	WriteOffs []WriteOff `msgpack:"w,omitempty"`
	// Closed lists the spans of event time for which new events are refused: lines of those times were lost with their
	// event IDs, so duplicates cannot be detected. The msgpack tag is "x" because the first release used "c".
	Closed []TimeSpan `msgpack:"x,omitempty"`
}

// UnsealedAfter returns the last ledger line that was written to a segment file or deleted. The next file follows it.
func (k *LedgerMark) UnsealedAfter() uint64 { return max(k.Sealed, k.Dropped) }

// StoredAfter returns the last ledger line that was deleted or moved to a segment file. Later lines are in the store.
func (k *LedgerMark) StoredAfter() uint64 { return max(k.Evicted, k.Dropped) }

// HasFilter reports whether a line's block of 64 ledger lines is indexed by one list of hashed values (a filter),
// instead of by a row for each value.
func (k *LedgerMark) HasFilter(seq uint64) bool { return k.Filtered != 0 && seq >= k.Filtered }

// IsBrokenDown reports whether the breakdowns (sums by provider, member and so on) include the given ledger line.
func (k *LedgerMark) IsBrokenDown(seq uint64) bool { return k.BrokenDown != 0 && seq >= k.BrokenDown }

// LastWithoutBreakdown returns the last ledger line that the breakdowns (sums by provider, member and so on) do not yet
// include, or 0 if they include every line. last is the account's last line.
func (k *LedgerMark) LastWithoutBreakdown(last uint64) uint64 {
	if k.BrokenDown == 0 {
		return last
	}
	return k.BrokenDown - 1
}

// NoteGap records in Gap that the breakdowns (sums by provider, member and so on) are incomplete, if any ledger line in
// [from, through] was deleted or lost and so cannot be summed.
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

// LostUntil returns the latest time of an event that retention has dropped or that was written off as lost. If there is
// no such event, it returns period.MinTime.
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

// AddWriteOff records that a range of ledger lines is lost, and merges the range with adjacent ranges. It replaces the
// LedgerMark's slices instead of changing them, because readers hold copies that share the slices.
func (k *LedgerMark) AddWriteOff(w WriteOff) {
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

// DropWriteOffs forgets the ranges of lost ledger lines (WriteOffs) that retention would by now have deleted anyway. It
// also reopens each span of time that a loss has closed to new events (Closed), once retention has passed the span.
func (k *LedgerMark) DropWriteOffs() {
	k.WriteOffs = slices.DeleteFunc(slices.Clone(k.WriteOffs), func(w WriteOff) bool { return w.Through <= k.Dropped })
	k.Closed = slices.DeleteFunc(slices.Clone(k.Closed), func(s TimeSpan) bool { return s.Last <= k.DroppedLast })
}

// IsWrittenOff reports whether a ledger line is in a range that was declared lost for good.
func (k *LedgerMark) IsWrittenOff(seq uint64) bool {
	return slices.ContainsFunc(k.WriteOffs, func(w WriteOff) bool { return seq >= w.From && seq <= w.Through })
}

// IsLost reports whether a ledger line cannot be read, because its file was declared lost and the store has no copy.
func (k *LedgerMark) IsLost(seq uint64) bool { return seq <= k.Evicted && k.IsWrittenOff(seq) }

// WriteOffsOf returns the ranges of lost ledger lines that may include lines of the given statement.
func (k *LedgerMark) WriteOffsOf(s *StatementHead) (all []WriteOff) {
	for _, w := range k.WriteOffs {
		inRange, adjusts := w.LastAt >= s.From, !s.Loose && w.Through > s.After
		if w.From <= s.Through && w.FirstAt < s.To && (inRange || adjusts) {
			all = append(all, w)
		}
	}
	return all
}

// The limits of the retention of ledger lines.
const (
	// MinRetentionDays is the shortest retention, which is longer than any event takes to arrive.
	MinRetentionDays = 30
	// MaxRetentionDays is the longest retention that can be set, a hundred years.
	MaxRetentionDays = 36_500
	// MaxDropLines is the most ledger lines that one Raft entry deletes, because applying the entry reads each line.
	MaxDropLines = 4096
)

// Retention says how long an account's ledger lines are kept.
type Retention struct {
	// Days is how long a ledger line is kept after it was written. 0 keeps lines for ever.
	Days int `msgpack:"d,omitempty"`
	// RequireExport keeps each ledger line until fsm.MarkExported has acknowledged the line's export.
	RequireExport bool `msgpack:"x,omitempty"`

	// Paused is set by a restore from a backup. No ledger line is then deleted until the retention is set again.
	Paused bool `msgpack:"p,omitempty"`
}

// Document returns the retention setting in the form that the audit trail records.
func (r Retention) Document() any { return retentionDocument(r) }

type retentionDocument struct {
	Days          int  `json:"days"`
	RequireExport bool `json:"require_export"`
	Paused        bool `json:"paused,omitempty"`
}

// WriteOff describes a range of ledger lines that were declared lost for good; see fsm/ledger_write_off.go.
type WriteOff struct {
	From    uint64 `msgpack:"f"`
	Through uint64 `msgpack:"t"`
	// FirstAt and LastAt are the earliest and the latest time of the lost events, in Unix milliseconds.
	FirstAt int64 `msgpack:"a"`
	LastAt  int64 `msgpack:"b"`
}

// WriteOffOf returns the record that declares all ledger lines of a segment file lost.
func WriteOffOf(s *Segment) WriteOff {
	return WriteOff{s.File.From, s.File.Through, s.FirstAt, s.LastAt}
}

// Text describes the lost lines for use within a message, as "calls from TIME to TIME".
func (w WriteOff) Text() *message.Text {
	return message.New("calls from %[3]s to %[4]s", w.From, w.Through, message.Time(w.FirstAt), message.Time(w.LastAt))
}

// Refusal returns the error for a request that needs the lost ledger lines.
func (w WriteOff) Refusal() *Error {
	return Conflict("This request needs the records of %s, which were permanently lost. Choose another time range, or view hourly usage totals, which still include those calls.", w.Text())
}

// WriteOffDocument describes a range of lost ledger lines in the form that the audit trail records.
type WriteOffDocument struct {
	Segment string `json:"segment,omitempty"`
	Hash    string `json:"hash,omitempty"`
	From    uint64 `json:"from_seq"`
	Through uint64 `json:"through_seq"`
	Reason  string `json:"reason,omitempty"`
}
