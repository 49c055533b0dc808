package gateway

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
)

// oneCallServer answers the first request of each connection, announces that it keeps the connection, and
// leaves the second request to end. It counts the requests that it has read.
func oneCallServer(t *testing.T, end func(c *net.TCPConn, read func())) (url string, requests *atomic.Int64) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	requests = new(atomic.Int64)
	serve := func(c net.Conn) {
		defer c.Close()
		from := bufio.NewReader(c)
		read := func() {
			if q, err := http.ReadRequest(from); err == nil {
				io.Copy(io.Discard, q.Body)
				requests.Add(1)
			}
		}
		read()
		reply := fmt.Sprintf(chatReply, "m", "")
		fmt.Fprintf(c, "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len(reply), reply)
		end(c.(*net.TCPConn), read)
	}
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go serve(c)
		}
	}()
	return "http://" + l.Addr().String(), requests
}

// TCP's resets decide, so this needs real sockets.
func TestStaleConnectionIsRetriedUnlessTheRequestWasRead(t *testing.T) {
	t.Parallel()
	arrives := func(c net.Conn) { c.Read(make([]byte, 1)) }
	for _, c := range []struct {
		name   string
		end    func(c *net.TCPConn, read func())
		status int
		basis  string
		marks  int
		read   int64
	}{
		{"it closes with the request unread", func(c *net.TCPConn, _ func()) { arrives(c) }, 200, client.BasisTold, 1, 2},
		{"it shuts down first", func(c *net.TCPConn, _ func()) { arrives(c); c.CloseWrite() }, 200, client.BasisTold, 0, 2},
		{"it reads the request and fails", func(_ *net.TCPConn, read func()) { read() }, 502, client.BasisCounted, 1, 2},
		{"it reads the request and aborts", func(c *net.TCPConn, read func()) { read(); c.SetLinger(0) }, 200, client.BasisTold, 1, 3},
	} {
		r := newRig(t, 0, demo.Options{}, nil)
		url, requests := oneCallServer(t, c.end)
		r.open(t.TempDir(), Fixed{{ID: "p", Kind: KindOpenAI, BaseURL: url}})
		r.post("/v1/chat/completions", `{"model":"m",`+hello+`}`)
		status, _, body := r.post("/v1/chat/completions", `{"model":"m",`+hello+`}`)
		lines, bases := r.node.lines(t, 2), map[string]int{client.BasisTold: -1}
		marks := 0
		for _, e := range lines {
			marks += len(e.Uncertain)
			bases[e.Basis]++
		}
		if status != c.status || requests.Load() != c.read || marks != c.marks || len(lines) != 2 || bases[c.basis] != 1 {
			t.Errorf("%s: %d %s; the server has read %d requests, and the ledger has %+v", c.name, status, body, requests.Load(), lines)
		}
	}
}
