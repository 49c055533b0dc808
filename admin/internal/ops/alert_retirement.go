package ops

import (
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/ledger"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	fsmledger "github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/notice"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/price/catalog"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/pause"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// The usage sums say which models and keys are in use, but not at which seller, and each seller has its own day of
// retirement. So the latest ledger lines of a model, and of each key, decide.
const (
	retirementsEvery = 5 * time.Minute
	retirementUse    = 14   // days within which a call counts as use
	retirementLines  = 50   // of a model or a key, that are read
	retirementKeys   = 1000 // in one alert
)

// Retirements raises the alert model.retiring, once for each account that uses a model which is about to be retired.
type Retirements struct {
	Machine *fsm.Machine
	Log     *slog.Logger
}

// Run implements cluster.Config.Duties.
func (r Retirements) Run(ctx context.Context, propose func(context.Context, fsm.Body) error) {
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
	for after, more := "", true; more; more = after != "" {
		accounts, next, err := r.Machine.ListAccounts(after, fsmledger.MaxPage)
		if err != nil {
			return err
		}
		for _, account := range accounts {
			use := modelUse{m: r.Machine, book: book, account: account.ID, now: at}
			use.days.Bucket = schema.BucketDay
			zone := r.Machine.ZoneRules().Zone(account.Timezone)
			use.days.From, _ = zone.Day(at - retirementUse*api.DayMS)
			_, use.days.To = zone.Day(at)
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

// modelUse reads which models an account has called on some days.
type modelUse struct {
	m       *fsm.Machine
	book    *price.Book
	account string
	days    ledger.UsageSpan
	now     int64
}

// announce proposes the alerts that the account has not had.
func (u *modelUse) announce(ctx context.Context, propose func(context.Context, fsm.Body) error) error {
	models, err := u.called(ctx, fsmledger.ByModel, "")
	if err != nil {
		return err
	}
	due := map[string]*price.Entry{}
	calledAs := map[string][]string{} // the ledger's names for each entry's model
	for _, model := range models {
		entries, err := u.retiring(ctx, "", model)
		if err != nil {
			return err
		}
		for name, entry := range entries {
			due[name] = entry
			calledAs[name] = append(calledAs[name], model)
		}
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

// called returns the models that have calls, or the keys that have called a model, in ascending order.
func (u *modelUse) called(ctx context.Context, by schema.Dimension, model string) ([]string, error) {
	found := map[string]bool{}
	q := fsmledger.UsageQuery{GroupBy: []schema.Dimension{by}, Model: model, Limit: fsmledger.MaxPage}
	source := ledger.UsageSource(report.Stored(ctx, u.m, u.account))
	err := source.Each(ctx, []ledger.UsageSpan{u.days}, q, func(row *fsmledger.UsageRow) error {
		if id := cmp.Or(row.Key, row.Model); id != "" {
			found[id] = true
		}
		return nil
	})
	return sorting.Keys(found), err
}

// retiring returns, by name, the entries that are due among the latest calls of a model. An empty key means all calls.
func (u *modelUse) retiring(ctx context.Context, key, model string) (map[string]*price.Entry, error) {
	filter := fsmledger.Filter{Entity: key, Model: model, From: u.days.From, SkipWrittenOff: true}
	lines, _, err := u.m.ListLedger(ctx, u.account, filter, 0, retirementLines)
	due := map[string]*price.Entry{}
	for i := range lines {
		if lines[i].Kind != schema.KindUsage {
			continue
		}
		names := append(slices.Clone(priceNames(&lines[i].Event, model)), model)
		if entry := price.Retirement(u.book, names); entry != nil && isRetirementDue(entry.RetiresOn, u.now) {
			due[entry.Name] = entry
		}
	}
	return due, err
}

// priceNames returns the names under which one of an event's models is priced before its own.
func priceNames(e *schema.Event, model string) []string {
	if e.Billing == nil {
		return nil
	}
	for _, part := range e.Billing.Parts {
		if part.Model == model {
			return part.Conditions.PriceAs
		}
	}
	return e.Billing.Conditions.PriceAs
}

// isRetirementDue reports whether a time is on a day, or within notice.ExpiryNotice before the day, in UTC.
func isRetirementDue(day string, now int64) bool {
	start, err := time.Parse(time.DateOnly, day)
	left := start.Sub(time.UnixMilli(now))
	return err == nil && left <= notice.ExpiryNotice && left > -24*time.Hour
}

// keysOf returns the keys that have called an entry's model. A key stands for its child keys, whose calls it pays.
func (u *modelUse) keysOf(ctx context.Context, entry string, models []string) ([]string, error) {
	found := map[string]bool{}
	for _, model := range models {
		keys, err := u.called(ctx, fsmledger.ByKey, model)
		if err != nil {
			return nil, err
		}
		for _, id := range keys {
			var key *access.Key
			u.m.View(func(v *fsm.View) { key = access.Of(v).Key(u.account, id) })
			if key == nil {
				continue
			}
			due, err := u.retiring(ctx, id, model)
			if err != nil {
				return nil, err
			}
			if due[entry] != nil {
				found[cmp.Or(key.Top, id)] = true
			}
		}
	}
	return sorting.Keys(found), nil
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
