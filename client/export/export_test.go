package export

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/modelcall/attempt"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

const (
	someTrace  = "4bf92f3577b34da6a3ce929d0e0e4736"
	someSpan   = "00f067aa0ba902b7"
	someParent = "00-" + someTrace + "-" + someSpan + "-01"
)

func newExporter() *Exporter {
	return New(http.DefaultTransport, slog.New(slog.DiscardHandler), func(string, int) {})
}

func TestSinksHearOfSubjects(t *testing.T) {
	e := client.Event{ID: "e", Account: "acme", Subjects: client.Subjects{"end_user": "u-1", "session": "s-1"}}
	x := newExporter()
	defer x.Close(t.Context())
	heard := x.Begin([]Sink{{ID: "s"}}, e, nil, "", false, nil)
	for want, sent := range map[string]any{
		`"subjects":{"end_user":"u-1","session":"s-1"}`:                   heard.record,
		`{"key":"bursar.subject.end_user","value":{"stringValue":"u-1"}}`: spanJSON(t, heard.record),
		`{"key":"gen_ai.conversation.id","value":{"stringValue":"s-1"}}`:  spanJSON(t, heard.record),
	} {
		if got, err := json.Marshal(sent); err != nil || !strings.Contains(string(got), want) {
			t.Errorf("%s lacks %s: %v", got, want, err)
		}
	}
}

// silentSink never responds.
type silentSink struct{}

func (silentSink) RoundTrip(r *http.Request) (*http.Response, error) {
	<-r.Context().Done()
	return nil, r.Context().Err()
}

func TestSlowSinkDoesNotHoldUpTheEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := New(silentSink{}, slog.New(slog.DiscardHandler), func(string, int) {})
		x.Begin([]Sink{{ID: "slow", URL: "http://127.0.0.1:1"}}, client.Event{ID: "e"}, nil, "", false, nil).End(&attempt.Outcome{})
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		defer cancel()
		began := time.Now()
		if x.Close(ctx); time.Since(began) > 10*time.Millisecond {
			t.Errorf("closing took %v, and had 10 ms", time.Since(began))
		}
	})
}

func TestSpansNameProvidersByTheConventions(t *testing.T) {
	b := spanJSON(t, Record{Provider: "aws-east", Kind: provider.CloudBedrock, Usage: client.Usage{"cache_creation_tokens": 3, "reasoning_tokens": 4}})
	for _, want := range []string{
		`"gen_ai.provider.name","value":{"stringValue":"aws.bedrock"}`, `"bursar.provider","value":{"stringValue":"aws-east"}`,
		`cache_creation.input_tokens","value":{"intValue":"3"}`, `reasoning.output_tokens","value":{"intValue":"4"}`,
	} {
		if !bytes.Contains(b, []byte(want)) {
			t.Errorf("%s lacks %s", b, want)
		}
	}
}

func TestTraceInTheMetadataTakesPrecedence(t *testing.T) {
	other := strings.Repeat("a", 32)
	s := otlpSpan{new(tracepb.Span)}
	if s.place(&Record{TraceID: someTrace, ParentSpanID: someSpan, Metadata: map[string]string{"trace": other}}); hex.EncodeToString(s.TraceId) != other || s.ParentSpanId != nil {
		t.Errorf("%+v", s)
	}
}

func FuzzTraceparent(f *testing.F) {
	f.Add(someParent, "a=1")
	f.Fuzz(func(t *testing.T, parent, state string) {
		var c Call
		c.ContinueTrace(parent, state)
		s := otlpSpan{new(tracepb.Span)}
		if s.place(&c.record); len(s.TraceId) != 16 || len(s.ParentSpanId) != 0 && len(s.ParentSpanId) != 8 || len(c.record.TraceState) > maxTraceState {
			t.Errorf("%+v", s)
		}
	})
}

func TestOnlyAValidTraceparentIsContinued(t *testing.T) {
	for header, valid := range map[string]bool{
		someParent: true, "00-" + someTrace + "-" + someSpan + "-00": true, "01" + someParent[2:] + "-more": true,
		"": false, someParent + "-more": false, "ff" + someParent[2:]: false, strings.ToUpper(someParent): false,
		"00-" + strings.Repeat("0", 32) + "-" + someSpan + "-01": false, "00-" + someTrace + "-0000000000000000-01": false,
	} {
		var c Call
		if c.ContinueTrace(header, "a=1"); (c.record.TraceID != "") != valid || (c.record.TraceState != "") != valid {
			t.Errorf("%q: %+v", header, c.record)
		}
	}
}
