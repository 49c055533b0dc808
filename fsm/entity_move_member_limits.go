package fsm

import (
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/saturate"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// The hazard: a budget that a member has at a team stops applying when they leave it. So what was set there for them
// alone goes along, or the move is refused. A budget above both places needs nothing.

// carriedCutID is the id of the negative raise that stands for a limit that was lowered before a move.
const carriedCutID = "rse_lowered"

// relocation is what a move does to a member's budgets.
type relocation struct {
	t       *txn
	tn      *accountState
	move    *MemberMove
	subject string

	left   []*schema.Assignment // the member's budgets that stop applying
	gained []string             // the entities whose budgets begin to apply, nearest first
	own    []*schema.Assignment // those of left that go along
	copies []AssignmentPut
	cuts   []loweredLimit
}

// loweredLimit is a limit that a negative raise or a debt has lowered for a while.
type loweredLimit struct {
	of           *schema.Assignment
	limit, until int64
}

// placesOutside returns an entity and those above it, up to the first that also has another entity below it.
func (tn *accountState) placesOutside(id, other string) (places []string) {
	for m := tn.entities[id]; m != nil && !tn.within(other, m.ID); m = tn.entities[m.Parent] {
		places = append(places, m.ID)
	}
	return places
}

// carryBudgets gives a member's limits and usage to their budgets at the new place. After an error nothing has changed.
func (t *txn) carryBudgets(tn *accountState, m *MemberMove, from []string) *schema.Error {
	r := &relocation{t: t, tn: tn, move: m, subject: schema.SubjectMember + ":" + m.Email}
	var left []string
	for _, place := range from {
		left = append(left, tn.placesOutside(place, m.To)...)
		if gained := tn.placesOutside(m.To, place); len(gained) > len(r.gained) {
			r.gained = gained
		}
	}
	sorting.Strings(left)
	r.left = r.budgetsAt(slices.Compact(left)...)
	if err := r.plan(); err != nil {
		return err
	}
	write, err := t.checkAssignments(tn, r.copies, "budgets", false)
	if err != nil {
		return schema.Conflict("The member cannot be moved to %s, because their personal limit cannot be applied there. %s", message.Entity(m.To), err.Text)
	}
	firstNew := t.s.nextAssignment
	write()
	r.lowerGained(firstNew)
	r.dropCarried()
	t.cutBirthSlices(firstNew)
	return nil
}

// budgetsAt returns the member's budgets at some entities, as their next call would meet them.
func (r *relocation) budgetsAt(places ...string) (all []*schema.Assignment) {
	v := &View{s: r.t.s}
	for _, id := range places {
		all = append(all, v.BudgetsOf(r.tn.ID, schema.Spender{Entity: id, Subject: r.subject})...)
	}
	return all
}

// isPrepaid reports whether a budget has had a credit grant.
func (s *state) isPrepaid(a *schema.Assignment) bool {
	return a.Num != 0 && s.records.get(a.Num).credits() != nil
}

// plan chooses what goes along, and refuses a move that would lose something.
func (r *relocation) plan() *schema.Error {
	for _, a := range r.left {
		if r.t.s.isPrepaid(a) {
			return schema.Conflict("The member cannot be moved, because their credits in %s would be left behind. Grant them the same credits at a level above both the old and the new team. Then delete %s, and retry the move.", message.Entity(a.Entity), message.Budget(a.ID))
		}
		if isOwn := a.Default == "" && a.Policy == ""; isOwn && a.Leased() {
			if err := r.planOwnLimit(a); err != nil {
				return err
			}
		}
	}
	for _, a := range r.left {
		cut, isLowered := r.loweredLimitOf(a)
		if !isLowered {
			continue
		}
		takesCut := func(b *schema.Assignment) bool { return b.Leased() && b.HasPeriodsLike(a) }
		if !slices.Contains(r.own, a) && !slices.ContainsFunc(r.budgetsAt(r.gained...), takesCut) {
			return schema.Conflict("The member cannot be moved yet, because their limit in %[1]s is temporarily lowered. Moving them to %[2]s would cancel that reduction. Move the member after the reduction ends.", message.Entity(a.Entity), message.Entity(r.move.To), a.ID)
		}
		r.cuts = append(r.cuts, cut)
	}
	return nil
}

// planOwnLimit has a member's own hard limit go along. It lifts no limit of the new place.
//
//	own   old default   new default
//	$2    $5            $5            $2 goes along
//	$2    $5            $1            it goes along as $1, so that a later move lifts nothing
//	$50   $20           $20           it stays behind: the extra was the old place's to give
func (r *relocation) planOwnLimit(own *schema.Assignment) *schema.Error {
	s := r.t.s
	copied := *own
	for _, there := range r.budgetsAt(r.move.To) {
		if there.Alike(own) && s.isPrepaid(there) {
			return schema.Conflict("The member cannot be moved, because the limit they have in %s would overwrite their prepaid budget in %s. Remove that limit by deleting %s, then retry the move.", message.Entity(own.Entity), message.Entity(there.Entity), message.Budget(own.ID))
		}
		if !there.Alike(own) || !there.Leased() || there.Limit > own.Limit {
			continue
		}
		usual, hasDefault := s.dueLike(r.tn, own)
		if isExtra := hasDefault && usual.Leased() && own.Limit >= usual.Limit; isExtra {
			return nil
		}
		copied = *there
	}
	r.own = append(r.own, own)
	for i := range r.copies { // they may have one at the team, and one at its project
		if earlier := &r.copies[i].Assignment; earlier.Alike(own) {
			earlier.Limit = min(earlier.Limit, copied.Limit)
			return nil
		}
	}
	const ofCopy = 1 << 63 // keeps its id apart from those that defaults give
	r.copies = append(r.copies, AssignmentPut{Assignment: schema.Assignment{
		ID:     schema.GeneratedAssignmentID(s.now, ofCopy|s.nextAssignment<<16|uint64(len(r.copies))),
		Entity: r.move.To, Subject: r.subject, Capability: copied.Capability, Models: copied.Models, Cadence: copied.Cadence,
		Limit: copied.Limit, Enforcement: schema.Hard, Thresholds: copied.Thresholds, CarryMax: copied.CarryMax,
		CarryDebt: copied.CarryDebt,
	}})
	return nil
}

// loweredLimitOf returns a budget's present limit, without the usage that moves have brought, and whether that is less
// than its usual limit.
func (r *relocation) loweredLimitOf(a *schema.Assignment) (cut loweredLimit, isLowered bool) {
	start, end := r.t.s.period(a.Cadence, r.t.s.now)
	cut = loweredLimit{of: a, limit: a.Limit}
	for _, g := range a.Raises {
		if g.ID == schema.MovedUsageRaiseID || g.Until <= r.t.s.now {
			continue
		}
		cut.limit = saturate.Add(cut.limit, g.Amount)
		if g.Amount < 0 {
			cut.until = max(cut.until, g.Until)
		}
	}
	if b, _ := r.t.s.peek(lease.BudgetKey{Assignment: a.Num, Start: start}); b.Carried < 0 {
		cut.limit, cut.until = saturate.Add(cut.limit, b.Carried), max(cut.until, end)
	}
	return cut, a.Leased() && cut.limit < a.Limit
}

// lowerGained makes the member's budgets at the new place, and lowers them. Those from a number on are new.
func (r *relocation) lowerGained(firstNew uint64) {
	for _, id := range r.gained {
		r.t.admitMover(r.tn, schema.Spender{Entity: id, Subject: r.subject})
	}
	places := r.gained
	movesUp := len(places) == 0 // such as from a team to its project, whose budgets have counted all along
	if movesUp {
		places = []string{r.move.To}
	}
	for _, id := range places {
		for _, record := range slices.Collect(r.tn.records(schema.Spender{Entity: id, Subject: r.subject})) {
			if record.credits() != nil { // they were paid for
				continue
			}
			r.carryCuts(record)
			if !movesUp || record.num >= firstNew {
				r.carryUsage(r.t.s.assignment(record))
			}
		}
	}
}

// carryCuts lowers a budget at the new place to the limits that were lowered at the old one.
func (r *relocation) carryCuts(gained *assignmentRecord) {
	for _, cut := range r.cuts {
		a := r.t.s.assignment(gained)
		present, _ := r.loweredLimitOf(a)
		if !a.Leased() || !a.HasPeriodsLike(cut.of) || present.limit <= cut.limit {
			continue
		}
		amount := saturate.Sub(present.limit, cut.limit)
		for _, g := range a.Raises {
			if g.ID == carriedCutID { // which this one replaces
				amount = saturate.Sub(amount, g.Amount)
			}
		}
		r.t.lowerBudget(a, carriedCutID, amount, cut.until, fmt.Sprintf("Lowered in %s before the move", cut.of.Entity))
	}
}

// dropCarried ends the own limits that have gone along, unless the member can still make calls there. Otherwise one that
// is deleted at the new place would apply again after a return.
func (r *relocation) dropCarried() {
	for _, own := range r.own {
		stays := slices.ContainsFunc(r.move.Stays, func(place string) bool { return r.tn.within(place, own.Entity) })
		record := r.t.s.records.get(own.Num)
		if !stays && !r.t.returnToDefault(r.tn, r.t.s.assignment(record)) {
			r.t.deleteAssignment(r.tn, record)
		}
	}
}
