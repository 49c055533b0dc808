package client

import (
	"context"
	"net/http"
)

// Names returns the names of at most 500 ids. It leaves out those that do not exist, and those that the
// caller may not see.
func (a *Admin) Names(ctx context.Context, account string, ids ...string) ([]Name, error) {
	out, err := write[List[Name]](ctx, a, http.MethodPost, accountPath(account)+"/names", repeatable, NamesQuery{IDs: append([]string{}, ids...)})
	return out.Items, err
}

// Health returns the state of the cluster as one node sees it. It needs no leader.
func (a *Admin) Health(ctx context.Context) (Health, error) {
	return get[Health](ctx, a, "/v1/cluster/health")
}

// Inspect says what an invitation is for, without accepting it.
func (q InvitationQuery) Inspect(ctx context.Context, endpoints []string, options ...AdminOption) (InvitationDetails, error) {
	a, err := NewAdmin(endpoints, "none", options...)
	if err != nil {
		return InvitationDetails{}, err
	}
	defer a.Close()
	a.caller.token = ""
	return write[InvitationDetails](ctx, a, http.MethodPost, "/v1/invitations/inspect", repeatable, q)
}
