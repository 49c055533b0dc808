package fsm

import (
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// beginBreakdowns marks an account's first line that is broken down.
func (t *txn) beginBreakdowns(tn *accountState, seq uint64) {
	if tn.mark.BrokenDown == 0 && !t.old(replay.NoBreakdowns) {
		tn.mark.BrokenDown = seq
		t.putMark(tn)
	}
}

// noteLastCalls adds the rows of a subtotal's last calls to its own group.
func (c *rollups) noteLastCalls(s *subtotal) {
	if s.lastCall <= 0 {
		return
	}
	if s.ChildKey != "" && s.tn.entities[s.ChildKey] != nil { // its row goes with its entity, and a buffer cannot forget one name
		c.buffers.AddUnbuffered(s.usage(),
			c.with(nil, ledger.NameOfLastCall, schema.RollupName{Dimension: schema.DimEntity, Value: s.ChildKey}))
	}
	for _, id := range s.chain {
		switch {
		case !schema.HasBreakdowns(id):
			c.own = c.with(c.own, ledger.NameOfLastCall, schema.RollupName{Dimension: schema.DimEntity, Value: id})
		case s.Member != "":
			c.own = c.with(c.own, ledger.NameOfLastCall, schema.RollupName{
				Dimension: schema.DimMemberIn, Place: id, Value: s.Member,
			})
		}
	}
}

// forgetLastCall deletes the row of a child key that is removed.
func (t *txn) forgetLastCall(tn *accountState, id string) {
	key := schema.LastCallKey(tn.ID, id)
	t.s.rollups.buffers.DiscardUnbuffered(key)
	t.fail(t.writeBuffer.batch.Delete(key, nil)) // like all rollups, it is outside the checksum
}
