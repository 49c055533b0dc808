package socket

import (
	"sync"

	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
)

const (
	// readAhead is how many bytes wait in an Inbox before its socket is read more slowly.
	readAhead = 256 << 10
	// maxHeld bounds them while they are held: about eight minutes of audio.
	maxHeld = 32 << 20
	// messageOverhead is what a waiting message takes besides its bytes.
	messageOverhead = 512
)

// Inbox has a client's messages between the goroutine that reads them and the one that takes them. A socket answers pings
// only while it is read, so the reader must go on while the taker holds a message back. It is safe for concurrent use.
//
// Invariant: Put waits only while the taker is at work on earlier messages, and never while it holds one.
type Inbox[M any] struct {
	memory *bodies.Lease

	mu      sync.Mutex
	changed sync.Cond
	queue   []queued[M]
	bytes   int
	holding bool
	closed  bool
}

type queued[M any] struct {
	message M
	bytes   int
}

// NewInbox returns an empty inbox, whose messages count in memory while they are held.
func NewInbox[M any](memory *bodies.Lease) *Inbox[M] {
	b := &Inbox[M]{memory: memory}
	b.changed.L = &b.mu
	return b
}

// Put queues a message of so many bytes. It reports false if too much is held already.
func (b *Inbox[M]) Put(message M, bytes int) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	for b.bytes >= readAhead && !b.holding {
		b.changed.Wait()
	}
	bytes += messageOverhead
	if b.holding && (b.bytes >= maxHeld || b.memory.Grow(int64(bytes)) != nil) {
		return false
	}
	b.queue, b.bytes = append(b.queue, queued[M]{message, bytes}), b.bytes+bytes
	b.changed.Broadcast()
	return true
}

// Take waits for the next message. It reports false once the inbox is closed and empty.
func (b *Inbox[M]) Take() (message M, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for len(b.queue) == 0 && !b.closed {
		b.changed.Wait()
	}
	if len(b.queue) == 0 {
		return message, false
	}
	next := b.queue[0]
	b.queue[0] = queued[M]{}
	b.queue, b.bytes = b.queue[1:], b.bytes-next.bytes
	if b.holding && b.bytes < readAhead {
		b.holding = false
		b.memory.Release()
	}
	b.changed.Broadcast()
	return next.message, true
}

// Hold says that the taker has begun to hold its message back. That lasts until it has caught up with the reader, which would
// otherwise have to wait for all that has come meanwhile.
func (b *Inbox[M]) Hold() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.holding = true
	b.changed.Broadcast()
}

// Close says that no more messages come.
func (b *Inbox[M]) Close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closed = true
	b.changed.Broadcast()
}
