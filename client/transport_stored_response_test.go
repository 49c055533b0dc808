package client_test

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// A response may go on for hours after the process that asked for it. Its hold must not run out before its usage is known.
func TestResumedCallKeepsItsHoldUntilItsUsageIsTold(t *testing.T) {
	cluster, nodes := newFakeCluster(t, 1)
	var renewed atomic.Bool
	nodes[0].misbehave(func(path string) fault {
		if path == "/v1/reservations/rsv_1/extend" {
			renewed.Store(true)
		}
		return fault{}
	})
	asked := 0
	company := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if asked++; renewed.Load() || asked > 7 {
			w.Write([]byte(`{"id":"resp_1","usage":{"input_tokens":3,"output_tokens":4}}`))
			return
		}
		w.Write([]byte(`{"id":"resp_1","status":"in_progress","usage":null}`))
	}))
	defer company.Close()
	transport := &client.Transport{Client: newClient(t, nodes, nil)}
	out, _ := http.NewRequest(http.MethodPost, company.URL+"/v1/responses", strings.NewReader("{}"))
	e := client.Event{ID: "e1", Account: "acme", Reservation: "rsv_1", Usage: client.Usage{"output_tokens": 1}, Basis: client.BasisCounted}
	e.Speed, e.Quality = "completion_window_8h", "web_search_preview" // no response repeats them
	transport.ResumeAt(client.Route{PriceFactor: e.PriceFactor}, e, "resp_1", http.DefaultTransport, out)
	if err := transport.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	http.DefaultTransport.(*http.Transport).CloseIdleConnections()
	var booked client.Event
	if err := json.Unmarshal([]byte(cluster.events["e1"]), &booked); err != nil || booked.Usage["output_tokens"] != 4 || booked.Basis != client.BasisTold {
		t.Errorf("%+v, %v", booked, err)
	}
	if booked.Speed != e.Speed || booked.Quality != e.Quality || len(booked.Uncertain) > 0 {
		t.Errorf("the call has lost its conditions: %+v", booked)
	}
	if !renewed.Load() {
		t.Error("the hold is not renewed")
	}
}

// company answers calls without a network.
type company func() string

func (c company) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Body: io.NopCloser(strings.NewReader(c()))}, nil
}

func TestResponseInTheBackgroundDoesNotKeepItsRequest(t *testing.T) {
	_, nodes := newFakeCluster(t, 1)
	transport := &client.Transport{Client: newClient(t, nodes, nil)}
	var over atomic.Bool
	base := company(func() string {
		if over.Load() {
			return `{"id":"resp_1","usage":{"input_tokens":3,"output_tokens":4}}`
		}
		return `{"id":"resp_1","status":"in_progress","usage":null}`
	})
	freed := make(chan struct{})
	func() {
		body := []byte(`{"model":"m","background":true,"input":"` + strings.Repeat("word ", 1<<16) + `"}`)
		runtime.AddCleanup(&body[0], func(done chan struct{}) { close(done) }, freed)
		r, err := provider.Read(provider.Find("/v1/responses"), body)
		if err != nil {
			t.Fatal(err)
		}
		call, err := transport.AdmitTo(t.Context(), r, client.CheckRequest{Account: "acme", Entities: []string{"alice"}}, client.Route{Model: r.Model})
		if err != nil {
			t.Fatal(err)
		}
		out, _ := http.NewRequest(http.MethodPost, "http://company/v1/responses", nil)
		if _, err := call.Send(base, out, "m", false, nil); err != nil {
			t.Fatal(err)
		}
	}()
	for end := time.Now().Add(time.Minute); ; time.Sleep(time.Millisecond) {
		runtime.GC()
		select {
		case <-freed:
		default:
			if time.Now().Before(end) {
				continue
			}
			t.Error("the body stays in memory as long as the response is made")
		}
		break
	}
	over.Store(true)
	for end := time.Now().Add(15 * time.Second); nodes[0].cluster.sent() == 0 && time.Now().Before(end); time.Sleep(time.Millisecond) {
	}
	if err := transport.Close(t.Context()); err != nil {
		t.Error(err)
	}
}
