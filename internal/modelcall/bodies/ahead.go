package bodies

import (
	"io"
	"sync"
	"time"
)

const (
	// awayAfter is how long a stream waits for its reader before it is read without it.
	awayAfter = 10 * time.Millisecond
	// maxUnread bounds what is kept for a reader. It holds about 200,000 events.
	maxUnread = 64 << 20

	pieceBytes    = 20 << 10
	pieceOverhead = 64 // bytes that the queue takes for each piece
)

var pieceBuffers = sync.Pool{New: func() any { return new([pieceBytes]byte) }}

// readAhead is a stream that is read while its reader is busy elsewhere. A provider generates and bills whether or not
// anybody reads, and only reading counts its output and can end it at a limit.
//
// Invariants:
//   - from has one reader at a time, the one who has set reading.
//   - Read takes from from only while unread is empty, so the order is kept.
//   - From the first Read until err is set, from is being read or the timer runs.
type readAhead struct {
	from   io.ReadCloser
	memory *Lease

	mu      sync.Mutex
	changed sync.Cond
	timer   *time.Timer
	reading bool
	waiting bool     // Read waits for the next piece
	unread  [][]byte // each as one read has returned it
	bytes   int64    // of unread
	err     error    // that follows unread
}

// ReadAhead returns from as a stream that goes on being read while its reader is away. What is unread counts like l.
// If that does not fit, from is closed, and the stream ends with ErrFull or ErrTooLarge. With an empty p, Read waits for
// the next bytes, as from must.
func (l *Lease) ReadAhead(from io.ReadCloser) io.ReadCloser {
	r := &readAhead{from: from}
	if r.changed.L = &r.mu; l != nil {
		r.memory = l.pool.Lease(l.account, 0) // nothing is read during a wait for memory
	}
	return r
}

// Read implements io.Reader.
func (r *readAhead) Read(p []byte) (n int, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for r.waiting = true; r.reading && len(r.unread) == 0 && r.err == nil; {
		r.changed.Wait()
	}
	r.waiting = false
	switch {
	case len(r.unread) > 0:
		n = r.take(p)
	case r.err != nil:
		return 0, r.err
	default:
		if r.timer != nil {
			r.timer.Stop()
		}
		r.reading = true
		r.mu.Unlock()
		n, err = r.from.Read(p)
		r.mu.Lock()
		if r.reading = false; r.err == nil {
			r.err = err
		}
		r.expectReader()
	}
	return n, err
}

// take copies from the oldest piece only: some clients find an error only in a piece of its own.
func (r *readAhead) take(p []byte) int {
	n := copy(p, r.unread[0])
	if r.unread[0], r.bytes = r.unread[0][n:], r.bytes-int64(n); len(r.unread[0]) == 0 {
		r.unread[0] = nil
		r.unread, r.bytes = r.unread[1:], r.bytes-pieceOverhead
		_ = r.memory.Resize(r.bytes) // giving back does not fail
	}
	return n
}

func (r *readAhead) expectReader() {
	switch {
	case r.err != nil:
	case r.timer == nil:
		r.timer = time.AfterFunc(awayAfter, r.readWithoutReader)
	default:
		r.timer.Reset(awayAfter)
	}
}

// readWithoutReader reads until the reader has caught up.
func (r *readAhead) readWithoutReader() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.reading {
		return
	}
	r.reading = true
	for caughtUp := false; !caughtUp && r.err == nil; r.changed.Signal() {
		r.mu.Unlock()
		piece, err := r.nextPiece()
		r.mu.Lock()
		if r.err != nil { // it was closed meanwhile
			break
		}
		caughtUp = r.waiting && len(r.unread) == 0
		if r.err = r.keep(piece); r.err != nil {
			r.mu.Unlock()
			r.from.Close()
			r.mu.Lock()
		} else {
			r.err = err
		}
	}
	r.reading = false
	r.expectReader()
}

func (r *readAhead) nextPiece() ([]byte, error) {
	if _, err := r.from.Read(nil); err != nil { // waits without a buffer
		return nil, err
	}
	buffer := pieceBuffers.Get().(*[pieceBytes]byte)
	defer pieceBuffers.Put(buffer)
	n, err := r.from.Read(buffer[:])
	return append([]byte(nil), buffer[:n]...), err
}

func (r *readAhead) keep(piece []byte) error {
	if len(piece) == 0 {
		return nil
	}
	bytes := r.bytes + int64(len(piece)) + pieceOverhead
	if bytes > maxUnread {
		return ErrTooLarge
	}
	if err := r.memory.Resize(bytes); err != nil {
		return err
	}
	r.unread, r.bytes = append(r.unread, piece), bytes
	return nil
}

// Close implements io.Closer. It may be called during a Read.
func (r *readAhead) Close() error {
	r.mu.Lock()
	if r.err == nil || len(r.unread) > 0 {
		r.err = io.ErrClosedPipe
	}
	if r.timer != nil {
		r.timer.Stop()
	}
	r.unread = nil
	r.memory.Release()
	r.changed.Signal()
	r.mu.Unlock()
	return r.from.Close()
}
