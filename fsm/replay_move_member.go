package fsm

import (
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/fsm/schema"
)

// This file applies the moves under replay.MovesCarryOnlyUsage, whose entries must write the same bytes on every replica.

// carryUsageV7 knows only the places of the entities that move, and only budgets with the same periods.
func (t *txn) carryUsageV7(tn *accountState, subject string, from []string, to string) {
	v := &View{s: t.s}
	var left []*schema.Assignment
	for _, place := range from {
		for id := place; !v.Within(tn.ID, to, id); id = tn.entities[id].Parent {
			for r := range tn.records(schema.Spender{Entity: id, Subject: subject}) {
				left = append(left, t.s.assignment(r))
			}
		}
	}
	for _, a := range left {
		t.carryLimitV7(tn, a, to)
	}
	for _, d := range v.Defaults(tn.ID) { // or a detour through a place without a default would forget the usage
		if d.Subject == schema.SubjectMember && !v.Within(tn.ID, to, d.Under) {
			for r := range tn.records(schema.Spender{Entity: d.Under, Subject: subject}) {
				left = append(left, t.s.assignment(r))
			}
		}
	}
	isGained := func(id string) bool {
		return slices.ContainsFunc(from, func(place string) bool { return !v.Within(tn.ID, place, id) })
	}
	for id := to; len(left) > 0 && isGained(id); id = tn.entities[id].Parent {
		sp := schema.Spender{Entity: id, Subject: subject}
		t.admitMover(tn, sp)
		for _, r := range slices.Collect(tn.records(sp)) {
			t.lowerByUsageV7(t.s.assignment(r), left)
		}
	}
}

// carryLimitV7 gives a member's own hard limit to them at their new place, unless a limit there is as low. A higher one
// was the old place's to give, so it stays behind.
func (t *txn) carryLimitV7(tn *accountState, own *schema.Assignment, to string) {
	if own.Default != "" || own.Policy != "" || own.Unlimited || own.Enforcement == schema.Soft ||
		t.s.records.get(own.Num).credits() != nil {
		return
	}
	sp := schema.Spender{Entity: to, Subject: own.Subject}
	if tn.value(sp) != nil || t.s.admits(tn, sp) {
		t.follow(tn, sp)
	}
	for r := range tn.records(sp) {
		if there := t.s.assignment(r); there.Alike(own) && !there.Unlimited && there.Enforcement != schema.Soft &&
			there.Limit <= own.Limit {
			return
		}
	}
	copied := schema.Assignment{
		ID: schema.GeneratedAssignmentID(t.s.now, t.s.nextAssignment), Entity: to, Subject: own.Subject,
		Capability: own.Capability, Scope: own.Scope, Models: own.Models,
		Cadence: own.Cadence, Limit: own.Limit, Enforcement: own.Enforcement, Thresholds: own.Thresholds,
	}
	if write, err := t.checkAssignments(tn, []AssignmentPut{{Assignment: copied}}, "budgets", false); err == nil { // else the place is full
		write()
	}
}

// lowerByUsageV7 lowers a budget by what the alike ones have counted beyond it.
func (t *txn) lowerByUsageV7(gained *schema.Assignment, left []*schema.Assignment) {
	start, _ := t.s.period(gained.Cadence, t.s.now)
	var total int64
	var place string
	for _, old := range left {
		if !old.Alike(gained) {
			continue
		}
		if n := t.usedWithMoved(old, start); n > total {
			total, place = n, old.Entity
		}
	}
	t.lowerByUsage(gained, total, fmt.Sprintf("Used in %s before the move", place))
}
