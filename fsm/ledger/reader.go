package ledger

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"math"
	"sync/atomic"

	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
	"github.com/bursar-dev/bursar/fsm/store"
)

// Reader reads one account's ledger at one log index, whether the lines are in segments or in the store. All code
// that reads lines outside Apply uses a Reader. A segment that cannot be read gives a *segment.UnavailableError.
// A Reader is for one goroutine.
type Reader struct {
	ctx     context.Context // of the one call that the reader serves
	r       *Snapshot
	files   *segment.Dir
	account string
	known   bool // the account exists
	zone    period.Zone
	mark    schema.LedgerMark

	maxRead   int // sealed lines; 0: any number. Beyond it, reading fails with ErrTooManyLines
	read      int
	lastFound *atomic.Uint64 // see eventLine
	work      PageWork
}

// PageWork counts what pages of stored lines have cost.
type PageWork struct{ Lines, IndexSteps int }

// AllLines is a bound beyond every line.
const AllLines = math.MaxUint64 - 1

// NewReader returns a reader of an account's ledger in a snapshot, which must have that account's sums. Readers of one
// node share lastFound, the number of the sealed line that a search by event ID has found last.
func NewReader(ctx context.Context, snapshot *Snapshot, account string, lastFound *atomic.Uint64) (*Reader, error) {
	h := &Reader{ctx: ctx, r: snapshot, files: snapshot.files, account: account, lastFound: lastFound}
	_, err := h.Get(schema.LedgerMarkKey(account), &h.mark)
	if err != nil {
		return nil, err
	}
	h.zone, h.known, err = storedZone(snapshot, account)
	return h, err
}

// Mark returns how far the account's lines are sealed, evicted and dropped. The caller must not change the mark.
func (h *Reader) Mark() *schema.LedgerMark { return &h.mark }

// Work returns what the reader's pages have cost so far.
func (h *Reader) Work() PageWork { return h.work }

func (h *Reader) Get(key []byte, into any) (bool, error) { return store.Get(h.r, key, into) }

func (h *Reader) Scan(lower, upper []byte, reverse bool, f func(key, value []byte) (bool, error)) error {
	return store.Scan(h.r, lower, upper, reverse, f)
}

// Last returns the number of the last line.
func (h *Reader) Last() (seq uint64, err error) {
	seq = h.mark.Dropped
	err = h.Scan(schema.LedgerKey(h.account, 0), schema.LedgerKey(h.account, math.MaxUint64), true,
		func(key, _ []byte) (bool, error) {
			seq = max(seq, binary.BigEndian.Uint64(key[len(key)-8:]))
			return false, nil
		})
	return seq, err
}

// Line reads one line. ok is false if it does not exist, or was dropped.
func (h *Reader) Line(seq uint64, into *schema.Line) (ok bool, err error) {
	if seq <= h.mark.Dropped || seq > h.mark.Evicted {
		return h.Get(schema.LedgerKey(h.account, seq), into)
	}
	err = newSealedScan(h, &Filter{OldestFirst: true}, seq, seq,
		func(l *schema.Line, packed []byte) (_ bool, err error) {
			*into, err = ownLine(l, packed)
			ok = err == nil
			return false, err
		}).run()
	return ok, err
}

// Page is Machine.ListLedger without an event ID.
func (h *Reader) Page(f *Filter, after uint64, limit int) (items []schema.Line, next uint64, err error) {
	edge := h.mark.Evicted
	if edge <= h.mark.Dropped {
		return h.storedPage(f, after, limit)
	}
	first, second := h.storedPage, h.sealedPage
	crossed, crossing := after != 0 && after <= edge+1, edge+1
	if f.OldestFirst {
		first, second, crossed, crossing = h.sealedPage, h.storedPage, after >= edge, edge
	}
	if crossed {
		return second(f, after, limit)
	}
	if items, next, err = first(f, after, limit); err != nil || next != 0 {
		return items, next, err
	}
	if len(items) == limit {
		return items, crossing, nil
	}
	more, next, err := second(f, crossing, limit-len(items))
	return append(items, more...), next, err
}

func (h *Reader) storedPage(f *Filter, after uint64, limit int) (items []schema.Line, next uint64, err error) {
	q := &ledgerQuery{r: h.r, account: h.account, f: f, limit: limit}
	if err = q.open(); err == nil {
		items, next, err = q.page(after)
	}
	h.work.Lines += q.read
	h.work.IndexSteps += q.steps
	return items, next, errors.Join(err, q.close())
}

// Each calls visit with the lines in (after, through] that pass a filter, the oldest first. A line is valid
// during the call only; its texts stay valid.
func (h *Reader) Each(f *Filter, after, through uint64, visit func(*schema.Line) error) error {
	ascending := *f
	ascending.OldestFirst = true
	err := newSealedScan(h, &ascending, max(after, h.mark.Dropped)+1, min(through, h.mark.Evicted),
		func(l *schema.Line, _ []byte) (bool, error) {
			return true, visit(l)
		}).run()
	if err != nil {
		return err
	}
	if after = max(after, h.mark.StoredAfter()); after >= through {
		return nil
	}
	beyond := false
	q := &ledgerQuery{r: h.r, account: h.account, f: &ascending, limit: MaxPage, visit: func(l *schema.Line) error {
		if beyond = l.Seq > through; beyond {
			return ErrEnough
		}
		if f.SkipWrittenOff && h.mark.IsWrittenOff(l.Seq) { // the last few may still be in the store, and would count only until they leave
			return nil
		}
		return visit(l)
	}}
	for err = cmp.Or(q.open(), h.ctx.Err()); err == nil; err = h.ctx.Err() {
		q.read, q.steps = 0, 0
		if _, after, err = q.page(after); err != nil || after == 0 || after >= through {
			break
		}
	}
	if beyond {
		err = nil
	}
	return cmp.Or(err, q.close())
}

