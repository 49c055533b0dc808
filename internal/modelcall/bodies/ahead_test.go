package bodies

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"
)

// source is a stream that waits for its next piece when it is read with an empty buffer.
type source struct {
	pieces chan []byte
	closed chan struct{}
	rest   []byte
}

func newSource() *source { return &source{pieces: make(chan []byte), closed: make(chan struct{}, 2)} }

func (s *source) Read(p []byte) (int, error) {
	if len(s.rest) == 0 {
		select {
		case s.rest = <-s.pieces:
		case <-s.closed:
			return 0, io.ErrClosedPipe
		}
	}
	if s.rest == nil {
		return 0, io.EOF
	}
	n := copy(p, s.rest)
	s.rest = s.rest[n:]
	return n, nil
}

func (s *source) Close() error { s.closed <- struct{}{}; return nil }

func TestAStreamIsReadInTimeAndInOrderHoweverItsReaderPauses(t *testing.T) {
	for seed := range uint64(50) {
		synctest.Test(t, func(t *testing.T) {
			pool, from := &Pool{Bytes: 64 << 20}, newSource()
			r := pool.Lease("a", 0).ReadAhead(from)
			var sent, got []byte
			go func() {
				defer close(from.pieces)
				random := rand.New(rand.NewPCG(seed, 1))
				for i := range 100 {
					time.Sleep(time.Duration(random.IntN(3)) * awayAfter / 2)
					piece, began := bytes.Repeat([]byte{byte(i)}, 1+random.IntN(30_000)), time.Now()
					sent = append(sent, piece...)
					if from.pieces <- piece; time.Since(began) > 2*awayAfter {
						t.Errorf("seed %d: a piece has waited for %v", seed, time.Since(began))
					}
				}
			}()
			random := rand.New(rand.NewPCG(seed, 2))
			for err := error(nil); err != io.EOF; {
				var n int
				p := make([]byte, random.IntN(3)*16_000)
				if n, err = r.Read(p); err != nil && err != io.EOF {
					t.Fatal(err)
				}
				if got = append(got, p[:n]...); random.IntN(10) == 0 {
					time.Sleep(time.Duration(2+random.IntN(20)) * awayAfter)
				}
			}
			if !bytes.Equal(got, sent) || pool.Used() != 0 {
				t.Errorf("seed %d: %d of %d bytes, and %d are still counted", seed, len(got), len(sent), pool.Used())
			}
		})
	}
}

func TestAStreamEndsWhenWhatIsUnreadDoesNotFit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pool, from := &Pool{Bytes: 1 << 20}, newSource()
		r := pool.Lease("a", time.Minute).ReadAhead(from)
		from.rest = make([]byte, 2<<20)
		r.Read(nil)
		if time.Sleep(2 * awayAfter); len(from.closed) == 0 {
			t.Error("the stream goes on unread")
		}
		if got, err := io.ReadAll(r); !errors.Is(err, ErrFull) || len(got) < 1<<19 || pool.Used() != 0 {
			t.Errorf("%d bytes, %d still counted: %v", len(got), pool.Used(), err)
		}
	})
}

func TestClosingAStreamFreesWhatIsUnread(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pool, from := &Pool{Bytes: 64 << 20}, newSource()
		r := pool.Lease("a", 0).ReadAhead(from)
		from.rest = make([]byte, 1<<20)
		r.Read(nil)
		time.Sleep(time.Second)
		before := pool.Used()
		r.Close()
		if _, err := r.Read(make([]byte, 1)); before == 0 || pool.Used() != 0 || !errors.Is(err, io.ErrClosedPipe) {
			t.Errorf("%d bytes were counted, and %d are: %v", before, pool.Used(), err)
		}
	})
}
