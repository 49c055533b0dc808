package simulation

import (
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// raiseLimits has an administrator who raises and tightens one entity's limit for some seconds at a
// time. Nobody else changes that limit.
const raiseLimits adminAct = "raises"

// raisesFrom is the first seed whose scenario may have raises; see moreFrom.
const raisesFrom = 2_000_000_000

// raises adds raises to a scenario, and what blue's minutes carry over.
func (c *Scenario) raises(d *dice) {
	if d.chance(40) {
		c.CarryMax = pick(d, 5, c.BlueLimit, 10*c.BlueLimit)
	}
	if d.chance(40) {
		c.Raised = pick(d, "red", "alice", "blue")
		c.Admin = append(c.Admin, raiseLimits)
	}
}

// limit returns the least and the greatest limit that an entity's budget may have had from a time until
// now. Callers do not know how much of the most that can be carried over there was. The finale does.
func (o *oracle) limit(entity string, from time.Time) (least, most int64) {
	least, most = o.limits[entity].during(from)
	if entity == "blue" {
		most += o.w.c.CarryMax
	}
	return least, most
}

// raiseLimit makes one raise and waits for its end. To the oracle both are writes of the limit.
//
// The raise ends by the log's time, which follows the leaders' clocks. So the old limit may count again
// from when the first of them has reached the end, and it does once an entry comes after the last has.
func (w *World) raiseLimit(d *dice) {
	o, entity := w.oracle, w.c.Raised
	until := time.Now().Add(d.wait(500*time.Millisecond, 4*time.Second)).Truncate(time.Millisecond)
	o.mu.Lock()
	all := *o.limits[entity]
	was := all[len(all)-1].value
	amount := max(1-was, was*d.between(-70, 150)/100)
	if amount == 0 {
		amount = 1
	}
	raised := &limitWrite{value: was + amount, issued: time.Now()}
	*o.limits[entity] = append(all, raised)
	o.stats.Raises++
	o.mu.Unlock()
	ended := &limitWrite{value: was, ends: max(0, amount)}
	w.acts.Go(func() {
		time.Sleep(time.Until(until.Add(-w.c.ClockError - time.Millisecond)))
		o.mu.Lock()
		defer o.mu.Unlock()
		ended.issued = time.Now()
		*o.limits[entity] = append(*o.limits[entity], ended)
	})
	how := w.propose(d, fsm.RaiseLimit{Account: account, Assignment: "asg_" + entity, Raise: schema.Raise{
		ID: "rse_" + until.Format("150405.000"), Amount: amount, Until: until.UnixMilli(),
	}})
	o.mu.Lock()
	switch how {
	case done:
		raised.acked = time.Now()
	case notDone:
		raised.void = true
	}
	o.mu.Unlock()
	time.Sleep(time.Until(until.Add(w.c.ClockError + 10*time.Millisecond)))
	if w.propose(d, fsm.Tick{}) == done {
		o.mu.Lock()
		ended.acked = time.Now()
		o.mu.Unlock()
	}
}

// tooLate reports whether a raise was rejected only because it was proposed after its end.
func tooLate(body fsm.Body, rejected *schema.Error) bool {
	_, raise := body.(fsm.RaiseLimit)
	return raise && len(rejected.Fields) == 1 && rejected.Fields[0].Field == "until"
}
