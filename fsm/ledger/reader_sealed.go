package ledger

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
)

// These constants bound the work for one page of sealed lines. A page that reaches a bound ends early, with a cursor.
const (
	// maxPageGroups bounds the Parquet row groups that are read for a page that already has a line.
	maxPageGroups = 16
	// maxEmptyPageGroups bounds the Parquet row groups that are read for a page that is still empty.
	maxEmptyPageGroups = 128
	// maxPageSegments bounds the segments whose index is read for one page.
	maxPageSegments = 1024
)

// sealedScan reads the lines that pass a filter from segment files, in the filter's direction. The scan covers the
// sequence numbers in [from, through].
type sealedScan struct {
	reader        *Reader
	filter        *Filter
	from, through uint64
	// visit receives each matching line and the line's packed bytes, which are valid only during the call. visit
	// returns false to end the scan.
	visit func(l *schema.Line, packed []byte) (bool, error)
	// pause, if set, is called before a segment or a row group is read, with the first line that would be read there.
	// pause returns true to end the scan.
	pause func(seq uint64) bool

	// segments and groups count the segments and the Parquet row groups that the scan has read.
	segments, groups int
	terms            []uint64
	texts            [][]byte
	packed           schema.LineDecoder
}

func newSealedScan(
	r *Reader, f *Filter, from, through uint64, visit func(*schema.Line, []byte) (bool, error),
) *sealedScan {
	return &sealedScan{
		reader: r, filter: f, from: from, through: through, visit: visit,
		texts: f.texts(r.account), terms: f.terms(r.account),
	}
}

func (s *sealedScan) run() error {
	if s.from > s.through {
		return nil
	}
	r, end := s.reader, uint64(0)
	err := EachSegment(r, r.account, s.through,
		func(last *schema.Segment) (bool, error) { end = last.File.Through; return false, nil })
	if err != nil {
		return err
	}
	// next is the sequence number that the next segment must contain, so that a gap between segments is detected.
	next, more := s.from, true
	if !s.filter.OldestFirst {
		next = s.through
	}
	err = r.Scan(schema.SegmentKey(r.account, s.from), schema.SegmentKey(r.account, max(end, s.from)+1),
		!s.filter.OldestFirst, func(_, value []byte) (_ bool, err error) {
			var each schema.Segment
			if err := schema.DecodeValue(value, &each); err != nil || next < each.File.From ||
				next > each.File.Through {
				return false, err
			}
			if next = each.File.Through + 1; !s.filter.OldestFirst {
				next = each.File.From - 1
			}
			more, err = s.segment(&each)
			return more, err
		})
	if err == nil && more && next >= s.from && next <= s.through {
		return fmt.Errorf("%w: no segment of account %q has line %d", ErrUnreadable, r.account, next)
	}
	return err
}

// pauses asks the optional callback s.pause whether to end the scan before reading the lines in [from, through].
func (s *sealedScan) pauses(from, through uint64) bool {
	if s.filter.OldestFirst {
		return s.pause != nil && s.pause(max(from, s.from))
	}
	return s.pause != nil && s.pause(min(through, s.through))
}

func (s *sealedScan) segment(seg *schema.Segment) (more bool, err error) {
	r, file := s.reader, &seg.File
	if !s.filter.OverlapsTime(seg.FirstAt, seg.LastAt) {
		return true, nil
	}
	if seg.WrittenOff && s.filter.SkipWrittenOff {
		return true, nil
	}
	if seg.WrittenOff {
		return false, schema.WriteOffOf(seg).Refusal()
	}
	if s.pauses(file.From, file.Through) {
		return false, nil
	}
	s.segments++
	groups, err := r.files.Groups(r.ctx, file)
	filters, keys := []segment.Filter(nil), s.terms
	switch {
	case err != nil:
	case s.filter.EventID != "":
		filters, err = r.files.Events(r.ctx, file)
		keys = []uint64{segment.Key([]byte(s.filter.EventID))}
	case len(keys) > 0:
		filters, err = r.files.Terms(r.ctx, file)
	}
	if err != nil {
		return false, err
	}
	order := slices.Backward(groups)
	if s.filter.OldestFirst {
		order = slices.All(groups)
	}
	for i, g := range order {
		if g.Through < s.from || g.From > s.through || !s.filter.OverlapsTime(g.FirstAt, g.LastAt) ||
			filters != nil && !filters[i].MayHave(keys...) {
			continue
		}
		if s.pauses(g.From, g.Through) {
			return false, nil
		}
		if more, err := s.group(file, i, g); err != nil || !more {
			return false, err
		}
	}
	return true, r.ctx.Err()
}

func (s *sealedScan) group(file *segment.File, number int, g segment.Group) (more bool, err error) {
	s.groups++
	s.reader.sealedRead += int(g.Through - g.From + 1)
	if s.reader.maxSealedRead > 0 && s.reader.sealedRead > s.reader.maxSealedRead {
		return false, ErrTooManyLines
	}
	lines, err := s.reader.files.Lines(s.reader.ctx, file, number)
	if err != nil {
		return false, err
	}
	from, through := max(g.From, s.from), min(g.Through, s.through)
	for n := range through - from + 1 {
		seq := through - n
		if s.filter.OldestFirst {
			seq = from + n
		}
		id, hash, packed := lines.Line(int(seq - g.From))
		if s.filter.EventID != "" && s.filter.EventID != string(id) ||
			slices.ContainsFunc(s.texts, func(text []byte) bool { return !bytes.Contains(packed, text) }) {
			continue
		}
		l, err := s.packed.Decode(packed)
		if err != nil || l.Seq != seq {
			return false, &segment.UnavailableError{
				File: *file, Err: fmt.Errorf("line %d: %w", seq, schema.ErrDamagedLine),
			}
		}
		if l.Event.ID, l.Hash = string(id), hash; !s.filter.Match(&l.Event) {
			continue
		}
		if more, err := s.visit(l, packed); err != nil || !more {
			return false, err
		}
	}
	return true, nil
}

// ownLine copies a line out of the memory that a sealedScan reuses, so that the caller may keep the line.
func ownLine(l *schema.Line, packed []byte) (own schema.Line, err error) {
	err = schema.DecodeValue(packed, &own)
	own.Event.ID, own.Hash = l.Event.ID, l.Hash
	return own, err
}

// sealedPage returns one page of the lines that have left the store and are only in segments. next is 0 when no such
// lines remain.
func (r *Reader) sealedPage(f *Filter, after uint64, limit int) (items []schema.Line, next uint64, err error) {
	from, through, cursor := r.mark.Dropped+1, r.mark.Evicted, (&ledgerQuery{filter: f}).before
	if f.OldestFirst {
		from = max(from, after+1)
	} else {
		through = min(through, after-1)
	}
	s := newSealedScan(r, f, from, through, func(l *schema.Line, packed []byte) (bool, error) {
		if len(items) == limit {
			next = cursor(l.Seq)
			return false, nil
		}
		own, err := ownLine(l, packed)
		items = append(items, own)
		return true, err
	})
	s.pause = func(seq uint64) bool {
		if len(items) == limit || s.segments > maxPageSegments || s.groups >= maxEmptyPageGroups ||
			s.groups >= maxPageGroups && len(items) > 0 {
			next = cursor(seq)
		}
		return next != 0
	}
	err = s.run()
	return items, next, err
}

// EachSegment calls f with an account's segments in order, until f returns false. The first segment is the earliest
// that ends at or after line from.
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
