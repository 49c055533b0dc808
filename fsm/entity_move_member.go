package fsm

import (
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/internal/saturate"
)

// A member who moves takes their own entities along: API keys, and an entity that stands for them. From Version7 on.
//
// Invariants:
//   - All of the entities move in one entry, or none does.
//   - Charges and reservations name budgets, so past lines and running calls stay with the old place.
//   - A move gives the member no fresh allowance, and lifts no limit of their own; see carryUsage and carryLimit.

// MemberMove puts entities of a member under another parent.
type MemberMove struct {
	Account  string
	Email    string   // of the member, in lower case
	Entities []string // some of MemberEntities
	To       string
}

// MemberEntityKeeper is a module that keeps entities which belong to members.
type MemberEntityKeeper interface {
	// MemberEntities returns the entities that move with a member. None is below another.
	MemberEntities(v ModuleView, account, member string) []string
	// MemberEntityMoved is called in the entry that has given one of them another parent.
	MemberEntityMoved(t *Txn, v ModuleView, account, id string)
}

// MemberEntities returns the entities that move with a member.
func MemberEntities(v ModuleView, account, member string) (all []*Entity) {
	for module := range maxModules {
		if keeper, ok := v.Module(module).(MemberEntityKeeper); ok {
			for _, id := range keeper.MemberEntities(v, account, member) {
				all = append(all, v.Entity(account, id))
			}
		}
	}
	return all
}

// MoveMember makes a move that follows from a command, and does not decide it. After an error nothing has moved.
func (x *Txn) MoveMember(m MemberMove) *Error { return x.t.moveMember(&m) }

func (t *txn) moveMember(m *MemberMove) *Error {
	tn, err := t.account(m.Account)
	if err != nil {
		return err
	}
	if err := t.checkMoves(tn, m.Entities, m.To); err != nil {
		return err
	}
	var left []string
	for _, id := range m.Entities {
		e := &tn.entities[id].Entity
		if !slices.Contains(left, e.Parent) {
			left = append(left, e.Parent)
		}
		t.move(tn, e, m.To)
		notify(t, func(k MemberEntityKeeper, t *Txn, v ModuleView) { k.MemberEntityMoved(t, v, tn.ID, id) })
	}
	firstNew := t.s.nextAssignment
	t.carryUsage(tn, SubjectMember+":"+m.Email, left, m.To)
	t.cutBirthSlices(firstNew)
	return nil
}

// cutBirthSlices fits the leases of the budgets that this entry has made, from a number on, to the limits that it has
// then lowered. No node has seen those leases yet.
func (t *txn) cutBirthSlices(from uint64) {
	for num := from; num < t.s.nextAssignment; num++ {
		r := t.s.records.get(num)
		if r == nil {
			continue
		}
		start, _ := r.terms.Cadence.Period(t.s.now)
		for _, b := range t.budgetsOf(r) {
			if b.Key.Start == start && b.Leased {
				t.beginWith(r, b, b.Used)
				t.touch(b)
			}
		}
	}
}

// checkMoves checks each move in the tree that the earlier ones leave, because allocations that fit one by one may not
// fit together. It puts the tree back.
func (t *txn) checkMoves(tn *tenant, ids []string, parent string) *Error {
	for _, id := range ids {
		before := tn.entities[id].Entity
		if err := t.checkMove(tn, &before, parent); err != nil {
			return err
		}
		after := before
		after.Parent = parent
		tn.addEntity(&after)
		tn.forgetGiven()
		defer func() {
			tn.addEntity(&before)
			tn.forgetGiven()
		}()
	}
	return nil
}

// carriedUsageID is the id of the negative raise that stands for what a member has used before a move.
const carriedUsageID = "rse_moved"

