package ops

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
	"github.com/bursar-dev/bursar/internal/pause"
)

// maxBackups is how many backups a node sends at once. Each keeps a copy of the state on its disk
// until it is sent.
const maxBackups = 1

// typeBackup is the content type of a backup.
const typeBackup = "application/octet-stream"

func (h *Handlers) backupRoutes() {
	download(h, api.Route{Method: http.MethodPost, Path: "/v1/cluster/backup", ID: "backup-cluster", Tag: "cluster",
		Summary: "Download a backup for `bursar restore`, with every write acknowledged so far; needs a backup or root token", Reach: api.OfAll, Backs: true},
		func(ctx context.Context, _ *api.Nothing) (*api.Stream, error) {
			return h.backup(ctx, h.Machine().WriteBackup)
		})
	download(h, api.Route{Method: http.MethodPost, Path: "/v1/cluster/backup/state", ID: "backup-cluster-state", Tag: "cluster",
		Summary: "Download a backup without the ledger's segments, for `bursar backups run`, which copies each once", Reach: api.OfAll, Backs: true},
		func(ctx context.Context, _ *api.Nothing) (*api.Stream, error) {
			return h.backup(ctx, h.Machine().WriteBackupState)
		})
	download(h, api.Route{Method: http.MethodGet, Path: "/v1/cluster/backup/segment", ID: "backup-segment", Tag: "cluster",
		Summary: "Download one segment that a backup lists; 409 if it is lost; needs a backup or root token", Reach: api.OfAll, Backs: true}, h.backupSegment)
	h.backupStatusRoutes()
}

// download registers a route whose response is a file.
func download[I any](h *Handlers, rt api.Route, f func(context.Context, *I) (*api.Stream, error)) {
	op := h.Operation(&rt)
	op.Responses["200"] = &huma.Response{
		Description: http.StatusText(http.StatusOK),
		Content:     map[string]*huma.MediaType{typeBackup: {Schema: &huma.Schema{Type: huma.TypeString, Format: "binary"}}},
	}
	api.Register(h.API, &rt, op, f)
}

type backupSegmentInput struct {
	Ledger  string `query:"ledger" doc:"the segment's account; without one, it is a file of old sums or audit entries"`
	Through uint64 `query:"through" required:"true" minimum:"1" doc:"its last line"`
}

func (h *Handlers) backupSegment(ctx context.Context, in *backupSegmentInput) (*api.Stream, error) {
	if err := mayBackUp(ctx); err != nil {
		return nil, err
	}
	found, _, err := h.Machine().ListSegments(in.Ledger, in.Through-1, 1)
	if err != nil {
		return nil, err
	}
	if len(found) == 0 || found[0].File.Through != in.Through {
		return nil, api.NotFound("A ledger file that this backup needs was not found (file ending at line %d). It may have been deleted at the end of its retention period. Start the backup again.", in.Through)
	}
	files, f := h.Machine().SegmentFiles(), &found[0].File
	if err := files.Check(ctx, f); errors.Is(err, segment.ErrLost) { // while there can still be a status
		return nil, schema.Refusal(schema.CodeConflict, "The ledger file %s cannot be backed up, because every copy is missing or damaged. Recover it from an earlier backup with `bursar restore --segments-only`. If you cannot, accept the loss permanently with `bursar ledger write-off`.", f.Name())
	} else if err != nil {
		return nil, err
	}
	return api.NewStream(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", typeBackup)
		if err := files.Export(r.Context(), f, api.NewPacedWriter(w)); err != nil {
			h.Log().Warn("backup cut off", "request", w.Header().Get(api.HeaderRequestID), "err", err)
			panic(http.ErrAbortHandler)
		}
	}), nil
}

// backup records the backup in the log, and then streams this node's state, which includes that
// record. If the stream breaks, it is cut off, and the reader notices that the end is missing.
func (h *Handlers) backup(ctx context.Context, write func(context.Context, io.Writer) (uint64, error)) (*api.Stream, error) {
	if err := mayBackUp(ctx); err != nil {
		return nil, err
	}
	if h.Machine().IsDrill() { // it would pass for the newest backup of the cluster that it copies
		return nil, api.Conflict("This cluster is a restore drill, which is only a test copy, so it cannot be backed up. Back up the real cluster instead.")
	}
	select {
	case h.backups <- struct{}{}:
	default:
		return nil, api.NewProblem(http.StatusTooManyRequests, api.CodeOverloaded, "This node is already sending a backup. Retry when it has finished.")
	}
	if err := h.Propose(ctx, fsm.Backup{}); err != nil {
		<-h.backups
		return nil, err
	}
	return api.NewStream(func(w http.ResponseWriter, r *http.Request) {
		defer func() { <-h.backups }()
		began := time.Now()
		w.Header().Set("Content-Type", typeBackup)
		w.Header().Set(api.HeaderIndex, strconv.FormatUint(h.Applied(), 10))
		index, err := write(r.Context(), pause.Writer(api.NewPacedWriter(w)))
		if err != nil {
			h.Log().Warn("backup cut off", "request", w.Header().Get(api.HeaderRequestID), "err", err)
			panic(http.ErrAbortHandler)
		}
		h.Log().Info("backup sent", "request", w.Header().Get(api.HeaderRequestID), "index", index, "took", time.Since(began))
	}), nil
}
