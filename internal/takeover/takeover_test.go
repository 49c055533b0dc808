package takeover

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const patience = time.Minute

// rig serves "first ", and then what rest writes.
type rig struct {
	*testing.T
	*Server
	addr         string
	client       *tls.Config // nil: no TLS
	taken, plain atomic.Int64
	left         chan struct{}
	logged       chan string
}

func (r *rig) Write(p []byte) (int, error) { r.logged <- string(p); return len(p), nil }

func newRig(t *testing.T, secure bool, s *http.Server, rest func(*http.Request, io.Writer)) *rig {
	r := &rig{T: t, left: make(chan struct{}, 100), logged: make(chan string, 100)}
	s.ErrorLog = log.New(r, "", 0)
	s.Handler = http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if q.URL.Path != "/unread" {
			io.Copy(io.Discard, q.Body)
		}
		if (q.TLS != nil) != secure {
			t.Errorf("a request's TLS is %v", q.TLS)
		}
		io.WriteString(w, "first ")
		http.NewResponseController(w).Flush()
		wait := patience
		if q.URL.Path == "/impatient" {
			wait = 10 * time.Millisecond
		}
		write := func(to io.Writer) { r.taken.Add(1); rest(q, to) }
		if !Continue(w, q, Rest{Write: write, Wait: wait, Left: func() { r.left <- struct{}{} }}) {
			r.plain.Add(1)
			rest(q, w)
		}
	})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	if r.addr = l.Addr().String(); secure {
		certs := httptest.NewTLSServer(nil)
		certs.Close()
		l, r.client = tls.NewListener(l, certs.TLS), certs.Client().Transport.(*http.Transport).TLSClientConfig
	}
	r.Server = NewServer(s)
	go r.Serve(l)
	t.Cleanup(func() { r.Close() })
	return r
}

func echoPath(q *http.Request, w io.Writer) {
	w.Write(nil)
	io.WriteString(w, q.URL.Path)
}

type caller struct {
	*testing.T
	net.Conn
	from *bufio.Reader
}

func (r *rig) dial() *caller {
	c, err := net.Dial("tcp", r.addr)
	if err != nil {
		r.Fatal(err)
	}
	if r.client != nil {
		c = tls.Client(c, &tls.Config{RootCAs: r.client.RootCAs, ServerName: "example.com"})
	}
	c.SetDeadline(time.Now().Add(patience))
	r.Cleanup(func() { c.Close() })
	return &caller{r.T, c, bufio.NewReader(c)}
}

func post(path string, headers ...string) string {
	return "POST " + path + " HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n" + strings.Join(headers, "") + "\r\n{}"
}

func (c *caller) begin(request string) io.Reader {
	c.Helper()
	io.WriteString(c, request)
	resp, err := http.ReadResponse(c.from, nil)
	if err != nil {
		c.Fatal(err)
	}
	return resp.Body
}

func (c *caller) expect(request, want string) {
	c.Helper()
	if got, err := io.ReadAll(c.begin(request)); string(got) != want || err != nil {
		c.Fatalf("%.50q, %v; want %.50q", got, err, want)
	}
}

func (c *caller) expectClosed() {
	c.Helper()
	if got, err := io.ReadAll(c.from); len(got) > 0 || errors.Is(err, os.ErrDeadlineExceeded) {
		c.Fatalf("%.50q, %v; want a closed connection", got, err)
	}
}

func withAndWithoutTLS(t *testing.T, f func(t *testing.T, secure bool)) {
	for _, secure := range []bool{false, true} {
		t.Run(fmt.Sprint("TLS=", secure), func(t *testing.T) { f(t, secure) })
	}
}

func TestConnectionServesRequestsInOrder(t *testing.T) {
	withAndWithoutTLS(t, func(t *testing.T, secure bool) {
		r := newRig(t, secure, new(http.Server), echoPath)
		c := r.dial()
		c.expect(post("/a"), "first /a")
		c.expect(post("/b")+"\r\n", "first /b")
		const many = 200 // more than net/http's buffer holds
		var all string
		for i := range many {
			all += post(fmt.Sprint("/", i))
		}
		io.WriteString(c, all)
		for i := range many {
			c.expect("", fmt.Sprint("first /", i))
		}
		c.expect("POST /c HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n0\r\n\r\n", "first /c")
		c.expect(post("/last", "Connection: close\r\n")+post("/never"), "first /last")
		c.expectClosed()
		if r.taken.Load() != many+3 || r.plain.Load() != 1 {
			t.Errorf("%d taken over, %d not", r.taken.Load(), r.plain.Load())
		}
	})
}

func TestLongPiecesArriveWhole(t *testing.T) {
	long := strings.Repeat("0123456789", frameBytes)
	r := newRig(t, false, new(http.Server), func(_ *http.Request, w io.Writer) { io.WriteString(w, long) })
	r.dial().expect(post("/"), "first "+long)
}

func TestRestOfABodyIsNoRequest(t *testing.T) {
	r := newRig(t, false, new(http.Server), echoPath)
	inner := post("/inner")
	head := "POST /unread HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n"
	c := r.dial()
	c.expect(fmt.Sprintf(head, len(inner))+inner, "first /unread") // net/http discards a short one
	c.expect(post("/next"), "first /next")
	io.ReadAll(c.begin(fmt.Sprintf(head, 1<<20) + inner))
	c.expectClosed()
	c = r.dial()
	io.ReadAll(c.begin("POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n0\r\nbad trailer\r\n" + inner))
	c.expectClosed()
	if r.taken.Load() != 2 || r.plain.Load() != 2 {
		t.Errorf("%d taken over, %d not", r.taken.Load(), r.plain.Load())
	}
}

