package fsm

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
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
	Account string                 `msgpack:"a"`
	Through uint64                 `msgpack:"t"` // the lines up to this one were searched
	Items   []ledger.RecalledEvent `msgpack:"i"`
}

func (ForgetEvents) kind() kind { return kindForgetEvents }
func (RecallEvents) kind() kind { return kindRecallEvents }

// awaitsRecall reports whether an event must be passed over until the segments have been searched for it.
func (t *txn) awaitsRecall(e *schema.Event) bool {
	tn := t.s.accounts[e.Account]
	if tn == nil || !tn.mark.MayHaveForgotten(e) || tn.refusesNew(e.At) || e.ID == "" || len(e.ID) > schema.MaxIDBytes {
		return false
	}
	var row schema.EventRow
	known, err := t.writeBuffer.event(eventName{e.Account, e.ID}, &row)
	if t.fail(err); known && (row.Seq != 0 || schema.SameBody(row.Hash, e.Hash)) {
		return false
	}
	if t.s.awaitingRecall == nil {
		t.s.awaitingRecall = map[eventName]schema.Event{}
	}
	if len(t.s.awaitingRecall) < schema.MaxAwaitingRecall {
		name := eventName{strings.Clone(e.Account), strings.Clone(e.ID)} // the texts would keep whole entries in memory
		t.s.awaitingRecall[name] = schema.Event{
			Account: name.account, ID: name.id, Hash: e.Hash, At: e.At, Basis: e.Basis,
		}
	}
	return true
}

func (t *txn) applyForgetEvents(c ForgetEvents) *schema.Error {
	tn, err := t.account(c.Account)
	if err != nil {
		return err
	}
	if c.After != max(tn.mark.Forgotten, tn.mark.Dropped) || c.Through <= c.After || c.Through > tn.mark.Evicted {
		return schema.Conflict("Bursar could not clean up old call IDs in the account %[3]s. Nothing was removed. This is an internal error.", c.After+1, c.Through, message.Account(tn.ID))
	}
	for _, id := range c.IDs {
		t.del(schema.EventKey(tn.ID, id))
	}
	if len(c.IDs) > 0 {
		tn.mark.ForgottenAt = max(tn.mark.ForgottenAt, c.LastAt)
	}
	tn.mark.Forgotten = c.Through
	t.putMark(tn)
	return nil
}

func (t *txn) applyRecallEvents(c RecallEvents) *schema.Error {
	tn, err := t.account(c.Account)
	if err != nil {
		return err
	}
	if c.Through < tn.mark.Forgotten {
		return staleHistory(tn)
	}
	for _, x := range c.Items {
		var row schema.EventRow
		key := schema.EventKey(tn.ID, x.ID)
		if _, err := t.Get(key, &row); err != nil {
			return nil // the whole Apply call fails
		}
		if row.Seq == 0 && (x.Seq == 0 || x.Seq > tn.mark.Dropped) {
			t.writeBuffer.filter.add(key)
			t.put(key, &schema.EventRow{Hash: x.Hash, Seq: x.Seq}) // not packed; see IsRecalled
			t.set(schema.ExpiryKey(t.s.now+schema.RecallLifeMS, key), nil)
		}
	}
	return nil
}

// pruneRecalled deletes the row of an ID unless its event has been settled since the search.
func (t *txn) pruneRecalled(key []byte) {
	recalled := false
	_ = t.Scan(key, append(slices.Clip(key), 0), false, func(_, value []byte) (bool, error) { // an error fails the whole Apply call
		recalled = schema.IsRecalled(value)
		return false, nil
	})
	if recalled {
		t.del(key)
	}
}

// NextForget returns the ForgetEvents that is due for an account, or nil. It takes the IDs of segments whose
// lines and events are all older than the window.
func (m *Machine) NextForget(ctx context.Context, account string, now, windowMS int64) (due *ForgetEvents, err error) {
	err = m.readHistory(ctx, account, func(h *ledger.Reader) error {
		c := &ForgetEvents{Account: account, After: max(h.Mark().Forgotten, h.Mark().Dropped)}
		err := ledger.EachSegment(h, account, c.After+1, func(s *schema.Segment) (bool, error) {
			if s.LastAt < now-windowMS && HasAge(s.LastSettled, now, windowMS) {
				c.Through = min(s.File.Through, h.Mark().Evicted, c.After+schema.MaxForgetLines)
			}
			return false, nil
		})
		if err != nil || c.Through <= c.After {
			return err
		}
		err = h.Each(&ledger.Filter{SkipWrittenOff: true}, c.After, c.Through, func(l *schema.Line) error {
			if l.Kind == schema.KindUsage && !schema.KeepsID(&l.Event) {
				c.IDs, c.LastAt = append(c.IDs, l.Event.ID), max(c.LastAt, l.Event.At)
			}
			return nil
		})
		if err == nil {
			sorting.Strings(c.IDs)
			due = c
		}
		return err
	})
	return due, err
}

// HasAge reports whether a line was settled some time ago. One from the future is from before the log's time was
// reset, and counts as old, or it would hold up all that follow.
func HasAge(settled, now, ageMS int64) bool {
	return settled <= now-ageMS || settled > now+schema.HourMS
}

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
	byAccount := map[string][]schema.Event{}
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
func (m *Machine) Recall(ctx context.Context, account string, events []schema.Event) (_ RecallEvents, unknown []error) {
	search := ledger.NewIDSearch(events)
	c := RecallEvents{Account: account}
	err := m.readHistory(ctx, account, func(h *ledger.Reader) error {
		c.Through = h.Mark().Evicted
		return search.Run(h)
	})
	c.Items, unknown = search.Results(err)
	return c, unknown
}

// MayHaveForgotten reports whether an event is so old that Machine.Event may not know it. Ask Machine.Recall then.
func (v *View) MayHaveForgotten(e *schema.Event) bool {
	tn := v.s.accounts[e.Account]
	return tn != nil && tn.mark.MayHaveForgotten(e)
}

// EventLine returns the number of an event's line, however old it is, or 0.
func (m *Machine) EventLine(ctx context.Context, account, id string) (seq uint64, err error) {
	err = m.readHistory(ctx, account, func(h *ledger.Reader) (err error) {
		seq, err = h.EventLine(id)
		return err
	})
	return seq, err
}
