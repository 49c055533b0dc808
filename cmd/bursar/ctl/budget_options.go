package ctl

import (
	"context"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/apply"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/message"
)

// budgetsWith returns the budgets of the flags --budget, with their options. Options without a budget are
// for all that are stored: a budget without a capability carries them.
func budgetsWith(ctx context.Context, s *cli.Conn, texts []string, o *apply.BudgetOptions) ([]client.Budget, error) {
	budgets, err := s.ParseBudgets(ctx, texts)
	if err != nil {
		return nil, err
	}
	if len(budgets) == 0 && s.Changes != nil && s.Changes.NamesOptions {
		needsBudget := message.New("Options such as --soft and --timezone apply to a budget, but this command names none. Add one, such as --budget usd=5/month.")
		if s.Changes.Edit == nil || s.Changes.Edit.Resets {
			return nil, cli.UsageError{Err: needsBudget}
		}
		s.Changes.Edit.Incomplete = needsBudget
		budgets = []client.Budget{{}}
	}
	return budgets, o.ApplyTo(ctx, s, budgets)
}

// budgetFlags are budgets as a person writes them.
type budgetFlags struct {
	Budget []string `names:"budgets" sep:"none" help:"A budget to add, such as usd=5.00/month or usd=2/5h. To count only some models, write usd=5.00/month@claude-opus-*. Repeatable." placeholder:"METRIC=LIMIT/PERIOD"`
}
