package doctor

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/seller"
)

const (
	providerTimeout = 30 * time.Second // longer than the node's own limit, whose message is better
	maxModelsNamed  = 5
)

// within makes one call of the control plane in bounded time.
func within[T any](ctx context.Context, call func(context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return call(ctx)
}

// statusOf returns 0 for an error that is not a response.
func statusOf(err error) int {
	if p, ok := errors.AsType[*client.Problem](err); ok {
		return p.Status
	}
	return 0
}

// unread reports a call of the control plane that failed.
func (c Check) unread(err error) {
	switch statusOf(err) {
	case http.StatusForbidden:
		c.Skip("This token lacks the permission for this check: "+err.Error(), "Use a root token.")
	case http.StatusNotFound, http.StatusMethodNotAllowed:
		c.Warn("This check could not run: "+err.Error(), "Check the spelling of the name that you gave.")
	default:
		c.Fail("This check could not run: "+err.Error(), "Fix the other failures, then run `bursar doctor` again.")
	}
}

// checkProviders has a node list each provider's models, which costs nothing.
func checkProviders(ctx context.Context, r *Report, admin *client.Admin, accounts []string) {
	before := len(r.Findings)
	for _, account := range append([]string{""}, accounts...) {
		all, err := within(ctx, func(ctx context.Context) ([]client.Provider, error) {
			all, err := client.Collect(admin.Providers(ctx, account))
			return slices.DeleteFunc(all, func(p client.Provider) bool { return p.FromEnvironment }), err // only stored ones can be tested
		})
		if err != nil {
			r.Check("providers", account).unread(err)
		}
		for _, p := range all {
			c := r.Check("providers", strings.TrimPrefix(account+"/"+p.ID, "/"))
			checkProvider(ctx, c, admin, account, p.ID)
			for _, warning := range p.Warnings {
				c.Warn(warning, fixOfProvider(warning, p.ID, account))
			}
			for _, alias := range p.AliasesWithoutSpare {
				fix := "Give a second provider the same alias."
				if alias.Command != "" {
					fix = "If the other provider is allowed to receive these prompts, turn on failover with `" + alias.Command + "`."
				}
				c.Warn(alias.Detail, fix)
			}
		}
	}
	if len(r.Findings) == before {
		r.Check("providers", "").Skip("No provider was tested, because none is stored in the cluster. This check does not cover providers that are set in a gateway's file or environment.",
			"Add a provider with `bursar provider set`, or test an account's own providers with --account.")
	}
}

func checkProvider(ctx context.Context, c Check, admin *client.Admin, account, id string) {
	ctx, cancel := context.WithTimeout(ctx, providerTimeout)
	defer cancel()
	switch test, err := admin.TestProvider(ctx, account, id, nil); {
	case err != nil:
		c.unread(err)
	case test.OK:
		c.OK(fmt.Sprintf("The provider responded in %d ms.", test.LatencyMS))
	default:
		c.Fail("The connection test failed ("+test.Cause+").", test.Message)
	}
}

func checkPrices(ctx context.Context, c Check, admin *client.Admin, accounts []string) {
	layers, err := within(ctx, admin.PriceLayers)
	if err != nil {
		c.unread(err)
		return
	}
	if layers.Builtin == nil && layers.Imported == nil && layers.Overrides == 0 {
		c.Warn("No model has a price, so budgets in dollars cannot count requests.", "Start the nodes with --builtin-prices, or run `bursar prices import`.")
		return
	}
	checkPriceAge(c, layers)
	if layers.LateChanges != nil {
		checkLateChanges(ctx, c, admin, accounts, *layers.LateChanges)
	}
	checkMarkedLines(ctx, c, admin, accounts)
	if layers.UnknownImports > 0 {
		c.Warn("The daily refresh does not update "+cli.Count(layers.UnknownImports, "imported model")+", because the source of those prices is unknown.",
			"First import any contract prices for these models again, so that they are not overwritten. Then run `bursar prices refresh --take-over unknown` to include the remaining models in the daily refresh.")
	}
	uncertain, err := within(ctx, func(ctx context.Context) (client.Uncertain, error) {
		return admin.Uncertain(ctx, "", time.Now().Add(-day))
	})
	atLeast := ""
	if uncertain.Truncated {
		atLeast = "at least "
	}
	var standIns []string
	for _, r := range uncertain.Reasons {
		if r.Reason == price.MarkStandIn && len(standIns) < maxModelsNamed {
			standIns = append(standIns, fmt.Sprintf("%q", r.Model))
		}
	}
	if len(standIns) > 0 {
		c.Warn("These models have no price of their own, so a similar model's price is used: "+strings.Join(standIns, ", ")+".",
			"Run `bursar prices refresh --now` or `bursar prices set MODEL`. The cost of those calls is then corrected.")
	}
	switch unpriced := uncertain.UnpricedModels; {
	case err != nil:
		c.unread(err)
	case len(unpriced) > 0:
		var names []string
		for _, m := range unpriced[:min(len(unpriced), maxModelsNamed)] {
			names = append(names, fmt.Sprintf("%q in %s", m.Model, m.Account))
		}
		c.Warn(fmt.Sprintf("In the last day, %s had no price: %s.", atLeast+cli.Count(len(unpriced), "model"), strings.Join(names, ", ")),
			"Run `bursar prices set MODEL`, then `bursar ledger reprice ACCOUNT --model MODEL`.")
	case uncertain.Events > 0:
		c.Warn("The cost of "+atLeast+cli.Count(int(uncertain.Events), "call")+" in the last day may differ from the provider's bill.",
			"List those calls with `bursar ledger list ACCOUNT --uncertain`.")
	default:
		c.OK("Every call in the last day had a price.")
	}
}

func checkBackups(ctx context.Context, c Check, admin *client.Admin, maxAge time.Duration) {
	switch s, err := within(ctx, admin.BackupStatus); {
	case err != nil:
		c.unread(err)
	case s.Error != "":
		c.Fail("The last backup failed: "+s.Error, "Fix that cause. `bursar backups run` retries every five minutes.")
	case s.LastSuccessAt == nil:
		c.Warn("No backup has been reported.", "Schedule backups with `bursar backups run --every 6h`.")
	case time.Since(*s.LastSuccessAt) > maxAge:
		c.Fail(fmt.Sprintf("The last backup is %v old, but --backup-age allows at most %v.", time.Since(*s.LastSuccessAt).Round(time.Second), maxAge),
			"Check that `bursar backups run` is running and that its token is valid.")
	default:
		c.OK(fmt.Sprintf("The last backup is %v old, and is stored in %s.", time.Since(*s.LastSuccessAt).Round(time.Second), s.Location))
	}
}

// fixOfProvider returns the fix for a provider's warning: it lists no models, or it is self-hosted and has no price.
func fixOfProvider(warning, id, account string) string {
	if !strings.HasSuffix(warning, seller.AskForModels) {
		return "To set a price, use `bursar prices set`. A price of 0 is allowed."
	}
	command := input.Command("provider set %s --models NAMES", id)
	if account != "" {
		command = input.Command("provider set %s --models NAMES --account %s", id, account)
	}
	return "To list the provider's models, run `" + command + "`."
}