// carryUsage keeps a member's usage theirs where teams have their own defaults for members. Each budget that the
// member gains is lowered, until it resets, by what they have used of an alike budget that they leave behind. A
// budget above both places needs nothing: it goes on counting.
//
//	$20 a day in both teams, $15 used in the first     the second has $5 left
//	$3 more used there, and moved back                 the first has $2 left
func (t *txn) carryUsage(tn *tenant, subject string, from []string, to string) {
	v := &View{s: t.s}
	var left []*Assignment
	for _, place := range from {
		for id := place; !v.Within(tn.ID, to, id); id = tn.entities[id].Parent {
			for r := range tn.records(Spender{id, subject}) {
				left = append(left, t.s.assignment(r))
			}
		}
	}
	for _, a := range left {
		t.carryLimit(tn, a, to)
	}
	for _, d := range v.Defaults(tn.ID) { // or a detour through a place without a default would forget the usage
		if d.Subject == SubjectMember && !v.Within(tn.ID, to, d.Under) {
			for r := range tn.records(Spender{d.Under, subject}) {
				left = append(left, t.s.assignment(r))
			}
		}
	}
	isGained := func(id string) bool {
		return slices.ContainsFunc(from, func(place string) bool { return !v.Within(tn.ID, place, id) })
	}
	for id := to; len(left) > 0 && isGained(id); id = tn.entities[id].Parent {
		sp := Spender{id, subject}
		if tn.value(sp) == nil && !t.s.admits(tn, sp) {
			continue
		}
		t.follow(tn, sp)
		if value := tn.value(sp); value != nil {
			t.seen(tn.ID, id, value)
		}
		t.changes.spender(tn.ID, sp)
		for _, r := range slices.Collect(tn.records(sp)) {
			t.lowerByUsage(tn, t.s.assignment(r), left)
		}
	}
}

// carryLimit gives a member's own hard limit to them at their new place, unless a limit there is as low. A higher one
// was the old place's to give, so it stays behind.
func (t *txn) carryLimit(tn *tenant, own *Assignment, to string) {
	if own.Default != "" || own.Policy != "" || own.Unlimited || own.Enforcement == Soft || t.s.records.get(own.Num).credits() != nil {
		return
	}
	sp := Spender{to, own.Subject}
	if tn.value(sp) != nil || t.s.admits(tn, sp) {
		t.follow(tn, sp)
	}
	for r := range tn.records(sp) {
		if there := t.s.assignment(r); there.Alike(own) && !there.Unlimited && there.Enforcement != Soft && there.Limit <= own.Limit {
			return
		}
	}
	copied := Assignment{
		ID: followerID(t.s.now, t.s.nextAssignment), Entity: to, Subject: own.Subject, Capability: own.Capability, Scope: own.Scope, Models: own.Models,
		Cadence: own.Cadence, Limit: own.Limit, Enforcement: own.Enforcement, Thresholds: own.Thresholds,
	}
	if write, err := t.checkAssignments(tn, []AssignmentPut{{Assignment: copied}}, "budgets", false); err == nil { // else the place is full
		write()
	}
}

// lowerByUsage lowers a budget by what the alike ones have counted beyond it.
func (t *txn) lowerByUsage(tn *tenant, gained *Assignment, left []*Assignment) {
	start, end := gained.Cadence.Period(t.s.now)
	var total int64
	var place string
	for _, old := range left {
		if !old.Alike(gained) {
			continue
		}
		if n := saturate.Add(t.usedIn(old, start), old.MovedUsage(start)); n > total {
			total, place = n, old.Entity
		}
	}
	missing := total - t.usedIn(gained, start)
	if gained.Unlimited || missing <= gained.MovedUsage(start) {
		return
	}
	raises := slices.DeleteFunc(slices.Clone(gained.Raises), func(g Raise) bool { return g.ID == carriedUsageID })
	cut := Raise{
		ID: carriedUsageID, Amount: -min(missing, MaxAmount), Until: min(end, maxCommandTime), CreatedAt: t.s.now,
		Reason: fmt.Sprintf("Used in %s before the move", place),
	}
	r := t.s.records.get(gained.Num)
	t.changeRaises(r, append(raises, cut), t.s.now-clockSlack)
	t.s.raiseEnds.expect(r, cut)
	t.audit(actionRaiseCreate, tn.ID, gained.ID, nil, cut.document())
}

// usedIn returns what a budget has counted in its present period, which begins at start.
func (t *txn) usedIn(a *Assignment, start int64) int64 {
	b, _ := t.s.peek(BudgetKey{Assignment: a.Num, Start: start})
	return b.Used
}

// MovedUsage returns what earlier moves have brought into a period of a budget.
func (a *Assignment) MovedUsage(start int64) int64 {
	for _, g := range a.Raises {
		if g.ID == carriedUsageID && start < g.Until {
			return -g.Amount
		}
	}
	return 0
}
