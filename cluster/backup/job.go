package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"slices"
	"strings"
	"time"

	"filippo.io/age"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/segment"
	"github.com/bursar-dev/bursar/fsm/store"
	"github.com/bursar-dev/bursar/internal/pause"
)

const (
	retryAfter    = 5 * time.Minute // a failure, unless the schedule is shorter
	reportWait    = 30 * time.Second
	maxErrorBytes = 1000 // in a report
)

// Job takes backups into a store.
type Job struct {
	Store      Store
	Recipients []age.Recipient
	Keep       int           // newest backups; 0: all
	Timeout    time.Duration // of one backup
	// RereadPercent is the share of the stored segments whose content each backup checks; see minRereadBytes.
	RereadPercent int
	// TakeOver names other clusters, or Unmarked, whose backups count towards Keep like the cluster's own.
	TakeOver []string
	// Take writes a backup without the segments that it lists, and fails unless it is whole.
	Take func(ctx context.Context, w io.Writer) (store.BackupInfo, error)
	// Segment returns the file of an account's segment that ends with a line. Its error may wrap segment.ErrLost.
	Segment func(ctx context.Context, account string, through uint64) (io.ReadCloser, error)
	// Report tells the cluster the outcome.
	Report func(ctx context.Context, r client.BackupReport) error
	Log    *slog.Logger
}

// Once stores a backup, deletes those that are too many, and reports. The backup has a name if it is
// stored, even if there is an error.
func (j *Job) Once(ctx context.Context) (Backup, error) {
	work, cancel := context.WithTimeout(ctx, j.Timeout)
	defer cancel()
	b, older, err := j.store(work)
	if err != nil {
		if ctx.Err() != nil {
			return b, err // it was stopped, which is no reason for an alert
		}
		if work.Err() != nil {
			err = fmt.Errorf("the backup took longer than --timeout %v: %w", j.Timeout, err)
		}
		j.report(ctx, client.BackupReport{Location: j.Store.Location("")}, err)
		return b, err
	}
	j.report(ctx, client.BackupReport{Location: b.Location, Bytes: b.Bytes}, nil)
	if len(b.missing) > 0 {
		lack := fmt.Errorf("the backup is stored and can be restored, but the cluster has lost %s", segment.Describe(b.missing))
		j.Log.Error("the backup lacks segments: recover them or write them off", "err", lack)
		j.report(ctx, client.BackupReport{Location: b.Location}, lack) // raises the alert until somebody has decided
	}
	if err = j.prune(work, b, older); err != nil && ctx.Err() == nil {
		j.report(ctx, client.BackupReport{Location: j.Store.Location("")}, err) // or the store fills up unnoticed
	}
	return b, err
}

// store returns the backup that it has stored, and those that are dated before it, the newest first. One that
// is dated later is of another job, which may be pruning too, or of a wrong clock, and must push no good one out.
func (j *Job) store(ctx context.Context) (b Backup, older []Backup, err error) {
	name := newName(time.Now())
	var info store.BackupInfo
	var missing []segment.File
	written, err := putSummed(ctx, j.Store, name, func(w io.Writer) error {
		sealed, err := age.Encrypt(w, j.Recipients...)
		if err != nil {
			return err
		}
		if info, err = j.Take(ctx, sealed); err != nil {
			return err
		}
		if err := j.claim(ctx, name, &info.Origin); err != nil {
			return err
		}
		missing, err = j.storeSegments(ctx, name, info.Segments)
		return errors.Join(err, sealed.Close())
	})
	if err != nil {
		return b, nil, err
	}
	all, err := List(ctx, j.Store)
	if err != nil {
		return b, nil, err
	}
	i := slices.IndexFunc(all, func(b Backup) bool { return b.Name == name })
	if i < 0 && !j.isLost(ctx, name) { // some stores list a new object only after a while
		j.Log.Warn("the backup is stored but not listed yet, so no older one is deleted", "location", j.Store.Location(name))
		at, _ := timeOf(name)
		return Backup{Name: name, Location: j.Store.Location(name), TakenAt: at, Bytes: written.bytes, Cluster: info.Origin.Cluster}.lacking(missing), nil, nil
	}
	if i < 0 || all[i].Bytes != written.bytes {
		// Left there, it would count as a good one for retention and for a restore.
		return b, nil, errors.Join(fmt.Errorf("%s is not listed with the %d bytes that were written", j.Store.Location(name), written.bytes),
			j.Store.Delete(ctx, name), j.Store.Delete(ctx, markOf(name, info.Origin.Cluster)))
	}
	if all[0].isAhead() {
		j.Log.Warn("a backup is dated in the future, so retention keeps it: correct the clock, or delete the backup", "location", all[0].Location)
	}
	all[i].Cluster = info.Origin.Cluster // its mark may not be listed yet
	return all[i].lacking(missing), all[i+1:], nil
}

