package admin

import (
	"context"
	"encoding/hex"
	"net/http"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
)

func (a *api) segmentRoutes() {
	handle(a, route{method: http.MethodGet, path: "/v1/accounts/{account}/ledger/segments", id: "list-ledger-segments", tag: "ledger",
		summary: "The files that hold the account's sealed ledger lines, oldest first", reach: ofAccount, needs: "ledger:read"}, a.listSegments)
}

type listSegmentsInput struct {
	Account string `path:"account"`
	Limit   int    `query:"limit" minimum:"1" maximum:"1000" default:"1000"`
	After   string `query:"after" doc:"the next cursor of the previous page"`
}

func (a *api) listSegments(_ context.Context, in *listSegmentsInput) (*answer[client.List[client.LedgerSegment]], error) {
	after, err := seqAfter(in.After)
	if err != nil {
		return nil, err
	}
	index, err := a.view(func(v *fsm.View) error { return mustHaveAccount(v, in.Account) })
	if err != nil {
		return nil, err
	}
	segments, next, err := a.machine.ListSegments(in.Account, after, in.Limit)
	list := client.List[client.LedgerSegment]{Items: []client.LedgerSegment{}, Next: orNull(seqCursor(next))}
	mark := a.cluster.Status().Segments.Mark
	for i := range segments {
		s := &segments[i]
		list.Items = append(list.Items, client.LedgerSegment{
			From: s.File.From, Through: s.File.Through, Bytes: s.File.Bytes, Hash: hex.EncodeToString(s.File.Hash[:]), Archived: s.Archive != "" && s.Archive == mark,
			Name: s.File.Name(), LastLineHash: hex.EncodeToString(s.LastHash[:]), FirstAt: moment(s.FirstAt), LastAt: moment(s.LastAt), WrittenOff: s.WrittenOff,
		})
	}
	return &answer[client.List[client.LedgerSegment]]{Index: index, Body: list}, err
}
