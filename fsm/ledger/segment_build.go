package ledger

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"math"

	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
	"github.com/bursar-dev/bursar/internal/pause"
)

// Bounds of one segment.
const (
	MaxSegmentLines = 1 << 18
	maxSegmentBytes = 128 << 20 // of stored lines, before compression
)

// QuietLines is how many lines are worth a file of their own at any time.
const QuietLines = 4096

// SegmentSpan returns how long lines are gathered for one segment, in milliseconds: 4,096 days divided by their number,
// and 1 to 30 days. So a small account gets few files, the state has few of its lines, and retention can soon delete a file.
func SegmentSpan(lines uint64) int64 {
	return min(max(QuietLines*schema.DayMS/int64(max(lines, 1)), schema.DayMS), schema.MinRetentionDays*schema.DayMS)
}

// BuildSegment writes the account's next unsealed lines to a file on this node, and reads the file back. It fails if
// the lines do not continue the hash chain.
func (h *Reader) BuildSegment() (*schema.Segment, error) {
	w, err := h.files.Create(h.account, h.mark.UnsealedAfter()+1)
	if err != nil {
		return nil, err
	}
	defer w.Discard()
	b := &segmentBuilder{h: h, w: w, stored: sha256.New()}
	if err := b.write(); err != nil {
		return nil, err
	}
	s := &b.segment
	if s.File, err = w.Finish(b.subtotals.encode()); err != nil {
		return nil, err
	}
	if err = b.readBack(); errors.Is(err, errUnfaithful) { // after any other error, the same file may be a listed one
		_ = h.files.Evict(&s.File) // or every attempt would leave a file
	}
	return s, err
}

// segmentBuilder turns stored lines into a segment.
type segmentBuilder struct {
	h         *Reader
	w         *segment.Writer
	segment   schema.Segment
	subtotals subtotals
	digests   digester
	lines     int64
	bytes     int
	stored    hash.Hash // of the lines as the store has them
	total     schema.Rollup

	packer schema.EventPacker
	chain  schema.ChainScratch
	row    segment.Row
	terms  []uint64
	term   []byte
}

func (b *segmentBuilder) write() (err error) {
	h := b.h
	b.subtotals.zone = h.zone
	b.segment = schema.Segment{
		LastHash: h.mark.DroppedHash, FirstAt: math.MaxInt64, LastAt: math.MinInt64, FirstSettled: math.MaxInt64,
	}
	if h.mark.Sealed > h.mark.Dropped {
		var before schema.Segment
		if _, err := h.Get(schema.SegmentKey(h.account, h.mark.Sealed), &before); err != nil {
			return err
		}
		b.segment.LastHash = before.LastHash
	}
	if err := b.digests.open(h, h.zone); err != nil {
		return err
	}
	var packed schema.PackedLine
	err = h.Scan(schema.LedgerKey(h.account, h.mark.UnsealedAfter()+1), schema.LedgerKey(h.account, math.MaxUint64),
		false, func(_, value []byte) (bool, error) {
			l, err := packed.Decode(value)
			if err != nil || b.lines > 0 && l.Settled-b.segment.FirstSettled > SegmentSpan(uint64(b.lines)) {
				return false, err
			}
			b.stored.Write(value)
			b.lines, b.bytes = b.lines+1, b.bytes+len(value)
			return b.lines < MaxSegmentLines && b.bytes < maxSegmentBytes && len(b.subtotals.all) < maxSubtotals, errors.Join(b.add(l), pause.Step(h.ctx))
		})
	if err == nil && b.lines == 0 {
		return errors.New("there are none")
	}
	b.segment.Digests = b.digests.finish()
	return err
}

