package ledger

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/saturate"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// budgetEffects adds up what bookings do to the present periods of hard budgets, and to those that may carry over.
type budgetEffects struct {
	of      map[budgetID]*budgetEffect
	skipped string // whose budget of a month or more does not hold a booking's days
}

// budgetID also tells budgets apart that a default has yet to give.
type budgetID struct {
	schema.Spender
	num        uint64
	models     string
	start, end int64
}

type budgetEffect struct {
	client.StoppedBudget
	usedBefore int64
	unrelieved int64
	hasEnded   bool
}

// add takes in a booking. member is its member's name.
func (all *budgetEffects) add(v *fsm.View, account string, b *schema.Booking, member string) {
	now := api.Now()
	if all.of == nil {
		all.of = map[budgetID]*budgetEffect{}
	}
	for _, p := range v.BookedPeriods(account, b, member) {
		_, email, _ := strings.Cut(p.Subject, ":")
		if !p.Counts && !b.Undoes && schema.HoldsAMonth(p.Start, p.End) {
			all.skipped = cmp.Or(email, p.Entity)
		}
		mayCarryOver := p.CarryMax != 0 || p.CarryDebt
		affectsPresent := p.End > now || mayCarryOver
		if !p.Counts || !p.Leased() || !affectsPresent {
			continue
		}
		id := budgetID{p.Spender(), p.Num, strings.Join(p.Models, ","), p.Start, p.End}
		if all.of[id] == nil {
			budget := v.Budget(p.Assignment, p.Start)
			x := client.StoppedBudget{Entity: p.Entity, Member: email, Period: string(p.Cadence.Every)}
			x.Limit = budget.Limit
			x.Used = budget.Used
			all.of[id] = &budgetEffect{x, x.Used, budget.Unrelieved, p.End <= now}
		}
		all.of[id].Used = saturate.Add(all.of[id].Used, amountAt(b, p.Num))
	}
}

// amountAt returns what a booking asks of a budget that holds its days.
func amountAt(b *schema.Booking, budget uint64) (amount int64) {
	if !b.Undoes {
		return b.USD
	}
	for _, c := range b.Charges {
		if c.Budget.Assignment == budget {
			amount += c.Amount
		}
	}
	return amount
}

// stops returns the budgets that are newly exhausted, those of teams first.
func (all *budgetEffects) stops() (stopped []client.StoppedBudget) {
	for x := range maps.Values(all.of) {
		after := x.StoppedBudget
		after.Used -= x.unrelieved
		if !x.hasEnded && x.usedBefore < x.Limit && after.Used >= x.Limit {
			stopped = append(stopped, after)
		}
	}
	sorting.By(stopped, func(a, b client.StoppedBudget) int {
		return cmp.Or(cmp.Compare(a.Member, b.Member), cmp.Compare(a.Entity, b.Entity), cmp.Compare(a.Limit, b.Limit))
	})
	return stopped
}

// checkNoOwnRelief refuses bookings that, taken together, give room to a budget of the caller's own. That needs ledger:correct.
func (h *Handlers) checkNoOwnRelief(ctx context.Context, account string, all *budgetEffects) error {
	if h.Allow(ctx, account, people.LedgerCorrect, account) == nil {
		return nil
	}
	caller := api.Caller(ctx).In(account)
	_, err := h.View(func(v *fsm.View) error {
		for _, x := range all.of {
			if x.Used < x.usedBefore && x.isOwnOf(v, caller) {
				const own = "This would give %s back to your own budget in %s, so you need the permission to correct calls. Ask an owner or another bookkeeper to book it."
				return api.Forbidden(own, dollarText(x.usedBefore-x.Used), message.Entity(x.Entity))
			}
		}
		return nil
	})
	return err
}

// isOwnOf reports whether a budget is somebody's personal one, or that of a place which they lead or manage. For a
// member without a personal limit, that of their team takes its place.
func (x *budgetEffect) isOwnOf(v *fsm.View, r *people.Rights) bool {
	s := people.Of(v)
	if x.Member != "" {
		holder := s.MemberByAnyAddress(r.Account, x.Member)
		return holder != nil && holder.ID == r.ID
	}
	isHeldThere := func(g people.Grant) bool { return g.Entity == x.Entity && g.Role == people.Ordinary }
	if slices.ContainsFunc(r.Grants, isHeldThere) && !hasPersonalLimit(v, r, x.Entity) {
		return true
	}
	for e := v.Entity(r.Account, x.Entity); e != nil && e.ID != r.Account; e = v.Entity(r.Account, e.Parent) {
		isInCharge := func(g people.Grant) bool { return g.Entity == e.ID && g.Role != people.Ordinary }
		if s.StandsFor(e, r.ID) || slices.ContainsFunc(r.Grants, isInCharge) {
			return true
		}
	}
	return false
}

func hasPersonalLimit(v *fsm.View, r *people.Rights, place string) bool {
	return slices.ContainsFunc(api.HeldAbove(v, r.Account, place, place, r.ID), api.HeldBudget.IsPersonalLimit)
}
