package ops

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/ledger"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	fsmledger "github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// Each seller retires a model on a day of its own, and only a ledger line says whose price a call had. The latest lines of
// a model show its usual providers. They hide a provider that is used rarely, such as one for failover, so the usage sums
// say on which day to search for a line of each other provider.
const (
	latestLines = 50  // on the first page of a search
	pagesOfAKey = 100 // that are searched for a key's call at a seller
)

// modelUse reads which models an account has called on some days.
type modelUse struct {
	m       *fsm.Machine
	book    *price.Book
	rare    rareCalls
	account string
	zone    period.Zone
	days    ledger.UsageSpan
	now     int64
}

// newModelUse returns a reader of an account's calls on the day of now and on some days before it, in the account's time
// zone. Call it outside any view.
func (r Retirements) newModelUse(book *price.Book, account string, now, daysBefore int64) *modelUse {
	var timezone string
	r.Machine.View(func(v *fsm.View) {
		if stored := v.Account(account); stored != nil {
			timezone = stored.Timezone
		}
	})
	u := &modelUse{m: r.Machine, book: book, rare: r.rare, account: account, now: now}
	u.zone = r.Machine.ZoneRules().Zone(timezone)
	u.days.Bucket = schema.BucketDay
	u.days.From, _ = u.zone.Day(now - daysBefore*api.DayMS)
	_, u.days.To = u.zone.Day(now)
	return u
}

// providerDay names an account's calls of a model at one provider, on the day that starts at a time.
type providerDay struct {
	account, model, provider string
	start                    int64
}

// rareCalls has the price names of the latest call on each day that was searched, or nil if the day has no call.
type rareCalls map[providerDay][]string

