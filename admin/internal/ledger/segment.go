package ledger

import (
	"context"
	"encoding/hex"
	"net/http"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
)

func (h *Handlers) segmentRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/accounts/{account}/ledger/segments", ID: "list-ledger-segments", Tag: "ledger",
		Summary: "The files that hold the account's sealed ledger lines, oldest first", Reach: api.OfAccount, Needs: "ledger:read"}, h.listSegments)
}

type listSegmentsInput struct {
	Account string `path:"account"`
	Limit   int    `query:"limit" minimum:"1" maximum:"1000" default:"1000"`
	After   string `query:"after" doc:"the next cursor of the previous page"`
}

func (h *Handlers) listSegments(_ context.Context, in *listSegmentsInput) (*api.Response[client.List[client.LedgerSegment]], error) {
	after, err := api.SeqAfter(in.After)
	if err != nil {
		return nil, err
	}
	index, err := h.View(func(v *fsm.View) error { return api.MustHaveAccount(v, in.Account) })
	if err != nil {
		return nil, err
	}
	segments, next, err := h.Machine().ListSegments(in.Account, after, in.Limit)
	list := client.List[client.LedgerSegment]{Items: []client.LedgerSegment{}, Next: api.OrNull(api.SeqCursor(next))}
	mark := h.Cluster().Status().Segments.Mark
	for i := range segments {
		s := &segments[i]
		list.Items = append(list.Items, client.LedgerSegment{
			From: s.File.From, Through: s.File.Through, Bytes: s.File.Bytes, Hash: hex.EncodeToString(s.File.Hash[:]), Archived: s.Archive != "" && s.Archive == mark,
			Name: s.File.Name(), LastLineHash: hex.EncodeToString(s.LastHash[:]), FirstAt: api.Moment(s.FirstAt), LastAt: api.Moment(s.LastAt), WrittenOff: s.WrittenOff,
		})
	}
	return &api.Response[client.List[client.LedgerSegment]]{Index: index, Body: list}, err
}
