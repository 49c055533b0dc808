package gateway

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client/gateway/demo"
)

const (
	someTrace  = "4bf92f3577b34da6a3ce929d0e0e4736"
	someSpan   = "00f067aa0ba902b7"
	someParent = "00-" + someTrace + "-" + someSpan + "-01"
)

// spanOf returns the span of the one call that call makes, and its attributes.
func spanOf(r *rig, call func()) (otlpSpan, map[string]string) {
	r.Helper()
	url, heard := listener(r.T, r.on)
	r.gateway.opts.Sinks = theseSinks{{ID: "traces", Type: SinkOTLP, URL: url}}
	call()
	var traces otlpTraces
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

func TestTraceInTheMetadataTakesPrecedence(t *testing.T) {
	other := strings.Repeat("a", 32)
	var s otlpSpan
	if s.place(&Told{TraceID: someTrace, ParentSpanID: someSpan, Metadata: map[string]string{"trace": other}}); s.TraceID != other || s.Parent != "" {
		t.Errorf("%+v", s)
	}
}

func TestFailedCallHasAnErrorSpan(t *testing.T) {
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

func TestOnlyAValidTraceparentIsContinued(t *testing.T) {
	for header, valid := range map[string]bool{
		someParent: true, "00-" + someTrace + "-" + someSpan + "-00": true, "01" + someParent[2:] + "-more": true,
		"": false, someParent + "-more": false, "ff" + someParent[2:]: false, strings.ToUpper(someParent): false,
		"00-" + strings.Repeat("0", 32) + "-" + someSpan + "-01": false, "00-" + someTrace + "-0000000000000000-01": false,
	} {
		var c told
		if c.continues(header, "a=1"); (c.TraceID != "") != valid || (c.TraceState != "") != valid {
			t.Errorf("%q: %+v", header, c.Told)
		}
	}
}

func FuzzTraceparent(f *testing.F) {
	f.Add(someParent, "a=1")
	f.Fuzz(func(t *testing.T, parent, state string) {
		var c told
		c.continues(parent, state)
		var s otlpSpan
		if s.place(&c.Told); !isTraceID(s.TraceID) || len(s.Parent) != 0 && len(s.Parent) != 16 || len(s.State) > maxTraceState {
			t.Errorf("%+v", s)
		}
	})
}
