package gateway

import (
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

func (r *room) take(n int) bool {
	if r.used.Add(int64(n)) > r.most {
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
}

// Read implements io.Reader. It returns errNoRoom if there is none.
func (c *counted) Read(p []byte) (int, error) {
	n, err := c.from.Read(p)
	if !c.room.take(n) {
		return 0, errNoRoom
	}
	c.taken += n
	return n, err
}
