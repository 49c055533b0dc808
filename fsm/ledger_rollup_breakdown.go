package fsm

import (
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/replay"
)

// A breakdown is a rollup within one place: an entity of the event's chain that is no key. There are
//
//	provider     of events that a gateway sent
//	member       within each place but the root, for which the dimension member stands
//	shared key   of events with a key and no member
//	uncertain    and unpriced; see ledger_uncertain.go
//	session      whose place is the event's member, so that a member's own report reads no lines
//
// Beside them, one row outside the buckets has the latest call of each key, and of each member in each place.
//
// Invariant: they have exactly the lines from ledgerMark.BrokenDown on, except for those that ledgerMark.Gap stands for.
// The first line that is broken down sets that mark, and BreakDownLines lowers it (ledger_rollup_rebuild.go).

// The dimensions of breakdowns, as bytes in a key. A value is the place, a NUL, and the name within it.
const (
	dimProvider    = 'p'
	dimMemberIn    = 'n'
	dimSharedKey   = 'k'
	dimSessionOf   = 'o'
	dimUncertain   = 'q'
	dimUnpriced    = 'u'
	bucketLastCall = 'a' // in the place of a bucket's code
)

// SubjectSession is the subject that names a conversation.
const SubjectSession = "session"

// keyIDPrefix begins the id of each key.
const keyIDPrefix = "key_"

// HasBreakdowns reports whether sums are kept within an entity. A key has too few lines to need them.
func HasBreakdowns(entity string) bool { return !strings.HasPrefix(entity, keyIDPrefix) }

// SharedKey returns the key that is the spender of an event without a member, or "". A child key counts as its parent.
func (e *Event) SharedKey() string {
	if e.Member != "" || len(e.Chain) == 0 || HasBreakdowns(e.Chain[0]) {
		return ""
	}
	return e.Chain[0]
}

// eachPlace calls f once with each entity of a chain that has breakdowns.
func eachPlace(chain []string, f func(place string)) {
	for i, id := range chain {
		if HasBreakdowns(id) && slices.Index(chain, id) == i {
			f(id)
		}
	}
}

// origin is what breakdowns need of an event, besides its chain.
type origin struct{ member, provider, sharedKey, childKey, session string }

func originOf(e *Event) origin {
	o := origin{member: e.Member, provider: e.Metadata[MetadataProvider], sharedKey: e.SharedKey()}
	if !slices.Contains(e.Chain, e.Key) {
		o.childKey = e.Key
	}
	if e.Member != "" {
		o.session = view(e.Subjects.Get(SubjectSession))
	}
	return o
}

// eachBreakdown calls f with the name of each row of amounts that usage of one origin belongs to.
func (o origin) eachBreakdown(account string, chain []string, model string, f func(rollupName)) {
	if o.session != "" {
		f(rollupName{dimSessionOf, o.member, o.session, model})
	}
	eachPlace(chain, func(place string) {
		if o.provider != "" {
			f(rollupName{dimProvider, place, o.provider, model})
		}
		if o.member != "" && place != account {
			f(rollupName{dimMemberIn, place, o.member, model})
		}
		if o.sharedKey != "" {
			f(rollupName{dimSharedKey, place, o.sharedKey, model})
		}
	})
}

// beginBreakdowns marks an account's first line that is broken down.
func (t *txn) beginBreakdowns(tn *accountState, seq uint64) {
	if tn.mark.BrokenDown == 0 && !t.old(replay.NoBreakdowns) {
		tn.mark.BrokenDown = seq
		t.putMark(tn)
	}
}

// isBrokenDown reports whether the breakdowns have a line.
func (k *ledgerMark) isBrokenDown(seq uint64) bool { return k.BrokenDown != 0 && seq >= k.BrokenDown }

// noteLastCalls adds the rows of a subtotal's last calls to its own group.
func (c *rollups) noteLastCalls(s *subtotal) {
	if s.lastCall <= 0 {
		return
	}
	if s.childKey != "" && s.tn.entities[s.childKey] != nil { // its row goes with its entity, and a buffer cannot forget one name
		c.buffers.addUnbuffered(s.usage(), c.with(nil, nameOfLastCall, rollupName{dimension: dimEntity, value: s.childKey}))
	}
	for _, id := range s.chain {
		switch {
		case !HasBreakdowns(id):
			c.own = c.with(c.own, nameOfLastCall, rollupName{dimension: dimEntity, value: id})
		case s.member != "":
			c.own = c.with(c.own, nameOfLastCall, rollupName{dimension: dimMemberIn, place: id, value: s.member})
		}
	}
}

// forgetLastCall deletes the row of a child key that is removed.
func (t *txn) forgetLastCall(tn *accountState, id string) {
	key := lastCallKey(tn.ID, id)
	t.s.rollups.buffers.Forget(key)
	t.fail(t.writeBuffer.batch.Delete(key, nil)) // like all rollups, it is outside the checksum
}

func lastCallKey(account, id string) []byte {
	return rollupName{dimension: dimEntity, value: id}.appendKey(nil, account, bucketLastCall, 0)
}

// HasBrokenDown reports whether the breakdowns have every line with a time from one on, in Unix milliseconds.
func (l *Reader) HasBrokenDown(from int64) (bool, error) {
	mark := &l.mark
	switch {
	case mark.Gap != 0 && from <= mark.Gap:
		return false, nil
	case mark.BrokenDown == 1:
		return true, nil
	case from <= mark.lostUntil():
		return false, nil
	}
	earlier, next, err := l.page(&LedgerFilter{From: from}, mark.BrokenDown, 1)
	return len(earlier) == 0 && next == 0, err
}

// KnowsAllLastCalls reports whether a key or a member without a last call has made none that the ledger still has.
func (l *Reader) KnowsAllLastCalls() bool { return l.mark.BrokenDown == 1 }

// LastCallOfKey returns the time of a key's latest call, its children's included, or 0.
func (l *Reader) LastCallOfKey(id string) (at int64, err error) {
	key := lastCallKey(l.account, id)
	err = l.r.scanUnsealed(key, after(key), func(_, value []byte) (_ bool, err error) {
		at, _, err = cutRollupHead(value)
		return false, err
	})
	return at, err
}

// LastCallsOfMembers visits the time of each member's latest call in a place. Names are as they are stored.
func (l *Reader) LastCallsOfMembers(place string, visit func(member string, at int64)) error {
	return l.eachStored(SumRange{Dimension: SumByMemberWithin, Place: place, To: 1}, bucketLastCall, func(row, value []byte) error {
		k, err := sumKeyWithin(row, place)
		if err != nil {
			return err
		}
		at, _, err := cutRollupHead(value)
		visit(k.Value, at)
		return err
	})
}
