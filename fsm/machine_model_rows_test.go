package fsm

import (
	"fmt"
	"maps"
	"slices"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// This file is the specification of rows, draws the commands for them, and holds a Machine to it.

// modelRow is a reservation that the log knows.
type modelRow struct {
	node    lease.NodeNum
	expires int64
	holds   map[lease.BudgetKey]int64
}

// hold raises a row to what is asked for, if every hard budget has that. What the node holds already
// moves from its lease into a new row, and is never refused.
func (m *model) hold(n lease.NodeNum, boot uint64, h schema.Hold) Grant {
	row := m.rows[h.Reservation]
	if node := m.nodes[n]; !m.version4 || boot != node.boot || node.removed != 0 || row != nil && row.node != n {
		return Grant{}
	}
	isNew := row == nil
	if isNew {
		if at, ok := m.ended[h.Reservation]; ok && m.now/schema.HourMS-at/schema.HourMS < endedHours {
			return Grant{Hold: HoldOver}
		}
		row = &modelRow{node: n, holds: map[lease.BudgetKey]int64{}}
	}
	answer := Grant{Hold: HoldDone}
	var rising []schema.HoldAmount
	for _, a := range h.Amounts {
		more := a.Total - row.holds[a.Budget]
		if more <= 0 || m.assignments[a.Budget.Assignment] == nil {
			continue
		}
		if !isNew {
			a.Own = 0
		}
		rising = append(rising, a)
		if b := m.touch(a.Budget); b.hard && more > a.Own && more > b.free()+min(a.Own, b.lease[n]) {
			m.consolidate(b, 0)
			if answer.Hold == HoldDone {
				answer = Grant{Budget: a.Budget, Hold: HoldShort}
			}
		}
	}
	if answer.Hold != HoldDone {
		return answer
	}
	for _, a := range rising {
		b, did := m.budgets[a.Budget], m.deed(a.Budget)
		moved := min(a.Own, b.lease[n])
		b.lease[n] -= moved
		did.gone[n] += moved
		did.overdrawn += a.Own - moved
		b.held += a.Total - row.holds[a.Budget]
		row.holds[a.Budget] = a.Total
		if b.hard && b.free() < 0 && !b.tight() {
			m.consolidate(b, 0)
		}
	}
	row.expires = max(row.expires, h.Expires)
	m.rows[h.Reservation] = row
	return answer
}

// end remembers that a reservation is over, and frees its row, which it returns.
func (m *model) end(id string) *modelRow {
	m.ended[id] = m.now
	row := m.rows[id]
	if row == nil {
		return nil
	}
	delete(m.rows, id)
	for k, amount := range row.holds {
		if b := m.touch(k); b != nil {
			b.held -= amount
		}
	}
	return row
}

// endOrphans ends the rows of removed nodes, half a minute after both their expiry and the removal.
func (m *model) endOrphans() {
	for _, id := range sortedKeys(m.rows) {
		row := m.rows[id]
		if removed := m.nodes[row.node].removed; removed != 0 && m.now >= max(row.expires, removed)+30_000 {
			m.end(id)
		}
	}
}

// forfeitRows ends the rows of the lost nodes of a name. They are charged to hard budgets, of any period.
func (m *model) forfeitRows(name string, charge bool) {
	for _, id := range sortedKeys(m.rows) {
		if n := m.nodes[m.rows[id].node]; n.name != name || n.removed == 0 && !n.dead {
			continue
		}
		for k, amount := range m.end(id).holds {
			if b := m.budgets[k]; charge && b != nil && b.hard {
				b.used += amount
				m.deed(k).charged += amount
			}
		}
	}
}

// reservation draws an id: one of n's rows, a new one, or any that was used.
func (d *driver) reservation(n lease.NodeNum) string {
	own := slices.DeleteFunc(sortedKeys(d.model.rows), func(id string) bool { return d.model.rows[id].node != n })
	switch which := rapid.SampledFrom([]string{"row", "new", "new", "any"}).Draw(d.rt, "reservation"); {
	case which == "row" && len(own) > 0:
		return rapid.SampledFrom(own).Draw(d.rt, "row")
	case which == "any":
		return fmt.Sprint("rsv_", rapid.IntRange(0, d.reservations).Draw(d.rt, "number"))
	}
	d.reservations++
	return fmt.Sprint("rsv_", d.reservations)
}

// drawHolds adds holds to a part, and returns the model's answers.
func (d *driver) drawHolds(p *schema.Part) (answers []Grant) {
	for range rapid.IntRange(0, 3).Draw(d.rt, "holds") {
		keys := map[lease.BudgetKey]bool{}
		for range rapid.IntRange(1, 3).Draw(d.rt, "levels") {
			keys[d.key()] = true
		}
		h := d.hold(d.reservation(p.Node))
		h.Expires = d.now + rapid.SampledFrom([]int64{1000, minute, 2 * schema.HourMS}).Draw(d.rt, "lasts")
		for _, k := range slices.SortedFunc(maps.Keys(keys), lease.BudgetKey.Compare) {
			total := d.amount()
			h.Amounts = append(h.Amounts, schema.HoldAmount{Budget: k, Total: total, Own: min(total, d.amount())})
		}
		p.Holds = append(p.Holds, h)
		answers = append(answers, d.model.hold(p.Node, p.Boot, h))
	}
	return answers
}

// checkRows compares the Machine's rows with the model's.
func (d *driver) checkRows() {
	got := map[string]*modelRow{}
	for id, row := range d.m.s.reservations {
		got[id] = &modelRow{node: row.Node, expires: row.Expires, holds: map[lease.BudgetKey]int64{}}
		for _, h := range row.Holds {
			got[id].holds[h.Budget] = h.Amount
		}
	}
	same := func(a, b *modelRow) bool {
		return a.node == b.node && a.expires == b.expires && maps.Equal(a.holds, b.holds)
	}
	if !maps.EqualFunc(d.model.rows, got, same) { // cheaper than a Diff after every command
		d.t.Fatalf("rows (-model +machine):\n%s", cmp.Diff(d.model.rows, got, cmp.AllowUnexported(modelRow{})))
	}
}
