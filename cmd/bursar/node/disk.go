package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/bursar-dev/bursar/cluster"
	"github.com/bursar-dev/bursar/internal/openfiles"
	"github.com/bursar-dev/bursar/internal/pause"
)

// Bounds of the disk watchdog.
const (
	DiskCheckInterval = 2 * time.Second  // under full load, some tens of MB are written in this time
	DiskStallLimit    = 20 * time.Second // for one small durable write, which takes milliseconds on a healthy disk
	DiskFreeMin       = 96 << 20         // bytes; with less, the node goes out of service: the state's next log takes 35 MiB at once, raft's 16
	DiskFreeBack      = 2 * DiskFreeMin  // bytes; with more, the node comes back
	diskStartMin      = 64 << 20         // bytes; a start writes out what the state's log has, a memtable of 32 MiB
	diskFullBytes     = 1 << 20          // bytes; with less, a failed write may have failed for lack of space
)

const raiseOpenFiles = "raise its limit of open files (LimitNOFILE, ulimit -n)"

// diskWatch watches the disk that a node's promises rest on. If the disk is nearly full, the node
// goes out of service until there is space again. That is early enough for the node to ship what it
// has accepted. If the disk fails or hangs, the process ends, because a node that cannot write must
// not look alive to the others.
//
// The log store has a watchdog of its own (see package cluster), which notices a hanging disk
// sooner under load. This one also notices it on an idle node.
type diskWatch struct {
	write func() error           // makes one small durable write
	free  func() (uint64, error) // returns how many bytes this user may still write
	low   func(why error)        // called with a reason when space is short, and with nil when it is back
	took  func(time.Duration)    // called with the time of each write; may be nil
	dir   string                 // for messages to the operator
	log   *slog.Logger
}

// newDiskWatch watches the file system below dir.
func newDiskWatch(dir string, low func(error), log *slog.Logger) *diskWatch {
	return &diskWatch{
		write: func() error { return writeProbe(filepath.Join(dir, ".disk-check")) },
		free:  func() (uint64, error) { return FreeBytes(dir) },
		low:   low,
		dir:   dir,
		log:   log,
	}
}

// run watches until ctx ends, or returns why the disk cannot be trusted any more.
func (w *diskWatch) run(ctx context.Context) error {
	isLow, lackedFiles := false, false
	for {
		wrote, stalled := make(chan error, 1), make(chan struct{})
		began := time.Now()
		go func() { wrote <- w.write() }()
		limit := cluster.AfterAwake(DiskStallLimit, func() { close(stalled) })
		select {
		case <-ctx.Done():
			limit.Stop()
			return nil
		case err := <-wrote:
			limit.Stop()
			switch {
			case openfiles.Exhausted(err): // which says nothing about the disk
				if !lackedFiles {
					w.log.Warn("the process has run out of file descriptors: "+raiseOpenFiles, "open_files_limit", openfiles.Limit())
				}
			case err != nil:
				return fmt.Errorf("the data directory cannot be written: %w", err)
			case w.took != nil:
				w.took(time.Since(began))
			}
			lackedFiles = err != nil
		case <-stalled:
			return fmt.Errorf("%w: a test write to the data directory has not finished after %v", cluster.ErrDiskStalled, DiskStallLimit)
		}
		isLow = w.checkRoom(isLow)
		select {
		case <-ctx.Done():
			return nil
		case <-pause.Tick(DiskCheckInterval):
		}
	}
}

// checkRoom reports whether space is short. wasLow says whether it was before.
func (w *diskWatch) checkRoom(wasLow bool) bool {
	free, err := w.free()
	if err != nil {
		w.log.Warn("the free space of the data directory is unknown", "error", err)
		return wasLow
	}
	switch {
	case !wasLow && free < DiskFreeMin:
		w.log.Error("the data directory is nearly full: the node is out of service until disk space is freed",
			"data_dir", w.dir, "free_bytes", free, "back_at_bytes", DiskFreeBack)
		w.low(fmt.Errorf("the data directory %s has %d bytes left, but the node needs at least %d: free some disk space", w.dir, free, DiskFreeMin))
		return true
	case wasLow && free >= DiskFreeBack:
		w.log.Info("the data directory has free space again: the node is back in service", "data_dir", w.dir, "free_bytes", free)
		w.low(nil)
		return false
	}
	return wasLow
}

// DiskAdvice adds what to do about the disk to an error that the disk has caused. Several parts of
// a node write, and each has error texts of its own.
func DiskAdvice(dir string, why error) error {
	switch {
	case why == nil:
		return nil
	case openfiles.Exhausted(why):
		return fmt.Errorf("%w; the process has run out of file descriptors: %s, then start the node again", why, raiseOpenFiles)
	case errors.Is(why, cluster.ErrDiskStalled):
		return fmt.Errorf("%w; check the disk of --data-dir %s, then start the node again", why, dir)
	case errors.Is(why, syscall.ENOSPC) || errors.Is(why, syscall.EDQUOT) || isFull(dir):
		return fmt.Errorf("%w; free some disk space in --data-dir %s, then start the node again", why, dir)
	case errors.Is(why, syscall.EIO) || errors.Is(why, syscall.EROFS):
		return fmt.Errorf("%w; check the disk of --data-dir %s, then start the node again", why, dir)
	}
	return why
}

// roomToStart returns an error if there is too little space below dir to open the node.
func roomToStart(dir string) error {
	free, err := FreeBytes(dir)
	if err != nil {
		return fmt.Errorf("--data-dir %s: %w", dir, err)
	}
	if free < diskStartMin {
		return fmt.Errorf("--data-dir %s has %d bytes left and starting takes up to %d: %w", dir, free, diskStartMin, syscall.ENOSPC)
	}
	return nil
}

// isFull reports whether a write below dir may have failed for lack of space.
func isFull(dir string) bool {
	free, err := FreeBytes(dir)
	return err == nil && free < diskFullBytes
}

// writeProbe makes one small write durable.
func writeProbe(path string) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, ModePrivate)
	if err != nil {
		return err
	}
	defer f.Close()
	if _, err := f.WriteString(time.Now().UTC().Format(time.RFC3339Nano)); err != nil {
		return err
	}
	return f.Sync()
}

// FreeBytes returns how much an unprivileged user may still write below dir.
func FreeBytes(dir string) (uint64, error) {
	usage, err := vfs.Default.GetDiskUsage(dir)
	return usage.AvailBytes, err
}
