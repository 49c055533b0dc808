package budgets

import (
	"context"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/request"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Whoever may set a budget makes and ends any raise of it. A lead gives within its approval limit, lowers the limits of
// their team's members, and undoes both.

// judgeRaise refuses a raise that the caller may not make, and reports whether they make it as a lead. If the input
// names the budget of a member who has made no call yet, it makes that budget and puts its id into the input.
func (h *Handlers) judgeRaise(ctx context.Context, in *createRaiseInput) (asLead bool, err error) {
	if strings.HasPrefix(in.ID, api.DuePrefix) {
		if in.ID, err = h.makeDueBudget(ctx, in.Account, in.ID); err != nil {
			return false, err
		}
	}
	refused := h.Allow(ctx, in.Account, people.Write("assignment"), in.ID)
	hasApprovalLimit := func(v fsm.ModuleView, _ *people.Rights, a *schema.Assignment) bool { return v.ApprovalLimit(a) > 0 }
	switch {
	case refused == nil:
		return false, nil
	case strings.HasPrefix(in.ID, api.DuePrefix):
		return false, api.Forbidden("You cannot raise this budget yourself. Team leads can raise a budget only for another member of their team who already has a key. Submit a request for more budget instead.")
	case in.Body.Amount < 0 && h.leadMay(ctx, in.Account, in.ID, request.MayLower):
		return true, nil
	case in.Body.Amount < 0, !h.leadMay(ctx, in.Account, in.ID, request.MayGive):
		return false, refused
	case !h.leadMay(ctx, in.Account, in.ID, hasApprovalLimit):
		return false, api.Forbidden("You cannot raise this budget until it has an approval limit, which sets how much a team lead can add. " +
			"Ask an owner to set one, or submit a request for more budget.")
	}
	return true, nil
}

// leadRule says whether a lead may do something to a budget.
type leadRule func(fsm.ModuleView, *people.Rights, *schema.Assignment) bool

// leadMay asks a rule about the caller and a budget. A budget that does not exist is refused like any other.
func (h *Handlers) leadMay(ctx context.Context, account, id string, rule leadRule) (may bool) {
	rights := api.Caller(ctx).In(account)
	if budget, err := h.Assignment(ctx, account, id); err == nil && rights != nil {
		h.Machine().View(func(v *fsm.View) { may = rule(v, rights, &budget) })
	}
	return may
}

// undoes returns the rule for ending a raise.
func undoes(raise string) leadRule {
	return func(v fsm.ModuleView, rights *people.Rights, a *schema.Assignment) bool {
		return slices.ContainsFunc(a.Raises, func(g schema.Raise) bool { return g.ID == raise && request.MayUndo(v, rights, a, &g) })
	}
}

// makeDueBudget makes the budget that an id with DuePrefix stands for, as its first call would, and returns its id.
// If the caller leads no member with such a budget, it returns the given id, which names nothing.
func (h *Handlers) makeDueBudget(ctx context.Context, account, due string) (string, error) {
	who := api.Caller(ctx)
	var budget *schema.Assignment
	find := func(v *fsm.View) { budget = dueBudgetOfLed(v, who.In(account), due) }
	h.Machine().View(find)
	if budget != nil && budget.ID == "" {
		who.MarkJudged()
		apply := fsm.ApplyDefaults{Account: account, Spenders: []schema.Spender{budget.Spender()}, Called: true}
		if err := h.Propose(ctx, apply); err != nil {
			return "", err
		}
		h.Machine().View(find)
	}
	if budget == nil || budget.ID == "" {
		return due, nil
	}
	return budget.ID, nil
}

// dueBudgetOfLed finds a budget by its DueID among those of the members whom rights lead, or returns nil.
func dueBudgetOfLed(v *fsm.View, rights *people.Rights, due string) *schema.Assignment {
	for _, m := range people.Of(v).Holding(rights.Account, people.KeyOwn) {
		var budgets []api.HeldBudget
		if request.LeadsTeamOf(v, rights, m) { // a newcomer has no key yet
			budgets = api.HeldAbove(v, m.Account, m.Team(), m.Team(), m.ID)
		}
		if request.Leads(v, rights, m) {
			for k := range access.Of(v).Owned(m.Account, m.ID) {
				budgets = append(budgets, api.HeldByKey(v, k)...)
			}
		}
		for _, held := range budgets {
			if held.DueID() == due {
				return held.Assignment
			}
		}
	}
	return nil
}
