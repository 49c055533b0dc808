package bodies

import (
	"bytes"
	"io"
	"net/http"
	"testing"
)

type transport func(*http.Request)

func (f transport) RoundTrip(r *http.Request) (*http.Response, error) {
	f(r)
	return nil, io.ErrClosedPipe
}

// received returns a buffer with a body of one letter.
func received(t *testing.T, letter string) (*Buffer, []byte) {
	const size = 100_000
	b, l := NewBuffer(size), (&Pool{Bytes: 1 << 20}).Lease("acme", 0)
	l.ReadInto(b)
	body, err := l.ReadAll(bytes.NewReader(bytes.Repeat([]byte(letter), size)), size, 2*size)
	if err != nil || len(body) != size || cap(body) != size+1 {
		t.Fatalf("%d bytes with a capacity of %d: %v", len(body), cap(body), err)
	}
	return b, body
}

func TestABufferIsReusedOnlyWhenNobodyCanReadItsBody(t *testing.T) {
	all := func(r io.Reader) { io.Copy(io.Discard, r) }
	for name, c := range map[string]struct {
		use    func(*Buffer, *http.Request)
		reused bool
	}{
		"sent":           {func(_ *Buffer, r *http.Request) { all(r.Body) }, true},
		"read twice":     {func(_ *Buffer, r *http.Request) { again, _ := r.GetBody(); all(again); all(r.Body); all(r.Body) }, true},
		"half sent":      {func(_ *Buffer, r *http.Request) { r.Body.Read(make([]byte, 10)) }, false},
		"only closed":    {func(_ *Buffer, r *http.Request) { r.Body.Close() }, false},
		"being resent":   {func(_ *Buffer, r *http.Request) { all(r.Body); r.GetBody() }, false},
		"kept by a sink": {func(b *Buffer, r *http.Request) { all(r.Body); b.Keep() }, false},
	} {
		reused := false
		for try := 0; try < 20 && !reused; try++ { // a sync.Pool may drop what it is given
			b, body := received(t, "a")
			r, _ := http.NewRequest(http.MethodPost, "http://provider", bytes.NewReader(body))
			b.Watching(transport(func(r *http.Request) { c.use(b, r) })).RoundTrip(r)
			b.Release()
			received(t, "b")
			reused = body[0] == 'b'
		}
		if reused != c.reused {
			t.Errorf("%s: reused is %v", name, reused)
		}
	}
}
