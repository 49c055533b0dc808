package bodies

import (
	"errors"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"
)

func TestALeaseCountsTheBufferOfItsBody(t *testing.T) {
	const limit = 1 << 20
	for _, c := range []struct {
		declared, sent, pool int64
		want                 error
	}{
		{-1, 0, 0, nil},
		{10_000, 10_000, 0, nil},
		{-1, 300_000, 4 * limit, nil},
		{300_000, 300_000, 400_000, nil},
		{100_000, 300_000, 4 * limit, nil},
		{-1, limit, 4 * limit, nil},
		{-1, limit + 1, 4 * limit, ErrTooLarge},
		{limit + 1, 0, 4 * limit, ErrTooLarge},
		{limit, 0, limit, ErrFull},
		{-1, limit, limit, ErrFull},
	} {
		pool := &Pool{Bytes: c.pool}
		lease, sent := pool.Lease("acme", 0), strings.Repeat("x", int(c.sent))
		body, err := lease.ReadAll(iotest.HalfReader(strings.NewReader(sent)), c.declared, limit)
		if !errors.Is(err, c.want) || err == nil && string(body) != sent || pool.Used() != counted(int64(cap(body))) {
			t.Errorf("%+v: %d bytes in a buffer of %d, %d counted, %v", c, len(body), cap(body), pool.Used(), err)
		}
		if lease.Release(); pool.Used() != 0 {
			t.Errorf("%+v: %d bytes are not given back", c, pool.Used())
		}
	}
}

func TestAPatientLeaseWaitsForMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pool := &Pool{Bytes: 2 << 20}
		first := pool.Lease("acme", 0)
		if err := first.Grow(1 << 20); err != nil {
			t.Fatal(err)
		}
		time.AfterFunc(3*time.Second, first.Release)
		if early, late := pool.Lease("acme", time.Second).Grow(1<<20), pool.Lease("acme", 5*time.Second).Grow(1<<20); !errors.Is(early, ErrFull) || late != nil {
			t.Errorf("a lease that waits 1 s gets %v, and one that waits 5 s gets %v", early, late)
		}
	})
}
