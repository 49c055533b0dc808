package bodies

import (
	"cmp"
	"errors"
	"math"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/fair"
)

const (
	// freeBytes of each lease are not counted. A connection takes about as much, and so small calls always pass.
	freeBytes = 64 << 10

	largeBytes = 4 << 20 // of a lease whose garbage is counted
	takePoll   = 50 * time.Millisecond
)

var (
	// ErrFull says that the account's share of the pool is in use.
	ErrFull = errors.New("too many large requests and responses are in progress")
	// ErrTooLarge says that a body is over its limit.
	ErrTooLarge = errors.New("the body is over its limit")
)

// Pool is the memory for all bodies. It is safe for concurrent use.
type Pool struct {
	Bytes int64 // its size

	// LargeBytes is the size from which a lease's garbage hastens a collection. 0: largeBytes.
	LargeBytes int64

	quota   fair.Quota
	garbage atomic.Int64 // bytes of large buffers that were given up since the last collection
}

// Used returns the bytes that are counted.
func (p *Pool) Used() int64 { return p.quota.Used() }

// LargestLease returns the bytes that one account can have while no other has any.
func (p *Pool) LargestLease() int64 { return fair.LargestShare(p.Bytes) + freeBytes }

// discard notes a buffer that is no longer used. The collector would let the heap grow to twice the pool first.
func (p *Pool) discard(bytes int64) {
	if bytes >= cmp.Or(p.LargeBytes, largeBytes) && p.garbage.Add(bytes) > p.Bytes/4 && p.garbage.Swap(0) > 0 {
		go runtime.GC()
	}
}

// Lease returns an empty lease of an account. When its share is in use, the lease waits up to patience for memory.
func (p *Pool) Lease(account string, patience time.Duration) *Lease {
	return &Lease{pool: p, account: account, patience: patience}
}

// Lease is the memory of one request or response. A nil Lease has no bound. It is not safe for concurrent use.
type Lease struct {
	pool     *Pool
	account  string
	patience time.Duration
	bytes    int64
	next     *Buffer // see ReadInto
}

// Another returns an empty lease like l, for a further body of the same account. It is safe for concurrent use.
func (l *Lease) Another() *Lease {
	if l == nil {
		return nil
	}
	return l.pool.Lease(l.account, l.patience)
}

// Largest is Pool.LargestLease.
func (l *Lease) Largest() int64 {
	if l == nil {
		return math.MaxInt64
	}
	return l.pool.LargestLease()
}

func counted(bytes int64) int64 { return max(0, bytes-freeBytes) }

// Resize makes the lease cover so many bytes. Errors: ErrFull, and the lease stays as it was.
func (l *Lease) Resize(bytes int64) error {
	if l == nil {
		return nil
	}
	more := counted(bytes) - counted(l.bytes)
	if more < 0 {
		l.pool.quota.Give(l.account, -more)
		l.pool.discard(-more)
	}
	for waited := time.Duration(0); more > 0 && !l.pool.quota.Take(l.account, more, l.pool.Bytes); waited += takePoll {
		if waited >= l.patience {
			return ErrFull
		}
		time.Sleep(takePoll)
	}
	l.bytes = bytes
	return nil
}

// Grow adds bytes to the lease. Errors: as Resize.
func (l *Lease) Grow(bytes int64) error {
	if l == nil {
		return nil
	}
	return l.Resize(l.bytes + bytes)
}

// Shrink gives bytes of the lease back.
func (l *Lease) Shrink(bytes int64) { _ = l.Grow(-bytes) } // giving back does not fail

// Release gives all of the lease back.
func (l *Lease) Release() { _ = l.Resize(0) } // as above