func TestOtherProtocolsStayWithNetHTTP(t *testing.T) {
	var protocols http.Protocols
	protocols.SetUnencryptedHTTP2(true)
	h2 := &http.Transport{Protocols: new(protocols)}
	defer h2.CloseIdleConnections()
	protocols.SetHTTP1(true)
	r := newRig(t, false, &http.Server{Protocols: &protocols}, echoPath)
	r.dial().expect("POST /old HTTP/1.0\r\nContent-Length: 0\r\n\r\n", "first /old")
	resp, err := (&http.Client{Transport: h2}).Post("http://"+r.addr+"/new", "", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if got, _ := io.ReadAll(resp.Body); string(got) != "first /new" || r.taken.Load() != 0 {
		t.Errorf("%q; %d taken over", got, r.taken.Load())
	}
	c := r.dial()
	c.expect(post("/a"), "first /a")
	c.begin("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n") // too late to begin HTTP/2, so the response is of HTTP/1
}

func TestPanicBreaksTheResponseOff(t *testing.T) {
	withAndWithoutTLS(t, func(t *testing.T, secure bool) {
		r := newRig(t, secure, new(http.Server), func(q *http.Request, _ io.Writer) {
			if q.URL.Path == "/bug" {
				panic("a bug")
			}
			panic(http.ErrAbortHandler)
		})
		for _, path := range []string{"/abort", "/bug"} {
			if got, err := io.ReadAll(r.dial().begin(post(path))); string(got) != "first " || err != io.ErrUnexpectedEOF {
				t.Errorf("%s: %q, %v", path, got, err)
			}
		}
		if line := <-r.logged; !strings.Contains(line, "a bug") {
			t.Errorf("logged %q", line)
		}
	})
}

func TestClientThatLeavesIsNoticed(t *testing.T) {
	withAndWithoutTLS(t, func(t *testing.T, secure bool) {
		goOn := make(chan struct{})
		defer close(goOn)
		r := newRig(t, secure, new(http.Server), func(*http.Request, io.Writer) { <-goOn })
		c := r.dial()
		c.begin(post("/"))
		c.Close()
		<-r.left
	})
}

// flood writes until that fails.
func flood(failed chan error) func(*http.Request, io.Writer) {
	return func(_ *http.Request, w io.Writer) {
		piece := make([]byte, 64<<10)
		for {
			if _, err := w.Write(piece); err != nil {
				failed <- err
				return
			}
		}
	}
}

func TestClientThatStopsReadingFailsAWrite(t *testing.T) {
	failed := make(chan error, 1)
	body := newRig(t, false, new(http.Server), flood(failed)).dial().begin(post("/impatient"))
	if err := <-failed; !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("the write failed with %v", err)
	}
	if _, err := io.Copy(io.Discard, body); err == nil {
		t.Error("the client takes the response for whole")
	}
}

func TestCloseEndsAWriteThatWaits(t *testing.T) {
	withAndWithoutTLS(t, func(t *testing.T, secure bool) {
		failed := make(chan error, 1)
		r := newRig(t, secure, new(http.Server), flood(failed))
		r.dial().begin(post("/"))
		for r.taken.Load() == 0 {
			time.Sleep(time.Millisecond)
		}
		r.Close()
		if err := <-failed; errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("the write failed with %v", err)
		}
	})
}

// A load balancer counts on the idle timeout, which is far longer than that of a header.
func TestKeptConnectionHasTheIdleTimeout(t *testing.T) {
	const header = 300 * time.Millisecond
	c := newRig(t, false, &http.Server{ReadHeaderTimeout: header, IdleTimeout: patience}, echoPath).dial()
	c.expect(post("/a"), "first /a")
	time.Sleep(2 * header)
	c.expect(post("/b"), "first /b")
	io.WriteString(c, "POST /slow HTTP/1.1\r\n")
	c.expectClosed()

	c = newRig(t, false, &http.Server{IdleTimeout: 10 * time.Millisecond}, echoPath).dial()
	c.expect(post("/a"), "first /a")
	c.expectClosed()
}

func TestShutdownClosesIdleConnectionsAndLetsStreamsEnd(t *testing.T) {
	withAndWithoutTLS(t, func(t *testing.T, secure bool) {
		goOn := make(chan struct{})
		r := newRig(t, secure, new(http.Server), func(q *http.Request, w io.Writer) {
			if q.URL.Path == "/slow" {
				<-goOn
			}
			echoPath(q, w)
		})
		idle, busy := r.dial(), r.dial()
		idle.expect(post("/a"), "first /a")
		body := busy.begin(post("/slow"))
		if err := r.Shutdown(context.Background()); err != nil {
			t.Fatal(err)
		}
		idle.expectClosed()
		for r.Streams() != 1 {
			time.Sleep(time.Millisecond)
		}
		close(goOn)
		if got, err := io.ReadAll(body); string(got) != "first /slow" || err != nil {
			t.Errorf("%q, %v", got, err)
		}
		busy.expectClosed()
		for r.Streams() != 0 {
			time.Sleep(time.Millisecond)
		}
	})
}
