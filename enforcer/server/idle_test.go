package server

import (
	"io"
	"testing"
	"time"

	"github.com/valyala/fasthttp"
	"github.com/valyala/fasthttp/fasthttputil"
)

// A node's own gateway calls it in memory, and opens connections in reserve.
func TestAnUnusedConnectionInMemoryEndsWithoutAResponse(t *testing.T) {
	door := fasthttputil.NewInmemoryListener()
	defer door.Close()
	s := new(server)
	go (&fasthttp.Server{Handler: s.handle, ErrorHandler: s.handleBroken, ReadTimeout: time.Millisecond}).Serve(Linger(door))
	c, err := door.Dial()
	mustDo(t, err)
	defer c.Close()
	if got, err := io.ReadAll(c); len(got) > 0 || err != nil {
		t.Errorf("the server sent %q, %v", got, err)
	}
}
