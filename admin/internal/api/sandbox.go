package api

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"path"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/bursar-dev/bursar/cluster"
	"github.com/bursar-dev/bursar/cluster/guess"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// NewSandbox returns an API with the routes that register has added to a, whose writes go to the fsm.Sandbox that Use gives it.
// Its callers are still judged by a. It serves one caller at a time.
func (a *API) NewSandbox(c Config, register func(*API, Config)) *API {
	c.Cluster, c.Tokens, c.Gatherer, c.Logger = &sandboxCluster{}, nil, nil, slog.New(slog.DiscardHandler)
	c.Outside.Mail = nil
	box := NewLike(c, a.openapi)
	box.origin = a
	register(box, c)
	return box
}

// Use has an API from NewSandbox read and write a sandbox. nil lets go of it.
func (a *API) Use(box *fsm.Sandbox) {
	a.cluster.(*sandboxCluster).box, a.machine, a.vault = box, nil, nil
	if box == nil {
		return
	}
	if a.machine = box.Machine; a.origin.vault != nil {
		a.vault = NewVault(box.Machine, a.origin.vault.master)
	}
}

// ClusterMachine returns the cluster's own state, also to a handler that serves a sandbox. A sandbox lacks the accounts
// that a write does not change.
func (a *API) ClusterMachine() *fsm.Machine {
	if a.origin != nil {
		return a.origin.Machine()
	}
	return a.Machine()
}

// sandboxCluster commits commands to a sandbox, and does nothing else.
type sandboxCluster struct{ box *fsm.Sandbox }

var errNotInSandbox = InvalidField("path", "You cannot preview changes to nodes or sign-in methods. Make this change without a preview.")

func (c *sandboxCluster) Propose(ctx context.Context, actor schema.Actor, body fsm.Body) (uint64, error) {
	body, err := c.box.Machine.WithHistory(ctx, body)
	if err != nil {
		return 0, err
	}
	return c.box.Try(actor, body, Now())
}
func (*sandboxCluster) Barrier(context.Context) (uint64, error)            { return 0, nil }
func (*sandboxCluster) Status() cluster.Status                             { return cluster.Status{} }
func (*sandboxCluster) Remove(context.Context, schema.Actor, string) error { return errNotInSandbox }
func (*sandboxCluster) TransferLeadership(context.Context, string) error   { return errNotInSandbox }
func (*sandboxCluster) RemoveAcceptingLoss(context.Context, schema.Actor, string) error {
	return errNotInSandbox
}
func (*sandboxCluster) Guess(context.Context, guess.Request) (guess.Answer, error) {
	return guess.Answer{}, errNotInSandbox
}

// OperationAt returns the operation that serves a method and a path, which may have a query; nil: there is none.
func (a *API) OperationAt(method, target string) *huma.Operation {
	u, err := url.ParseRequestURI(target)
	if err != nil || u.Scheme != "" || path.Clean(u.EscapedPath()) != u.EscapedPath() {
		return nil
	}
	_, pattern := a.mux.Handler(&http.Request{Method: method, URL: u})
	_, pattern, _ = strings.Cut(strings.Replace(pattern, "...}", "}", 1), " ")
	return a.documented(method, pattern)
}

// Call makes a request of this API with the credentials of ctx's caller, so it passes the guard like any other. It
// returns the body of the response, or its *Problem. OperationAt must know the target.
func (a *API) Call(ctx context.Context, method, target string, body []byte) ([]byte, error) {
	r, err := requestAsCaller(ctx, method, target, body)
	if err != nil {
		return nil, err
	}
	w := &recorded{header: http.Header{HeaderRequestID: {Caller(ctx).request}}}
	a.mux.ServeHTTP(w, r)
	if w.status < http.StatusBadRequest {
		return w.body.Bytes(), nil
	}
	p := new(Problem)
	if err := json.Unmarshal(w.body.Bytes(), &p.Problem); err != nil {
		return nil, err
	}
	return nil, p
}

// requestAsCaller returns a request with the credentials of ctx's caller.
func requestAsCaller(ctx context.Context, method, target string, body []byte) (*http.Request, error) {
	u, err := url.ParseRequestURI(target)
	if err != nil {
		return nil, err
	}
	r := Caller(ctx).sent.Clone(ctx)
	r.Method, r.URL, r.RequestURI = method, u, target
	r.Header.Del(HeaderIfNoneMatch) // it was about another request
	r.Header.Del(HeaderIdempotencyKey)
	r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	return r, nil
}

// IsSandbox reports whether this API serves a preview.
func (a *API) IsSandbox() bool { return a.origin != nil }