// isLost reports whether the store denies having a file that it has acknowledged.
func (j *Job) isLost(ctx context.Context, name string) bool {
	r, err := j.Store.Get(ctx, name)
	if err == nil {
		_ = r.Close() // nothing was read
	}
	return errors.Is(err, fs.ErrNotExist)
}

// prune never sees the new backup, so that one stays whatever the clock has named it. older is nil if the
// store's list is behind, and then nothing tells which segments are still needed.
func (j *Job) prune(ctx context.Context, stored Backup, older []Backup) error {
	if j.Keep == 0 || older == nil {
		return nil
	}
	older = j.ownOf(stored.Cluster, older)
	surplus := older[min(j.Keep-1, len(older)):]
	for _, b := range surplus {
		if err := j.Store.Delete(ctx, b.Name); err != nil {
			return fmt.Errorf("the backup is stored, but an old one cannot be deleted: %w", err)
		}
	}
	if err := j.pruneSegments(ctx, stored, surplus); err != nil {
		return fmt.Errorf("the backup is stored, but the segments of an old one cannot be deleted: %w", err)
	}
	return nil
}

func (j *Job) report(ctx context.Context, r client.BackupReport, failure error) {
	if failure != nil {
		text := failure.Error()
		r.Error = strings.ToValidUTF8(text[:min(len(text), maxErrorBytes)], "")
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), reportWait)
	defer cancel()
	if err := j.Report(ctx, r); err != nil {
		j.Log.Warn("the backup's outcome was not reported, so it is missing from the cluster's metrics", "err", err)
	}
}

// Every takes a backup at each interval until ctx ends. The first is due an interval after the newest in
// the store, so restarts neither skip a backup nor push good ones out.
func (j *Job) Every(ctx context.Context, interval time.Duration) {
	var wait time.Duration
	listing, cancel := context.WithTimeout(ctx, j.Timeout)
	all, _ := List(listing, j.Store) // if this fails, so does the backup, which says why
	cancel()
	if i := slices.IndexFunc(all, func(b Backup) bool { return !b.TakenAt.After(time.Now()) }); i >= 0 {
		wait = time.Until(all[i].TakenAt.Add(interval))
	}
	j.Log.Info("backups are scheduled", "to", j.Store.Location(""), "every", interval, "first_in", max(wait, 0).Round(time.Second))
	for pause.For(ctx, wait) && ctx.Err() == nil {
		began := time.Now()
		b, err := j.Once(ctx)
		if wait = min(interval, retryAfter); b.Name != "" {
			wait = interval - time.Since(began)
			j.Log.Info("backup stored", "location", b.Location, "bytes", b.Bytes, "took", time.Since(began))
		}
		if err != nil && ctx.Err() == nil {
			j.Log.Error("backup failed", "err", err, "next_in", wait.Round(time.Second))
		}
	}
}

type counter struct {
	w io.Writer
	n int64
}

// Write implements io.Writer.
func (c *counter) Write(p []byte) (int, error) {
	n, err := c.w.Write(p)
	c.n += int64(n)
	return n, err
}
