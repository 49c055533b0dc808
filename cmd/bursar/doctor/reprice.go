package doctor

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/input"
)

// maxLinesSampled bounds the lines of one model that are read after each change of prices.
const maxLinesSampled = 500

// checkLateChanges finds the calls that were charged before the cluster knew of a change of their price.
func checkLateChanges(ctx context.Context, c Check, admin *client.Admin, accounts []string, changes []client.LatePriceChange) {
	for _, account := range accounts {
		named := map[string]bool{}
		for _, change := range slices.Backward(changes) { // the command for the earliest change covers the later ones
			models, err := within(ctx, func(ctx context.Context) ([]string, error) { return modelsCalled(ctx, admin, account, change) })
			if err != nil {
				c.unread(err)
				return
			}
			for _, model := range slices.DeleteFunc(models, func(model string) bool { return named[model] }) {
				named[model], err = within(ctx, func(ctx context.Context) (bool, error) { return needsRepricing(ctx, admin, account, model, change) })
				if err != nil {
					c.unread(err)
					return
				}
				if named[model] {
					c.Warn(fmt.Sprintf("calls of %q in %s were charged before a change of its price was known", model, account),
						"run `"+repriceCommand(account, model, change)+"`; budgets and credits follow, and --dry-run shows the amounts")
				}
			}
		}
	}
}

// modelsCalled returns the models that an account has called around the time in which a change was not known.
func modelsCalled(ctx context.Context, admin *client.Admin, account string, change client.LatePriceChange) (models []string, _ error) {
	filter := client.UsageFilter{Bucket: "month", GroupBy: []string{"model"}, From: change.EffectiveAt.Add(-32 * day), To: change.KnownAt}
	for sum, err := range admin.Usage(ctx, account, filter) {
		if err != nil {
			return nil, err
		}
		if model := sum.Group["model"]; model != nil && *model != "" {
			models = append(models, *model)
		}
	}
	slices.Sort(models)
	return slices.Compact(models), nil
}

// needsRepricing reports whether a change concerns a model's first lines after it, and any of them has another cost by now.
func needsRepricing(ctx context.Context, admin *client.Admin, account, model string, change client.LatePriceChange) (bool, error) {
	isChanged := func(entry *string) bool { return entry != nil && slices.Contains(change.Models, *entry) }
	read := 0
	for line, err := range admin.Ledger(ctx, account, client.LedgerFilter{Model: model, From: change.EffectiveAt, To: change.KnownAt, OldestFirst: true}) {
		read++
		if err != nil || read > maxLinesSampled {
			return false, err
		}
		if isChanged(line.PriceModel) || slices.ContainsFunc(line.Parts, func(p client.LedgerPart) bool { return isChanged(p.PriceModel) }) {
			trial := client.Repricing{Model: model, From: &change.EffectiveAt, To: &change.KnownAt, DryRun: true}
			page, err := admin.Reprice(ctx, account, trial)
			return len(page.Items) > 0, err
		}
	}
	return false, nil
}

func repriceCommand(account, model string, change client.LatePriceChange) string {
	return fmt.Sprintf("bursar ledger reprice %s --model %s --from %s", input.ShellWord(account), input.ShellWord(model), change.EffectiveAt.UTC().Format(time.RFC3339))
}