func (b *segmentBuilder) add(l *schema.Line) error {
	s, e := &b.segment, &l.Event
	if b.chain.Hash(&s.LastHash, l, false) != l.Hash && b.chain.Hash(&s.LastHash, l, true) != l.Hash {
		return fmt.Errorf("line %d does not continue the hash chain; run `bursar ledger verify`", l.Seq)
	}
	s.LastHash, s.FirstAt, s.LastAt = l.Hash, min(s.FirstAt, e.At), max(s.LastAt, e.At)
	s.FirstSettled, s.LastSettled = min(s.FirstSettled, l.Settled), max(s.LastSettled, l.Settled)
	b.subtotals.add(l)
	b.total.AddEvent(e, l.Counts())
	b.terms = b.terms[:0]
	schema.EachIndexed(e, func(dimension byte, value string) {
		b.term = append(append(b.term[:0], dimension), value...)
		b.terms = append(b.terms, segment.Key(b.term))
	})
	b.fillRow(l)
	return errors.Join(b.digests.add(l), b.w.Add(&b.row, b.terms))
}

func (b *segmentBuilder) fillRow(l *schema.Line) {
	e, rest := &l.Event, *l
	rest.Hash, rest.Event.ID = [32]byte{}, "" // they have columns of their own, and do not compress
	b.row = segment.Row{
		Seq: int64(l.Seq), Account: e.Account, EventID: e.ID, Kind: l.Kind, Corrects: int64(l.Corrects), At: e.At, Settled: l.Settled,
		Chain: e.Chain, Key: e.Key, Member: e.Member, Model: e.Model, Subjects: e.Subjects.Map(),
		Events: l.Counts(), USD: schema.AmountOf(e.Usage, schema.CapUSD), Usage: usageMap(b.row.Usage, e.Usage),
		Hash: l.Hash, Line: schema.AppendLedgerLine(b.row.Line[:0], &b.packer, &rest),
	}
	if len(e.Parts()) > 0 {
		e.EachShare(l.Counts(), func(share *schema.Event, events int64) {
			b.row.Shares = append(b.row.Shares, segment.Share{
				Model: share.Model, USD: schema.AmountOf(share.Usage, schema.CapUSD), Events: events,
				Usage: usageMap(nil, share.Usage),
			})
		})
	}
}

// usageMap returns amounts by capability, in the memory of reuse if that is not nil.
func usageMap(reuse map[string]int64, usage []schema.Quantity) map[string]int64 {
	if clear(reuse); reuse == nil {
		reuse = make(map[string]int64, len(usage))
	}
	for _, q := range usage {
		reuse[q.Capability] = q.Amount
	}
	return reuse
}

var errUnfaithful = errors.New("differ from the lines in the store")

// readBack proves that the file gives back every byte of the stored lines, and that its subtotals add up to them.
func (b *segmentBuilder) readBack() error {
	read := sha256.New()
	var value []byte
	scan := newSealedScan(b.h, &Filter{OldestFirst: true}, b.segment.File.From, b.segment.File.Through,
		func(l *schema.Line, _ []byte) (bool, error) {
			value = schema.AppendLedgerLine(value[:0], &b.packer, l)
			read.Write(value)
			return true, pause.Step(b.h.ctx)
		})
	if _, err := scan.segment(&b.segment); err != nil {
		return err
	}
	if [32]byte(read.Sum(nil)) != [32]byte(b.stored.Sum(nil)) {
		return fmt.Errorf("the lines of segment %s %w", b.segment.File.Name(), errUnfaithful)
	}
	var lines int64
	err := b.h.Subtotals(&b.segment, func(l *schema.Line, n int64) error {
		lines += n
		for i := range l.Event.Usage {
			l.Event.Usage[i].Amount *= -1
		}
		b.total.AddEvent(&l.Event, -n*l.Counts())
		return nil
	})
	if err == nil && (lines != b.lines || !b.total.Cancels()) {
		return fmt.Errorf("the subtotals of segment %s %w", b.segment.File.Name(), errUnfaithful)
	}
	return err
}

// EachSegment calls f with the segments from the one with a line on, until f returns false.
func EachSegment(r schema.RowReader, account string, from uint64, f func(*schema.Segment) (bool, error)) error {
	_, upper := schema.PrefixRange(schema.AccountPrefix(schema.TableSegment, account))
	return r.Scan(schema.SegmentKey(account, from), upper, false, func(_, value []byte) (bool, error) {
		var s schema.Segment
		if err := schema.DecodeValue(value, &s); err != nil {
			return false, err
		}
		return f(&s)
	})
}
