//go:build unix

package plainhttp

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"net/url"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/iotest"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func standard(t *testing.T) *http.Transport {
	s := &http.Transport{DialContext: new(net.Dialer).DialContext, MaxIdleConnsPerHost: 2, IdleConnTimeout: time.Minute, MaxResponseHeaderBytes: 4 << 10}
	t.Cleanup(s.CloseIdleConnections)
	return s
}

func newTransport(t *testing.T) *Transport {
	p := Over(standard(t))
	t.Cleanup(func() {
		for c := p.any(); c != nil; c = p.any() {
			p.expire(c)
		}
	})
	return p
}

func (t *Transport) any() *conn {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, idle := range t.idle {
		return idle[0]
	}
	return nil
}

// rawServer calls serve for each request's header. The connection is kept if it returns true.
func rawServer(t *testing.T, serve func(c *net.TCPConn, r *http.Request) bool) (url string, conns *atomic.Int64) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	conns = new(atomic.Int64)
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			conns.Add(1)
			go func() {
				defer c.Close()
				for from := bufio.NewReader(c); ; {
					if r, err := http.ReadRequest(from); err != nil || !serve(c.(*net.TCPConn), r) {
						return
					}
				}
			}()
		}
	}()
	return "http://" + l.Addr().String(), conns
}

func says(response string, keep bool) func(*net.TCPConn, *http.Request) bool {
	return func(c *net.TCPConn, r *http.Request) bool {
		io.Copy(io.Discard, r.Body)
		io.WriteString(c, response)
		return keep
	}
}

func send(ctx context.Context, by http.RoundTripper, url string, body io.Reader) (*http.Response, error) {
	r, _ := http.NewRequestWithContext(ctx, http.MethodPost, url, body)
	return by.RoundTrip(r)
}

// outcome is what a caller can tell of a response.
func outcome(by http.RoundTripper, url, body string) string {
	resp, err := send(context.Background(), by, url, strings.NewReader(body))
	if err != nil {
		return "no response"
	}
	defer resp.Body.Close()
	got, err := io.ReadAll(resp.Body)
	return fmt.Sprintf("%d %v %d %q broken=%t", resp.StatusCode, resp.Header, resp.ContentLength, got, err != nil)
}

const (
	ok      = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"
	chunked = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"
)

func TestResponsesAreReadAsNetHTTPReadsThem(t *testing.T) {
	var zipped bytes.Buffer
	z := gzip.NewWriter(&zipped)
	io.WriteString(z, "unzipped")
	z.Close()
	long := strings.Repeat("x", 5*readBytes)
	for _, c := range []struct {
		response string
		keep     bool
		conns    int64 // for three requests
	}{
		{ok, true, 1},
		{"HTTP/1.1 204 No Content\r\n\r\n", true, 1},
		{"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Early Hints\r\nLink: x\r\n\r\n" + ok, true, 1},
		{chunked + "2\r\nab\r\n1;x=y\r\nc\r\n0\r\nLate: 1\r\n\r\n", true, 1},
		{fmt.Sprintf("%s%x\r\n%s\r\n0\r\n\r\n", chunked, len(long), long), true, 1},
		{fmt.Sprintf("HTTP/1.1 200 OK\r\nContent-Encoding: gzip\r\nContent-Length: %d\r\n\r\n%s", zipped.Len(), &zipped), true, 1},
		{"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 2\r\n\r\nok", true, 3},
		{"HTTP/1.0 200 OK\r\n\r\nto the end", false, 3},
		{ok + "HTTP/1.1 500 Unasked\r\nContent-Length: 0\r\n\r\n", true, 3},
		{"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\ncut", false, 3},
		{chunked + "2\r\nab\r\n", false, 3},
		{chunked + "zz\r\n", true, 3},
		{"HTTP/1.1 200 OK\r\nLong: " + long + "\r\nContent-Length: 0\r\n\r\n", true, 3},
		{strings.Repeat("HTTP/1.1 100 Continue\r\n\r\n", 1000) + ok, true, 3},
		{"HTTP/1.1 200 OK\r\nContent-Le", false, 3},
		{"SSH-2.0\r\n", true, 3},
		{"", false, 3},
	} {
		url, conns := rawServer(t, says(c.response, c.keep))
		want, ours := outcome(standard(t), url, "{}"), newTransport(t)
		conns.Store(0)
		for _, body := range []string{"{}", long, "{}"} {
			if got := outcome(ours, url, body); got != want {
				t.Errorf("%.60q: %.200s, want %.200s", c.response, got, want)
			}
		}
		if conns.Load() != c.conns {
			t.Errorf("%.60q: %d connections, want %d", c.response, conns.Load(), c.conns)
		}
	}
}

