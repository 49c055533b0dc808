package client

import (
	"errors"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/meter"
	"github.com/bursar-dev/bursar/internal/modelcall/promptcache"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// This file asks the cluster for a reservation at the cached price, by the rules of package promptcache.

// missPause lets the event of a cache miss reach the budget before the next call counts on a cache.
const missPause = 2 * time.Second

// cacheMayHelp reports whether a call that was refused may be tried at the cached price.
func (g *Governed) cacheMayHelp(d *CheckResponse) bool {
	return g.meter.Known.Cached > 0 && !g.meter.Full() && d.Holds != HoldsFull && d.DeniedBy != nil && d.followsCost(d.DeniedBy.Capability)
}

// spenderOf returns whose budget has refused a call of an account.
func spenderOf(account string, by *Denial) promptcache.Spender {
	return promptcache.Spender{Account: account, Entity: by.Entity, Subject: by.Subject}
}

// changeToCache has a call that a budget has refused more count its known prefix at the cached price. Its reservation keeps its
// amount, so the difference pays for what was refused. It returns nil if the call does, and otherwise the refusal or grow's error.
func (g *Governed) changeToCache(a *provider.Answer, refusal error, grow func(add Usage) (remaining Usage, err error)) error {
	denied, _ := errors.AsType[*DeniedError](refusal)
	need := g.meter.CacheGrowth(a)
	if need.Kind == meter.Nothing || !lacksMoney(refusal) || !g.cacheMayHelp(denied.Decision) {
		return refusal
	}
	// Only a session bets here: it reports its usage last, a cut would end it, and it knows whether its provider caches.
	if confirmed := g.meter.Known.Hit(a.Usage); !confirmed {
		spender := spenderOf(g.asked.Account, denied.Decision.DeniedBy)
		if !g.request.Tentative || !g.t.cacheBets.Place(&g.cacheStake, spender, g.request) {
			return refusal
		}
	}
	remaining, err := grow(need.Add)
	if err != nil {
		g.cacheStake.Withdraw(0)
		return err
	}
	g.meter.Granted(need, remaining)
	return nil
}

// goOnWithCache is changeToCache for a running call, and reports whether it has changed. The caller has the turn.
func (g *Governed) goOnWithCache(a *provider.Answer, refusal error) bool {
	return g.changeToCache(a, refusal, func(add Usage) (Usage, error) { return g.grower(add, nil)() }) == nil
}