func (r rareCalls) forgetBefore(start int64) {
	maps.DeleteFunc(r, func(day providerDay, _ []string) bool { return day.start < start })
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

// dueEntries returns the entries that are due among the calls of all models, and the ledger's names for each entry's model.
// Both maps have the entry's name as their key.
func (u *modelUse) dueEntries(ctx context.Context) (due map[string]*price.Entry, calledAs map[string][]string, err error) {
	models, err := u.called(ctx, fsmledger.ByModel, "")
	if err != nil {
		return nil, nil, err
	}
	due = map[string]*price.Entry{}
	calledAs = map[string][]string{}
	for _, model := range models {
		entries, err := u.retiring(ctx, model)
		if err != nil {
			return nil, nil, err
		}
		for name, entry := range entries {
			due[name] = entry
			calledAs[name] = append(calledAs[name], model)
		}
	}
	return due, calledAs, nil
}

// retiring returns, by name, the entries that are due among the calls of a model.
func (u *modelUse) retiring(ctx context.Context, model string) (map[string]*price.Entry, error) {
	var calls [][]string // the price names of each
	usual := map[string]bool{}
	hasMore, err := u.search(ctx, fsmledger.Filter{Model: model, From: u.days.From}, 1, func(e *schema.Event) bool {
		calls = append(calls, priceNames(e, model))
		usual[e.Metadata[schema.MetadataProvider]] = true
		return false
	})
	if err != nil {
		return nil, err
	}
	if hasMore {
		others, err := u.callsAtOthers(ctx, model, usual)
		if err != nil {
			return nil, err
		}
		calls = append(calls, others...)
	}
	due := map[string]*price.Entry{}
	for _, names := range calls {
		if entry := u.dueEntry(names); entry != nil {
			due[entry.Name] = entry
		}
	}
	return due, nil
}

// callsAtOthers returns the price names of one call of a model at each provider that is not among the usual providers.
func (u *modelUse) callsAtOthers(ctx context.Context, model string, usual map[string]bool) (calls [][]string, err error) {
	lastDays, err := u.lastDays(ctx, model)
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(lastDays, func(provider string, _ providerDay) bool { return usual[provider] })
	for _, day := range lastDays {
		if _, isKnown := u.rare[day]; !isKnown {
			if err := u.searchDay(ctx, model, day.start, lastDays); err != nil {
				return nil, err
			}
		}
		calls = append(calls, u.rare[day])
	}
	return calls, nil
}

// lastDays returns, by provider, the last day with usage of a model.
func (u *modelUse) lastDays(ctx context.Context, model string) (map[string]providerDay, error) {
	last := map[string]providerDay{}
	q := fsmledger.UsageQuery{
		Bucket:  u.days.Bucket,
		From:    u.days.From,
		To:      u.days.To,
		GroupBy: []schema.Dimension{fsmledger.ByProvider},
		Model:   model,
		Limit:   fsmledger.MaxPage,
	}
	source := ledger.UsageSource(report.NewReader(u.m, nil).Source(ctx, u.account, q))
	err := source.Each(ctx, []ledger.UsageSpan{u.days}, q, func(row *fsmledger.UsageRow) error {
		start := max(row.Bucket, last[row.Provider].start)
		last[row.Provider] = providerDay{account: u.account, model: model, provider: row.Provider, start: start}
		return nil
	})
	return last, err
}

// searchDay adds to u.rare those of lastDays that have a start. One pass over the day's lines serves all its providers.
func (u *modelUse) searchDay(ctx context.Context, model string, start int64, lastDays map[string]providerDay) error {
	missing := maps.Clone(lastDays)
	maps.DeleteFunc(missing, func(_ string, day providerDay) bool {
		_, isKnown := u.rare[day]
		return isKnown || day.start != start
	})
	_, end := u.zone.Day(start)
	_, err := u.search(ctx, fsmledger.Filter{Model: model, From: start, To: end}, math.MaxInt, func(e *schema.Event) bool {
		provider := e.Metadata[schema.MetadataProvider]
		if day, isMissing := missing[provider]; isMissing {
			u.rare[day] = priceNames(e, model)
			delete(missing, provider)
		}
		return len(missing) == 0
	})
	if err != nil {
		return err
	}
	for _, day := range missing { // its usage is only a booked cost or an adjustment
		u.rare[day] = nil
	}
	return nil
}

// search calls isLast for the calls on some pages of the ledger, the newest first, until it returns true. hasMore reports
// that the pages have run out before the ledger has.
func (u *modelUse) search(
	ctx context.Context, filter fsmledger.Filter, pages int, isLast func(*schema.Event) bool,
) (hasMore bool, err error) {
	filter.SkipWrittenOff = true
	var after uint64
	limit := latestLines
	for range pages {
		lines, next, err := u.m.ListLedger(ctx, u.account, filter, after, limit)
		if err != nil {
			return false, err
		}
		for i := range lines {
			if lines[i].Kind == schema.KindUsage && isLast(&lines[i].Event) {
				return false, nil
			}
		}
		if next == 0 {
			return false, nil
		}
		after = next
		limit = fsmledger.MaxPage
	}
	return true, nil
}

// priceNames returns the names under which one of an event's models is priced, and last the model's own.
func priceNames(e *schema.Event, model string) []string {
	if e.Billing == nil {
		return []string{model}
	}
	priceAs := e.Billing.Conditions.PriceAs
	for _, part := range e.Billing.Parts {
		if part.Model == model {
			priceAs = part.Conditions.PriceAs
			break
		}
	}
	return append(slices.Clone(priceAs), model)
}

// dueEntry returns the entry of a call with some price names if its retirement is to be announced now, or else nil.
func (u *modelUse) dueEntry(names []string) *price.Entry {
	entry := price.Retirement(u.book, names)
	if entry == nil || !isRetirementDue(entry.RetiresOn, u.now) {
		return nil
	}
	return entry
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
			payer := cmp.Or(key.Top, id)
			_, err := u.search(ctx, fsmledger.Filter{Entity: id, Model: model, From: u.days.From}, pagesOfAKey, func(e *schema.Event) bool {
				if due := u.dueEntry(priceNames(e, model)); due != nil && due.Name == entry {
					found[payer] = true
				}
				return found[payer]
			})
			if err != nil {
				return nil, err
			}
		}
	}
	return sorting.Keys(found), nil
}