func TestConnectionsThatTheServerHasClosedAreNotUsed(t *testing.T) {
	url, conns := rawServer(t, says(ok, false))
	p := newTransport(t)
	for range 3 {
		if got := outcome(p, url, "{}"); !strings.HasPrefix(got, "200") {
			t.Fatal(got)
		}
		p.any().socket.await()
	}
	if conns.Load() != 3 {
		t.Errorf("%d connections", conns.Load())
	}
}

func TestIdleConnectionsAreBounded(t *testing.T) {
	url, _ := rawServer(t, says(ok, true))
	p := newTransport(t)
	var open []*http.Response
	for range 4 {
		resp, err := send(t.Context(), p, url, strings.NewReader("{}"))
		if err != nil {
			t.Fatal(err)
		}
		open = append(open, resp)
	}
	for _, resp := range open {
		io.ReadAll(resp.Body)
	}
	if n := len(p.idle[p.any().address]); n != p.rest.MaxIdleConnsPerHost {
		t.Errorf("%d idle connections", n)
	}
	p = newTransport(t)
	p.rest.IdleConnTimeout = time.Millisecond
	for outcome(p, url, "{}"); p.any() != nil; {
		time.Sleep(time.Millisecond)
	}
}

func TestRefusalOfAnUnreadBodyArrives(t *testing.T) {
	end := make(chan struct{})
	defer close(end)
	url, _ := rawServer(t, func(c *net.TCPConn, _ *http.Request) bool {
		io.WriteString(c, "HTTP/1.1 413 Too Large\r\nContent-Length: 2\r\n\r\nno")
		<-end
		return false
	})
	p := newTransport(t)
	if got := outcome(p, url, strings.Repeat("x", 32<<20)); !strings.HasPrefix(got, "413") || p.any() != nil {
		t.Errorf("%s; the connection is kept: %t", got, p.any() != nil)
	}
}

func TestBodyThatFailsEndsTheRequest(t *testing.T) {
	url, _ := rawServer(t, func(_ *net.TCPConn, r *http.Request) bool { io.Copy(io.Discard, r.Body); return false })
	var wrote error
	ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{WroteRequest: func(w httptrace.WroteRequestInfo) { wrote = w.Err }})
	for _, length := range []int64{-1, 10, 1 << 20} {
		r, _ := http.NewRequestWithContext(ctx, http.MethodPost, url, iotest.ErrReader(errors.New("no disk")))
		r.ContentLength, wrote = length, nil
		if _, err := newTransport(t).RoundTrip(r); err == nil || wrote == nil {
			t.Errorf("%d bytes: %v; the trace has %v", length, err, wrote)
		}
	}
}

