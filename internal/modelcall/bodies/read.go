package bodies

import (
	"fmt"
	"io"
)

// firstBuffer is the capacity for a body of unknown length. It doubles as needed.
const firstBuffer = 2 << 10

// UsualResponseLimit bounds a response in one piece, unless an account's memory allows more. No text comes near it.
const UsualResponseLimit = 64 << 20

// MaxEvent bounds one event of a stream. The last event of a response has all of its text.
const MaxEvent = 32 << 20

// ErrLongEvent says that an event has more than MaxEvent bytes.
var ErrLongEvent = fmt.Errorf("an event of the provider's stream is over %d MiB", MaxEvent>>20)

// ResponseLimit returns the bytes of the largest response in one piece. Its buffer must fit beside the one that it has outgrown.
func (l *Lease) ResponseLimit() int64 {
	if l == nil {
		return UsualResponseLimit
	}
	return max(UsualResponseLimit, l.Largest()/2)
}

// ReadAll reads a body of at most limit bytes into the lease. declared is its length, or negative; a body that
// declares too much is not read. After an error it returns what it has read. Errors: ErrFull, ErrTooLarge, r's.
func (l *Lease) ReadAll(r io.Reader, declared, limit int64) (body []byte, err error) {
	if declared > limit {
		return nil, ErrTooLarge
	}
	capacity := int64(firstBuffer)
	if declared > 0 {
		capacity = declared + 1 // to see the end
	}
	for {
		if len(body) == cap(body) {
			next := max(capacity, 2*int64(len(body)))
			if next >= limit {
				next = limit + 1 // to see that the limit is exceeded
			}
			if body, err = l.moved(body, next); err != nil {
				return body, err
			}
		}
		n, err := r.Read(body[len(body):cap(body)])
		switch body = body[:len(body)+n]; {
		case int64(len(body)) > limit:
			return body, ErrTooLarge
		case err == io.EOF:
			return body, nil
		case err != nil:
			return body, err
		}
	}
}

// moved returns body in a buffer of a larger capacity. Both buffers count while it is copied.
func (l *Lease) moved(body []byte, capacity int64) ([]byte, error) {
	if err := l.Grow(capacity); err != nil {
		return body, err
	}
	defer l.Shrink(int64(cap(body)))
	var into *Buffer
	if l != nil {
		into, l.next = l.next, nil
	}
	return append(into.take(capacity), body...), nil
}
