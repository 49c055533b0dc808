package ops

import (
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"time"

	"github.com/bursar-dev/bursar/admin/insight"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/notice"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/pause"
)

const brokenCachesEvery = 5 * time.Second

// BrokenCaches raises the alert cache.failing. The log takes one a day for a member or a key, however many leaders
// propose it; see notice.Report.
type BrokenCaches struct {
	Machine *fsm.Machine
	Cache   *insight.Cache
	Log     *slog.Logger
}

// Run implements cluster.Config.Duties.
func (b BrokenCaches) Run(ctx context.Context, propose func(context.Context, fsm.Body) error) {
	failing := false
	for pause.ForTick(ctx, brokenCachesEvery) {
		err := b.Raise(ctx, time.Now().UnixMilli(), propose)
		if err != nil && !failing && ctx.Err() == nil {
			b.Log.Warn("prompt caches could not be checked, and will be tried again", "error", err)
		}
		failing = err != nil
	}
}

// Raise proposes the alerts that the day of a time still lacks, and returns the last error.
func (b BrokenCaches) Raise(ctx context.Context, now int64, propose func(context.Context, fsm.Body) error) (last error) {
	for account := range b.Cache.Accounts {
		var from, to int64
		b.Machine.View(func(v *fsm.View) {
			if a := v.Account(account); a != nil {
				from, to = schema.BucketDay.Period(v.Zone(account), now)
			}
		})
		breaks, err := b.Cache.Breaks(account, from, to)
		last = cmp.Or(err, last)
		for _, call := range breaks {
			if a, isNews := b.alertOf(account, call, now); isNews {
				last = cmp.Or(propose(ctx, notice.Body(notice.Command{Report: &notice.Report{Alert: a}})), last)
			}
		}
	}
	return last
}

// alertOf names its target by id alone, so that an erasure reaches it. Calls of neither a member nor a key are the account's.
func (b BrokenCaches) alertOf(account string, call client.CacheMiss, now int64) (a schema.Alert, isNews bool) {
	a = schema.Alert{Event: schema.EventCacheFailing, Account: account, Entity: account, Target: account}
	details := client.CacheFailure{Model: call.Model, Provider: call.Provider, Excess: call.ExcessUSD, Line: call.Seq, Cause: call.Cause}
	a.Details, _ = json.Marshal(details) // numbers and strings
	b.Machine.View(func(v *fsm.View) {
		if k := access.Of(v).Key(account, call.Key); k != nil {
			a.Entity, a.Target = k.Entity, cmp.Or(k.Member, k.ID)
		}
		if m := people.Of(v).MemberByAnyAddress(account, call.Member); m != nil {
			a.Target = m.ID
		}
		isNews = !notice.Of(v).WasReported(&a, now)
	})
	return a, isNews
}
