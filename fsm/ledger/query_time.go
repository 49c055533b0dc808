package ledger

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/bursar-dev/bursar/fsm/schema"
)

// Lines are stored in the order of their arrival. A late event or a correction has an earlier time than its neighbours,
// so a list by time cannot simply follow the sequence numbers.
//
// The store and the segments know the earliest and latest time of each run of lines. A page by time always reads the
// run next that could hold the first line of the page, and stops once no other run can reach into the page. If the lines
// arrived roughly in order, that takes a few runs, however long the ledger is.

const (
	// maxTimeRuns is the number of runs after which a page by time ends early, with a cursor.
	maxTimeRuns = 128
	// smallestRunLevel is the level of the stored runs that are read without being split. They have 4,096 lines.
	smallestRunLevel = 1
)

// TimeKey is a line's place in the order by time. Lines of the same millisecond are ordered by sequence number.
type TimeKey struct {
	// At is the time of the line's event, in Unix milliseconds.
	At  int64
	Seq uint64
}

// Cursor encodes the key as a page cursor that is safe in a URL.
func (k TimeKey) Cursor() string { return fmt.Sprintf("%d_%d", k.At, k.Seq) }

// ParseTimeCursor decodes a page cursor that TimeKey.Cursor made. ok is false if the cursor is malformed.
func ParseTimeCursor(cursor string) (k TimeKey, ok bool) {
	atText, seqText, _ := strings.Cut(cursor, "_")
	at, atErr := strconv.ParseInt(atText, 10, 64)
	seq, seqErr := strconv.ParseUint(seqText, 10, 64)
	return TimeKey{At: at, Seq: seq}, atErr == nil && seqErr == nil
}

// lineRun is a range of consecutive lines, with bounds on the times of their events.
type lineRun struct {
	from, through uint64
	times         schema.TimeSpan
	// split returns the smaller runs of which the run consists. If split is nil, the run's lines are read.
	split func() ([]lineRun, error)
}

// timeQuery finds the lines of one page by time.
type timeQuery struct {
	reader *Reader
	// filters differ only in the stored forms of names, so the first filter has the time range and the direction.
	filters []Filter
	after   *TimeKey
	limit   int
	// runs holds the runs that are still to be read, sorted by their starts.
	runs []lineRun
	// found holds the first matching lines among those that were read, in order. It has at most one line more than the
	// page, which shows that another page follows.
	found []TimeKey
}

// ListByTime is List in the order of the events' times, latest first unless the filters have OldestFirst. after is nil
// for the first page, and otherwise the previous page's next. Only a next of nil marks the end: a page may be short or
// empty.
func (r *Reader) ListByTime(filters []Filter, after *TimeKey, limit int) (items []schema.Line, next *TimeKey, err error) {
	q := &timeQuery{reader: r, filters: filters, after: after, limit: PageSize(limit)}
	runs, err := r.allRuns()
	if err != nil {
		return nil, nil, err
	}
	q.enqueue(runs)
	if next, err = q.search(); err != nil {
		return nil, nil, err
	}
	items = make([]schema.Line, len(q.found))
	for i, key := range q.found {
		if _, err := r.Line(key.Seq, &items[i]); err != nil {
			return nil, nil, err
		}
	}
	return items, next, nil
}

// search leaves the page's lines in q.found, and returns the cursor of the next page.
func (q *timeQuery) search() (next *TimeKey, err error) {
	for read := 0; len(q.runs) > 0; {
		run := q.runs[0]
		start, _ := q.bounds(run)
		if len(q.found) > q.limit && q.compare(q.found[q.limit], start) <= 0 {
			break
		}
		// A cursor that is not past the page's own cursor would repeat the page for ever.
		if read >= maxTimeRuns && q.isPastCursor(start) {
			q.found = slices.DeleteFunc(q.found, func(k TimeKey) bool { return q.compare(k, start) > 0 })
			next = &start
			break
		}
		q.runs = q.runs[1:]
		if run.split == nil {
			read++
			err = q.read(run)
		} else {
			var parts []lineRun
			parts, err = run.split()
			q.enqueue(parts)
		}
		if err != nil {
			return nil, err
		}
	}
	if len(q.found) > q.limit {
		q.found = q.found[:q.limit]
		next = &q.found[q.limit-1]
	}
	return next, nil
}

