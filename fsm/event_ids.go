package fsm

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/segment"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// The state has the IDs of recent events. Older IDs leave it (ForgetEvents), and are found in the segments.
//
// The hazard: an old event is sent again, its ID is not in the state, and it is charged twice.
//
// The invariant: every forgotten event has a time at or before ForgottenAt. An event that old is not settled
// unless the state has a row for its ID. Without one, applying passes over the event as if it had not been
// sent, and its node sends it again. Meanwhile the leader searches the segments, and RecallEvents writes a
// row: the event's line, or that there is none.
//
// A copy of an event has the event's time, unless the sender gave none. The IDs of such events are never forgotten.

// ForgetEvents removes the IDs of an account's sealed events in the lines (After, Through].
type ForgetEvents struct {
	Account string   `msgpack:"a"`
	After   uint64   `msgpack:"f"`
	Through uint64   `msgpack:"t"`
	IDs     []string `msgpack:"i,omitempty"`
	LastAt  int64    `msgpack:"l"` // the latest time of those events, in Unix milliseconds
}

// RecallEvents records what a search of the segments has found of old events.
type RecallEvents struct {
	Account string          `msgpack:"a"`
	Through uint64          `msgpack:"t"` // the lines up to this one were searched
	Items   []RecalledEvent `msgpack:"i"`
}

// RecalledEvent is the line of an event and its body's hash. If Seq is 0, the event with this body is new.
type RecalledEvent struct {
	ID   string   `msgpack:"i"`
	Hash [32]byte `msgpack:"h"`
	Seq  uint64   `msgpack:"s,omitempty"`
}

func (ForgetEvents) kind() kind { return kindForgetEvents }
func (RecallEvents) kind() kind { return kindRecallEvents }

const (
	maxForgetLines = 4096 // in one entry
	// maxAwaitingRecall bounds the events that wait for a search. Others are noted when they are sent again.
	maxAwaitingRecall = 8192
	// recallMarginMS is how far from an event's time the search looks for its ID.
	recallMarginMS = 60 * minuteMS
	// recallLifeMS is how long the result of a search stays at least. A node sends its event again within seconds.
	recallLifeMS = hourMS
)

// keepsID reports whether an event's ID stays in the state, because a copy may come with another time: the
// event had no time of its own, or it stands in for one that its caller may still send.
func keepsID(e *Event) bool { return e.Untimed() || e.Basis == Held }

// mayHaveForgotten reports whether an event may be in the ledger without a row for its ID.
func (k *ledgerMark) mayHaveForgotten(e *Event) bool {
	at := e.At
	if e.Basis == Held { // it has its reservation's time, and the caller's own event may have another
		at = saturate.Sub(at, recallMarginMS)
	}
	return k.Forgotten > k.Dropped && at <= k.ForgottenAt
}

// awaitsRecall reports whether an event must be passed over until the segments have been searched for it.
func (t *txn) awaitsRecall(e *Event) bool {
	tn := t.s.accounts[e.Account]
	if tn == nil || !tn.mark.mayHaveForgotten(e) || tn.refusesNew(e.At) || e.ID == "" || len(e.ID) > MaxIDBytes {
		return false
	}
	var row dedup
	known, err := t.writeBuffer.event(eventName{e.Account, e.ID}, &row)
	if t.fail(err); known && (row.Seq != 0 || SameBody(row.Hash, e.Hash)) {
		return false
	}
	if t.s.awaitingRecall == nil {
		t.s.awaitingRecall = map[eventName]Event{}
	}
	if len(t.s.awaitingRecall) < maxAwaitingRecall {
		name := eventName{strings.Clone(e.Account), strings.Clone(e.ID)} // the texts would keep whole entries in memory
		t.s.awaitingRecall[name] = Event{Account: name.account, ID: name.id, Hash: e.Hash, At: e.At, Basis: e.Basis}
	}
	return true
}

func (t *txn) applyForgetEvents(c ForgetEvents) *Error {
	tn, err := t.account(c.Account)
	if err != nil {
		return err
	}
	if c.After != max(tn.mark.Forgotten, tn.mark.Dropped) || c.Through <= c.After || c.Through > tn.mark.Evicted {
		return conflict("Bursar could not clean up old call IDs in the account %[3]s. Nothing was removed. This is an internal error.", c.After+1, c.Through, message.Account(tn.ID))
	}
	for _, id := range c.IDs {
		t.del(eventKey(tn.ID, id))
	}
	if len(c.IDs) > 0 {
		tn.mark.ForgottenAt = max(tn.mark.ForgottenAt, c.LastAt)
	}
	tn.mark.Forgotten = c.Through
	t.putMark(tn)
	return nil
}

