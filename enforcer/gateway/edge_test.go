package gateway

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/internal/outbound"
)

// edgeRig is a rig in virtual time, whose node has a clock of its own and can fail in parts.
type edgeRig struct {
	*rig
	dir      string
	failOpen FailOpen
	registry *prometheus.Registry
	stop     func()

	ahead   atomic.Int64           // of the node's clock
	mute    atomic.Bool            // the node does not tell its clock in /readyz
	refuses atomic.Pointer[string] // paths with this in them get a 503
}

func inEdgeRig(t *testing.T, limit int64, o FailOpen, f func(r *edgeRig)) {
	inVirtualTime(t, func(t *testing.T, on network) {
		r := &edgeRig{rig: newRigOn(t, on, limit, demo.Options{}, nil), dir: t.TempDir(), failOpen: o}
		r.node.url = on.serve(t, http.HandlerFunc(r.front))
		r.restart()
		f(r)
		time.Sleep(time.Minute) // timers of holds run out
	})
}

func (r *edgeRig) front(w http.ResponseWriter, q *http.Request) {
	if part := r.refuses.Load(); part != nil && strings.Contains(q.URL.Path, *part) {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	now := time.Now().Add(time.Duration(r.ahead.Load()))
	if !r.mute.Load() {
		w.Header().Set(client.HeaderTime, strconv.FormatInt(now.UnixMilli(), 10))
	}
	w.Header().Set("Content-Type", "application/json")
	switch q.URL.Path {
	case "/v1/ingest":
		r.ingest(w, q, now)
	case "/v1/check":
		var d client.CheckResponse
		got := httptest.NewRecorder()
		r.node.serve(got, q)
		json.Unmarshal(got.Body.Bytes(), &d)
		if d.ExpiresAt != nil {
			d.ExpiresAt = new(now.Add(time.Minute))
		}
		json.NewEncoder(w).Encode(d)
	default:
		r.node.serve(w, q)
	}
}

// ingest refuses events from the future, as a real node does.
func (r *edgeRig) ingest(w http.ResponseWriter, q *http.Request, now time.Time) {
	var in client.IngestRequest
	json.NewDecoder(q.Body).Decode(&in)
	r.node.mu.Lock()
	defer r.node.mu.Unlock()
	var answer client.IngestResponse
	for i, e := range in.Events {
		if e.At.After(now.Add(5 * time.Minute)) {
			answer.Rejected = append(answer.Rejected, client.Rejection{Index: i, ID: e.ID, Code: "invalid_time"})
		} else if answer.Accepted++; len(r.node.ingest([]client.Event{e}).Rejected) > 0 {
			r.Errorf("event %s came with two bodies", e.ID)
		}
	}
	json.NewEncoder(w).Encode(answer)
}

// restart replaces the gateway by another in the same directory.
func (r *edgeRig) restart() {
	if r.stop != nil {
		r.stop()
	}
	c, err := client.New(client.Options{Endpoints: []string{r.node.url}, Token: "bt_test", HTTPClient: r.http})
	if err != nil {
		r.Fatal(err)
	}
	out := outbound.Transport(loopback)
	r.on.join(out)
	r.registry = prometheus.NewRegistry()
	g, err := newOver(out, Options{
		Client: c, Providers: r.gateway.opts.Providers, Dir: r.dir, FailOpen: r.failOpen, Registerer: r.registry, Logger: slog.New(slog.NewTextHandler(r.Output(), nil)),
	})
	if err != nil {
		r.Fatal(err)
	}
	r.stop = sync.OnceFunc(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		g.Close(ctx)
		c.Close()
	})
	r.Cleanup(r.stop)
	r.gateway, r.url = g, r.on.serve(r.T, g)
}

// away takes the whole cluster away, or brings it back, and lets the gateway notice.
func (r *edgeRig) away(is bool) {
	time.Sleep(2 * healthFor)
	if r.refuses.Store(nil); is {
		r.refuses.Store(new("/"))
	}
	time.Sleep(2 * healthFor)
}

