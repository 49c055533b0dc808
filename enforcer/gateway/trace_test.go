package gateway

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client/export"
	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
)

const (
	someTrace  = "4bf92f3577b34da6a3ce929d0e0e4736"
	someSpan   = "00f067aa0ba902b7"
	someParent = "00-" + someTrace + "-" + someSpan + "-01"
)

// otlpSpan is what these tests read of a span.
type otlpSpan struct {
	TraceID, SpanID, Name string
	Parent                string `json:"parentSpanId"`
	State                 string `json:"traceState"`
	Status                struct{ Code int }
	Attributes            []struct {
		Key   string
		Value map[string]any
	}
}

const otlpError = 2

// spanOf returns the span of the one call that call makes, and its attributes.
func spanOf(r *rig, call func()) (otlpSpan, map[string]string) {
	r.Helper()
	url, heard := listener(r.T, r.on)
	r.gateway.opts.Sinks = theseSinks{{ID: "traces", Type: export.SinkOTLP, Encoding: export.EncodingJSON, URL: url}}
	call()
	var traces struct {
		ResourceSpans []struct{ ScopeSpans []struct{ Spans []otlpSpan } }
	}
	select {
	case said := <-heard:
		if err := json.Unmarshal([]byte(said), &traces); err != nil {
			r.Fatal(err)
		}
	case <-time.After(time.Minute):
		r.Fatal("no span came")
	}
	s, attributes := traces.ResourceSpans[0].ScopeSpans[0].Spans[0], map[string]string{}
	for _, a := range s.Attributes {
		for _, v := range a.Value {
			attributes[a.Key] = fmt.Sprint(v)
		}
	}
	return s, attributes
}

func TestSpanContinuesTheCallersTrace(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newRigOn(t, on, 0, demo.Options{}, nil)
		s, a := spanOf(r, func() { r.post("/v1/chat/completions", chat("out=5"), "Traceparent", someParent, "Tracestate", "a=1") })
		if s.TraceID != someTrace || s.Parent != someSpan || s.State != "a=1" || s.SpanID == someSpan || s.Status.Code != 0 || a["error.type"] != "" {
			t.Errorf("%+v", s)
		}
		if s.Name != "chat m" || a["gen_ai.provider.name"] != "openai" || a["bursar.provider"] != "open" || a["gen_ai.request.stream"] != "true" {
			t.Errorf("%s: %v", s.Name, a)
		}
	})
}

func TestFailedCallHasAnErrorSpan(t *testing.T) {
	t.Parallel()
	const path = "/v1/chat/completions"
	for want, c := range map[string]struct {
		limit int64
		order string
	}{
		"500": {0, "status=500"}, "provider_error": {0, "out=50 fail=10"}, "provider_unavailable": {0, "out=50 cut=10"},
		"budget_exhausted": {1000, "out=5000 rate=1000"}, "canceled": {0, "out=500 rate=10"},
	} {
		t.Run(want, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, on network) {
				r := newRigOn(t, on, c.limit, demo.Options{}, nil)
				s, a := spanOf(r, func() {
					if want == "canceled" {
						r.leave(path, chat(c.order), 3)
					} else {
						r.post(path, chat(c.order))
					}
				})
				if s.Status.Code != otlpError || a["error.type"] != want {
					t.Errorf("status %d, error.type %q", s.Status.Code, a["error.type"])
				}
			})
		})
	}
}