func (t *txn) applyRecallEvents(c RecallEvents) *Error {
	tn, err := t.account(c.Account)
	if err != nil {
		return err
	}
	if c.Through < tn.mark.Forgotten {
		return staleHistory(tn)
	}
	for _, x := range c.Items {
		var row dedup
		key := eventKey(tn.ID, x.ID)
		if _, err := t.get(key, &row); err != nil {
			return nil // the whole Apply call fails
		}
		if row.Seq == 0 && (x.Seq == 0 || x.Seq > tn.mark.Dropped) {
			t.writeBuffer.filter.add(key)
			t.put(key, &dedup{Hash: x.Hash, Seq: x.Seq}) // not packed; see isRecalled
			t.set(expiryKey(t.s.now+recallLifeMS, key), nil)
		}
	}
	return nil
}

// isRecalled reports whether RecallEvents has written the row of an ID. Settling packs its rows.
func isRecalled(value []byte) bool { return len(value) > 0 && value[0] == valueVersion }

// pruneRecalled deletes the row of an ID unless its event has been settled since the search.
func (t *txn) pruneRecalled(key []byte) {
	recalled := false
	_ = t.scan(key, append(slices.Clip(key), 0), false, func(_, value []byte) (bool, error) { // an error fails the whole Apply call
		recalled = isRecalled(value)
		return false, nil
	})
	if recalled {
		t.del(key)
	}
}

// NextForget returns the ForgetEvents that is due for an account, or nil. It takes the IDs of segments whose
// lines and events are all older than the window.
func (m *Machine) NextForget(ctx context.Context, account string, now, windowMS int64) (due *ForgetEvents, err error) {
	err = m.readHistory(ctx, account, func(h *Reader) error {
		c := &ForgetEvents{Account: account, After: max(h.Mark().Forgotten, h.Mark().Dropped)}
		err := eachSegment(h, account, c.After+1, func(s *Segment) (bool, error) {
			if s.LastAt < now-windowMS && HasAge(s.LastSettled, now, windowMS) {
				c.Through = min(s.File.Through, h.Mark().Evicted, c.After+maxForgetLines)
			}
			return false, nil
		})
		if err != nil || c.Through <= c.After {
			return err
		}
		err = h.each(&LedgerFilter{SkipWrittenOff: true}, c.After, c.Through, func(l *Line) error {
			if l.Kind == KindUsage && !keepsID(&l.Event) {
				c.IDs, c.LastAt = append(c.IDs, l.Event.ID), max(c.LastAt, l.Event.At)
			}
			return nil
		})
		if err == nil {
			slices.Sort(c.IDs)
			due = c
		}
		return err
	})
	return due, err
}

// HasAge reports whether a line was settled some time ago. One from the future is from before the log's time was
// reset, and counts as old, or it would hold up all that follow.
func HasAge(settled, now, ageMS int64) bool { return settled <= now-ageMS || settled > now+hourMS }

// DropRecalls forgets the events that wait for a search. A new leader has those of all its time as a follower, which
// were settled long ago. Nodes send the others again.
func (m *Machine) DropRecalls() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.s.awaitingRecall = nil
}

// NextRecalls searches the segments for the events that applying has passed over since the last call. Propose
// what it returns, even with an error: that is about the other events.
func (m *Machine) NextRecalls(ctx context.Context) (due []RecallEvents, err error) {
	m.mu.RLock()
	none := len(m.s.awaitingRecall) == 0
	m.mu.RUnlock()
	if none {
		return nil, nil
	}
	m.mu.Lock()
	waiting := m.s.awaitingRecall
	m.s.awaitingRecall = nil
	m.mu.Unlock()
	byAccount := map[string][]Event{}
	for name, e := range waiting {
		byAccount[name.account] = append(byAccount[name.account], e)
	}
	for account, events := range byAccount {
		c, unknown := m.Recall(ctx, account, events)
		all := c.Items
		c.Items = nil
		for i, x := range all {
			if unknown[i] == nil {
				c.Items = append(c.Items, x)
			}
		}
		if err = errors.Join(err, cmp.Or(unknown...)); len(c.Items) > 0 {
			due = append(due, c)
		}
	}
	return due, err
}

// Recall looks for the IDs of an account's events among the sealed lines of about their times. The result has an
// item for each event, in order. An item means nothing if unknown has an error in its place: a segment that may have
// the event cannot be read.
func (m *Machine) Recall(ctx context.Context, account string, events []Event) (_ RecallEvents, unknown []error) {
	search := NewIDSearch(events)
	c := RecallEvents{Account: account}
	err := m.readHistory(ctx, account, func(h *Reader) error {
		c.Through = h.Mark().Evicted
		return search.Run(h)
	})
	c.Items, unknown = search.Results(err)
	return c, unknown
}

// idSearch looks for many IDs at once, so that each segment's filters are read once.
type idSearch struct {
	span    timeSpan // of all that are wanted
	wanted  []wantedID
	found   []RecalledEvent
	unknown []error
}

