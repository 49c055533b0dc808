package api

import (
	"context"
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// Rates and prices belong to the cluster, so a change that is meant for an account named staging also reaches production.
// A write and its preview both take their warning from this file.

// RateWarnings returns the warning that a change of a metric's rates needs, or none in a cluster of one account.
func (a *API) RateWarnings(ctx context.Context, metric string) []string {
	accounts := a.sharingAccounts(ctx)
	if accounts == "" {
		return nil
	}
	return []string{sharedChange("the rates of "+metric, accounts)}
}

// PriceWarnings returns the warning that a change of the price book needs. It returns none in a cluster of one account,
// or if only models without a price have changed.
func (a *API) PriceWarnings(ctx context.Context, before, after *price.Book) []string {
	accounts := a.sharingAccounts(ctx)
	if accounts == "" {
		return nil
	}
	var models []string
	for _, book := range []*price.Book{before, after} {
		for m := range book.Models {
			if isRepriced(before, after, m.Name) {
				models = append(models, m.Name)
			}
		}
	}
	if len(models) == 0 {
		return nil
	}
	sorting.Strings(models)
	return []string{sharedChange("the prices of "+change.Some(slices.Compact(models)), accounts)}
}

// isRepriced reports whether a model had a price, and now has another price, another discount or no price.
func isRepriced(before, after *price.Book, model string) bool {
	call := &price.Call[string]{Model: model}
	from, _ := price.Lookup(before, call)
	if from == nil || !from.Entry().Priced() {
		return false
	}
	to, _ := price.Lookup(after, call)
	if to == nil {
		return true
	}
	return !from.Entry().Equal(to.Entry()) || before.DiscountOf(from) != after.DiscountOf(to)
}

func sharedChange(what, accounts string) string {
	return fmt.Sprintf("This changes %s for %s. To try a change first, use a separate cluster.", what, accounts)
}

// sharingAccounts names the cluster's accounts for an operator, and only counts those that the operator cannot open. It
// returns "" for any other caller, and in a cluster of one account.
func (a *API) sharingAccounts(ctx context.Context) string {
	var operates bool
	a.machine.View(func(v *fsm.View) { operates = Caller(ctx).Operates(v) })
	if !operates {
		return ""
	}
	total := len(a.machine.AccountIDs(func(*schema.Account) bool { return true }))
	if total < 2 {
		return ""
	}
	seen := a.AccountsSeen(ctx, "")
	names := change.Some(seen)
	if unseen := total - len(seen); unseen > 0 {
		names += fmt.Sprintf(", and %d of which you are not a member", unseen)
	}
	return fmt.Sprintf("all %d accounts of this cluster: %s", total, names)
}
