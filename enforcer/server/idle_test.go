package server

import (
	"io"
	"testing"
	"time"

	"github.com/valyala/fasthttp"
	"github.com/valyala/fasthttp/fasthttputil"
)

// Clients open connections in reserve. Like one under TLS, this one is no lingerConn.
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
