package fsm

import (
	"testing"

	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func atRoot(a *schema.Assignment) { a.Entity = "acme" }

func (r *rig) wantGuarantee(pool *schema.Assignment, when string, on bool) {
	r.t.Helper()
	r.m.View(func(v *View) { pool = v.AssignmentByNum(pool.Num) })
	if hasRest := r.restOf(pool) != nil; pool.Guarantee != on || pool.NoGuarantee == on || hasRest != on {
		r.t.Errorf("%s: the pool is %+v and has a rest: %v; want the guarantee %v", when, pool, hasRest, on)
	}
}

func TestAPoolsFirstAllocationDecidesItsGuarantee(t *testing.T) {
	asIs := func(*schema.Assignment) {}
	declines := func(a *schema.Assignment) { a.NoGuarantee = true }
	soft := func(a *schema.Assignment) { a.Enforcement = schema.Soft }
	for name, c := range map[string]struct {
		pool, allocation func(*schema.Assignment)
		on               bool
	}{
		"nothing is said":         {asIs, asIs, true},
		"the pool declines":       {declines, asIs, false},
		"the allocation declines": {asIs, declines, false},
		"the pool is soft":        {soft, asIs, false},
		"the allocation is soft":  {asIs, soft, false},
	} {
		r := newRig(t)
		pool := r.assign(100, atRoot, c.pool)
		r.assign(60, allocatedTo("alice"), c.allocation)
		r.wantGuarantee(pool, name, c.on)
		r.assign(200, atRoot)
		r.assign(70, allocatedTo("alice"))
		r.reopen()
		r.wantGuarantee(pool, name+", and both are written again", c.on)
	}
}

func TestAPoolThatAMoveGivesItsFirstAllocationIsGuaranteed(t *testing.T) {
	r := newRig(t)
	r.must(PutEntities{Account: "acme", Items: []schema.Entity{{ID: "bo", Type: "user"}}})
	r.assign(100, atRoot)
	r.assign(10, allocatedTo("alice"))
	pool := r.assign(50, func(a *schema.Assignment) { a.Entity = "bo" })
	r.must(MoveEntity{Account: "acme", ID: "alice", Parent: "bo"})
	r.wantGuarantee(pool, "after the move", true)
}

func TestAnUpgradeTurnsNoGuaranteeOn(t *testing.T) {
	r := newRigAt(t, schema.Version12)
	pool := r.assign(100, atRoot)
	r.assign(60, allocatedTo("alice"))
	r.must(Upgrade{To: schema.Version13})
	r.assign(70, allocatedTo("alice"))
	r.wantGuarantee(pool, "after the upgrade", false)
}

func TestAPoolTakesCreditsAndAnAllocationDoesNot(t *testing.T) {
	pack := credit.CreditTerms{ID: "pack", Amount: 5}
	r := newRig(t)
	pool, part := r.wallet(100, atRoot), r.wallet(10, allocatedTo("alice"))
	part.refused(schema.CodeConflict, part.granting(pack))
	pool.grant(pack)
	r.wantRest(pool.a, "after the grant", 0, 95)
	r.refused(schema.CodeConflict, DeleteAssignment{Account: "acme", ID: pool.a.ID})
	sound(t, r.m)
}

func TestABalanceIsNotDeletedUnderItsAllocations(t *testing.T) {
	r := newRig(t)
	balance := r.wallet(0, atRoot)
	balance.grant(credit.CreditTerms{ID: "pack", Amount: 100})
	part := r.assign(60, allocatedTo("alice"))
	r.wantRest(balance.a, "at first", 0, 40)
	r.must(VoidCredits{Account: "acme", Assignment: balance.a.ID, Grant: "pack"})
	r.refused(schema.CodeConflict, DeleteAssignment{Account: "acme", ID: balance.a.ID})
	r.must(DeleteAssignment{Account: "acme", ID: part.ID})
	r.must(DeleteAssignment{Account: "acme", ID: balance.a.ID})
	sound(t, r.m)
}
