package fsm

import (
	"fmt"
	"testing"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
)

const twoDays = 48 * 60 * minute

// runAhead has a leader with a wrong clock stamp one entry.
func (r *rig) runAhead() {
	r.now += twoDays
	r.must(Tick{})
	r.now -= twoDays
}

func TestAResetOfTheTimeKeepsWhatWasSpentAndAppliesWhatWasMissed(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		r := newRig(t)
		a := r.assign(100, per(schema.EveryDay))
		today := r.period(a)
		r.must(settle(1, r.event("e1", today, 7, 7, 1)))
		before := r.budget(today)
		r.runAhead()
		if restarts {
			r.reopen()
		}
		r.assign(10, per(schema.EveryDay))
		r.must(DeadNode{Node: 2})
		r.wantLimit(today, 100, 0) // the fault

		r.must(ResetTime{})
		for range 2 {
			if b := r.budget(today); b.Limit != 10 || b.Used != 7 || leases(b) != leases(before) || b.TightAt != r.now {
				t.Errorf("restarts=%v: %+v, want a limit of 10, 7 used, the leases %s and tight from now", restarts, b, leases(before))
			}
			r.reopen()
		}
		r.assign(0, per(schema.EveryDay))
		r.wantLimit(today, 0, 0)
		r.refused(schema.CodeConflict, ResetTime{})
	}
}

func TestAResetOfTheTimeTakesBackWhatWasCarriedOverTooEarly(t *testing.T) {
	r := newRig(t)
	a := r.assign(100, carrying(1000, false))
	first := r.period(a)
	r.now += minute
	next := r.period(a)
	r.must(ask(1, schema.Ask{Budget: next, NeedMin: 1, NeedSum: 1}))
	r.wantLimit(next, 200, 0)
	r.now -= minute
	r.must(ResetTime{})
	r.must(settle(1, r.event("e1", first, 100, 0, 1)))
	r.now += minute
	r.must(ask(1, schema.Ask{Budget: next, NeedMin: 1, NeedSum: 1}))
	r.wantLimit(next, 100, 0)
}

func TestReplicasAgreeOnAResetOfTheTimeWhateverTheyHaveInMemory(t *testing.T) {
	var sums []uint64
	for _, restarts := range []bool{false, true} {
		r := newRig(t)
		a := r.assign(100, per(schema.EveryDay))
		r.assign(1000, per(schema.EveryHour)) // unused
		r.must(settle(1, r.event("e1", r.period(a), 7, 7, 1)))
		r.runAhead()
		if restarts {
			r.reopen()
		}
		r.apply(settle(1, r.event("e2", r.period(a), 1, 1, 1)), ResetTime{})
		sums = append(sums, r.m.s.sum)
	}
	if sums[0] != sums[1] {
		t.Errorf("checksums %x", sums)
	}
}

func TestWhatWasLoggedAheadIsStillFoundAfterAReset(t *testing.T) {
	r := newRig(t)
	a := r.assign(100)
	r.runAhead()
	e := r.event("e1", r.period(a), 7, 7, 1)
	e.Reservation = "rsv_1"
	r.must(settle(1, e))
	r.must(AdmitNode{Name: "n4", Addr: "x"})
	r.must(ResetTime{})
	if ok, err := r.m.ReservationEnded("acme", "rsv_1"); !ok || err != nil {
		t.Errorf("the reservation is settled: %v, %v", ok, err)
	}
	if found, _, err := r.m.ListAudit(AuditFilter{From: r.now + minute}, 0, 10); err != nil || len(found) != 1 || found[0].Action != schema.ActionNodeAdmit {
		t.Errorf("entries from ahead: %+v, %v", found, err)
	}
	if found, _, err := r.m.ListAudit(AuditFilter{Action: schema.ActionClusterResetTime}, 0, 10); err != nil || len(found) != 1 || found[0].At != r.now {
		t.Errorf("the reset's own entry: %+v, %v", found, err)
	}
	if n := r.m.s.nodeNamed("n4"); !n.BornWith(r.now+minute, r.m.s.maxStaleness()) || n.BornWith(r.now, r.m.s.maxStaleness()) {
		t.Errorf("the new node has births from %d on; it is %d", n.AdmittedAt, r.now)
	}
}

func TestALedgerVerifiesAfterResetsOfTheTime(t *testing.T) {
	r := newRig(t)
	k, present := r.period(r.assign(100_000)), r.now
	var backfilled []*schema.Assignment
	line := func() {
		e := r.event(fmt.Sprint("e", r.index), k, 3, 0, 1)
		e.At, e.Chain = present, []string{"t0", "t1", "t2", "t3", "alice", "acme"}
		for _, a := range backfilled {
			start, _ := period.Newest().Period(a.Cadence, e.At)
			e.Charges = append(e.Charges, lease.Charge{Budget: lease.BudgetKey{Assignment: a.Num, Start: start}, Amount: 3})
		}
		r.must(settle(1, e))
		r.now++
	}
	team := func() {
		id := fmt.Sprint("t", len(backfilled))
		line()
		r.must(PutEntityTypes{Items: []schema.EntityType{{ID: id, Name: id}}}) // a line counts once for a type
		r.must(PutEntities{Account: "acme", Items: []schema.Entity{{ID: id, Type: id}}})
		line()
		r.must(PutAssignments{Account: "acme", Items: []AssignmentPut{{Backfill: true, Assignment: schema.Assignment{
			ID: "asg_" + id, Entity: id, Capability: schema.CapRequests, Cadence: schema.Cadence{Every: schema.EveryMonth}, Limit: 1000,
			Enforcement: schema.Soft, Mode: schema.Cap}}}})
		r.m.View(func(v *View) { backfilled = append(backfilled, v.Assignments("acme", id)[0]) })
		line()
	}
	for range 2 {
		r.now += 60 * minute
		team()
		r.now -= 60 * minute
		r.must(ResetTime{})
		team()
		sound(t, r.m)
	}
}
