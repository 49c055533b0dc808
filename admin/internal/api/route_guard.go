package api

import (
	"cmp"
	"context"
	"net/http"
	"sync/atomic"

	"github.com/danielgtaylor/huma/v2"

	"github.com/bursar-dev/bursar/fsm"
)

// guard runs before the handler of a route. It finds out who the caller is and whether the caller
// may use the route, checks the form of the request, brings the replica up to date, and judges the
// caller for what the request concerns. It returns the context of the handler, and the checked body.
//
// It looks the caller up twice. A node that was cut off may still have a token that has been revoked,
// or a role that has been taken away. After the barrier it does not.
func (a *API) guard(rt *Route, op *huma.Operation, w http.ResponseWriter, r *http.Request) (ctx context.Context, body []byte, err error) {
	cluster := cmp.Or(a.origin, a)                       // a sandbox has no sessions or tokens
	stale := r.URL.Query().Get("consistency") == "stale" // readInput refuses a write with this parameter
	needsBarrier := !rt.Local && !stale
	who, err := cluster.admit(rt, r)
	if needsBarrier && hasStatus(err, http.StatusForbidden, http.StatusNotFound) { // the role or the account may be new
		if err = cluster.CatchUp(r.Context()); err == nil {
			who, err = cluster.admit(rt, r)
		}
	}
	if err == nil {
		body, err = a.readInput(rt, op, w, r)
	}
	if err == nil && needsBarrier {
		if err = a.Barrier(r.Context()); err == nil {
			who, err = cluster.admit(rt, r)
		}
	}
	if err == nil {
		err = cluster.judge(&who, rt, r, body)
	}
	if err == nil {
		err = cluster.screenRequest(&who, rt, r.URL.Query(), body)
	}
	if err != nil {
		a.refused(r.Context(), rt, who, ProblemOf(err))
		return nil, nil, cluster.inWords(context.WithValue(r.Context(), identityKey{}, who), r.PathValue("account"), err)
	}
	who.request, who.stale, who.sent, who.body = w.Header().Get(HeaderRequestID), stale, r, body
	return context.WithValue(cluster.fenced(a.InBrowser(w, r), who), identityKey{}, who), body, nil
}

// admit finds the caller, and refuses one who may not use the route for any part of the account.
func (a *API) admit(rt *Route, r *http.Request) (Identity, error) {
	if rt.Reach == OfNobody {
		return Identity{judged: new(atomic.Bool)}, a.sameSite(r)
	}
	who, err := a.Identify(r)
	if err == nil {
		a.machine.View(func(v *fsm.View) { err = rt.admit(v, &who, r.PathValue("account")) })
	}
	return who, err
}

// sameSite refuses a change that another site's page has asked for.
func (a *API) sameSite(r *http.Request) error {
	if err := a.cross.Check(r); err != nil {
		return Forbidden("This request was blocked, because it came from another website. Open the Bursar console directly in your browser, and retry from there.")
	}
	return nil
}

// Refuse answers a request with err. If the request's context has a caller, the error is as that caller may read it.
func (a *API) Refuse(w http.ResponseWriter, r *http.Request, err error) {
	p := ProblemOf(err)
	if who, isKnown := r.Context().Value(identityKey{}).(Identity); isKnown {
		p = a.inWords(r.Context(), r.PathValue("account"), a.screenError(who.screen, err))
	}
	a.LogProblem(r.Context(), p, w.Header().Get(HeaderRequestID))
	p.Write(w)
}

// LogProblem logs what an operator has to know: our own faults, and a cluster that cannot answer.
func (a *API) LogProblem(ctx context.Context, p *Problem, request string) {
	switch {
	case p.Code == codeInternal:
		a.log.ErrorContext(ctx, "request failed", "request", request, "err", p.cause)
	case p.Status == http.StatusServiceUnavailable:
		a.log.WarnContext(ctx, "request could not be served", "request", request, "err", p.cause)
	}
}
