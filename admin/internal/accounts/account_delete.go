package accounts

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// maxAgeToPurgeNow keeps a stolen token from destroying an account at once. A younger one is a trial or a benchmark's.
const maxAgeToPurgeNow = 24 * time.Hour

func (h *Handlers) deletionRoutes() {
	const account = "/v1/accounts/{account}"
	api.Handle(h.API, api.Route{Method: http.MethodDelete, Path: account, ID: "delete-account", Tag: "accounts",
		Summary: "Delete a frozen account; it is purged at purge_at, unless it is undeleted before", Reach: api.OfAll}, h.deleteAccount)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: account + "/undelete", ID: "undelete-account", Tag: "accounts",
		Summary: "Cancel a deletion whose purge has not begun; the account stays frozen", Reach: api.OfAll}, h.undeleteAccount)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/deletions", ID: "list-deletions", Tag: "accounts",
		Summary: "List the accounts that are deleted or purged", Reach: api.OfAll}, h.listDeletions)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/deletions/{id}", ID: "get-deletion", Tag: "accounts",
		Summary: "Get how far the purge of a deleted account has come", Reach: api.OfAll}, h.getDeletion)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/cluster/scrub", ID: "get-scrub", Tag: "cluster",
		Summary: "Which nodes have removed the bytes of erased and purged data from their disks", Reach: api.OfAll}, h.getScrub)
}

type deleteAccountInput struct {
	Account  string `path:"account"`
	PurgeNow bool   `query:"purge_now" doc:"skip the grace period; only for an account that is less than a day old"`
}

func (h *Handlers) deleteAccount(ctx context.Context, in *deleteAccountInput) (*api.Response[client.Account], error) {
	out, err := h.readAccount(in.Account) // before the deletion, because with a short grace period it may be gone afterwards
	if err != nil {
		return nil, err
	}
	grace := cmp.Or(h.purgeAfter, fsm.DefaultPurgeAfter)
	if in.PurgeNow {
		grace = fsm.MinPurgeAfter
		if time.Since(*out.Body.CreatedAt) > maxAgeToPurgeNow {
			return nil, api.InvalidField("purge_now", "You cannot purge this account immediately, because it is more than a day old. Delete the account without the purge option. Its data is then purged after a waiting period, which an operator sets with --purge-after.")
		}
	}
	if err := h.Propose(ctx, fsm.DeleteAccount{ID: in.Account, PurgeAfterMS: grace.Milliseconds()}); err != nil {
		return nil, err
	}
	h.Machine().View(func(v *fsm.View) {
		out.Index, out.Body.Frozen, out.Body.PurgeAt = v.Index(), true, purgeAt(v, in.Account)
	})
	return out, nil
}

func (h *Handlers) undeleteAccount(ctx context.Context, in *api.AccountInput) (*api.Response[client.Account], error) {
	if err := h.Propose(ctx, fsm.UndeleteAccount{ID: in.Account}); err != nil {
		return nil, err
	}
	return h.readAccount(in.Account)
}

type listDeletionsInput struct {
	Limit int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	After string `query:"after" doc:"the next cursor of the previous page"`
}

func (h *Handlers) listDeletions(_ context.Context, in *listDeletionsInput) (*api.Response[client.List[client.Deletion]], error) {
	index := h.Applied()
	items, next, err := h.Machine().ListDeletions(in.After, in.Limit)
	if err != nil {
		return nil, err
	}
	return &api.Response[client.List[client.Deletion]]{Index: index, Body: api.ListOf(items, next, func(d *schema.Deletion) (out client.Deletion) {
		h.Machine().View(func(v *fsm.View) { out = wireDeletion(v, d) })
		return out
	})}, nil
}

type deletionInput struct {
	ID string `path:"id" doc:"of the account"`
}

func (h *Handlers) getDeletion(_ context.Context, in *deletionInput) (out *api.Response[client.Deletion], err error) {
	out = new(api.Response[client.Deletion])
	out.Index, err = h.View(func(v *fsm.View) error {
		d := v.Deletion(in.ID)
		if d == nil {
			return api.NotFound("There is no deleted account %q.", in.ID)
		}
		out.Body = wireDeletion(v, d)
		return nil
	})
	return out, err
}

func wireDeletion(v *fsm.View, d *schema.Deletion) client.Deletion {
	out := client.Deletion{
		Account: d.Account, Status: string(d.Stage), DeletedAt: api.Moment(d.DeletedAt), PurgeAt: api.Moment(d.PurgeAt), PurgedAt: api.MomentOrNull(d.PurgedAt),
		PendingNodes: []string{},
	}
	if d.Stage != schema.DeletionPurged {
		return out
	}
	for _, n := range wireScrub(v).Nodes {
		if n.ThroughIndex < d.Scrub {
			out.PendingNodes = append(out.PendingNodes, n.ID)
		}
	}
	if out.PendingArchive = d.Archived && !d.ArchiveCleared; out.PendingArchive || len(out.PendingNodes) > 0 {
		out.Status = "scrubbing"
	}
	return out
}

// purgeAt returns when a deleted account is purged, or nil.
func purgeAt(v *fsm.View, account string) *time.Time {
	if d := v.Deletion(account); d != nil {
		return api.MomentOrNull(d.PurgeAt)
	}
	return nil
}

func (h *Handlers) getScrub(context.Context, *api.Nothing) (out *api.Response[client.Scrub], err error) {
	out = new(api.Response[client.Scrub])
	out.Index, err = h.View(func(v *fsm.View) error {
		out.Body = wireScrub(v)
		return nil
	})
	return out, err
}

func wireScrub(v *fsm.View) client.Scrub {
	scrubs := v.Scrubs()
	out := client.Scrub{RequestedIndex: scrubs.Requested, RequestedAt: api.MomentOrNull(scrubs.RequestedAt), Nodes: []client.NodeScrub{}}
	for _, n := range v.Nodes() {
		if latest := scrubs.Of(n.Num); n.RemovedAt == 0 {
			out.Nodes = append(out.Nodes, client.NodeScrub{ID: n.Name, Pending: scrubs.Pending(n.Num), ThroughIndex: latest.Through, FinishedAt: api.MomentOrNull(latest.At)})
		}
	}
	return out
}
