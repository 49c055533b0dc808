package gateway

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
)

func callOfSize(bytes int) string {
	return `{"model":"m","padding":"` + strings.Repeat("x", bytes) + `",` + hello + `}`
}

func TestOneAccountsLargeRequestsLeaveMemoryForAnother(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newScripted(t, on, 1000*dollar, func(w http.ResponseWriter, q *http.Request, body string) {
			lasts(q, 10*time.Second)
			says(chatReply, "m", "")(w, q, body)
		})
		r.gateway.bodies.Bytes = 4 << 20
		serve := func(key string, bytes int) *httptest.ResponseRecorder {
			q, w := httptest.NewRequest(http.MethodPost, chatPath, strings.NewReader(callOfSize(bytes))), httptest.NewRecorder()
			q.Header.Set("Authorization", "Bearer "+key)
			r.gateway.ServeHTTP(w, q)
			return w
		}
		var heavy sync.WaitGroup
		for _, bytes := range []int{1 << 20, 1 << 20, 1 << 20, 1 << 20, 300_000, 300_000, 100_000, 100_000, 100_000, 100_000, 100_000, 100_000} {
			heavy.Go(func() { serve("globex", bytes) })
			synctest.Wait()
		}
		if w := serve("globex", 400_000); w.Code != 503 || !strings.Contains(w.Body.String(), "share of this gateway's memory") {
			t.Errorf("the heavy account gets %d %s", w.Code, w.Body)
		}
		if w := serve("acme", 400_000); w.Code != 200 {
			t.Errorf("another account gets %d %s", w.Code, w.Body)
		}
		if heavy.Wait(); r.gateway.bodies.Used() != 0 {
			t.Errorf("%d bytes are not given back", r.gateway.bodies.Used())
		}
	})
}

func TestARequestThatDeclaresTooMuchIsRefusedUnread(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newScripted(t, on, dollar, says(""))
		for _, path := range []string{chatPath, "/v1/files"} {
			q, w := httptest.NewRequest(http.MethodPost, path, iotest.ErrReader(errors.New("it was read"))), httptest.NewRecorder()
			q.ContentLength = 1 << 30
			q.Header.Set("Authorization", "Bearer acme")
			if r.gateway.ServeHTTP(w, q); w.Code != http.StatusRequestEntityTooLarge {
				t.Errorf("%s: %d %s", path, w.Code, w.Body)
			}
		}
	})
}

func TestAResponseThatDoesNotFitNamesTheCause(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		length, want, retry string
		status              int
	}{{"70000000", "larger than this gateway can read", "false", 502}, {"8000000", "memory", "", 503}} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newScripted(t, on, dollar, func(w http.ResponseWriter, _ *http.Request, _ string) {
				w.Header().Set("Content-Length", c.length)
				io.WriteString(w, "{")
			})
			r.gateway.bodies.Bytes = 4 << 20
			status, h, body := r.post(chatPath, callOfSize(0))
			if e := r.node.lines(t, 1)[0]; status != c.status || !strings.Contains(body, c.want) || h.Get("X-Should-Retry") != c.retry || e.Usage["output_tokens"] < usualAtFirst || len(e.Uncertain) == 0 {
				t.Errorf("a response of %s bytes gives %d %s, and %+v", c.length, status, body, e)
			}
		})
	}
}

// TCP's resets decide, so this needs real sockets.
func TestAClientThatSendsItsWholeBodyFirstGetsItsRefusal(t *testing.T) {
	t.Parallel()
	r := newRig(t, 0, demo.Options{}, nil)
	r.gateway.bodies.Bytes = 1 << 20
	for size, want := range map[int]int{16 << 20: http.StatusServiceUnavailable, client.MaxAIBody + 1: http.StatusRequestEntityTooLarge} {
		conn, err := net.Dial("tcp", strings.TrimPrefix(r.url, "http://"))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		fmt.Fprintf(conn, "POST /v1/embeddings HTTP/1.1\r\nHost: gateway\r\nAuthorization: Bearer acme\r\nContent-Length: %d\r\n\r\n", size)
		if _, err := conn.Write(make([]byte, size)); err != nil {
			t.Fatalf("sending %d bytes: %v", size, err)
		}
		if resp, err := http.ReadResponse(bufio.NewReader(conn), nil); err != nil || resp.StatusCode != want {
			t.Errorf("after %d bytes: %+v, %v; want %d", size, resp, err, want)
		}
	}
}

func TestAStoredResponseCountsAgainstItsAccountsMemory(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newScripted(t, on, dollar, says(storedResponse, 1))
		r.gateway.bodies.Bytes = 4 << 20
		r.post("/v1/responses", `{"model":"m","input":"x"}`)
		for size, want := range map[int]int{500_000: http.StatusOK, 8 << 20: http.StatusServiceUnavailable} {
			r.follow(says(`{"id":"resp_1","output_text":%q}`, strings.Repeat("x", size)))
			q, _ := http.NewRequest(http.MethodGet, r.url+"/v1/responses/resp_1", nil)
			status, _, body := r.do(q)
			if synctest.Wait(); status != want || (len(body) > size) != (want == http.StatusOK) || r.gateway.bodies.Used() != 0 {
				t.Errorf("%d bytes: %d %.100s, with %d bytes not given back", size, status, body, r.gateway.bodies.Used())
			}
		}
	})
}

func TestTheMemoryForBodiesFollowsTheMemoryLimit(t *testing.T) {
	t.Parallel()
	r := newRig(t, dollar, demo.Options{}, nil)
	for limit, wantMiB := range map[int64]int64{0: 512, 1: 16, 256 << 20: 96, 512 << 20: 224, 2 << 30: 512, math.MaxInt64: 512} {
		o := r.gateway.opts
		o.Dir, o.MemoryLimit = t.TempDir(), limit
		g, err := New(o)
		if err != nil {
			t.Fatal(err)
		}
		if g.bodies.Bytes != wantMiB<<20 || g.maxWaitingBytes() != wantMiB<<20/4 {
			t.Errorf("a limit of %d leaves %d bytes, and %d for waiting calls; want %d MiB and a quarter", limit, g.bodies.Bytes, g.maxWaitingBytes(), wantMiB)
		}
		g.Close(t.Context())
	}
}
