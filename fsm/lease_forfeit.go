package fsm

import (
	"maps"
	"slices"

	"github.com/bursar-dev/bursar/internal/saturate"
)

// applyForfeit gives up the leases that the lost nodes with a name have in periods that have not ended. A node
// that answers is not lost.
//
// From Version5 on their rows stay, because any node can settle them. And a budget that no call has touched is
// not charged: its lease is a birth slice, which every node has of every budget.
func (t *txn) applyForfeit(c Forfeit) *Error {
	var lost []NodeNum
	for _, n := range t.s.nodes {
		if n.Name == c.Name && (n.Dead || n.RemovedAt != 0) {
			lost = append(lost, n.Num)
		}
	}
	if len(lost) == 0 {
		if t.s.nodeNamed(c.Name) != nil {
			return conflict("node %q is alive: it settles and releases what it holds by itself; stop it for good, or remove it, before what it holds is forfeited", c.Name)
		}
		return notFound("no node was ever called %q", c.Name)
	}
	t.materializeBirths(lost, t.s.now)
	old := t.s.version() < Version5
	if old {
		t.endRows(func(row *Reservation) bool { return slices.Contains(lost, row.Node) }, c.Charge)
	} else {
		t.materializeLastBirths(lost)
	}
	budgets := t.giveUp(lost, func(b *Budget) bool { return c.Charge && (old || b.inUse()) })
	t.audit(actionNodeForfeit, "", c.Name, nil, forfeitDocument{ID: c.Name, Charge: c.Charge, Budgets: budgets})
	return nil
}

// materializeLastBirths stores the budgets of periods that begin so soon after the removal of nodes that these still
// have birth slices of them. Nothing else would end those.
func (t *txn) materializeLastBirths(nodes []NodeNum) {
	const shortestPeriod = 60_000
	for _, num := range nodes {
		removed := t.s.node(num).RemovedAt
		for at := saturate.Add(removed, t.s.maxStaleness()); removed != 0 && at > t.s.now; at -= shortestPeriod {
			t.materializeBirths([]NodeNum{num}, at)
		}
	}
}

// giveUp ends the stored leases of nodes in periods that have not ended. Where spent says so they count
// as used, otherwise they are free. It returns the number of budgets that had such leases.
func (t *txn) giveUp(nodes []NodeNum, spent func(*Budget) bool) int {
	budgets := t.recentBudgets(func(b *cachedBudget) bool {
		return b.end > t.s.now && slices.ContainsFunc(nodes, func(n NodeNum) bool { return b.LeaseOf(n) > 0 })
	})
	charges := map[string][]Charge{} // by account
	for _, b := range budgets {
		t.updateCredits(b)
		charge, before := spent(&b.Budget), b.Used
		for _, n := range nodes {
			lease := b.LeaseOf(n)
			t.noteForfeit(b, n, lease, charge)
			b.addLease(n, -lease)
			if charge {
				b.forfeit(lease)
			}
		}
		t.touch(&b.Budget)
		if r := t.s.records.get(b.Key.Assignment); r != nil && b.Used > before {
			charges[r.account()] = append(charges[r.account()], Charge{Budget: b.Key, Amount: b.Used - before})
		}
	}
	for _, account := range slices.Sorted(maps.Keys(charges)) { // or a pool's loss would come out of its guaranteed allocations
		t.chargeRests(t.s.accounts[account], charges[account], false)
	}
	return len(budgets)
}

// inUse reports whether the log knows of a call in the budget's period: a charge, a row, or a lease that was asked for.
func (b *Budget) inUse() bool { return b.Used > 0 || b.Held > 0 || b.Asked }

// replaceForfeit lets a charge take the place of what was forfeited, if it draws on a lease that was. Otherwise
// the call would count twice.
func (t *txn) replaceForfeit(b *cachedBudget, l *Charge) {
	if b.Forfeited == 0 || l.On == 0 || t.s.version() < Version5 {
		return
	}
	back := min(l.Drawn-b.LeaseOf(l.On), b.Forfeited, b.Used)
	if back > 0 {
		t.noteForfeit(b, 0, -back, true)
		b.forfeit(-back)
	}
}
