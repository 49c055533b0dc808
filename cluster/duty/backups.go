package duty

import (
	"context"
	"encoding/json"
	"log/slog"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/backup"
	"github.com/bursar-dev/bursar/fsm/notice"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/pause"
)

const (
	// maxBackupSilence is how long the backup job may report nothing: a day, and an hour for the backup itself.
	maxBackupSilence = 25 * time.Hour

	backupReminder = 24 * time.Hour
)

// Backups raises the alert backup.failed for a backup job that has stopped, and so cannot report its own failure.
type Backups struct {
	Machine *fsm.Machine
	Log     *slog.Logger
}

// Run implements cluster.Config.Duties.
func (b Backups) Run(ctx context.Context, propose func(context.Context, fsm.Body) error) {
	var announced time.Time
	// It waits first, so that the job has time to report after an outage of the cluster.
	for pause.ForTick(ctx, time.Hour) {
		alert := b.alert(time.Now())
		if alert == nil || time.Since(announced) < backupReminder {
			continue
		}
		if err := propose(ctx, alert); err == nil {
			announced = time.Now()
		} else if ctx.Err() == nil {
			b.Log.Warn("the stopped backup job is not announced yet", "error", err)
		}
	}
}

// alert returns nil if the job has reported lately, or never.
func (b Backups) alert(now time.Time) (alert fsm.Body) {
	b.Machine.View(func(v *fsm.View) {
		status := backup.Of(v)
		reportedAt := max(status.SucceededAt, status.FailedAt)
		last := time.UnixMilli(reportedAt).UTC()
		if reportedAt == 0 || now.Sub(last) <= maxBackupSilence {
			return
		}
		details, _ := json.Marshal(map[string]time.Time{"last_report_at": last}) // a time of the log can be written
		alert = notice.Announce(v, schema.Alert{Event: schema.EventBackupFailed, Details: details}, now)
	})
	return alert
}
