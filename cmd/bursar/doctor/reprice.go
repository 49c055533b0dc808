package doctor

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// maxLinesSampled bounds the lines of one model that are read after each change of prices.
const maxLinesSampled = 500

// checkLateChanges finds the calls that were charged before the cluster knew of a change of their price.
func checkLateChanges(ctx context.Context, c Check, admin *client.Admin, accounts []string, changes []client.LatePriceChange) {
	for _, account := range accounts {
		named := map[string]bool{}
		for _, change := range slices.Backward(changes) { // the command for the earliest change covers the later ones
			calls := lateCalls{admin, account, change}
			models, err := within(ctx, calls.models)
			if err != nil {
				c.unread(err)
				return
			}
			for _, model := range slices.DeleteFunc(models, func(model string) bool { return named[model] }) {
				named[model], err = within(ctx, func(ctx context.Context) (bool, error) { return calls.needRepricing(ctx, model) })
				if err != nil {
					c.unread(err)
					return
				}
				if named[model] {
					c.Warn(fmt.Sprintf("Calls to the model %q in account %s were charged at an old price. Bursar learned of the new price only after those calls.", model, account),
						"Run `"+repriceCommand(account, model, change)+"` to correct the cost of those calls, along with the affected budgets and credits. Add --dry-run to see the amounts first.")
				}
			}
		}
	}
}

// lateCalls are an account's calls in the time in which a change of prices was not known.
type lateCalls struct {
	admin   *client.Admin
	account string
	client.LatePriceChange
}

// models returns the models that the account has called around that time.
func (c lateCalls) models(ctx context.Context) (models []string, _ error) {
	filter := client.UsageFilter{Bucket: "month", GroupBy: []string{"model"}, From: c.EffectiveAt.Add(-32 * day), To: c.KnownAt}
	for sum, err := range c.admin.Usage(ctx, c.account, filter) {
		if err != nil {
			return nil, err
		}
		if model := sum.Group["model"]; model != nil && *model != "" {
			models = append(models, *model)
		}
	}
	sorting.Strings(models)
	return slices.Compact(models), nil
}

// needRepricing looks at both ends of a model's lines, because an interrupted repricing has done only the first ones.
func (c lateCalls) needRepricing(ctx context.Context, model string) (bool, error) {
	lines := client.LedgerFilter{Model: model, From: c.EffectiveAt, To: c.KnownAt}
	if differs, err := c.costDiffers(ctx, lines); differs || err != nil {
		return differs, err
	}
	lines.OldestFirst = true
	return c.costDiffers(ctx, lines)
}

// costDiffers finds a line that the change concerns, and reports whether the calls from there on have another cost by now.
func (c lateCalls) costDiffers(ctx context.Context, lines client.LedgerFilter) (bool, error) {
	isChanged := func(entry *string) bool { return entry != nil && slices.Contains(c.Models, *entry) }
	isChangedPart := func(p client.LedgerPart) bool { return isChanged(p.PriceModel) }
	read := 0
	for line, err := range c.admin.Ledger(ctx, c.account, lines) {
		read++
		if err != nil || read > maxLinesSampled {
			return false, err
		}
		if isChanged(line.PriceModel) || slices.ContainsFunc(line.Parts, isChangedPart) {
			trial := client.Repricing{Model: lines.Model, From: &line.At, To: &c.KnownAt, DryRun: true}
			page, err := c.admin.Reprice(ctx, c.account, trial)
			return len(page.Items) > 0, err
		}
	}
	return false, nil
}

func repriceCommand(account, model string, change client.LatePriceChange) string {
	return input.Command("ledger reprice %s --model %s --from %s", account, model, change.EffectiveAt.UTC().Format(time.RFC3339))
}

// markedLinesAge is how far back checkMarkedLines looks: this month and the last.
const markedLinesAge = 62 * day

// isVendorRuleMark reports whether a line with a mark may lack a fee, a premium or a discount that a vendor's rule gives.
func isVendorRuleMark(mark string) bool {
	isSearch := strings.HasPrefix(mark, "price.search_queries")
	isWindow := price.IsCompletionWindow(strings.TrimPrefix(mark, "price.speed."))
	isRegion := strings.HasPrefix(mark, "price.region.")
	return isSearch || isWindow || isRegion || mark == price.MarkApproximate || mark == price.MarkStandIn
}

// checkMarkedLines finds the marked calls that were charged without a vendor's rule, and that repricing would correct.
func checkMarkedLines(ctx context.Context, c Check, admin *client.Admin, accounts []string) {
	from := time.Now().Add(-markedLinesAge)
	for _, account := range accounts {
		marked, err := within(ctx, func(ctx context.Context) (client.Uncertain, error) { return admin.Uncertain(ctx, account, from) })
		if err != nil {
			c.unread(err)
			return
		}
		seen := map[string]bool{}
		for _, sum := range marked.Reasons {
			if seen[sum.Model] || sum.Model == "" || !isVendorRuleMark(sum.Reason) {
				continue
			}
			seen[sum.Model] = true
			lines := client.LedgerFilter{Model: sum.Model, From: from, Uncertain: true, OldestFirst: true}
			differs, err := within(ctx, func(ctx context.Context) (bool, error) { return markedCostDiffers(ctx, admin, account, lines) })
			if err != nil {
				c.unread(err)
				return
			}
			if differs {
				command := input.Command("ledger reprice %s --model %s", account, sum.Model)
				c.Warn(fmt.Sprintf("Calls to the model %q in account %s were charged without a fee, premium or discount that applies to them.", sum.Model, account),
					"Run `"+command+"` to correct the cost of those calls, along with the affected budgets and credits. Add --dry-run to see the amounts first.")
			}
		}
	}
}

// markedCostDiffers finds the first line with such a mark, and reports whether the calls from there on have another cost by now.
func markedCostDiffers(ctx context.Context, admin *client.Admin, account string, lines client.LedgerFilter) (bool, error) {
	read := 0
	for line, err := range admin.Ledger(ctx, account, lines) {
		read++
		if err != nil || read > maxLinesSampled {
			return false, err
		}
		if slices.ContainsFunc(line.Uncertain, isVendorRuleMark) {
			page, err := admin.Reprice(ctx, account, client.Repricing{Model: lines.Model, From: &line.At, DryRun: true})
			return len(page.Items) > 0, err
		}
	}
	return false, nil
}
