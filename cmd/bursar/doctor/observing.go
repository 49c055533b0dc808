package doctor

import (
	"context"
	"fmt"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/input"
)

// maxObservingNamed bounds the warnings of one account.
const maxObservingNamed = 5

// checkObserving warns of each entity that observes, because a forgotten switch gives usage away.
func checkObserving(ctx context.Context, r *Report, admin *client.Admin, accounts []string) {
	for _, id := range accounts {
		c := r.Check("observing", id)
		observing, err := within(ctx, func(ctx context.Context) ([]client.Entity, error) { return observingEntities(ctx, admin, id) })
		if err != nil && statusOf(err) != 404 { // the account has just been deleted
			c.unread(err)
		}
		for _, e := range observing[:min(len(observing), maxObservingNamed)] {
			const format = "%s has been in observe mode since %s (%s). Its usage is recorded, but its limits are not enforced."
			days := int(max(0, time.Since(*e.ObserveSince)) / day)
			report := input.Command("usage %s --by subject:would_refuse", id)
			enforce := input.Command("entity set %s %s --enforce", id, e.ID)
			message := fmt.Sprintf(format, e.ID, e.ObserveSince.UTC().Format(time.DateOnly), cli.Count(days, "day"))
			c.Warn(message, fmt.Sprintf("See who would be refused with `%s`. To enforce the limits, run `%s`.", report, enforce))
		}
		if len(observing) > maxObservingNamed {
			c.Warn(fmt.Sprintf("In all, %d teams, customers or other entities are in observe mode.", len(observing)), fmt.Sprintf("List them with `%s`.", input.Command("entity list %s", id)))
		}
	}
}

func observingEntities(ctx context.Context, admin *client.Admin, account string) (all []client.Entity, _ error) {
	for e, err := range admin.ObservingEntities(ctx, account) {
		if err != nil {
			return nil, err
		}
		if e.ObserveSince == nil { // a node of an earlier release ignores the filter
			break
		}
		if !e.Archived {
			all = append(all, e)
		}
	}
	return all, nil
}
