package export

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"
)

func spanJSON(t *testing.T, r Record) json.RawMessage {
	t.Helper()
	body, err := (&Sink{Type: SinkOTLP, Encoding: EncodingJSON}).encode([]*queued{{Record: r}})
	if err != nil {
		t.Fatal(err)
	}
	return body
}

func TestBothEncodingsHaveTheSpanWithItsMessages(t *testing.T) {
	const cut = "caf\xc3"
	r := Record{
		At: time.Unix(1, 0), Kind: "bedrock_mantle", Model: cut, TraceID: someTrace, ParentSpanID: someSpan, TraceState: cut,
		Subjects: map[string]string{cut: cut}, Prompt: cut, Question: "Why?", AnswerText: "So.", Error: "timeout",
	}
	body, err := (&Sink{Type: SinkOTLP}).encode([]*queued{{Record: r}})
	var traces tracepb.TracesData
	if err != nil || proto.Unmarshal(body, &traces) != nil {
		t.Fatalf("%q: %v", body, err)
	}
	span, texts := traces.ResourceSpans[0].ScopeSpans[0].Spans[0], map[string]string{}
	for _, a := range span.Attributes {
		texts[a.Key] = a.Value.GetStringValue()
	}
	for name, want := range map[string]string{
		"gen_ai.input.messages":  `[{"parts":[{"content":"Why?","type":"text"}],"role":"user"}]`,
		"gen_ai.output.messages": `[{"finish_reason":"error","parts":[{"content":"So.","type":"text"}],"role":"assistant"}]`,
		"gen_ai.provider.name":   "aws.bedrock",
		"bursar.prompt":          "caf\uFFFD",
	} {
		if texts[name] != want {
			t.Errorf("%s is %s, want %s", name, texts[name], want)
		}
	}
	inJSON := string(spanJSON(t, r))
	for _, want := range []string{
		`"traceId":"` + someTrace + `"`, `"parentSpanId":"` + someSpan + `"`, `"spanId":"` + hex.EncodeToString(span.SpanId) + `"`,
		`"kind":3`, `"status":{"code":2}`, `"startTimeUnixNano":"1000000000"`, `"gen_ai.input.messages"`,
	} {
		if !strings.Contains(inJSON, want) {
			t.Errorf("%s lacks %s", inJSON, want)
		}
	}
}

func TestFinishReasonsHaveTheConventionsNames(t *testing.T) {
	for response, want := range map[string]string{
		`{"choices":[{"finish_reason": "length"}]}`:                                  "length",
		`{"candidates":[{"finishReason":"SAFETY"}]}`:                                 "content_filter",
		`{"incomplete_details":{"reason":"max_output_tokens"}}`:                      "length",
		`{"content":[{"text":"\"reason\":\"length\""}],"stop_reason":"end_turn"}`:    "",
		`data: {"type":"message_delta","delta":{"stop_reason":"tool_use"}}` + "\n\n": "tool_call",
	} {
		var a answerText
		a.write([]byte(response))
		if a.end(); a.finish != want {
			t.Errorf("%s: %q, want %q", response, a.finish, want)
		}
	}
}

func rejectedIn(contentType string, body []byte) int {
	return rejectedSpans(&http.Response{Header: http.Header{"Content-Type": {contentType}}, Body: io.NopCloser(bytes.NewReader(body))})
}

func TestAPartialSuccessIsReadInProtobuf(t *testing.T) {
	for body, want := range map[string]int{"": 0, "{}": 0, "\x0a\x00": 0, "\x0a\x02\x08\x03": 3, "\x0a\x05\x12\x01x\x08\x02": 2, "\x0a\x09\x08\x03": 0} {
		if got := rejectedIn(typeProtobuf, []byte(body)); got != want {
			t.Errorf("%q rejects %d spans, want %d", body, got, want)
		}
	}
}

func FuzzRejectedSpans(f *testing.F) {
	f.Add([]byte("\x0a\x05\x12\x01x\x08\x02"))
	f.Add([]byte(`{"partialSuccess":{"rejectedSpans":-1}}`))
	f.Fuzz(func(t *testing.T, body []byte) {
		if n := min(rejectedIn(typeProtobuf, body), rejectedIn(typeJSON, body)); n < 0 {
			t.Errorf("%d spans are rejected", n)
		}
	})
}
