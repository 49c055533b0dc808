package ledger

import (
	"context"
	"encoding/hex"
	"net/http"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func (h *Handlers) retentionRoutes() {
	const path = "/v1/accounts/{account}/retention"
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: path, ID: "get-retention", Tag: "ledger",
		Summary: "Get the account's ledger retention, what was dropped, and the ledger's size on this node's disk", Reach: api.OfAccount, Needs: "ledger:read"}, h.getRetention)
	api.Handle(h.API, api.Route{Method: http.MethodPut, Path: path, ID: "put-retention", Tag: "ledger", BeginsEmpty: true,
		Summary: "Keep ledger lines for a number of days; older ones are dropped once they are in a finalized statement", Reach: api.OfAccount, Needs: "ledger:write"}, h.putRetention)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: path + "/exported", ID: "mark-exported", Tag: "ledger",
		Summary: "Acknowledge that all lines up to one have been copied elsewhere", Reach: api.OfAccount, Needs: "ledger:write"}, h.markExported)
}

type retentionInput struct {
	Account string `path:"account"`
}

func (h *Handlers) getRetention(_ context.Context, in *retentionInput) (*api.Response[client.Retention], error) {
	return h.retention(in.Account)
}

type putRetentionInput struct {
	Account string `path:"account"`
	Body    client.Retention
}

func (h *Handlers) putRetention(ctx context.Context, in *putRetentionInput) (*api.Response[client.Retention], error) {
	r := schema.Retention{RequireExport: in.Body.RequireExport}
	if in.Body.Days != nil {
		if r.Days = *in.Body.Days; r.Days == 0 {
			return nil, api.InvalidField("days", "The retention must be from %d to %d days. To keep ledger lines forever, leave it empty.",
				schema.MinRetentionDays, schema.MaxRetentionDays)
		}
	}
	if err := h.Propose(ctx, fsm.SetRetention{Account: in.Account, Retention: r}); err != nil {
		return nil, err
	}
	return h.retention(in.Account)
}

type markExportedInput struct {
	Account string `path:"account"`
	Body    client.ExportMark
}

func (h *Handlers) markExported(ctx context.Context, in *markExportedInput) (*api.Response[client.Retention], error) {
	c := fsm.MarkExported{Account: in.Account, Through: in.Body.ThroughSeq}
	if in.Body.Hash != nil {
		hash, err := hex.DecodeString(*in.Body.Hash)
		if err != nil || len(hash) != len(c.Hash) {
			return nil, api.InvalidField("hash", "The hash is not valid. Copy all %d hexadecimal digits of the hash from the last ledger line that you exported (\"through_seq\").", 2*len(c.Hash))
		}
		copy(c.Hash[:], hash)
	}
	if err := h.Propose(ctx, c); err != nil {
		return nil, err
	}
	return h.retention(in.Account)
}

// retention reads the present state.
func (h *Handlers) retention(account string) (*api.Response[client.Retention], error) {
	var s fsm.RetentionState
	index, err := h.View(func(v *fsm.View) (err error) {
		s, err = v.Retention(account)
		return err
	})
	if err != nil {
		return nil, err
	}
	disk, err := h.Machine().LedgerDisk(account)
	if err != nil {
		return nil, err
	}
	r := client.Retention{
		RequireExport: s.RequireExport, Paused: s.Paused, LastSeq: s.Last, ExportedThrough: s.Exported, DroppedThrough: s.Dropped,
		DiskBytes: client.DiskBytes{Lines: disk.Lines, Index: disk.Index, Events: disk.Events, Sums: disk.Sums, Total: disk.Lines + disk.Index + disk.Events + disk.Sums},
	}
	if s.Days != 0 {
		r.Days = &s.Days
	}
	if s.Dropped != 0 {
		until := api.Moment(s.DroppedUntil)
		r.DroppedUntil = &until
	}
	return &api.Response[client.Retention]{Index: index, Body: r}, nil
}
