package gateway

import (
	"bytes"
	"errors"
	"io"
	"sync/atomic"

	"github.com/bursar-dev/bursar/client"
)

// maxBodies bounds the memory that the bodies of all calls under way take together, so that many large
// ones cannot end the process.
const maxBodies = 512 << 20

// errNoRoom refuses a call whose body has no room. Its clients try again.
var errNoRoom = errors.Join(client.ErrUnavailable, errors.New("too many large requests are in progress"))

// room counts bytes that are in use.
type room struct {
	used atomic.Int64
	most int64
}

func (r *room) take(n int) bool { return r.takeUpTo(r.most, n) }

func (r *room) takeUpTo(most int64, n int) bool {
	if r.used.Add(int64(n)) > most {
		r.used.Add(-int64(n))
		return false
	}
	return true
}

func (r *room) give(n int) { r.used.Add(-int64(n)) }

// counted takes room for what is read. taken is for the reader's owner to give back.
type counted struct {
	from  io.Reader
	room  *room
	taken int
	ahead int // of taken, not read yet
}

// Bounds of the bodies that get their memory at once, by the length that they declare.
const minSized, maxSized = 4 << 10, 4 << 20

// readAll reads to the end. A declared length spares it the copying of a buffer that grows. The bytes may never come,
// so a declaration gets room only while half of it stays free.
func (c *counted) readAll(declared int64) ([]byte, error) {
	if declared < minSized || declared > maxSized || !c.room.takeUpTo(c.room.most/2, int(declared)) {
		return io.ReadAll(c)
	}
	c.taken, c.ahead = int(declared), int(declared)
	body := bytes.NewBuffer(make([]byte, 0, declared+bytes.MinRead))
	_, err := body.ReadFrom(c)
	return body.Bytes(), err
}

// Read implements io.Reader. It returns errNoRoom if there is none.
func (c *counted) Read(p []byte) (int, error) {
	n, err := c.from.Read(p)
	more := max(0, n-c.ahead)
	if more > 0 && !c.room.take(more) {
		return 0, errNoRoom
	}
	c.taken, c.ahead = c.taken+more, max(0, c.ahead-n)
	return n, err
}
