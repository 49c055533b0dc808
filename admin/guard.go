package admin

import (
	"context"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"github.com/bursar-dev/bursar/fsm"
)

// guard runs before the handler of a route. It finds out who the caller is and whether the caller
// may use the route, checks the form of the request, brings the replica up to date, and judges the
// caller for what the request concerns. It returns the context of the handler, and the checked body.
//
// It looks the caller up twice. A node that was cut off may still have a token that has been revoked,
// or a role that has been taken away. After the barrier it does not.
func (a *api) guard(rt *route, op *huma.Operation, w http.ResponseWriter, r *http.Request) (ctx context.Context, body []byte, err error) {
	who, err := a.admit(rt, r)
	if err == nil {
		body, err = a.readInput(rt, op, w, r)
	}
	stale := r.URL.Query().Get("consistency") == "stale" // a write with this parameter has been refused already
	if err == nil && !rt.local && !stale {
		if err = a.barrier(r.Context()); err == nil {
			who, err = a.admit(rt, r)
		}
	}
	if err == nil {
		err = a.judge(&who, rt, r, body)
	}
	if err == nil {
		err = a.screenRequest(&who, rt, body)
	}
	if err != nil {
		a.refusedWrite(r.Context(), rt, who, problemOf(err))
		return nil, nil, err
	}
	who.request, who.stale = w.Header().Get(headerRequestID), stale
	return context.WithValue(a.inBrowser(w, r), identityKey{}, who), body, nil
}

// admit finds the caller, and refuses one who may not use the route for any part of the account.
func (a *api) admit(rt *route, r *http.Request) (identity, error) {
	if rt.reach == ofNobody {
		return identity{judged: new(bool)}, a.sameSite(r)
	}
	who, err := a.identify(r)
	if err == nil {
		a.machine.View(func(v *fsm.View) { err = rt.admit(v, &who, r.PathValue("account")) })
	}
	return who, err
}

// sameSite refuses a change that another site's page has asked for.
func (a *api) sameSite(r *http.Request) error {
	if err := a.cross.Check(r); err != nil {
		return forbidden("cross-site requests cannot sign in or use session cookies")
	}
	return nil
}

// refuse answers a request with err.
func (a *api) refuse(w http.ResponseWriter, r *http.Request, err error) {
	p := problemOf(err)
	a.logProblem(r.Context(), p, w.Header().Get(headerRequestID))
	p.write(w)
}

// logProblem logs what an operator has to know: our own faults, and a cluster that cannot answer.
func (a *api) logProblem(ctx context.Context, p *problem, request string) {
	switch {
	case p.Code == codeInternal:
		a.log.ErrorContext(ctx, "request failed", "request", request, "err", p.cause)
	case p.Status == http.StatusServiceUnavailable:
		a.log.WarnContext(ctx, "request could not be served", "request", request, "err", p.cause)
	}
}
