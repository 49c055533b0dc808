package ops

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/attention"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	fsmledger "github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// unsolvedAlerts takes the solved spikes and retirements out of a page that has the newest alert first.
func (h *Handlers) unsolvedAlerts(ctx context.Context, account string, page []schema.Alert) (unsolved []schema.Alert, err error) {
	announced := map[string]bool{} // the newest alert of a model has its present date
	for _, x := range page {
		isSolved := false
		switch x.Event {
		case schema.EventSpike:
			isSolved = h.attention.IsSolved(ctx, account, attention.Spike{Alert: &x})
		case schema.EventModelRetiring:
			if announced[x.Target] {
				continue
			}
			announced[x.Target] = true
			if isSolved, err = h.updateRetirement(ctx, &x); err != nil {
				return nil, err
			}
		}
		if !isSolved {
			unsolved = append(unsolved, x)
		}
	}
	return unsolved, nil
}

// updateRetirement leaves in a retirement only the keys that still use its model, and reports whether it is solved.
// A key has switched if it has made calls yesterday or today, and none of them to that model.
func (h *Handlers) updateRetirement(ctx context.Context, x *schema.Alert) (isSolved bool, _ error) {
	var details client.Retirement
	if err := json.Unmarshal(x.Details, &details); err != nil {
		return false, err
	}
	problem := attention.Retirement{Day: details.RetiresOn}
	if h.attention.IsSolved(ctx, x.Account, problem) { // the ledger need not be read for a day that has passed
		return true, nil
	}
	callers, users, err := h.recentCallers(ctx, x.Account, x.Target)
	if err != nil {
		return false, err
	}
	problem.Named = len(details.Keys)
	h.Machine().View(func(v *fsm.View) {
		narrowRetirement(x, func(id string) bool {
			key := access.Of(v).Key(x.Account, id)
			isActive := key != nil && key.Status(api.Now()) == access.Active
			hasSwitched := slices.Contains(callers, id) && !slices.Contains(users, id)
			stillUses := isActive && !hasSwitched
			if stillUses {
				problem.Users++
			}
			return stillUses
		})
	})
	return h.attention.IsSolved(ctx, x.Account, problem), nil
}

// recentCallers returns the keys that have made calls yesterday or today, and the keys that have then called the model of
// a retiring price entry.
func (h *Handlers) recentCallers(ctx context.Context, account, entry string) (callers, users []string, err error) {
	use := modelUse{m: h.Machine(), rare: rareCalls{}, account: account, now: api.Now()}
	if use.book, err = (Retirements{Machine: use.m}).book(use.now); err != nil {
		return nil, nil, err
	}
	var timezone string
	use.m.View(func(v *fsm.View) {
		if stored := v.Account(account); stored != nil {
			timezone = stored.Timezone
		}
	})
	use.zone = use.m.ZoneRules().Zone(timezone)
	use.days.Bucket = schema.BucketDay
	use.days.From, _ = use.zone.Day(use.now - api.DayMS)
	_, use.days.To = use.zone.Day(use.now)

	models, err := use.called(ctx, fsmledger.ByModel, "")
	if err != nil {
		return nil, nil, err
	}
	var calledAs []string
	for _, model := range models {
		due, err := use.retiring(ctx, model)
		if err != nil {
			return nil, nil, err
		}
		if due[entry] != nil {
			calledAs = append(calledAs, model)
		}
	}
	if users, err = use.keysOf(ctx, entry, calledAs); err != nil {
		return nil, nil, err
	}
	callers, err = use.called(ctx, fsmledger.ByKey, "")
	return callers, users, err
}
