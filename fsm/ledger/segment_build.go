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

// A segment ends when it reaches MaxSegmentLines lines, or maxSegmentBytes bytes of stored lines before compression.
const (
	MaxSegmentLines = 1 << 18
	maxSegmentBytes = 128 << 20
)

// QuietLines is the number of ledger lines that are worth writing to a segment file. An account with fewer new lines
// waits longer before its lines are written to a file; see SegmentSpan.
const QuietLines = 4096

var errUnfaithful = errors.New("differ from the lines in the store")

// SegmentSpan returns how long lines are gathered for one segment, in milliseconds: 4,096 days divided by the number of
// lines, but between 1 and 30 days. So a small account gets few files, few of its lines stay in the store, and
// retention can soon delete a whole file.
func SegmentSpan(lines uint64) int64 {
	return min(max(QuietLines*schema.DayMS/int64(max(lines, 1)), schema.DayMS), schema.MinRetentionDays*schema.DayMS)
}

// BuildSegment writes the account's oldest unsealed lines to a segment file on this node, and verifies the file by
// reading it back. BuildSegment fails if the lines do not continue the hash chain.
func (r *Reader) BuildSegment() (*schema.Segment, error) {
	w, err := r.files.Create(r.account, r.mark.UnsealedAfter()+1)
	if err != nil {
		return nil, err
	}
	defer w.Discard()
	b := &segmentBuilder{reader: r, w: w, stored: sha256.New()}
	if err := b.write(); err != nil {
		return nil, err
	}
	s := &b.segment
	if s.File, err = w.Finish(b.subtotals.encode()); err != nil {
		return nil, err
	}
	// A file that differs from the stored lines is deleted, or else every attempt would leave a file behind. After any
	// other error the file stays, because the cluster may already list an identical file as a segment.
	if err = b.readBack(); errors.Is(err, errUnfaithful) {
		_ = r.files.Evict(&s.File)
	}
	return s, err
}

// segmentBuilder writes an account's stored lines into one segment file.
type segmentBuilder struct {
	reader    *Reader
	w         *segment.Writer
	segment   schema.Segment
	subtotals subtotals
	digests   digester
	lines     int64
	bytes     int
	// stored hashes the lines' bytes in the store, for comparison with the lines that are read back from the file.
	stored hash.Hash
	total  schema.Rollup

	packer schema.EventPacker
	chain  schema.ChainScratch
	row    segment.Row
	terms  []uint64
	term   []byte
}

func (b *segmentBuilder) write() (err error) {
	r := b.reader
	b.subtotals.zone = r.zone
	b.segment = schema.Segment{
		LastHash: r.mark.DroppedHash, FirstAt: math.MaxInt64, LastAt: math.MinInt64, FirstSettled: math.MaxInt64,
	}
	if r.mark.Sealed > r.mark.Dropped {
		var before schema.Segment
		if _, err := r.Get(schema.SegmentKey(r.account, r.mark.Sealed), &before); err != nil {
			return err
		}
		b.segment.LastHash = before.LastHash
	}
	if err := b.digests.open(r, r.zone); err != nil {
		return err
	}
	var packed schema.LineDecoder
	err = r.Scan(schema.LedgerKey(r.account, r.mark.UnsealedAfter()+1), schema.LedgerKey(r.account, math.MaxUint64),
		false, func(_, value []byte) (bool, error) {
			l, err := packed.Decode(value)
			if err != nil || b.lines > 0 && l.Settled-b.segment.FirstSettled > SegmentSpan(uint64(b.lines)) {
				return false, err
			}
			b.stored.Write(value)
			b.lines, b.bytes = b.lines+1, b.bytes+len(value)
			return b.lines < MaxSegmentLines && b.bytes < maxSegmentBytes && len(b.subtotals.all) < maxSubtotals,
				errors.Join(b.add(l), pause.Step(r.ctx))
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
	b.total.AddEvent(e, l.EventDelta())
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
	// The packed line, which is the column with the whole encoded line, omits the hash and the event ID. They do not
	// compress, and have columns of their own.
	rest.Hash, rest.Event.ID = [32]byte{}, ""
	b.row = segment.Row{
		Seq: int64(l.Seq), Account: e.Account, EventID: e.ID, Kind: l.Kind, Corrects: int64(l.Corrects),
		At: e.At, Settled: l.Settled,
		Chain: e.Chain, Key: e.Key, Member: e.Member, Model: e.Model, Subjects: e.Subjects.Map(),
		Events: l.EventDelta(), USD: schema.AmountOf(e.Usage, schema.CapUSD), Usage: usageMap(b.row.Usage, e.Usage),
		Hash: l.Hash, Line: schema.AppendLedgerLine(b.row.Line[:0], &b.packer, &rest),
	}
	if len(e.Parts()) > 0 {
		e.EachShare(l.EventDelta(), func(share *schema.Event, events int64) {
			b.row.Shares = append(b.row.Shares, segment.Share{
				Model: share.Model, USD: schema.AmountOf(share.Usage, schema.CapUSD), Events: events,
				Usage: usageMap(nil, share.Usage),
			})
		})
	}
}

// usageMap returns the amounts of usage by capability. If reuse is not nil, that map is cleared and filled.
func usageMap(reuse map[string]int64, usage []schema.Quantity) map[string]int64 {
	if clear(reuse); reuse == nil {
		reuse = make(map[string]int64, len(usage))
	}
	for _, q := range usage {
		reuse[q.Capability] = q.Amount
	}
	return reuse
}

// readBack checks that the new segment file reproduces every byte of the stored lines, and that the file's subtotals
// add up to the lines' total.
func (b *segmentBuilder) readBack() error {
	read := sha256.New()
	var value []byte
	scan := newSealedScan(b.reader, &Filter{OldestFirst: true}, b.segment.File.From, b.segment.File.Through,
		func(l *schema.Line, _ []byte) (bool, error) {
			value = schema.AppendLedgerLine(value[:0], &b.packer, l)
			read.Write(value)
			return true, pause.Step(b.reader.ctx)
		})
	if _, err := scan.segment(&b.segment); err != nil {
		return err
	}
	if [32]byte(read.Sum(nil)) != [32]byte(b.stored.Sum(nil)) {
		return fmt.Errorf("the lines of segment %s %w", b.segment.File.Name(), errUnfaithful)
	}
	var lines int64
	err := b.reader.Subtotals(&b.segment, func(l *schema.Line, n int64) error {
		lines += n
		for i := range l.Event.Usage {
			l.Event.Usage[i].Amount *= -1
		}
		b.total.AddEvent(&l.Event, -n*l.EventDelta())
		return nil
	})
	if err == nil && (lines != b.lines || !b.total.IsZero()) {
		return fmt.Errorf("the subtotals of segment %s %w", b.segment.File.Name(), errUnfaithful)
	}
	return err
}
