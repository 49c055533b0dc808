package client

import (
	"context"
	"net/http"
	"time"
)

// BackupReport is the body of POST /v1/cluster/backup/report.
type BackupReport struct {
	Location string `json:"location" minLength:"1" doc:"where the backup is stored, or was to be"`
	Bytes    int64  `json:"bytes,omitempty" minimum:"0"`
	Error    string `json:"error,omitempty" doc:"why it failed; omitted on success"`
}

// BackupStatus sums up the reports of scheduled backups.
type BackupStatus struct {
	LastSuccessAt *time.Time `json:"last_success_at" doc:"null: never"`
	Location      string     `json:"location" doc:"of the last good backup"`
	Bytes         int64      `json:"bytes" doc:"of the last good backup"`
	LastFailureAt *time.Time `json:"last_failure_at" doc:"null: never"`
	Error         string     `json:"error" doc:"of the latest attempt; empty: it succeeded"`
	Failures      int64      `json:"failures" doc:"total number of failures"`
}

// ReportBackup tells the cluster how a backup has gone, for its metrics and alerts. It takes a token with
// the role backup or root.
func (a *Admin) ReportBackup(ctx context.Context, r BackupReport) error {
	return a.send(ctx, http.MethodPost, "/v1/cluster/backup/report", once, r, nil)
}

// BackupStatus returns when a backup last succeeded, and last failed.
func (a *Admin) BackupStatus(ctx context.Context) (BackupStatus, error) {
	return get[BackupStatus](ctx, a, "/v1/cluster/backup")
}
