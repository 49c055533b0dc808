package ops

import (
	"context"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/backup"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func (h *Handlers) backupStatusRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/cluster/backup", ID: "get-backup-status", Tag: "cluster",
		Summary: "When a scheduled backup last succeeded, and last failed", Reach: api.OfAll}, h.getBackupStatus)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: "/v1/cluster/backup/report", ID: "report-backup", Tag: "cluster",
		Summary: "Report the outcome of a backup, for metrics and alerts; for backup and root tokens", Reach: api.OfAll, Backs: true}, h.reportBackup)
}

// mayBackUp refuses all but root and backup tokens.
func mayBackUp(ctx context.Context) error {
	if t := api.Caller(ctx).Token(); t == nil || t.Role != schema.RoleRoot && t.Role != schema.RoleBackup {
		return api.Forbidden("Backups need an access token with the role backup or root.")
	}
	return nil
}

type reportBackupInput struct{ Body client.BackupReport }

func (h *Handlers) reportBackup(ctx context.Context, in *reportBackupInput) (*api.Done, error) {
	if err := mayBackUp(ctx); err != nil {
		return nil, err
	}
	if err := h.Propose(ctx, backup.Report(in.Body).Body()); err != nil {
		return nil, err
	}
	return &api.Done{Index: h.Applied()}, nil
}

func (h *Handlers) getBackupStatus(context.Context, *api.Nothing) (*api.Response[client.BackupStatus], error) {
	var s backup.Status
	index, err := h.View(func(v *fsm.View) error { s = backup.Of(v); return nil })
	return &api.Response[client.BackupStatus]{Index: index, Body: client.BackupStatus{
		LastSuccessAt: api.MomentOrNull(s.SucceededAt), Location: s.Location, Bytes: s.Bytes, LastFailureAt: api.MomentOrNull(s.FailedAt), Error: s.Error, Failures: s.Failures,
	}}, err
}

// BackupMetrics are the same on every node, because they come from the replicated state.
func BackupMetrics(reg prometheus.Registerer, m *fsm.Machine) {
	status := func() (s backup.Status) {
		m.View(func(v *fsm.View) { s = backup.Of(v) })
		return s
	}
	reg.MustRegister(
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "bursar_backup_last_success_timestamp_seconds", Help: "When a backup was last reported as stored; 0: never."},
			func() float64 { return float64(status().SucceededAt) / 1000 }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "bursar_backup_last_size_bytes", Help: "Size of the last good backup."},
			func() float64 { return float64(status().Bytes) }),
		prometheus.NewCounterFunc(prometheus.CounterOpts{Name: "bursar_backup_failures_total", Help: "Backups that were reported as failed, in the whole cluster."},
			func() float64 { return float64(status().Failures) }),
	)
}
