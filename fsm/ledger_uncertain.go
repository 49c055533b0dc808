package fsm

import (
	"context"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// countOpenDoubts adds a stored line's open doubts to the breakdowns, or with events of −1 takes them off.
func (t *txn) countOpenDoubts(tn *accountState, l *schema.Line, events int64) {
	if tn.mark.IsBrokenDown(l.Seq) {
		rows, err := ledger.OpenDoubtsOf(t, l)
		t.fail(err)
		t.countDoubts(tn, &l.Event, rows, events)
	}
}

func (t *txn) countDoubts(tn *accountState, e *schema.Event, rows []schema.RollupName, events int64) {
	if len(rows) == 0 {
		return
	}
	c := &t.s.rollups
	s := &subtotal{tn: tn, starts: c.startsOf(t.s.zoneRules(), tn, e.At)}
	s.Events, s.Last = events, e.At
	s.count(schema.CapUSD, events*schema.AmountOf(e.Usage, schema.CapUSD), events)
	schema.EachPlace(e.Chain, func(place string) {
		c.own = c.own[:0]
		for _, name := range rows {
			name.Place = place
			c.own = c.with(c.own, ledger.NameInBuckets, name)
		}
		c.buffers.Add(s.usage(), c.own, t.s.now)
	})
}

// AddDoubts adds the events of an entity since a time (Unix milliseconds) to d.
func (m *Machine) AddDoubts(ctx context.Context, d *ledger.Doubts, account, entity string, from int64) error {
	return m.ReadLedger(ctx, account, func(l *ledger.Reader) error { return d.Add(l, entity, from) })
}
