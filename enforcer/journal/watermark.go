package journal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	iofs "io/fs"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/bursar-dev/bursar/internal/durable"
)

// watermark is a time, durable on disk, that is later than the expiry of every reservation on
// this node's leases. After a crash of the machine, the journal may lack its latest records. Once
// the watermark has passed, every reservation in them has expired.
//
// The journal's background goroutine moves it ahead of need. A reservation that would pass it waits
// for the move.
type watermark struct {
	fs   vfs.FS
	path string
	kick func() // wakes the goroutine that calls advance; must not block

	durable atomic.Int64 // Unix milliseconds, on disk
	wanted  atomic.Int64 // the latest time asked for

	mu      sync.Mutex
	attempt *markAttempt // the next move
}

// markAttempt is one attempt to move the watermark. Callers can wait for it.
type markAttempt struct {
	done chan struct{}
	err  error // set before done is closed
}

const (
	markName  = "watermark"
	markBytes = 12 // time i64, CRC-32C u32, little endian

	// MarkAhead is how far beyond the latest expiry the watermark moves. While reservations are
	// made, that is one fsync every MarkAhead/2.
	MarkAhead = 10 * time.Second
	// maxMarkWait bounds how long a reservation waits for the disk.
	maxMarkWait = time.Second
)

var errMarkSlow = errors.New("the watermark could not be made durable in time")

// readWatermark returns the watermark in dir; ok is false if there is none yet.
func readWatermark(vs vfs.FS, dir string) (at int64, ok bool, err error) {
	f, err := vs.Open(vs.PathJoin(dir, markName))
	if errors.Is(err, iofs.ErrNotExist) {
		return 0, false, nil
	}
	if err != nil {
		return 0, false, err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, markBytes+1))
	if err != nil {
		return 0, false, err
	}
	if len(data) != markBytes || binary.LittleEndian.Uint32(data[8:]) != crc32.Checksum(data[:8], castagnoli) {
		return 0, false, fmt.Errorf("%w: %s is damaged; it is written as a whole, so the disk has changed it",
			errDamaged, markName)
	}
	return int64(binary.LittleEndian.Uint64(data)), true, nil
}

// reach returns once the watermark is at expires or later. If that is so already, it costs two
// loads. It asks for a move before one is needed.
func (w *watermark) reach(expires int64) error {
	ahead := MarkAhead.Milliseconds()
	durable := w.durable.Load()
	if expires <= durable-ahead/2 {
		return nil
	}
	if expires <= durable {
		if w.wanted.Load() < expires+ahead/2 {
			w.want(expires + ahead)
		}
		return nil
	}
	timeout := time.NewTimer(maxMarkWait)
	defer timeout.Stop()
	for expires > w.durable.Load() {
		attempt := w.want(expires + ahead)
		select {
		case <-attempt.done:
			if attempt.err != nil {
				return attempt.err
			}
		case <-timeout.C:
			return errMarkSlow
		}
	}
	return nil
}

// want asks for the watermark to move to target or further, and returns the attempt that will do
// it.
func (w *watermark) want(target int64) *markAttempt {
	for old := w.wanted.Load(); old < target && !w.wanted.CompareAndSwap(old, target); old = w.wanted.Load() {
	}
	w.mu.Lock()
	a := w.attempt
	w.mu.Unlock()
	w.kick()
	return a
}

// advance makes the latest wanted time durable. Only one goroutine calls it.
func (w *watermark) advance() error {
	w.mu.Lock()
	a := w.attempt
	w.attempt = &markAttempt{done: make(chan struct{})}
	w.mu.Unlock()
	// Read after the attempt is taken: a caller that waits for this attempt has raised the target
	// before.
	if target := w.wanted.Load(); target > w.durable.Load() {
		if a.err = w.store(target); a.err == nil {
			w.durable.Store(target)
		}
	}
	close(a.done)
	return a.err
}

// store writes the time to a new file, syncs it, and renames it over the old one.
func (w *watermark) store(at int64) error {
	var data [markBytes]byte
	binary.LittleEndian.PutUint64(data[:], uint64(at))
	binary.LittleEndian.PutUint32(data[8:], crc32.Checksum(data[:8], castagnoli))
	return durable.WriteFile(w.fs, w.path, data[:])
}
