package ops

import (
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	fsmledger "github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/notice"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/price/catalog"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/pause"
	"github.com/bursar-dev/bursar/internal/sorting"
)

const (
	retirementsEvery = 5 * time.Minute
	retirementUse    = 14   // days within which a call counts as use
	retirementKeys   = 1000 // in one alert
)

// Retirements raises the alert model.retiring, once for each account that uses a model which is about to be retired.
type Retirements struct {
	Machine *fsm.Machine
	Log     *slog.Logger

	// rare keeps the results of searches from one check to the next. It is nil outside Run.
	rare rareCalls
}

// Run implements cluster.Config.Duties.
func (r Retirements) Run(ctx context.Context, propose func(context.Context, fsm.Body) error) {
	r.rare = rareCalls{}
	for again := true; again; again = pause.ForTick(ctx, retirementsEvery) {
		if err := r.CheckAccounts(ctx, time.Now().UnixMilli(), propose); err != nil && ctx.Err() == nil {
			r.Log.Warn("models that are retired soon are not announced yet", "error", err)
		}
	}
}

// CheckAccounts checks every account once, and returns the last error.
func (r Retirements) CheckAccounts(ctx context.Context, at int64, propose func(context.Context, fsm.Body) error) (last error) {
	if r.Machine.Version().Old(replay.ModelsNeverRetire) {
		return nil
	}
	book, err := r.book(at)
	if err != nil {
		return err
	}
	if r.rare == nil {
		r.rare = rareCalls{}
	}
	r.rare.forgetBefore(at - (retirementUse+2)*api.DayMS)
	for after, more := "", true; more; more = after != "" {
		accounts, next, err := r.Machine.ListAccounts(after, fsmledger.MaxPage)
		if err != nil {
			return err
		}
		for _, account := range accounts {
			use := r.newModelUse(book, account.ID, at, retirementUse)
			last = cmp.Or(use.announce(ctx, propose), last)
		}
		after = next
	}
	return last
}

// book returns the cluster's prices at a time, above the built-in days of retirement.
func (r Retirements) book(at int64) (*price.Book, error) {
	builtin, err := catalog.Retirements()
	if err != nil {
		return nil, err
	}
	var edition schema.PriceEdition
	r.Machine.View(func(v *fsm.View) { edition = v.PriceEditionAt(max(at, v.Now())) })
	book, err := r.Machine.Book(edition)
	return price.Stack(book, builtin), err
}

// announce proposes the alerts that the account has not had.
func (u *modelUse) announce(ctx context.Context, propose func(context.Context, fsm.Body) error) error {
	due, calledAs, err := u.dueEntries(ctx)
	if err != nil {
		return err
	}
	for _, name := range sorting.Keys(due) {
		if u.command(due[name], nil) == nil {
			continue
		}
		keys, err := u.keysOf(ctx, name, calledAs[name])
		if err != nil {
			return err
		}
		if command := u.command(due[name], keys); command != nil {
			if err := propose(ctx, command); err != nil {
				return err
			}
		}
	}
	return nil
}

// command returns the command for an alert, or nil if the account has had the alert. The alert has no key's name, because
// a name can include a member's, which an erasure must reach.
func (u *modelUse) command(entry *price.Entry, keys []string) (command fsm.Body) {
	details := client.Retirement{RetiresOn: entry.RetiresOn, Keys: []client.RetiringKey{}}
	for _, id := range keys[:min(len(keys), retirementKeys)] {
		details.Keys = append(details.Keys, client.RetiringKey{ID: id})
	}
	a := schema.Alert{Event: schema.EventModelRetiring, Account: u.account, Entity: u.account, Target: entry.Name}
	a.Details, _ = json.Marshal(details) // strings can be encoded
	u.m.View(func(v *fsm.View) { command = notice.Announce(v, a, time.UnixMilli(u.now)) })
	return command
}

// isRetirementDue reports whether a time is on a day, or within notice.ExpiryNotice before the day, in UTC.
func isRetirementDue(day string, now int64) bool {
	start, err := time.Parse(time.DateOnly, day)
	left := start.Sub(time.UnixMilli(now))
	return err == nil && left <= notice.ExpiryNotice && left > -24*time.Hour
}

// namedRetirement returns the details of a retirement with its keys' present names, and without the keys that are revoked.
func namedRetirement(v *fsm.View, x *schema.Alert) json.RawMessage {
	var r client.Retirement
	if json.Unmarshal(x.Details, &r) != nil {
		return x.Details
	}
	r.Keys = slices.DeleteFunc(r.Keys, func(k client.RetiringKey) bool {
		key := access.Of(v).Key(x.Account, k.ID)
		return key == nil || key.RevokedAt != 0
	})
	for i := range r.Keys {
		r.Keys[i].Name = api.MemberOrKeyName(v, x.Account, r.Keys[i].ID)
	}
	details, _ := json.Marshal(r) // strings can be encoded
	return details
}

// narrowRetirement leaves in a retirement only the keys that a reader sees, and reports whether any is left.
func narrowRetirement(x *schema.Alert, sees func(key string) bool) bool {
	var r client.Retirement
	if json.Unmarshal(x.Details, &r) != nil {
		return false
	}
	r.Keys = slices.DeleteFunc(r.Keys, func(k client.RetiringKey) bool { return !sees(k.ID) })
	x.Details, _ = json.Marshal(r) // strings can be encoded
	return len(r.Keys) > 0
}

// retirementsOfPart returns the retirements that have keys in a part of an account, each with those keys alone.
func (h *Handlers) retirementsOfPart(
	ctx context.Context, account string, part fsm.Subtrees, all []schema.Alert,
) (seen []schema.Alert) {
	h.Machine().View(func(v *fsm.View) {
		may := api.Sees(ctx, v, account, "alert:read")
		sees := func(key string) bool {
			isInPart := slices.ContainsFunc(part, func(root string) bool { return v.Within(account, key, root) })
			mayRead := may == nil || may(key)
			return isInPart && mayRead
		}
		for _, x := range all {
			if narrowRetirement(&x, sees) {
				seen = append(seen, x)
			}
		}
	})
	return seen
}
