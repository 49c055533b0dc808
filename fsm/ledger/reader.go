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

// AllLines is a sequence number above every line's. As the end of a range, it selects the rest of the ledger.
const AllLines = math.MaxUint64 - 1

// ErrTooManyLines is returned by a read that needs more sealed lines than Reader.LimitSealedLines allows.
var ErrTooManyLines = errors.New("too many sealed lines would be read")

// ErrStopScan is the error that a callback returns to end a scan early.
var ErrStopScan = errors.New("enough lines were read")

// ErrUnreadable means that the store is damaged: a Pebble block has a wrong checksum, or no listed segment holds a line
// that has left the store.
var ErrUnreadable = errors.New("the store cannot be read")

// IsReadFailure reports whether an error means that the store is damaged or that a segment file is unavailable.
func IsReadFailure(err error) bool {
	_, sealed := errors.AsType[*segment.UnavailableError](err)
	return sealed || errors.Is(err, ErrUnreadable)
}

// Reader reads one account's ledger at one log index, whether the lines are in segment files or in the store. All code
// that reads lines outside the state machine's Apply uses a Reader. A read that needs an unreadable segment fails with
// a *segment.UnavailableError. A Reader serves one request, and is not safe for concurrent use.
type Reader struct {
	ctx      context.Context
	snapshot *Snapshot
	files    *segment.Dir
	account  string
	// known is false if the account does not exist.
	known bool
	zone  period.Zone
	mark  schema.LedgerMark

	// maxSealedRead bounds sealedRead, the number of lines that were read from segment files. 0 means no bound.
	maxSealedRead int
	sealedRead    int
	// lastFound is the sequence number of the sealed line that a search by event ID found last.
	lastFound *atomic.Uint64
	work      PageWork
}

// NewReader returns a reader of an account's ledger. The snapshot must include that account's sum buffers. The readers
// of one node share lastFound, the sequence number of the sealed line that a search by event ID found last.
func NewReader(ctx context.Context, snapshot *Snapshot, account string, lastFound *atomic.Uint64) (*Reader, error) {
	r := &Reader{ctx: ctx, snapshot: snapshot, files: snapshot.files, account: account, lastFound: lastFound}
	_, err := r.Get(schema.LedgerMarkKey(account), &r.mark)
	if err != nil {
		return nil, err
	}
	r.zone, r.known, err = storedZone(snapshot, account)
	return r, err
}

// HasAccount reports whether the account exists.
func (r *Reader) HasAccount() bool { return r.known }

// Zone returns the account's time zone.
func (r *Reader) Zone() period.Zone { return r.zone }

// Mark returns the record that says up to which line the account's ledger is copied to segment files, removed from the
// store, and dropped by retention. The caller must not change the record.
func (r *Reader) Mark() *schema.LedgerMark { return &r.mark }

// DroppedUntil returns the latest time of an event that retention has dropped, in Unix milliseconds. ok is false if
// retention has dropped no event.
func (r *Reader) DroppedUntil() (at int64, ok bool) {
	return r.mark.DroppedLast, r.mark.Dropped > 0
}

// WriteOffsOf returns the ranges of written-off (lost) lines that may include lines of a statement.
func (r *Reader) WriteOffsOf(s *schema.StatementHead) []schema.WriteOff { return r.mark.WriteOffsOf(s) }

// Billing returns the account's invoice settings and latest finalized statement. latest is nil if no statement is
// finalized.
func (r *Reader) Billing() (settings schema.InvoiceSettings, latest *schema.StatementHead, err error) {
	if settings, err = schema.InvoiceSettingsOf(r, r.account); err == nil {
		latest, err = schema.LatestStatement(r, r.account)
	}
	return settings, latest, err
}

// LimitSealedLines bounds how many sealed lines the reader may read from now on. A read beyond the bound fails with
// ErrTooManyLines. 0 means no bound.
func (r *Reader) LimitSealedLines(lines int) { r.sealedRead, r.maxSealedRead = 0, lines }