// NewIDSearch prepares a search for the IDs of some events of one account, among the sealed lines of about their times.
func NewIDSearch(events []Event) *idSearch {
	s := &idSearch{span: noTimes, unknown: make([]error, len(events))}
	for i := range events {
		e := &events[i]
		span := timeSpan{saturate.Sub(e.At, recallMarginMS), saturate.Add(e.At, recallMarginMS)}
		if e.Basis == Held {
			span.Last = saturate.Add(span.Last, MaxReserveTTL.Milliseconds())
		}
		s.span, s.wanted = s.span.with(span), append(s.wanted, wantedID{segment.Key([]byte(e.ID)), span})
		s.found = append(s.found, RecalledEvent{ID: e.ID, Hash: storedBodyHash(e.Hash)})
	}
	return s
}

// Run searches the segments whose lines have left the store.
func (s *idSearch) Run(h *Reader) error {
	return eachSegment(h, h.account, h.mark.Dropped+1, func(x *Segment) (bool, error) {
		s.segment(h, x)
		return x.File.Through < h.mark.Evicted, h.ctx.Err()
	})
}

// Results returns an item for each event, in order. An item means nothing if unknown has an error in its place.
// err is why the search has ended early, or nil.
func (s *idSearch) Results(err error) (found []RecalledEvent, unknown []error) {
	for i := range s.found {
		s.unknown[i] = cmp.Or(s.unknown[i], err)
		if s.found[i].Seq != 0 {
			s.unknown[i] = nil
		}
	}
	return s.found, s.unknown
}

type wantedID struct {
	key  uint64
	span timeSpan
}

func (s timeSpan) overlaps(first, last int64) bool { return first <= s.Last && last >= s.First }

// segment searches one segment. A written-off one has no ID that the state lacks, or its time is closed.
func (s *idSearch) segment(h *Reader, x *Segment) {
	mayHave := func(w wantedID) bool { return w.span.overlaps(x.FirstAt, x.LastAt) }
	if x.WrittenOff || !s.span.overlaps(x.FirstAt, x.LastAt) || !slices.ContainsFunc(s.wanted, mayHave) {
		return
	}
	groups, err := h.files.Groups(h.ctx, &x.File)
	var filters []segment.Filter
	if err == nil {
		filters, err = h.files.Events(h.ctx, &x.File)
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
			if !w.span.overlaps(g.FirstAt, g.LastAt) || s.found[i].Seq != 0 || !filters[number].MayHave(w.key) {
				continue
			}
			f := LedgerFilter{EventID: s.found[i].ID, OldestFirst: true}
			from, through := max(g.From, h.mark.Dropped+1), min(g.Through, h.mark.Evicted)
			if from > through {
				continue
			}
			if err == nil { // the file is asked for once
				_, err = newSealedScan(h, &f, from, through, s.found[i].take).group(&x.File, number, g)
			}
			s.unknown[i] = cmp.Or(err, s.unknown[i])
		}
	}
}

// take notes a line that has the event's ID, unless it is a correction. It is the visit of a sealedScan.
func (x *RecalledEvent) take(l *Line, _ []byte) (more bool, err error) {
	if l.Kind == KindUsage {
		x.Hash, x.Seq = l.Event.Hash, l.Seq
	}
	return x.Seq == 0, nil
}

// eventLine returns the number of an event's line, or 0. For a forgotten ID it reads the index of one segment
// after the other.
func (h *Reader) eventLine(id string) (uint64, error) {
	var row dedup
	if _, err := h.get(eventKey(h.account, id), &row); err != nil || row.Seq != 0 || h.mark.Forgotten <= h.mark.Dropped {
		return row.Seq, err
	}
	var found RecalledEvent
	find := func(from, through uint64) error {
		return newSealedScan(h, &LedgerFilter{EventID: id, SkipWrittenOff: true}, max(h.mark.Dropped, from)+1, min(h.mark.Forgotten, through), found.take).run()
	}
	// A repricing asks for one event after another, so the last one that was found is a good guess.
	near := h.lastFound.Load()
	err := find(near-min(near, maxForgetLines), near+maxForgetLines)
	if found.Seq == 0 {
		err = find(0, allLines)
	}
	if found.Seq != 0 {
		h.lastFound.Store(found.Seq)
	}
	return found.Seq, err
}

// MayHaveForgotten reports whether an event is so old that Machine.Event may not know it. Ask Machine.Recall then.
func (v *View) MayHaveForgotten(e *Event) bool {
	tn := v.s.accounts[e.Account]
	return tn != nil && tn.mark.mayHaveForgotten(e)
}

// EventLine returns the number of an event's line, however old it is, or 0.
func (m *Machine) EventLine(ctx context.Context, account, id string) (seq uint64, err error) {
	err = m.readHistory(ctx, account, func(h *Reader) (err error) {
		seq, err = h.eventLine(id)
		return err
	})
	return seq, err
}
