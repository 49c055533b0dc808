package enforcer

import (
	"github.com/bursar-dev/bursar/enforcer/room"
	"github.com/bursar-dev/bursar/fsm"
)

// Grantable returns how much of a hard budget this node would reserve now without a message to
// anybody. A node that is not ready grants nothing. It changes nothing and makes no slot, so a
// simulation can ask after every step.
func (e *Enforcer) Grantable(key fsm.BudgetKey) (avail int64) {
	if e.Ready() != nil {
		return 0
	}
	if s := e.book.find(key); s != nil {
		return max(0, s.Avail())
	}
	e.m.View(func(v *fsm.View) {
		a := v.AssignmentByNum(key.Assignment)
		if a == nil {
			return
		}
		// The slot that the first call would make.
		var r room.Room
		r.Open(e.c.Node, v.Budget(a, key.Start), v.Index(), &e.roster.Load().Roster)
		avail = r.Avail()
	})
	return max(0, avail)
}
