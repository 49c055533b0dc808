package fsm

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// A member who moves takes their own entities along: API keys, and an entity that stands for them.
//
// Invariants:
//   - All of the entities move in one entry, or none does.
//   - Charges and reservations name budgets, so past lines and running calls stay with the old place.
//   - A move gives the member no fresh allowance, and lifts no limit of their own; see carryBudgets.

// MemberMove puts entities of a member under another parent.
type MemberMove struct {
	Account  string
	Email    string   // of the member, in lower case
	Entities []string // some of MemberEntities
	To       string

	From  string        // the place that the member leaves, with or without entities; may be empty
	Stays []string      // the places at which they may have own keys afterwards
	Usage []MemberUsage // see Machine.UsageBeforeMove
}

// MemberEntityKeeper is a module that keeps entities which belong to members.
type MemberEntityKeeper interface {
	// MemberEntities returns the entities that move with a member. None is below another.
	MemberEntities(v ModuleView, account, member string) []string
	// MemberEntityMoved is called in the entry that has given one of them another parent.
	MemberEntityMoved(t *Txn, v ModuleView, account, id string)
}

// MemberEntities returns the entities that move with a member.
func MemberEntities(v ModuleView, account, member string) (all []*schema.Entity) {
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
func (x *Txn) MoveMember(m MemberMove) *schema.Error { return x.t.moveMember(&m) }

func (t *txn) moveMember(m *MemberMove) *schema.Error {
	tn, err := t.account(m.Account)
	if err != nil {
		return err
	}
	if err := t.checkMoves(tn, m.Entities, m.To); err != nil {
		return err
	}
	var left []string
	for _, id := range m.Entities {
		if parent := tn.entities[id].Parent; !slices.Contains(left, parent) {
			left = append(left, parent)
		}
	}
	if !t.old(replay.MovesCarryOnlyUsage) {
		if m.From != "" {
			left = append(left, m.From)
		}
		if err := t.carryBudgets(tn, m, left); err != nil {
			return err
		}
	}
	for _, id := range m.Entities {
		e := &tn.entities[id].Entity
		t.move(tn, e, m.To)
		notify(t, func(k MemberEntityKeeper, t *Txn, v ModuleView) { k.MemberEntityMoved(t, v, tn.ID, id) })
	}
	if t.old(replay.MovesCarryOnlyUsage) {
		firstNew := t.s.nextAssignment
		t.carryUsageV7(tn, schema.SubjectMember+":"+m.Email, left, m.To)
		t.cutBirthSlices(firstNew)
	}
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
		start, _ := t.s.period(r.terms.Cadence, t.s.now)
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
func (t *txn) checkMoves(tn *accountState, ids []string, parent string) *schema.Error {
	for _, id := range ids {
		before := tn.entities[id].Entity
		if err := t.checkMove(tn, &before, parent); err != nil {
			return err
		}
		after := before
		after.Parent = parent
		tn.addEntity(&after)
		defer tn.addEntity(&before)
	}
	return nil
}
