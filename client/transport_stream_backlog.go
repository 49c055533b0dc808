package client

import (
	"io"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
	"github.com/bursar-dev/bursar/internal/modelcall/meter"
)

// backlog is the part of a response that has arrived while its call waited for the cluster. Nothing is passed on in that
// time, but the provider goes on and bills it. So a call that must end reads its backlog first: that is passed on and
// charged, and it may hold the end of the response, with the usage.
type backlog struct {
	readBy  time.Time // when the bytes of the latest long wait will have been read
	reading bool      // the call is stopped, and its connection is still open for that

	from   io.Reader     // the response, while its reader is the one who may wait
	memory *bodies.Lease // of the response; a spool has another like it
	spool  *spool        // nil: it has not waited for long
}

// await waits for the cluster. If that takes long, the response is read meanwhile: a client that leaves ends the
// connection, and what is unread then could not be charged.
func (b *backlog) await(decided <-chan struct{}) {
	if b.from != nil && b.spool == nil {
		select {
		case <-decided:
		case <-time.After(meter.NoticeTime):
			b.spool = &spool{last: make(chan readResult, 1), memory: b.memory.Another()}
			go b.spool.read(b.from)
		}
	}
	<-decided
}

// maxSpooled holds about 4,000 events, more than any model makes while a growth is being decided.
const maxSpooled = 1 << 20

// spool reads a response until its bytes are taken.
type spool struct {
	last   chan readResult // of the read that follows those bytes
	memory *bodies.Lease

	mu    sync.Mutex
	bytes []byte
	taken bool
}

func (s *spool) read(from io.Reader) {
	buffer := make([]byte, withheldReadSize)
	for {
		n, err := from.Read(buffer)
		if err != nil && s.keep(buffer[:n]) {
			n = 0
		}
		if err != nil || !s.keep(buffer[:n]) {
			s.last <- readResult{buffer[:n], err}
			return
		}
	}
}

func (s *spool) keep(piece []byte) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.taken || len(s.bytes) >= maxSpooled || s.memory.Grow(int64(len(piece))) != nil {
		return false
	}
	s.bytes = append(s.bytes, piece...)
	return true
}

func (s *spool) take() []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.taken = true
	s.memory.Release() // the stream counts them from now on
	return s.bytes
}

// backlogSpeed is how many times faster a backlog is read than it has arrived, at least.
const backlogSpeed = 10

// waitedSince notes that nothing was read from then until now. The provider goes on while the backlog is read, too, so
// that never takes longer than a provider needs to stop.
func (b *backlog) waitedSince(then time.Time) {
	if waited := time.Since(then); waited >= meter.NoticeTime {
		b.readBy = time.Now().Add(min(waited/backlogSpeed, meter.NoticeTime))
	}
}

// readThen calls hangUp once the backlog has been read, or at once if there is none.
func (b *backlog) readThen(hangUp func()) {
	if b.reading = time.Now().Before(b.readBy); b.reading {
		time.AfterFunc(time.Until(b.readBy), hangUp)
	} else {
		hangUp()
	}
}
