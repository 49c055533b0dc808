package doctor

import (
	"context"
	"fmt"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/input"
)

// Bounds of the search for debts in one account.
const (
	maxDebtsChecked = 2_000
	maxDebtsNamed   = 20
)

// checkFinalDebts lists the customers who owe credits after their last period. No row will have that, and no renewal pays it.
func checkFinalDebts(ctx context.Context, c Check, admin *client.Admin, account string, budgets []*client.Balance) {
	checked, named := 0, 0
	for _, b := range budgets {
		owes := b.Overdraft != nil && *b.Overdraft > 0
		if !owes || b.NextRenewal != nil || b.Subject != "" {
			continue
		}
		if checked == maxDebtsChecked || named == maxDebtsNamed {
			c.Warn("More customers than those listed may owe credits.", fmt.Sprintf("List the customers' balances with `%s`.", input.Command("entity summary %s --type customer --capability %s --sort-by balance", account, b.Capability)))
			return
		}
		checked++
		plan, err := within(ctx, func(ctx context.Context) (client.EntityPlan, error) { return admin.EntityPlan(ctx, account, b.Entity) })
		if err != nil {
			c.unread(err)
			return
		}
		if plan.Status != "ended" || plan.Assignment != b.Assignment {
			continue
		}
		named++
		decimals, err := within(ctx, func(ctx context.Context) (map[string]int, error) { return decimalsOf(ctx, admin) })
		if err != nil {
			c.unread(err)
			return
		}
		owed := cli.AmountArgument(*b.Overdraft, decimals[b.Capability])
		c.Warn(fmt.Sprintf("%s still owes %s %s from a plan that has ended. That amount was never billed as overage.", b.Entity, owed, b.Capability),
			fmt.Sprintf("Invoice or waive the amount, then run `%s`.", input.Command("credit grant %s %s %s --id INVOICE --price PRICE", account, b.Assignment, owed)))
	}
}
