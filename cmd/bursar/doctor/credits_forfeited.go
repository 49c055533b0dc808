package doctor

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/input"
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
	budgets = slices.DeleteFunc(slices.Clone(budgets), func(b *client.Balance) bool { return b.Forfeited == 0 || b.Overdraft == nil })
	if len(budgets) == 0 {
		return
	}
	decimals, unread := within(ctx, func(ctx context.Context) (map[string]int, error) { return decimalsOf(ctx, admin) })
	at, err := within(ctx, func(ctx context.Context) (time.Time, error) { return lastForfeit(ctx, admin) })
	if err = cmp.Or(unread, err); err != nil {
		c.unread(err)
		return
	}
	named := 0
	for _, b := range budgets {
		owed, err := within(ctx, func(ctx context.Context) (debt, error) { return stillOwed(ctx, admin, account, b, at) })
		if err != nil {
			c.unread(err)
			return
		}
		if owed.amount <= 0 {
			continue
		}
		if named++; named > maxForfeitsNamed {
			c.Warn("There are more budgets that lost credits when a node failed, but too many to list.", "Return the credits listed above, and run `bursar doctor` again.")
			return
		}
		amount := cli.AmountArgument(owed.amount, decimals[b.Capability])
		pattern := "credit grant %s %s %s --id %s"
		values := []string{account, b.Assignment, amount, fmt.Sprintf("%s-%d", returnPrefix, owed.amount)}
		if owed.until != nil {
			pattern += " --until %s"
			values = append(values, owed.until.UTC().Format(time.RFC3339))
		}
		command := input.Command(pattern, values...)
		c.Warn(fmt.Sprintf("%[3]s was charged %[1]s %[2]s when a node failed, although no usage was recorded for that amount.", amount, b.Capability, cmp.Or(b.Subject, b.Entity)),
			"Return the credits with `"+command+"`.")
	}
}

// debt is what a forfeit has taken of credits that could still be spent, and that no grant has returned.
type debt struct {
	amount int64
	until  *time.Time // when the last of those credits would expire; nil: never
}

// stillOwed leaves out the grants that have ended or renewed since: their customers would have lost those credits anyway.
func stillOwed(ctx context.Context, admin *client.Admin, account string, b *client.Balance, forfeitedAt time.Time) (debt, error) {
	var returned int64
	taken, until, lasts := *b.Overdraft, time.Time{}, false
	for g, err := range admin.CreditGrants(ctx, account, b.Assignment) {
		if err != nil {
			return debt{}, err
		}
		if strings.HasPrefix(g.ID, returnPrefix) {
			returned = saturate.Add(returned, g.Amount)
			continue
		}
		hasExpired := g.ExpiresAt != nil && g.ExpiresAt.Before(time.Now())
		isLater := g.CreatedAt != nil && g.CreatedAt.After(forfeitedAt)
		if g.Status == "voided" || g.Renews != nil || hasExpired || isLater || g.Used == 0 {
			continue
		}
		taken = saturate.Add(taken, g.Used)
		if lasts = lasts || g.ExpiresAt == nil; !lasts && g.ExpiresAt.After(until) {
			until = *g.ExpiresAt
		}
	}
	owed := debt{amount: min(b.Forfeited, taken) - returned}
	if !lasts && !until.IsZero() {
		owed.until = &until
	}
	return owed, nil
}

// lastForfeit returns when leases were last forfeited, or now if the audit trail does not say.
func lastForfeit(ctx context.Context, admin *client.Admin) (time.Time, error) {
	for entry, err := range admin.Audit(ctx, client.AuditFilter{Action: "node.forfeit", Outcome: "ok"}) {
		return entry.At, err
	}
	return time.Now(), nil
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
