package enforcer

import "github.com/bursar-dev/bursar/fsm"

// Grantable returns how much of a hard budget this node would reserve now without a message to
// anybody. A node that is not ready grants nothing. It changes nothing and makes no slot, so a
// simulation can ask after every step.
func (e *Enforcer) Grantable(key fsm.BudgetKey) (avail int64) {
	if e.Ready() != nil {
		return 0
	}
	if s := e.book.find(key); s != nil {
		return max(0, s.avail.Load())
	}
	e.m.View(func(v *fsm.View) {
		a := v.AssignmentByNum(key.Assignment)
		if a == nil {
			return
		}
		// The slot that the first call would make.
		s := slot{me: e.c.Node, b: v.Budget(a, key.Start)}
		sh := e.book.shard(key)
		sh.mu.Lock()
		defer sh.mu.Unlock()
		c := sh.claims[key]
		s.pending, s.overdraft = c.pending, c.overdraft
		avail = s.terms() - c.held
	})
	return max(0, avail)
}
