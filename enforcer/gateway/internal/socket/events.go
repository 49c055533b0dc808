package socket

import (
	"bytes"
	"io"
	"sync"

	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// maxUnread bounds the messages that wait for their reader.
const maxUnread = 64 << 20

// Events is a queue of messages that is read as a stream of server-sent events. Adding never waits: a provider
// generates and bills whether or not anybody reads. It is safe for concurrent use.
type Events struct {
	memory *bodies.Lease

	mu      sync.Mutex
	changed sync.Cond
	unread  *bytes.Buffer // nil: nothing
	err     error         // that follows unread
}

var unreadBuffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// NewEvents returns an empty queue, whose unread messages count in memory.
func NewEvents(memory *bodies.Lease) *Events {
	e := &Events{memory: memory}
	e.changed.L = &e.mu
	return e
}

// Add queues a message. If it does not fit, the stream ends with bodies.ErrFull or bodies.ErrTooLarge. It returns the
// error with which the stream has ended, or nil.
func (e *Events) Add(message []byte) error { return e.add(message, nil) }

// AddLast is Add for the message with which the stream ends.
func (e *Events) AddLast(message []byte) { _ = e.add(message, io.EOF) } // the reader gets any other error

func (e *Events) add(message []byte, then error) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	defer e.changed.Signal()
	if e.err != nil {
		return e.err
	}
	if e.unread == nil {
		e.unread = unreadBuffers.Get().(*bytes.Buffer)
	}
	size := int64(e.unread.Len() + len(message))
	if size > maxUnread {
		e.err = bodies.ErrTooLarge
	} else if e.err = e.memory.Resize(size); e.err == nil {
		e.unread.WriteString("data: ")
		e.unread.Write(oneLine(message))
		e.unread.WriteString("\n\n")
		e.err = then
	}
	return e.err
}

// oneLine returns JSON without line breaks. They can only stand where a space can.
func oneLine(message []byte) []byte {
	for _, lineBreak := range [...]byte{'\n', '\r'} {
		if bytes.IndexByte(message, lineBreak) >= 0 {
			message = bytes.ReplaceAll(message, []byte{lineBreak}, []byte{' '})
		}
	}
	return message
}

// End has the stream end with err after what is queued. It reports false if it has an end already.
func (e *Events) End(err error) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.err != nil {
		return false
	}
	e.err = err
	e.changed.Signal()
	return true
}

// Read implements io.Reader. With an empty p it waits for the next event.
func (e *Events) Read(p []byte) (int, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for e.unread == nil && e.err == nil {
		e.changed.Wait()
	}
	if e.unread == nil {
		return 0, e.err
	}
	n, _ := e.unread.Read(p) // it may be empty after an error
	if e.unread.Len() == 0 {
		e.drop()
	}
	return n, nil
}

func (e *Events) drop() {
	if e.unread != nil && e.unread.Cap() <= 2*maxGathered {
		e.unread.Reset()
		unreadBuffers.Put(e.unread)
	}
	e.unread = nil
	e.memory.Release()
}

// Close implements io.Closer. It drops what is unread, and may be called during a Read.
func (e *Events) Close() error {
	e.End(io.ErrClosedPipe)
	e.mu.Lock()
	defer e.mu.Unlock()
	e.drop()
	return nil
}

// Messages is an io.Writer that sends each server-sent event as a message.
type Messages struct {
	To *Conn
	// Edit returns what is sent of an event's JSON; nil: it is sent as it is.
	Edit func(message []byte) []byte

	events provider.Events
	ready  [][]byte
}

// Write implements io.Writer.
func (m *Messages) Write(p []byte) (int, error) {
	m.events.Write(p)
	for event := m.events.Next(); event != nil; event = m.events.Next() {
		message := provider.EventData(event)
		if message == nil {
			continue
		}
		if m.Edit != nil {
			message = m.Edit(message)
		}
		m.ready = append(m.ready, message)
	}
	err := m.To.Send(m.ready...)
	clear(m.ready)
	if m.ready = m.ready[:0]; m.events.Held() == 0 && len(p) > smallBuffer { // an idle socket keeps no large buffer
		m.events = provider.Events{}
	}
	return len(p), err
}
