package api

import (
	"context"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// This file keeps one write from undoing another that was made at the same time.

type revisionKey struct{}

// CallEdit is Call for a PUT whose body was made from what the caller has read. It fails with a problem for which IsStale
// is true if that has changed since.
func (a *API) CallEdit(ctx context.Context, read schema.Revision, target string, body []byte) ([]byte, error) {
	return a.Call(a.IfUnchanged(ctx, read), http.MethodPut, target, body)
}

// IfUnchanged returns a context in which a command fails as CallEdit does, if what was read has changed since.
func (a *API) IfUnchanged(ctx context.Context, read schema.Revision) context.Context {
	return context.WithValue(ctx, revisionKey{}, &read)
}

// apartFromEdit returns a context for a command that an edit or a PUT needs, and that does not depend on what it has read.
func apartFromEdit(ctx context.Context) context.Context {
	return context.WithValue(context.WithValue(ctx, revisionKey{}, nil), putKey{}, nil)
}

// revisionOf returns what the edit or the PUT in progress has read and depends on, or nil.
func revisionOf(ctx context.Context) *schema.Revision {
	if read, ok := ctx.Value(revisionKey{}).(*schema.Revision); ok {
		return read
	}
	p := putOf(ctx)
	if p == nil || p.isPreview {
		return nil
	}
	if p.createsOnly || p.keepsFields {
		return &p.read
	}
	return nil
}

// IsStale reports whether an edit has failed only because another write came first.
func IsStale(err error) bool {
	p, ok := errors.AsType[*Problem](err)
	return ok && fsm.IsStaleRevision(p.Numbers)
}

// How an edit retries while other writes come first. It pauses for a random part of a time that doubles, so that many
// edits of one resource take turns, and do not fill the log with refusals.
const (
	firstEditPause = 4 * time.Millisecond
	maxEditPause   = 2 * time.Second
	maxEditTime    = 20 * time.Second // less than a client waits
)

// RetryEdit calls try until it asks for no other attempt, or its time is up. It returns what has interrupted a pause.
func (a *API) RetryEdit(ctx context.Context, try func() (again bool)) error {
	deadline := time.Now().Add(maxEditTime)
	for pause := firstEditPause; try() && time.Now().Before(deadline); pause = min(2*pause, maxEditPause) {
		select {
		case <-time.After(rand.N(pause)):
		case <-ctx.Done():
			return ctx.Err()
		}
		if err := a.Barrier(ctx); err != nil {
			return err
		}
	}
	return nil
}

// DropMoved removes from the body of a PUT the stored items that have no effect, because their entity has moved away. A
// write that only repeats them must not fail. The PUT of each resource with the tag below must call it.
func DropMoved[T any](v *fsm.View, account string, body *T, stored T) error {
	setting, moved := change.Of[T](), map[string]bool{}
	isOutside := func(r change.Reference) bool { return r.Below != "" && !v.Within(account, r.ID, r.Below) }
	for _, r := range setting.References(change.ObjectOf(stored)) {
		if isOutside(r) {
			moved[string(change.Encode(r.Owner))] = true
		}
	}
	if len(moved) == 0 {
		return nil
	}
	sent := change.ObjectOf(*body)
	setting.DropReferences(sent, func(r change.Reference) bool { return isOutside(r) && moved[string(change.Encode(r.Owner))] })
	*body = *new(T)
	return json.Unmarshal(change.Encode(sent), body)
}
