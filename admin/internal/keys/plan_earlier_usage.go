package keys

import (
	"context"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// warnOfEarlierUsage tells each customer's first plan how much the customer had used before, which the plan does not
// charge. before and stored are the plans before and after a write. A failed read only loses the warning, because the write
// has succeeded.
func (h *Handlers) warnOfEarlierUsage(ctx context.Context, account string, before, stored []client.EntityPlan) {
	var firstPlans []*client.EntityPlan
	var ranges []report.EntityRange
	now := api.Now()
	h.Machine().View(func(v *fsm.View) {
		for i := range stored {
			x := &stored[i]
			if before[i].Status != "none" || x.Period == nil {
				continue
			}
			from := x.Period.Start.UnixMilli()
			// A period that begins with the write has no past, so the warning covers the month.
			if now-from < maxWriteMS {
				month, _ := schema.BucketMonth.Period(v.Zone(account), now)
				from = min(from, month)
			}
			firstPlans = append(firstPlans, x)
			ranges = append(ranges, report.EntityRange{Entity: x.Entity, Within: x.Entity, From: from, To: x.Period.End.UnixMilli()})
		}
	})
	if len(ranges) == 0 {
		return
	}
	sums, err := report.RangeSums(ctx, h.ClusterMachine(), account, ranges) // the sandbox of a preview has no ledger
	if err != nil {
		h.Log().Warn("the usage before a first plan could not be read", "account", account, "error", err)
		return
	}
	// The budget is read after the ledger, or a call in between would look like one that the plan has missed.
	h.Machine().View(func(v *fsm.View) {
		for i, x := range firstPlans {
			_, budget := v.PlanBudget(account, x.Entity, api.Now())
			charged := max(budget.Used, x.Period.Used)
			if uncharged := report.AmountOf(&sums[i], x.Capability) - charged; uncharged > 0 {
				const warning = "%s used %s before its first plan. The plan does not charge that usage, but usage reports include it."
				amount := v.Amount(x.Capability, uncharged)
				x.Warnings = append(x.Warnings, api.WordsIn(ctx, v, account, warning, message.Entity(x.Entity), amount))
			}
		}
	})
}

// maxWriteMS bounds the time from the start of a period that a write opens to the write's response.
const maxWriteMS = 60_000
