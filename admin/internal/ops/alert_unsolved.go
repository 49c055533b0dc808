package ops

import (
	"context"
	"encoding/json"
	"slices"
	"sync"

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
	readRecent := sync.OnceValues(func() (*recentCalls, error) { return h.readRecentCalls(ctx, account) })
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
			if isSolved, err = h.updateRetirement(ctx, &x, readRecent); err != nil {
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
func (h *Handlers) updateRetirement(
	ctx context.Context, x *schema.Alert, readRecent func() (*recentCalls, error),
) (isSolved bool, _ error) {
	var details client.Retirement
	if err := json.Unmarshal(x.Details, &details); err != nil {
		return false, err
	}
	problem := attention.Retirement{Day: details.RetiresOn}
	if h.attention.IsSolved(ctx, x.Account, problem) { // the ledger need not be read for a day that has passed
		return true, nil
	}
	recent, err := readRecent()
	if err != nil {
		return false, err
	}
	users, err := recent.use.keysOf(ctx, x.Target, recent.calledAs[x.Target])
	if err != nil {
		return false, err
	}
	problem.Named = len(details.Keys)
	h.Machine().View(func(v *fsm.View) {
		narrowRetirement(x, func(id string) bool {
			key := access.Of(v).Key(x.Account, id)
			isActive := key != nil && key.Status(api.Now()) == access.Active
			hasSwitched := slices.Contains(recent.callers, id) && !slices.Contains(users, id)
			stillUses := isActive && !hasSwitched
			if stillUses {
				problem.Users++
			}
			return stillUses
		})
	})
	return h.attention.IsSolved(ctx, x.Account, problem), nil
}

// recentCalls describes an account's calls of yesterday and today.
type recentCalls struct {
	use *modelUse
	// callers lists the keys that have made any call.
	callers []string
	// calledAs has the ledger's names for the model of each retiring price entry.
	calledAs map[string][]string
}

// readRecentCalls makes the searches that all retirements of an account share.
func (h *Handlers) readRecentCalls(ctx context.Context, account string) (*recentCalls, error) {
	retirements := Retirements{Machine: h.Machine(), rare: rareCalls{}}
	now := api.Now()
	book, err := retirements.book(now)
	if err != nil {
		return nil, err
	}
	use := retirements.newModelUse(book, account, now, 1)
	_, calledAs, err := use.dueEntries(ctx)
	if err != nil {
		return nil, err
	}
	callers, err := use.called(ctx, fsmledger.ByKey, "")
	if err != nil {
		return nil, err
	}
	return &recentCalls{use: use, callers: callers, calledAs: calledAs}, nil
}