// Walk is each, but first offers whole each segment that lies in the range and touches the filter's time. If
// whole takes the segment, its lines are not read.
func (h *Reader) Walk(
	f *Filter, after, through uint64, whole func(*schema.Segment) (taken bool, err error), visit func(*schema.Line) error,
) error {
	after = max(after, h.mark.Dropped)
	err := EachSegment(h, h.account, after+1, func(s *schema.Segment) (_ bool, err error) {
		if s.File.Through > through {
			return false, nil
		}
		taken := !f.Touches(s.FirstAt, s.LastAt)
		if !taken && s.File.From > after && !s.WrittenOff {
			taken, err = whole(s)
		}
		if err == nil && !taken {
			err = h.Each(f, after, s.File.Through, visit)
		}
		if after = s.File.Through; err != nil {
			return false, err
		}
		return true, h.ctx.Err()
	})
	if err != nil {
		return err
	}
	return h.Each(f, after, through, visit)
}

// Touches reports whether the filter's time overlaps a span, whose ends are both included.
func (f *Filter) Touches(first, last int64) bool {
	return (f.From == 0 || last >= f.From) && (f.To == 0 || first < f.To)
}

// ErrTooManyLines is the error of a read beyond Ledger.Limit.
var ErrTooManyLines = errors.New("too many sealed lines would be read")

// Position says how far a Ledger has come.
type Position struct {
	Index uint64 // of the log
	Now   int64  // the log's clock at that index
	Last  uint64 // line
}

// Position fails with ErrNotFound if the account does not exist.
func (l *Reader) Position() (p Position, err error) {
	if !l.known {
		return p, schema.NotFound("There is no account %q.", l.account)
	}
	applied, err := store.ReadApplied(l.r)
	if err != nil {
		return p, err
	}
	p.Index = applied.Index
	p.Now = applied.Now
	p.Last, err = l.Last()
	return p, err
}

// Billing returns the account's invoice settings, and its latest finalized statement or nil.
func (l *Reader) Billing() (settings schema.InvoiceSettings, latest *schema.StatementHead, err error) {
	if settings, err = schema.InvoiceSettingsOf(l, l.account); err == nil {
		latest, err = schema.LatestStatement(l, l.account)
	}
	return settings, latest, err
}

// HasAccount reports whether the account exists.
func (l *Reader) HasAccount() bool { return l.known }

// Zone returns the account's time zone.
func (l *Reader) Zone() period.Zone { return l.zone }

// DroppedUntil returns the latest time of an event that retention has dropped. ok is false if it has dropped none.
func (l *Reader) DroppedUntil() (at int64, ok bool) {
	return l.mark.DroppedLast, l.mark.Dropped > 0
}

// Limit bounds the sealed lines that are read one by one from now on.
func (l *Reader) Limit(lines int) { l.read, l.maxRead = 0, lines }

// ShareFunc gets what lines add under one model, as an event without parts, and their effect on the number of events.
// The event is valid during the call only; its texts stay valid.
type ShareFunc func(e *schema.Event, events int64) error

func (f ShareFunc) lines(l *schema.Line, n int64) (err error) {
	l.Event.EachShare(n*l.Counts(), func(e *schema.Event, events int64) { err = cmp.Or(err, f(e, events)) })
	return err
}

func (f ShareFunc) line(l *schema.Line) error { return f.lines(l, 1) }

// Totals visits what the lines that pass a filter add up to. A segment's subtotals stand for its lines where they can.
// Those have chain, member, model and usage, and their time is exact to the hour.
func (l *Reader) Totals(f *Filter, visit ShareFunc) error {
	return l.EachTotal(f, AllLines, visit.lines)
}

// Lines visits each line that passes a filter, except those of whole segments for which skip returns true.
func (l *Reader) Lines(f *Filter, skip func(*schema.Segment) bool, visit ShareFunc) error {
	return l.Walk(f, 0, AllLines, func(s *schema.Segment) (bool, error) { return skip(s), nil }, visit.line)
}

// LinesOf visits each line of one segment that passes a filter.
func (l *Reader) LinesOf(s *schema.Segment, f *Filter, visit ShareFunc) error {
	return l.Each(f, s.File.From-1, s.File.Through, visit.line)
}

// BySubject is the dimension of the values of one subject.
func BySubject(name string) schema.Dimension { return schema.Dimension(schema.BySubjectPrefix + name) }

// ErrEnough ends a walk over lines early.
var ErrEnough = errors.New("enough lines were read")

// ErrUnreadable is returned if Pebble cannot read the store because of a block with a wrong
// checksum.
var ErrUnreadable = errors.New("the store cannot be read")

func IsReadFailure(err error) bool {
	_, sealed := errors.AsType[*segment.UnavailableError](err)
	return sealed || errors.Is(err, ErrUnreadable)
}