// PageWork counts the lines that were read and the index steps that were taken to produce pages of stored lines.
type PageWork struct{ Lines, IndexSteps int }

// Work returns how many lines and index steps the reader has spent on pages of stored lines.
func (r *Reader) Work() PageWork { return r.work }

// Get decodes the value of a key in the store, and reports whether the key exists. Get reads no sealed files.
func (r *Reader) Get(key []byte, into any) (bool, error) { return store.Get(r.snapshot, key, into) }

// Scan calls f for the store's keys in [lower, upper) until f returns false. Scan reads no sealed files or sum buffers.
func (r *Reader) Scan(lower, upper []byte, reverse bool, f func(key, value []byte) (bool, error)) error {
	return store.Scan(r.snapshot, lower, upper, reverse, f)
}

// LastSeq returns the sequence number of the account's newest line, even if retention has dropped that line.
func (r *Reader) LastSeq() (seq uint64, err error) {
	seq = r.mark.Dropped
	err = r.Scan(schema.LedgerKey(r.account, 0), schema.LedgerKey(r.account, math.MaxUint64), true,
		func(key, _ []byte) (bool, error) {
			seq = max(seq, binary.BigEndian.Uint64(key[len(key)-8:]))
			return false, nil
		})
	return seq, err
}

// Line reads the line with a sequence number. ok is false if the line does not exist, or if retention has dropped it.
func (r *Reader) Line(seq uint64, into *schema.Line) (ok bool, err error) {
	if seq <= r.mark.Dropped || seq > r.mark.Evicted {
		return r.Get(schema.LedgerKey(r.account, seq), into)
	}
	err = newSealedScan(r, &Filter{OldestFirst: true}, seq, seq,
		func(l *schema.Line, packed []byte) (_ bool, err error) {
			*into, err = ownLine(l, packed)
			ok = err == nil
			return false, err
		}).run()
	return ok, err
}

