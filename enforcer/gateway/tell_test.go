package gateway

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client/export"
	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
)

// listener is a sink that keeps what it hears.
func listener(t *testing.T, on network) (url string, heard chan string) {
	heard = make(chan string, 100)
	url = on.serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		b, _ := io.ReadAll(r.Body)
		heard <- r.Header.Get("X-Token") + string(b)
	}))
	return url, heard
}

type theseSinks []export.Sink

func (s theseSinks) Sinks(string) []export.Sink { return s }

// sinksWithTree also know that every key is alice's, who is in team-a.
type sinksWithTree struct{ theseSinks }

func (sinksWithTree) Chain(_ string, ids []string) []string { return append(ids, "alice", "team-a") }

func TestSinkOfATeamHearsOfItsPeoplesKeys(t *testing.T) {
	t.Parallel()
	r := newRig(t, 0, demo.Options{}, nil)
	url, heard := listener(t, r.on)
	none, nothing := listener(t, r.on)
	r.gateway.opts.Sinks = sinksWithTree{theseSinks{{ID: "a", Type: export.SinkHTTP, URL: url, Entity: "team-a"}, {ID: "b", Type: export.SinkHTTP, URL: none, Entity: "team-b"}}}
	r.post("/v1/chat/completions", chat("out=5"))
	select {
	case said := <-heard:
		if !strings.Contains(said, `"entities":["alice"]`) {
			t.Errorf("%s, want whose key it was", said)
		}
	case <-time.After(10 * time.Second):
		t.Error("it hears nothing")
	}
	if len(nothing) > 0 {
		t.Error("the sink of another team hears of it")
	}
}

// sinksOfAChild know that every key is a child of a key of alice's.
type sinksOfAChild struct{ theseSinks }

func (sinksOfAChild) Chain(_ string, ids []string) []string {
	return append(ids, "key_01ARZ3NDEKTSV4RRFFQ69G5FAV", "alice")
}

func TestSinksHearWhoseAMembersKeyIsAndNotWhatItClaims(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newRigOn(t, on, 0, demo.Options{}, nil)
		all, heard := listener(t, on)
		bos, nothing := listener(t, on)
		r.gateway.opts.Sinks = sinksOfAChild{theseSinks{{ID: "a", Type: export.SinkHTTP, URL: all}, {ID: "b", Type: export.SinkHTTP, URL: bos, Entity: "bo"}}}
		r.post("/v1/chat/completions", chat("out=5"), "Authorization", "Bearer adas", headerMember, "bo@acme.test", headerEntities, "bo")
		if said := <-heard; !strings.Contains(said, `"entities":["alice"],"member":"ada@acme.test"`) {
			t.Errorf("%s, want the key's entity and owner", said)
		}
		if time.Sleep(2 * export.SendEvery); len(nothing) > 0 {
			t.Error("the sink of an entity that the call only names hears of it")
		}
	})
}

func TestSinksHearWhatTheyMay(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) { // both calls are told in one batch
		r := newRigOn(t, on, 0, demo.Options{}, nil)
		plain, private := listener(t, on)
		open, content := listener(t, on)
		traces, otlp := listener(t, on)
		none, nothing := listener(t, on)
		r.gateway.opts.Sinks = theseSinks{
			{ID: "private", Type: export.SinkHTTP, URL: plain, Headers: map[string]string{"X-Token": "secret"}},
			{ID: "content", Type: export.SinkHTTP, URL: open, Content: true},
			{ID: "traces", Type: export.SinkOTLP, Encoding: export.EncodingJSON, URL: traces},
			{ID: "other", Type: export.SinkHTTP, URL: none, Entity: "somebody-else"},
		}
		r.post("/v1/chat/completions", chat("out=5"))
		r.post("/v1/chat/completions", chat("status=500"))
		next := func(from chan string) string {
			t.Helper()
			select {
			case s := <-from:
				return s
			case <-time.After(10 * time.Second):
				t.Fatal("a sink hears nothing")
				return ""
			}
		}
		said := next(private)
		var calls []export.Record
		if err := json.Unmarshal([]byte(strings.TrimPrefix(said, "secret")), &calls); err != nil || len(calls) != 2 {
			t.Fatalf("%s: %v", said, err)
		}
		if c := calls[0]; c.Status != 200 || c.Usage["output_tokens"] != 5 || c.Key != "key_acme" || c.Provider != "open" || calls[1].Status != 500 {
			t.Errorf("%s", said)
		}
		if strings.Contains(said, "demo out") || strings.Contains(said, "answer comes") {
			t.Errorf("a private sink hears %s", said)
		}
		if said := next(content); !strings.Contains(said, "demo out=5") || !strings.Contains(said, "answer comes") {
			t.Errorf("one that may hear all hears %s", said)
		}
		if said := next(otlp); !strings.Contains(said, `{"key":"gen_ai.usage.output_tokens","value":{"intValue":"5"}}`) || strings.Contains(said, "answer comes") {
			t.Errorf("one of traces hears %s", said)
		}
		if len(nothing) > 0 {
			t.Error("a sink hears of calls that are not its own")
		}
	})
}

func TestSlowSinkCostsCallsNothing(t *testing.T) {
	t.Parallel()
	r := newRig(t, 0, demo.Options{}, nil)
	over := make(chan struct{})
	slow := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-over }))
	defer slow.Close()
	defer close(over)
	r.gateway.opts.Sinks = theseSinks{{ID: "slow", Type: export.SinkHTTP, URL: slow.URL}}
	began := time.Now()
	for range 6 * export.BatchLength {
		r.post("/v1/chat/completions", chat("out=1"))
	}
	t.Logf("%d calls in %v", 6*export.BatchLength, time.Since(began))
	r.node.lines(t, 6*export.BatchLength)
}
