package client

import (
	"time"

	"github.com/bursar-dev/bursar/client/internal/meter"
)

// backlog is the part of a response that has arrived while its call waited for the cluster. Nothing is read in that
// time, but the provider goes on and bills it. So a call that must end reads its backlog first: that is passed on and
// charged, and it may hold the end of the response, with the usage.
type backlog struct {
	readBy  time.Time // when the bytes of the latest long wait will have been read
	reading bool      // the call is stopped, and its connection is still open for that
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