// compare orders two keys in the query's direction.
func (q *timeQuery) compare(a, b TimeKey) int {
	order := cmp.Or(cmp.Compare(a.At, b.At), cmp.Compare(a.Seq, b.Seq))
	if q.filters[0].OldestFirst {
		return order
	}
	return -order
}

func (q *timeQuery) isPastCursor(k TimeKey) bool { return q.after == nil || q.compare(k, *q.after) > 0 }

// bounds returns two keys such that every line of a run comes after start, and no line comes after end.
func (q *timeQuery) bounds(run lineRun) (start, end TimeKey) {
	if q.filters[0].OldestFirst {
		return TimeKey{run.times.First, run.from - 1}, TimeKey{run.times.Last, run.through}
	}
	return TimeKey{run.times.Last, run.through + 1}, TimeKey{run.times.First, run.from}
}

// enqueue adds the runs that may have lines for this page or a later page.
func (q *timeQuery) enqueue(runs []lineRun) {
	for _, run := range runs {
		_, end := q.bounds(run)
		if q.isPastCursor(end) && q.filters[0].OverlapsTime(run.times.First, run.times.Last) {
			q.runs = append(q.runs, run)
		}
	}
	slices.SortFunc(q.runs, func(a, b lineRun) int {
		startOfA, _ := q.bounds(a)
		startOfB, _ := q.bounds(b)
		return q.compare(startOfA, startOfB)
	})
}

// read merges a run's matching lines into q.found.
func (q *timeQuery) read(run lineRun) error {
	for i := range q.filters {
		err := q.reader.Each(&q.filters[i], run.from-1, run.through, func(l *schema.Line) error {
			if key := (TimeKey{l.Event.At, l.Seq}); q.isPastCursor(key) {
				q.found = append(q.found, key)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	slices.SortFunc(q.found, q.compare)
	q.found = q.found[:min(len(q.found), q.limit+1)]
	return nil
}

// allRuns divides the whole ledger into the largest runs: segments, and the widest runs of the store.
func (r *Reader) allRuns() ([]lineRun, error) {
	last, err := r.LastSeq()
	if err != nil {
		return nil, err
	}
	runs, err := r.storedRuns(schema.SpanLevels-1, r.mark.StoredAfter()+1, last)
	if err != nil {
		return nil, err
	}
	err = EachSegment(r, r.account, r.mark.Dropped+1, func(s *schema.Segment) (bool, error) {
		if s.File.From > r.mark.Evicted {
			return false, nil
		}
		run := lineRun{
			from: s.File.From, through: min(s.File.Through, r.mark.Evicted),
			times: schema.TimeSpan{First: s.FirstAt, Last: s.LastAt},
		}
		if !s.WrittenOff { // a lost file has no row groups to split it by
			run.split = func() ([]lineRun, error) { return r.groupRuns(s) }
		}
		runs = append(runs, run)
		return true, nil
	})
	return runs, err
}

// groupRuns returns a run for each Parquet row group of a segment, without the lines that are still in the store.
func (r *Reader) groupRuns(s *schema.Segment) (runs []lineRun, err error) {
	groups, err := r.files.Groups(r.ctx, &s.File)
	for _, g := range groups {
		if g.From <= r.mark.Evicted {
			times := schema.TimeSpan{First: g.FirstAt, Last: g.LastAt}
			runs = append(runs, lineRun{from: g.From, through: min(g.Through, r.mark.Evicted), times: times})
		}
	}
	return runs, err
}

// storedRuns divides the stored lines in [from, through] into runs of one level; see schema.TimesKey.
func (r *Reader) storedRuns(level int, from, through uint64) (runs []lineRun, err error) {
	shift := schema.BlockShift * level
	for from <= through {
		stride := schema.BlockOf(from) >> shift
		run := lineRun{from: from, through: min(through, schema.FirstLineOf((stride+1)<<shift)-1)}
		isComplete, err := r.Get(schema.TimesKey(r.account, level, stride), &run.times)
		if err != nil {
			return nil, err
		}
		if !isComplete { // the run is still growing, so its times are not stored yet
			run.times = schema.TimeSpan{First: math.MinInt64, Last: math.MaxInt64}
		}
		if level > smallestRunLevel {
			run.split = func() ([]lineRun, error) { return r.storedRuns(level-1, run.from, run.through) }
		}
		runs = append(runs, run)
		from = run.through + 1
	}
	return runs, nil
}
