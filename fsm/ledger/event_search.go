package ledger

import (
	"cmp"
	"slices"

	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// IDSearch searches the segments (files of old ledger lines) for many event IDs at once, so that each segment's Bloom
// filters are read only once.
type IDSearch struct {
	// span is one range of event times that includes the time range searched for each event ID.
	span    schema.TimeSpan
	wanted  []wantedID
	found   []RecalledEvent
	unknown []error
}

type wantedID struct {
	key  uint64
	span schema.TimeSpan
}

// NewIDSearch prepares a search for the IDs of some events of one account. Each ID is looked for among the sealed lines
// whose times are near the event's time.
func NewIDSearch(events []schema.Event) *IDSearch {
	s := &IDSearch{span: schema.NoTimes, unknown: make([]error, len(events))}
	for i := range events {
		e := &events[i]
		span := schema.TimeSpan{
			First: saturate.Sub(e.At, schema.RecallMarginMS), Last: saturate.Add(e.At, schema.RecallMarginMS),
		}
		if e.Basis == schema.Held {
			span.Last = saturate.Add(span.Last, schema.MaxReserveTTL.Milliseconds())
		}
		s.span, s.wanted = s.span.Union(span), append(s.wanted, wantedID{segment.Key([]byte(e.ID)), span})
		s.found = append(s.found, RecalledEvent{ID: e.ID, Hash: schema.StoredBodyHash(e.Hash)})
	}
	return s
}

// Run looks for the event IDs in the segments whose lines have left the store.
func (s *IDSearch) Run(r *Reader) error {
	return EachSegment(r, r.account, r.mark.Dropped+1, func(seg *schema.Segment) (bool, error) {
		s.segment(r, seg)
		return seg.File.Through < r.mark.Evicted, r.ctx.Err()
	})
}

// Results returns one result for each event, in the order given to NewIDSearch. If unknown[i] is not nil, the search
// could not decide about event i, and found[i] is meaningless. err is the error that ended the search early, or nil.
func (s *IDSearch) Results(err error) (found []RecalledEvent, unknown []error) {
	for i := range s.found {
		s.unknown[i] = cmp.Or(s.unknown[i], err)
		if s.found[i].Seq != 0 {
			s.unknown[i] = nil
		}
	}
	return s.found, s.unknown
}

// segment searches one segment file for the wanted event IDs. A file that was written off as lost is safe to skip:
// either the store still has the file's event IDs, or new events in the file's time range are refused.
func (s *IDSearch) segment(r *Reader, seg *schema.Segment) {
	mayHave := func(w wantedID) bool { return w.span.Overlaps(seg.FirstAt, seg.LastAt) }
	if seg.WrittenOff || !s.span.Overlaps(seg.FirstAt, seg.LastAt) || !slices.ContainsFunc(s.wanted, mayHave) {
		return
	}
	groups, err := r.files.Groups(r.ctx, &seg.File)
	var filters []segment.Filter
	if err == nil {
		filters, err = r.files.Events(r.ctx, &seg.File)
	}
	if err != nil {
		for i, w := range s.wanted {
			if mayHave(w) {
				s.unknown[i] = err
			}
		}
		return
	}
	for number, g := range groups {
		for i, w := range s.wanted {
			if !w.span.Overlaps(g.FirstAt, g.LastAt) || s.found[i].Seq != 0 || !filters[number].MayHave(w.key) {
				continue
			}
			f := Filter{EventID: s.found[i].ID, OldestFirst: true}
			from, through := max(g.From, r.mark.Dropped+1), min(g.Through, r.mark.Evicted)
			if from > through {
				continue
			}
			// After one failure to read the segment's file, the file is not requested again.
			if err == nil {
				_, err = newSealedScan(r, &f, from, through, s.found[i].take).group(&seg.File, number, g)
			}
			s.unknown[i] = cmp.Or(err, s.unknown[i])
		}
	}
}

// RecalledEvent is the result of searching sealed lines for an event ID: the sequence number of the event's line, and
// the hash of the event's body. If Seq is 0, no line has the ID, and the event with this hash is new.
type RecalledEvent struct {
	ID   string   `msgpack:"i"`
	Hash [32]byte `msgpack:"h"`
	Seq  uint64   `msgpack:"s,omitempty"`
}

// take records a usage line as the search's result, which ends the scan. A correction with the same event ID is
// skipped.
func (e *RecalledEvent) take(l *schema.Line, _ []byte) (more bool, err error) {
	if l.Kind == schema.KindUsage {
		e.Hash, e.Seq = l.Event.Hash, l.Seq
	}
	return e.Seq == 0, nil
}

// EventLine returns the sequence number of an event's ledger line, or 0 if there is no such line. If the store has
// forgotten the event ID, EventLine searches the segments' indexes one after another.
func (r *Reader) EventLine(id string) (uint64, error) {
	var row schema.EventRow
	if _, err := r.Get(schema.EventKey(r.account, id), &row); err != nil || row.Seq != 0 ||
		r.mark.Forgotten <= r.mark.Dropped {
		return row.Seq, err
	}
	var found RecalledEvent
	find := func(from, through uint64) error {
		return newSealedScan(r, &Filter{EventID: id, SkipWrittenOff: true}, max(r.mark.Dropped, from)+1,
			min(r.mark.Forgotten, through), found.take).run()
	}
	// Events are repriced in order, so this event's line is probably near the line that was found last. Try there
	// first.
	near := r.lastFound.Load()
	err := find(near-min(near, schema.MaxForgetLines), near+schema.MaxForgetLines)
	if found.Seq == 0 {
		err = find(0, AllLines)
	}
	if found.Seq != 0 {
		r.lastFound.Store(found.Seq)
	}
	return found.Seq, err
}
