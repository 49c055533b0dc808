package api

import (
	"context"
	"encoding/json"
	"net/http"

	"github.com/bursar-dev/bursar/fsm"
)

// note puts on the audit trail, in the caller's name, what changes nothing: an export, or a secret that
// is shown. Call it before the answer begins. If it returns an error, the caller must get nothing.
func (a *API) note(ctx context.Context, n fsm.Note) error {
	return a.Propose(AsActor(ctx, Caller(ctx).actor), n)
}

// NoteExport puts on the audit trail that the caller takes a whole list with him. An export that cannot be
// recorded is refused, unless the caller reads from a node that has lost its leader.
func (a *API) NoteExport(ctx context.Context, action, account, format string) error {
	detail, err := json.Marshal(map[string]string{"format": format})
	if err != nil {
		return err
	}
	err = a.note(ctx, fsm.Note{Account: account, Action: action, Target: account, Detail: detail})
	if err != nil && Caller(ctx).stale && ProblemOf(err).Status == http.StatusServiceUnavailable {
		a.log.Warn("an export is not on the audit trail, because the cluster has no leader", "action", action, "account", account, "by", Caller(ctx).actor.ID)
		return nil
	}
	return err
}
