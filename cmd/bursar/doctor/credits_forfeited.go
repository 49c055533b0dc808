package doctor

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/ctl"
	"github.com/bursar-dev/bursar/internal/saturate"
)

const (
	// returnPrefix begins the ID of a grant that returns forfeited credits.
	returnPrefix = "forfeit-return"
	// maxForfeitsNamed bounds the findings of one account. Each has its own command.
	maxForfeitsNamed = 1000
)

// checkForfeited finds the credits that `cluster forfeit --charge` has taken in releases up to 0.6.0, and not a ledger line.
func checkForfeited(ctx context.Context, c Check, admin *client.Admin, account string, budgets []*client.Balance) {
	var decimals map[string]int
	named := 0
	for _, b := range budgets {
		if b.Forfeited == 0 || b.CreditRemaining == nil {
			continue
		}
		owed, err := within(ctx, func(ctx context.Context) (int64, error) { return stillOwed(ctx, admin, account, b) })
		if err == nil && decimals == nil {
			decimals, err = within(ctx, func(ctx context.Context) (map[string]int, error) { return decimalsOf(ctx, admin) })
		}
		if err != nil {
			c.unread(err)
			return
		}
		if owed <= 0 {
			continue
		}
		if named++; named > maxForfeitsNamed {
			c.Warn("a forfeit has taken credits of more budgets", "return those above, and run `bursar doctor` again")
			return
		}
		amount := ctl.AmountArgument(owed, decimals[b.Capability])
		c.Warn(fmt.Sprintf("a forfeit has taken %s %s of the credits of %s, which no ledger line explains", amount, b.Capability, cmp.Or(b.Subject, b.Entity)),
			fmt.Sprintf("return them with `bursar credit grant %s %s %s --id %s-%d`", account, b.Assignment, amount, returnPrefix, owed))
	}
}

// stillOwed returns the part of a budget's forfeited credits that no grant has returned.
func stillOwed(ctx context.Context, admin *client.Admin, account string, b *client.Balance) (int64, error) {
	var returned int64
	for g, err := range admin.CreditGrants(ctx, account, b.Assignment) {
		if err != nil {
			return 0, err
		}
		if strings.HasPrefix(g.ID, returnPrefix) {
			returned = saturate.Add(returned, g.Amount)
		}
	}
	return b.Forfeited - returned, nil
}

func decimalsOf(ctx context.Context, admin *client.Admin) (map[string]int, error) {
	decimals := map[string]int{}
	for c, err := range admin.Capabilities(ctx) {
		if err != nil {
			return nil, err
		}
		decimals[c.ID] = c.Decimals
	}
	return decimals, nil
}