// chat makes a call of 100 output tokens, which costs a little over 150,000.
func (r *edgeRig) chat(want int, more ...string) {
	r.Helper()
	if status, _, body := r.post("/v1/chat/completions", `{"model":"m","max_tokens":100,"messages":[{"role":"user","content":"[[demo in=1 out=100]]"}]}`, more...); status != want {
		r.Fatalf("%d %s, want %d", status, body, want)
	}
}

func (r *edgeRig) stream(order string) string {
	_, _, body := r.post("/v1/chat/completions", `{"model":"m","stream":true,"messages":[{"role":"user","content":"[[demo `+order+`]]"}]}`)
	return body
}

func (r *edgeRig) wantReady(want int, why string) {
	r.Helper()
	q, _ := http.NewRequest(http.MethodGet, r.url+"/readyz", nil)
	if status, _, body := r.do(q); status != want || !strings.Contains(body, why) {
		r.Fatalf("/readyz: %d %s, want %d %s", status, body, want, why)
	}
}

func TestAGatewayFailsClosedByDefault(t *testing.T) {
	t.Parallel()
	inEdgeRig(t, 0, FailOpen{}, func(r *edgeRig) {
		r.chat(200)
		r.wantReady(200, "ok")
		r.away(true)
		r.chat(503)
		r.wantReady(503, "no node")
		r.away(false)
		r.gateway.Stopping()
		r.wantReady(503, "stopping")
		r.chat(200)
	})
}

func TestFailingOpenIsOnlyForWhatWasLatelyAllowed(t *testing.T) {
	t.Parallel()
	inEdgeRig(t, 0, FailOpen{For: 10 * time.Minute, USD: 1e9}, func(r *edgeRig) {
		r.chat(200, "Authorization", "Bearer long-ago")
		time.Sleep(recentlyAllowed)
		r.chat(200)
		r.chat(200, "Authorization", "Bearer refused")
		r.node.with(func() { r.node.blocks = "m" })
		r.chat(403, "Authorization", "Bearer refused")

		r.refuses.Store(new("/v1/check")) // busy, and not away
		r.chat(503)
		r.away(true)
		r.wantReady(200, "ok")
		r.chat(200)
		for _, key := range []string{"long-ago", "refused", "never-seen"} {
			r.chat(503, "Authorization", "Bearer "+key)
		}
		r.chat(503, "Bursar-Member", "another")
		r.gateway.opts.Unfit = func() error { return errors.New("its node's clock is wrong") }
		r.chat(503)
		r.wantReady(503, "its node's clock")
		r.gateway.opts.Unfit = nil
		if status, _, _ := r.post("/v1/chat/completions", `{"model":"other",`+ask+`}`); status != 503 {
			r.Errorf("another model: %d", status)
		}
		time.Sleep(10 * time.Minute)
		r.chat(503)
		r.wantReady(503, "no node")

		r.away(false)
		time.Sleep(time.Minute)
		r.equal(4)
		if marked := slices.DeleteFunc(r.node.lines(r.T, 4), func(e client.Event) bool { return !failedOpen(&e) }); len(marked) != 1 || marked[0].Key != "key_acme" {
			r.Errorf("marked lines: %+v, want one", marked)
		}
	})
}

func TestEachOutageIsLoggedWithItsCauseAndItsEnd(t *testing.T) {
	t.Parallel()
	inEdgeRig(t, 0, FailOpen{For: time.Hour, USD: 1e9}, func(r *edgeRig) {
		var logged strings.Builder // written under the standby's mutex
		standby := r.gateway.standby
		standby.log = slog.New(slog.NewTextHandler(&logged, nil))
		r.chat(200)
		for range 2 {
			r.away(true)
			r.chat(200)
			r.chat(200)
			r.away(false)
			time.Sleep(10 * time.Second)
			r.chat(200)
		}
		standby.mu.Lock()
		defer standby.mu.Unlock()
		for _, want := range []string{"failing open", "http_503", "unchecked=2"} {
			if strings.Count(logged.String(), want) != 2 {
				r.Errorf("two outages have logged %q, want %q twice", &logged, want)
			}
		}
	})
}

