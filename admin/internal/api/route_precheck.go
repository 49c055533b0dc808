package api

import (
	"context"
	"net/http"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/bursar-dev/bursar/client"
)

// The hazard: every member may ask for a preview or an edit, and both do much work before they make their write. So
// the write's own route judges the caller first. That grants nothing: the write still passes the guard.

// precheck takes the place of a response, and so tells a route to judge its request without serving it.
type precheck struct {
	recorded
	partial bool // the body lacks the fields that the write keeps
	audited bool // a refusal goes on the audit trail
	refusal error
}

// PrecheckPreview returns the error with which a write's route would refuse ctx's caller before its handler runs.
// OperationAt must know the write.
func (a *API) PrecheckPreview(ctx context.Context, w client.Write) error {
	return a.routePrecheck(ctx, w, &precheck{})
}

// PrecheckEdit is PrecheckPreview for a write that is to be made, so a refusal goes on the audit trail.
func (a *API) PrecheckEdit(ctx context.Context, w client.Write) error {
	return a.routePrecheck(ctx, w, &precheck{audited: true})
}

func (a *API) routePrecheck(ctx context.Context, w client.Write, trial *precheck) error {
	r, err := requestAsCaller(ctx, w.Method, w.Path, w.Body)
	if err != nil {
		return err
	}
	trial.header = http.Header{}
	trial.partial = len(w.Only) > 0 || len(w.From) > 0
	a.mux.ServeHTTP(trial, r)
	return trial.refusal
}

// precheck takes the guard's steps in the guard's order, so that it refuses in the same words.
func (a *API) precheck(trial *precheck, rt *Route, op *huma.Operation, r *http.Request) error {
	who, err := a.admit(rt, r)
	var body []byte
	switch {
	case err != nil:
	case trial.partial: // it need not fit the schema yet
		_, err = ReadBody(trial, r, "", rt.bodyLimit())
	default:
		body, err = a.readInput(rt, op, trial, r)
	}
	entitiesUnknown := trial.partial && strings.HasPrefix(rt.At, "body.")
	if err == nil && !entitiesUnknown {
		err = a.judge(&who, rt, r, body)
	}
	if err != nil && trial.audited {
		a.refusedWrite(r.Context(), rt, who, ProblemOf(err))
	}
	return err
}
