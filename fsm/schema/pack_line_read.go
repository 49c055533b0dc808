package schema

import (
	"errors"
	"slices"

	"github.com/bursar-dev/bursar/internal/saturate"
)

// ErrDamagedLine is the error for a stored ledger line that cannot be decoded.
var ErrDamagedLine = errors.New("a ledger line is damaged")

// LineReader decodes only those fields of a stored ledger line that are needed to filter a query, or to count a new
// budget's earlier usage (a backfill). That is many times faster than a full decoding. Speed matters because log
// entries wait for a backfill, and a filter discards most lines. The fields share memory with the stored value, and are
// valid until the next Read.
type LineReader struct {
	Settled int64
	At      int64
	Chain   []string
	Usage   []Quantity
	Model   string
	Key     string
	Member  string
	Parts   []CallPart

	Subjects Subjects

	Unattributed, Unpriced, Uncertain bool

	Basis Basis

	packed *LineDecoder
}

// Read fills the reader's fields from a stored ledger line. It returns ErrDamagedLine if the line is damaged.
func (l *LineReader) Read(value []byte) error {
	if len(value) == 0 || value[0] != PackedVersion {
		return ErrDamagedLine
	}
	return l.readPacked(value)
}

// readPacked fills the reader's fields from a packed ledger line, without copying strings or building the metadata.
func (l *LineReader) readPacked(value []byte) error {
	if l.packed == nil {
		l.packed = &LineDecoder{}
	}
	p := l.packed
	p.Unpacker = Unpacker{Input: value, Pos: 1, Text: StringView(value)}
	p.line.unpackHead(&p.Unpacker)
	p.mem.Reset()
	p.near.n = 0
	x := eventUnpacker{Unpacker: &p.Unpacker, mem: &p.mem, near: &p.near, passMetadata: true}
	head, e := &p.line, &p.line.Event
	x.event(e)
	if !p.Done() {
		return ErrDamagedLine
	}
	l.Settled, l.At, l.Chain, l.Usage = head.Settled, e.At, e.Chain, e.Usage
	l.Model, l.Key, l.Member, l.Unattributed = e.Model, e.Key, e.Member, e.Unattributed
	l.Unpriced, l.Basis = e.Pricing != nil && e.Pricing.Unpriced, e.Basis
	l.Parts, l.Uncertain, l.Subjects = e.Parts(), e.Uncertain(), e.Subjects
	return nil
}

// Add counts the ledger line last read toward the starting usage of target, a new budget. If the line lies in the
// target's period, the line's amount of the target's capability is added to the target's entry in used.
func (l *LineReader) Add(target BackfillTarget, used map[int]int64) {
	if l.At < target.Start || l.At >= target.End {
		return
	}
	used[target.Change] = saturate.Add(used[target.Change],
		AmountInPeriod(l.Usage, target.Capability, target.Start, target.End))
}

// LineDecoder is reusable memory for decoding stored ledger lines, one line at a time.
type LineDecoder struct {
	Unpacker
	mem  UnpackMemory
	near near
	line Line
}

// Decode decodes a whole stored ledger line. The result is valid only until the next call, but its strings stay valid.
func (p *LineDecoder) Decode(value []byte) (*Line, error) {
	p.line = Line{}
	if len(value) == 0 || value[0] != PackedVersion {
		return nil, ErrDamagedLine
	}
	p.Unpacker = Unpacker{Input: value, Pos: 1, Text: string(value)}
	p.line.unpackHead(&p.Unpacker)
	p.mem.Reset()
	p.near.n = 0
	x := eventUnpacker{Unpacker: &p.Unpacker, mem: &p.mem, near: &p.near}
	x.event(&p.line.Event)
	if !p.Done() {
		return nil, ErrDamagedLine
	}
	return &p.line, nil
}

// BackfillTarget describes a new assignment (a configured limit) that does not start at zero, but counts the usage that
// the ledger has already recorded in the assignment's current period.
type BackfillTarget struct {
	// Change is the index of the new assignment among the assignments that one command changes.
	Change     int
	Capability string
	Start, End int64
}

// UsedBy returns the usage with which each new assignment (a configured limit) starts, keyed by BackfillTarget.Change.
// It covers only ledger lines that have moved to segment files, which the proposing node has summed in advance. fits is
// false if some target has no sum, for example because a new period has begun since the sums were computed.
func (h *SealedLines) UsedBy(targets map[string][]BackfillTarget) (used map[int]int64, fits bool) {
	if h == nil {
		return nil, false
	}
	used = map[int]int64{}
	for entity, list := range targets {
		for _, target := range list {
			i := slices.IndexFunc(h.Used, func(s BackfillSum) bool {
				return s.Key() == BackfillKey{
					Entity: entity, capability: target.Capability, start: target.Start, end: target.End,
				}
			})
			if i < 0 {
				return nil, false
			}
			used[target.Change] = h.Used[i].Amount
		}
	}
	return used, true
}

// IsBackfilledByDefault reports whether the assignment (a configured limit) was generated from a default budget and
// started with the usage already recorded in its period. That starting usage is stored as a ResumedUsage.
func (a *Assignment) IsBackfilledByDefault() bool {
	return a.Backfill && a.ID == GeneratedAssignmentID(a.CreatedAt, a.Num)
}