// Page returns up to limit lines that pass a filter, from the store and from segments. The filter must have no EventID.
// after is 0 for the first page, and otherwise the previous page's next. Only a next of 0 marks the end: a page may be
// short or empty.
func (r *Reader) Page(f *Filter, after uint64, limit int) (items []schema.Line, next uint64, err error) {
	edge := r.mark.Evicted
	if edge <= r.mark.Dropped {
		return r.storedPage(f, after, limit)
	}
	first, second := r.storedPage, r.sealedPage
	crossed, crossing := after != 0 && after <= edge+1, edge+1
	if f.OldestFirst {
		first, second, crossed, crossing = r.sealedPage, r.storedPage, after >= edge, edge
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

func (r *Reader) storedPage(f *Filter, after uint64, limit int) (items []schema.Line, next uint64, err error) {
	q := &ledgerQuery{snapshot: r.snapshot, account: r.account, filter: f, limit: limit}
	if err = q.open(); err == nil {
		items, next, err = q.page(after)
	}
	r.work.Lines += q.read
	r.work.IndexSteps += q.steps
	return items, next, errors.Join(err, q.close())
}

// Each calls visit, oldest first, with the lines that pass a filter and whose sequence numbers are in (after, through].
// A line is valid only during the call, but the line's strings may be kept.
func (r *Reader) Each(f *Filter, after, through uint64, visit func(*schema.Line) error) error {
	ascending := *f
	ascending.OldestFirst = true
	err := newSealedScan(r, &ascending, max(after, r.mark.Dropped)+1, min(through, r.mark.Evicted),
		func(l *schema.Line, _ []byte) (bool, error) {
			return true, visit(l)
		}).run()
	if err != nil {
		return err
	}
	if after = max(after, r.mark.StoredAfter()); after >= through {
		return nil
	}
	q := &ledgerQuery{snapshot: r.snapshot, account: r.account, filter: &ascending, limit: MaxPage,
		visit: func(l *schema.Line) error {
			// Lines of a segment file that was written off as lost may still be in the store. Skip them too, so that
			// the result does not change when they leave the store.
			if f.SkipWrittenOff && r.mark.IsWrittenOff(l.Seq) {
				return nil
			}
			return visit(l)
		}}
	err = q.open()
	q.last = min(q.last, through) // otherwise a narrow filter would search on for its next match
	for err = cmp.Or(err, r.ctx.Err()); err == nil; err = r.ctx.Err() {
		q.read, q.steps = 0, 0
		if _, after, err = q.page(after); err != nil || after == 0 || after >= through {
			break
		}
	}
	return cmp.Or(err, q.close())
}

// Walk visits lines as Each does, but lets the caller handle a segment in one piece. Walk calls whole for each segment
// that lies entirely in (after, through] and overlaps the filter's time range. If whole returns true, the segment's
// lines are not read.
func (r *Reader) Walk(
	f *Filter, after, through uint64, whole func(*schema.Segment) (taken bool, err error),
	visit func(*schema.Line) error,
) error {
	after = max(after, r.mark.Dropped)
	err := EachSegment(r, r.account, after+1, func(s *schema.Segment) (_ bool, err error) {
		if s.File.Through > through {
			return false, nil
		}
		taken := !f.OverlapsTime(s.FirstAt, s.LastAt)
		if !taken && s.File.From > after && !s.WrittenOff {
			taken, err = whole(s)
		}
		if err == nil && !taken {
			err = r.Each(f, after, s.File.Through, visit)
		}
		if after = s.File.Through; err != nil {
			return false, err
		}
		return true, r.ctx.Err()
	})
	if err != nil {
		return err
	}
	return r.Each(f, after, through, visit)
}

// Position is the point in the Raft log and in an account's ledger at which a Reader's snapshot was taken.
type Position struct {
	// Index is the index of the last applied log entry.
	Index uint64
	// Now is the log's clock at the last applied entry, in Unix milliseconds.
	Now int64
	// Last is the sequence number of the account's newest ledger line.
	Last uint64
}

// Position returns the log index, the log's time and the newest line of the reader's snapshot. It fails with
// schema.ErrNotFound if the account does not exist.
func (r *Reader) Position() (p Position, err error) {
	if !r.known {
		return p, schema.NotFound("There is no account %q.", r.account)
	}
	applied, err := store.ReadApplied(r.snapshot)
	if err != nil {
		return p, err
	}
	p.Index = applied.Index
	p.Now = applied.Now
	p.Last, err = r.LastSeq()
	return p, err
}

// ShareFunc receives one model's share of the usage in one or more ledger lines, as an event of that model alone.
// events is the change to the count of events. The event is valid only during the call, but its strings may be kept.
type ShareFunc func(e *schema.Event, events int64) error

func (f ShareFunc) lines(l *schema.Line, n int64) (err error) {
	l.Event.EachShare(n*l.EventDelta(), func(e *schema.Event, events int64) { err = cmp.Or(err, f(e, events)) })
	return err
}

func (f ShareFunc) line(l *schema.Line) error { return f.lines(l, 1) }

// Totals visits the usage of the lines that pass a filter, split by model. Where possible, Totals reads a segment's
// precomputed hourly subtotals instead of its lines. Subtotals keep only the entities, member, model, usage and hour.
func (r *Reader) Totals(f *Filter, visit ShareFunc) error {
	return r.EachTotal(f, AllLines, visit.lines)
}

// Lines visits the usage of each line that passes a filter, split by model. Lines leaves out each whole segment for
// which skip returns true.
func (r *Reader) Lines(f *Filter, skip func(*schema.Segment) bool, visit ShareFunc) error {
	return r.Walk(f, 0, AllLines, func(s *schema.Segment) (bool, error) { return skip(s), nil }, visit.line)
}

// LinesOf visits the usage of each line in one segment that passes a filter, split by model.
func (r *Reader) LinesOf(s *schema.Segment, f *Filter, visit ShareFunc) error {
	return r.Each(f, s.File.From-1, s.File.Through, visit.line)
}
