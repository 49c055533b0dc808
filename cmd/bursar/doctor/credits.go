package doctor

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/input"
)

// Bounds of the search for twins in one account.
const (
	maxBudgetsChecked = 500_000
	budgetsTimeout    = 2 * time.Minute
	maxTwinsNamed     = 5
)

// twin is a budget that limits the calls which the credits of another should pay. Releases up to 0.5.0 made one when a
// budget that never resets got another time zone, or its default another entity.
type twin struct{ credited, other *client.Balance }

// checkCredits warns of twins, forfeits, debts and limits off the billing day in the accounts that have credits.
func checkCredits(ctx context.Context, r *Report, admin *client.Admin, accounts []string) {
	for _, id := range accounts {
		c := r.Check("credits", id)
		budgets, monthly, complete, err := budgetsToCheck(ctx, admin, id)
		if err != nil && statusOf(err) != 404 { // the account has just been deleted
			c.unread(err)
			continue
		}
		checkForfeited(ctx, c, admin, id, budgets)
		checkFinalDebts(ctx, c, admin, id, budgets)
		checkBillingDays(ctx, c, admin, id, budgets, monthly)
		twins := twinsAmong(budgets)
		for _, x := range twins[:min(len(twins), maxTwinsNamed)] {
			c.Warn(x.String(), x.fix(id))
		}
		if len(twins) > maxTwinsNamed {
			c.Warn(fmt.Sprintf("The account has %s in all.", cli.Count(len(twins), "duplicate budget")),
				"Fix the budgets listed above, and run `bursar doctor` again.")
		}
		if !complete {
			c.Skip(fmt.Sprintf("This account has too many budgets to check them all. Only the first %d were checked for duplicates and lost credits.", maxBudgetsChecked), "")
		}
	}
}

// budgetsToCheck returns an account's budgets that never reset and can take credits, and those of the calendar month; or
// none if it has no credits.
func budgetsToCheck(ctx context.Context, admin *client.Admin, account string) (all, monthly []*client.Balance, complete bool, _ error) {
	ctx, cancel := context.WithTimeout(ctx, budgetsTimeout)
	defer cancel()
	hasCredits := false
	for _, err := range admin.CreditStatements(ctx, account, client.CreditQuery{}) {
		if hasCredits = err == nil; err != nil {
			return nil, nil, true, err
		}
		break
	}
	if !hasCredits {
		return nil, nil, true, nil
	}
	read := 0
	for b, err := range admin.Balances(ctx, account, client.AssignmentFilter{}) {
		if read++; err != nil || read > maxBudgetsChecked {
			return all, monthly, err != nil, err
		}
		if b.Cadence.Every == "never" && b.Policy == "" {
			all = append(all, &b)
		}
		if isOfCalendarMonth(&b) {
			monthly = append(monthly, &b)
		}
	}
	return all, monthly, true, nil
}

// twinsAmong finds the twins among budgets that never reset.
func twinsAmong(budgets []*client.Balance) (twins []twin) {
	type kind struct{ spender, capability, scope, models string }
	alike := map[kind][]*client.Balance{}
	for _, b := range budgets {
		k := kind{cmp.Or(b.Subject, "/"+b.Entity), b.Capability, strings.Join(b.Scope, "\x00"), strings.Join(b.Models, "\x00")}
		for _, earlier := range alike[k] {
			if x := (twin{earlier, b}); x.strands() {
				twins = append(twins, x)
			} else if x := (twin{b, earlier}); x.strands() {
				twins = append(twins, x)
			}
		}
		alike[k] = append(alike[k], b)
	}
	return twins
}

// strands reports whether two budgets of one kind are twins.
func (x twin) strands() bool {
	hasBalance := x.credited.CreditRemaining != nil && (*x.credited.CreditRemaining > 0 || *x.credited.Overdraft > 0 || x.credited.NextRenewal != nil)
	limits := x.other.Limit != nil && x.other.Enforcement == "hard"
	if !hasBalance || !limits {
		return false
	}
	leftBehind := x.credited.Default == "" && x.other.Default != "" && *x.other.Limit == 0
	return x.credited.Entity == x.other.Entity || leftBehind
}

func (x twin) String() string {
	return fmt.Sprintf("%s has two budgets that limit %s for the same calls. The credits are in budget %s. The other budget, %s, is a duplicate and may refuse calls even while credits remain.",
		cmp.Or(x.credited.Subject, x.credited.Entity), x.credited.Capability, x.credited.Assignment, x.other.Assignment)
}

func (x twin) fix(account string) string {
	if x.other.Default == "" {
		return fmt.Sprintf("If the duplicate budget has credits too, void them there and grant the same amount to the budget that you are keeping. Then delete the duplicate with `%s`.", input.Command("budget delete %s %s", account, x.other.Assignment))
	}
	if x.credited.Entity != x.other.Entity {
		return fmt.Sprintf("Run `%s`.", input.Command("default set %s %s --under %s", account, x.other.Default, x.credited.Entity))
	}
	return fmt.Sprintf("The default budget %s created the duplicate, because its time zone differs from that of the credits. Edit it, and set the time zone of its limit that never resets to %s.",
		x.other.Default, cmp.Or(x.credited.Cadence.Timezone, "UTC"))
}
