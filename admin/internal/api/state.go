package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Applied returns the log index that this node has applied.
func (a *API) Applied() uint64 {
	return a.machine.AppliedSoFar()
}

// View reads the replica at one index.
func (a *API) View(f func(v *fsm.View) error) (index uint64, err error) {
	a.machine.View(func(v *fsm.View) {
		index = v.Index()
		err = f(v)
	})
	return index, err
}

// Propose commits a command in the caller's name. It returns once every live node, this one
// included, has applied it.
func (a *API) Propose(ctx context.Context, body fsm.Body) error {
	ctx, cancel := context.WithTimeout(ctx, WriteWait)
	defer cancel()
	who := Caller(ctx)
	if !who.judged.Load() {
		panic(fmt.Sprintf("admin: %T is proposed for %s before the caller's permissions are checked", body, who.actor.ID))
	}
	if err := a.AllowForOperators(ctx, body); err != nil {
		return err
	}
	if err := putOf(ctx).refusal(); err != nil {
		return err
	}
	cmp.Or(a.origin, a).machine.View(func(v *fsm.View) {
		who.actor.Operates = who.Operates(v)
	})
	read := revisionOf(ctx)
	if read != nil {
		who.actor.Revision = new(*read)
	}
	var firstNew uint64
	a.machine.View(func(v *fsm.View) { firstNew = v.NextAssignment() })
	index, err := a.cluster.Propose(a.withCommandID(ctx), who.actor, body)
	if err == nil && read != nil {
		read.Index = index // nothing had changed until then, and the edit's next command must not trip over this one
	}
	if err == nil {
		err = a.machine.WaitApplied(ctx, index)
	}
	if err == nil {
		a.countNewBudgets(ctx, firstNew)
	}
	return Unconfirmed(ctx, err)
}

// CountWait is how long a write waits until its new budgets show the usage of their periods.
const CountWait = 3 * time.Second

// countNewBudgets gives the budgets from a number on their earlier usage, so that a write's response and its preview have it.
func (a *API) countNewBudgets(ctx context.Context, from uint64) {
	var uncounted []fsm.ApplyDefaults
	a.machine.View(func(v *fsm.View) { uncounted = v.Uncounted(from, schema.BackfillDue) })
	for _, c := range uncounted {
		a.Backfill(ctx, c)
	}
}

// Backfill gives some spenders the budgets that begin with their period's usage. What is left after CountWait is done by a
// spender's next call, or by the leader. It acts as the node, because it changes no setting.
func (a *API) Backfill(ctx context.Context, c fsm.ApplyDefaults) {
	ctx, cancel := context.WithTimeout(ctx, CountWait)
	defer cancel()
	_ = a.machine.Backfill(ctx, c, func(b fsm.Body) error {
		index, err := a.cluster.Propose(ctx, schema.Actor{Type: fsm.ActorNode, ID: a.NodeName(), Name: a.NodeName()}, b)
		if err != nil {
			return err
		}
		return a.machine.WaitApplied(ctx, index)
	})
}

// Unconfirmed adds to the error of a write that ran out of time that the write may still take
// effect.
func Unconfirmed(ctx context.Context, err error) error {
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("%w: %w", enforcer.ErrUnknownOutcome, err)
	}
	return err
}

// Now returns the time in Unix milliseconds.
func Now() int64 { return time.Now().UnixMilli() }

// DayMS is 24 hours in milliseconds.
const DayMS = 24 * 60 * 60 * 1000

// How long requests wait for the cluster.
const (
	BarrierWait = 5 * time.Second  // for a linearizable read
	WriteWait   = 30 * time.Second // until every live node has applied a write; longer than any staleness bound in use
)

// Barrier waits until the local replica has every write that was acknowledged so far. It changes
// nothing, so if its answer is lost, the outcome is not in question.
func (a *API) Barrier(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, BarrierWait)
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

// CatchUp is Barrier for a node that is not ready. Writes wait for every ready node, so a ready node asks nobody, and
// wrong tokens put no load on the leader.
func (a *API) CatchUp(ctx context.Context) error {
	if a.ready == nil || a.ready() == nil {
		return nil
	}
	return a.Barrier(ctx)
}

// PriceTime returns the present time for the price book. A change is effective from the cluster's
// time on, which may be ahead of this node's.
func PriceTime(v *fsm.View) int64 { return max(Now(), v.Now()) }

// BookAt returns all layers of the price book at a time, or now if that is 0.
func (a *API) BookAt(at int64) (*price.Book, error) {
	var edition schema.PriceEdition
	a.machine.View(func(v *fsm.View) {
		if at == 0 {
			at = PriceTime(v)
		}
		edition = v.PriceEditionAt(at)
	})
	book, err := a.machine.Book(edition)
	return book.At(at), err
}

// MustHaveAccount returns an error if the account does not exist.
func MustHaveAccount(v *fsm.View, id string) error {
	if v.Account(id) == nil {
		return NoAccount(id)
	}
	return nil
}

// MustHaveAccountOrNone is MustHaveAccount, but the empty account stands for the whole cluster.
func MustHaveAccountOrNone(v *fsm.View, account string) error {
	if account == "" {
		return nil
	}
	return MustHaveAccount(v, account)
}
