package admin

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/price"
)

// applied returns the log index that this node has applied.
func (a *api) applied() uint64 {
	index, _ := a.machine.Applied()
	return index
}

// view reads the replica at one index.
func (a *api) view(f func(v *fsm.View) error) (index uint64, err error) {
	a.machine.View(func(v *fsm.View) {
		index = v.Index()
		err = f(v)
	})
	return index, err
}

// propose commits a command in the caller's name. It returns once every live node, this one
// included, has applied it.
func (a *api) propose(ctx context.Context, body fsm.Body) error {
	ctx, cancel := context.WithTimeout(ctx, writeWait)
	defer cancel()
	who := whoAsks(ctx)
	if !*who.judged {
		panic(fmt.Sprintf("admin: %T is proposed for %s before the caller's permissions are checked", body, who.actor.ID))
	}
	index, err := a.cluster.Propose(ctx, who.actor, body)
	if err == nil {
		err = a.machine.WaitApplied(ctx, index)
	}
	return unconfirmed(ctx, err)
}

// unconfirmed adds to the error of a write that ran out of time that the write may still take
// effect.
func unconfirmed(ctx context.Context, err error) error {
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("%w: %w", enforcer.ErrUnknownOutcome, err)
	}
	return err
}

// now returns the time in Unix milliseconds.
func now() int64 { return time.Now().UnixMilli() }

const dayMS = 24 * 60 * 60 * 1000

// How long requests wait for the cluster.
const (
	barrierWait = 5 * time.Second  // for a linearizable read
	writeWait   = 30 * time.Second // until every live node has applied a write; longer than any staleness bound in use
)

// barrier waits until the local replica has every write that was acknowledged so far. It changes
// nothing, so if its answer is lost, the outcome is not in question.
func (a *api) barrier(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, barrierWait)
	defer cancel()
	index, err := a.cluster.Barrier(ctx)
	if errors.Is(err, enforcer.ErrUnknownOutcome) {
		return fmt.Errorf("%w: %v", enforcer.ErrUnreachable, err)
	}
	if err != nil {
		return err
	}
	return a.machine.WaitApplied(ctx, index)
}

// priceTime returns the present time for the price book. A change is effective from the cluster's
// time on, which may be ahead of this node's.
func priceTime(v *fsm.View) int64 { return max(now(), v.Now()) }

// bookAt returns all layers of the price book at a time, or now if that is 0.
func (a *api) bookAt(at int64) (*price.Book, error) {
	var edition fsm.PriceEdition
	a.machine.View(func(v *fsm.View) {
		if at == 0 {
			at = priceTime(v)
		}
		edition = v.PriceEditionAt(at)
	})
	return a.machine.Book(edition)
}

// mustHaveAccount returns an error if the account does not exist.
func mustHaveAccount(v *fsm.View, id string) error {
	if v.Account(id) == nil {
		return noAccount(id)
	}
	return nil
}

// mayBeNone is mustHaveAccount, but the empty account stands for the whole cluster.
func mayBeNone(v *fsm.View, account string) error {
	if account == "" {
		return nil
	}
	return mustHaveAccount(v, account)
}