func TestFailingOpenIsNotForASecretThatWasRotatedOut(t *testing.T) {
	t.Parallel()
	inEdgeRig(t, 0, FailOpen{For: time.Hour, USD: 1e9}, func(r *edgeRig) {
		r.gateway.known.keep("leaked", identity{account: "acme", key: "key_acme"}) // it called before the rotation
		r.chat(200)
		r.away(true)
		r.chat(200)
		r.chat(503, "Authorization", "Bearer leaked")
		r.away(false)
	})
}

func TestTheDollarsOfFailingOpenOutlastARestartAndAShortReturn(t *testing.T) {
	t.Parallel()
	inEdgeRig(t, 0, FailOpen{For: time.Hour, USD: 550_000}, func(r *edgeRig) {
		r.chat(200)
		r.away(true)
		r.chat(200)
		r.chat(200)
		r.restart()
		r.chat(503) // it knows no key
		r.away(false)
		r.chat(200)
		r.away(true)
		r.chat(200)
		r.chat(503)

		r.away(false)
		time.Sleep(2 * renewAfter)
		r.chat(200)
		r.away(true)
		var passed atomic.Int64
		var calls sync.WaitGroup
		for range 10 {
			calls.Go(func() {
				if status, _, _ := r.post("/v1/chat/completions", `{"model":"m","max_tokens":100,"messages":[{"role":"user","content":"[[demo in=1 out=100 rate=20]]"}]}`); status == 200 {
					passed.Add(1)
				}
			})
		}
		if calls.Wait(); passed.Load() != 3 {
			r.Errorf("%d of ten calls at once passed on a renewed allowance, want 3", passed.Load())
		}
		r.away(false)
		time.Sleep(time.Minute)
		r.equal(9)
	})
}

func TestAStreamThatFailedOpenEndsWhereItsDollarsDo(t *testing.T) {
	t.Parallel()
	inEdgeRig(t, 0, FailOpen{For: time.Hour, USD: 1e9}, func(r *edgeRig) {
		r.chat(200)
		r.away(true)
		endless := r.on.serve(r.T, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
			io.Copy(io.Discard, q.Body)
			for w.Header().Set("Content-Type", "text/event-stream"); q.Context().Err() == nil; time.Sleep(time.Second) {
				fmt.Fprintf(w, "data: {\"choices\":[{\"delta\":{\"content\":%q}}]}\n\n", strings.Repeat(" the", 500))
				w.(http.Flusher).Flush()
			}
		}))
		r.gateway.opts.Providers.(Fixed)[0].BaseURL = endless
		if body := r.stream(""); !strings.Contains(body, `"error"`) {
			r.Errorf("it ends with %s", body[len(body)-200:])
		}
		r.away(false)
		time.Sleep(time.Minute)
		for _, e := range r.node.lines(r.T, 2) {
			if e.Usage["output_tokens"] > 17_000 {
				r.Errorf("%v", e.Usage)
			}
		}
	})
}

func TestAnInterruptedStreamEndsWithAnErrorEventAndItsLine(t *testing.T) {
	t.Parallel()
	inEdgeRig(t, 0, FailOpen{}, func(r *edgeRig) {
		time.AfterFunc(2*time.Second, r.gateway.Interrupt)
		body := r.stream("out=1000 rate=50")
		if last := body[strings.LastIndex(body, "data:"):]; !strings.Contains(last, `"error"`) || !strings.Contains(last, "shutting down") {
			r.Errorf("it ends with %s", last)
		}
		if e := r.node.lines(r.T, 1)[0]; e.Basis != client.BasisCounted || e.Usage["output_tokens"] < 90 || e.Usage["output_tokens"] > 110 {
			r.Errorf("%s %v, want about 100 tokens that were counted", e.Basis, e.Usage)
		}
	})
}