func TestCallerCanEndAResponseThatWaits(t *testing.T) {
	hungUp := make(chan struct{})
	url, _ := rawServer(t, func(c *net.TCPConn, r *http.Request) bool {
		io.Copy(io.Discard, r.Body)
		if r.URL.Path == "/begun" {
			io.WriteString(c, chunked)
		}
		c.Read(make([]byte, 1))
		hungUp <- struct{}{}
		return false
	})
	p := newTransport(t)
	ctx, cancel := context.WithCancel(t.Context())
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{WroteRequest: func(httptrace.WroteRequestInfo) { time.AfterFunc(100*time.Millisecond, cancel) }})
	if _, err := send(ctx, p, url, strings.NewReader("{}")); err != context.Canceled {
		t.Errorf("before the header: %v", err)
	}
	<-hungUp
	for _, byClose := range []bool{false, true} {
		ctx, cancel := context.WithCancel(t.Context())
		resp, err := send(ctx, p, url+"/begun", strings.NewReader("{}"))
		if err != nil {
			t.Fatal(err)
		}
		if byClose {
			go resp.Body.Close()
		} else {
			go cancel()
		}
		if _, err := io.ReadAll(resp.Body); err == nil || errors.Is(err, context.Canceled) == byClose {
			t.Errorf("closed %t: %v", byClose, err)
		}
		<-hungUp
		cancel()
	}
}

// The wait takes the socket's error, and a body that ends with its connection must not seem whole for that.
func TestResetIsNoEnd(t *testing.T) {
	goOn := make(chan struct{})
	url, _ := rawServer(t, func(c *net.TCPConn, r *http.Request) bool {
		says("HTTP/1.0 200 OK\r\n\r\n", false)(c, r)
		<-goOn
		c.SetLinger(0)
		return false
	})
	resp, err := send(t.Context(), newTransport(t), url, strings.NewReader("{}"))
	if err != nil {
		t.Fatal(err)
	}
	close(goOn)
	resp.Body.Read(nil)
	if _, err := io.ReadAll(resp.Body); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("%v", err)
	}
}

func TestResponseThatWaitsHasNoBuffer(t *testing.T) {
	url, _ := rawServer(t, says(chunked+"2\r\nab\r\n", true))
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	resp, err := send(ctx, newTransport(t), url, strings.NewReader("{}"))
	if err != nil {
		t.Fatal(err)
	}
	io.ReadFull(resp.Body, make([]byte, 2))
	c, held := resp.Body.(*body).conn, -1
	c.socket.ready = func(uintptr) bool { held = c.in.Size(); return true }
	if n, err := resp.Body.Read(nil); n != 0 || err != nil || held != 0 {
		t.Errorf("%d, %v; it waits with %d bytes", n, err, held)
	}
}

func TestProxyGetsTheWholeURLAndItsUser(t *testing.T) {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header()["Date"] = nil
		fmt.Fprint(w, r.RequestURI, " ", r.Header.Get("Proxy-Authorization"))
	}))
	defer proxy.Close()
	at, _ := url.Parse(proxy.URL)
	at.User = url.UserPassword("me", "p@ss")
	theirs, ours := standard(t), newTransport(t)
	theirs.Proxy, ours.rest.Proxy = http.ProxyURL(at), http.ProxyURL(at)
	const to = "http://model.invalid/v1/x?y=1"
	if got, want := outcome(ours, to, "{}"), outcome(theirs, to, "{}"); got != want || !strings.Contains(got, to+" Basic ") || ours.any() == nil {
		t.Errorf("%s, want %s", got, want)
	}
	refused := errors.New("refused")
	ours.rest.Proxy = func(*http.Request) (*url.URL, error) { return nil, refused }
	if _, err := send(t.Context(), ours, proxy.URL, nil); err != refused {
		t.Errorf("%v", err)
	}
}

func TestHeaderWithALineBreakIsNotSent(t *testing.T) {
	url, conns := rawServer(t, says(ok, true))
	r, _ := http.NewRequest(http.MethodPost, url, nil)
	r.Header.Set("Authorization", "a\r\nb: c")
	if _, err := newTransport(t).RoundTrip(r); err == nil || conns.Load() != 0 {
		t.Errorf("%v, %d connections", err, conns.Load())
	}
}
