package gateway

import (
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/client/export"
	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
)

func TestAProgramTellsSinksOfItsOwnCalls(t *testing.T) {
	t.Parallel()
	r := newRig(t, 0, demo.Options{}, nil)
	heard := make(chan string, 2)
	sink := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		heard <- r.URL.Path + string(body)
	}))
	defer sink.Close()
	w, err := export.NewWatcher(slog.Default(), export.Sink{Type: export.SinkHTTP, URL: sink.URL + "/private"}, export.Sink{Type: export.SinkHTTP, URL: sink.URL + "/all", Content: true})
	if err != nil {
		t.Fatal(err)
	}
	secret := "bk_" + strings.Repeat("Ab3", 17)
	governed := &client.Transport{Client: r.gateway.opts.Client, Base: demo.New(demo.Options{Orders: true}), Call: client.CheckRequest{Key: secret}, Watcher: w}
	defer governed.Close(t.Context())
	q, _ := http.NewRequest("POST", "http://demo/v1/chat/completions", strings.NewReader(`{"model":"m","stream":true,`+ask+`}`))
	q.Header = http.Header{"Content-Type": {"application/json"}, "Traceparent": {someParent}}
	a, err := (&http.Client{Transport: governed}).Do(q)
	if err != nil {
		t.Fatal(err)
	}
	io.Copy(io.Discard, a.Body)
	a.Body.Close()
	if w.Close(t.Context()); len(heard) != 2 {
		t.Fatalf("%d of 2 sinks have heard", len(heard))
	}
	for range 2 {
		text := <-heard
		has, all := func(s string) bool { return strings.Contains(text, s) }, strings.HasPrefix(text, "/all")
		if !has(`"output_tokens":47`) || !has(`"parent_span_id":"`+someSpan) || has(`"error":`) || has(secret) || has("Say something") != all || has("[DONE]") != all {
			t.Errorf("%.600s", text)
		}
	}
}