func TestAStreamGoesOnWhileTheNodeOfItsHoldIsAway(t *testing.T) {
	t.Parallel()
	for limit, whole := range map[int64]bool{100_000: true, 1500: false} {
		inEdgeRig(t, limit, FailOpen{}, func(r *edgeRig) {
			r.refuses.Store(new("/extend"))
			if body := r.stream("in=1 out=3000 rate=100"); strings.Contains(body, "[DONE]") != whole {
				r.Errorf("with a limit of %d it ends with %s", limit, body[len(body)-200:])
			}
			if e := r.node.lines(r.T, 1)[0]; tokens(e.Usage) > limit {
				r.Errorf("%v of %d", e.Usage, limit)
			}
		})
	}
}

func TestAGatewayWithAWrongClockLosesNoChargeAndThenRefuses(t *testing.T) {
	t.Parallel()
	for _, ahead := range []time.Duration{10 * time.Minute, -48 * time.Hour} {
		inEdgeRig(t, 0, FailOpen{}, func(r *edgeRig) {
			r.ahead.Store(int64(-ahead))
			r.mute.Store(true)
			r.chat(200)
			r.equal(1)
			if off := time.Until(r.node.lines(r.T, 1)[0].At) + ahead; off.Abs() > time.Second {
				r.Errorf("the line is %v off the node's time", off)
			}
			r.mute.Store(false)
			time.Sleep(healthFor)
			r.wantReady(503, fmt.Sprint("clock is ", ahead.Abs()))
			r.chat(503)
			r.ahead.Store(0)
			time.Sleep(healthFor)
			r.chat(200)
		})
	}
}

func TestAnEventThatIsRefusedForItsTimeIsSentWithoutOne(t *testing.T) {
	t.Parallel()
	inEdgeRig(t, 0, FailOpen{}, func(r *edgeRig) {
		e := client.Event{ID: "e1", Account: "acme", Usage: client.Usage{"output_tokens": 7}, At: time.Now().Add(time.Hour)}
		r.gateway.journal.Begin(e)
		r.gateway.journal.Settle(e)
		if got := r.node.lines(r.T, 1)[0]; got.Usage["output_tokens"] != 7 {
			r.Errorf("%+v", got)
		}
	})
}

func TestRefusalsAreCountedFromTheStartAndAlwaysByACode(t *testing.T) {
	t.Parallel()
	inEdgeRig(t, 0, FailOpen{}, func(r *edgeRig) {
		r.post("/nowhere", "{}")
		families, err := r.registry.Gather()
		if err != nil {
			r.Fatal(err)
		}
		counts := map[string]float64{}
		for _, f := range families {
			for _, m := range f.GetMetric() {
				if f.GetName() == "bursar_gateway_refusals_total" {
					counts[m.GetLabel()[0].GetValue()] = m.GetCounter().GetValue()
				}
			}
		}
		_, blank := counts[""]
		if _, present := counts["budget_exhausted"]; blank || !present || counts["not_found"] != 1 {
			r.Errorf("%v", counts)
		}
	})
}

func TestTheFirstCallWithASessionFailsOpenToo(t *testing.T) {
	t.Parallel()
	inEdgeRig(t, 0, FailOpen{For: time.Hour, USD: 1e9}, func(r *edgeRig) {
		r.node.set(func(n *node) { n.settings = &nodeapi.Settings{Subjects: true, DetectSubjects: true} })
		r.chat(200)
		r.away(true)
		r.chat(200, "Session-Id", "s-1")
		r.away(false)
		time.Sleep(time.Minute)
		if lines := r.node.lines(r.T, 2); !slices.ContainsFunc(lines, func(e client.Event) bool { return e.Subjects["session"] == "s-1" }) {
			r.Errorf("no line has the session: %+v", lines)
		}
	})
}
