package export

import (
	"bytes"
	"encoding/base64"
	"math/rand/v2"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/aws/smithy-go/eventstream"
)

func events(data ...string) string {
	return "data: " + strings.Join(data, "\r\n\r\n: ping\n\ndata: ") + "\n\n"
}

func frames(payloads ...string) string {
	var all bytes.Buffer
	for _, payload := range payloads {
		m := eventstream.Message{Payload: []byte(payload)}
		kind, name := "event", "contentBlockDelta"
		switch {
		case strings.Contains(payload, "throttled"):
			kind, name = "exception", "throttlingException"
		case strings.HasPrefix(payload, `{"bytes"`):
			name = "chunk"
		}
		m.Headers.Set(":message-type", eventstream.StringValue(kind))
		m.Headers.Set(":"+kind+"-type", eventstream.StringValue(name))
		_ = eventstream.NewEncoder().Encode(&all, m)
	}
	return all.String()
}

func invoked(event string) string {
	return `{"bytes":"` + base64.StdEncoding.EncodeToString([]byte(event)) + `"}`
}

// responses all say "Hé you", and NO where a reviewer wants nothing.
var responses = map[string]string{
	"chat": ` {"choices":[{"index":0,"message":{"role":"assistant","content":"H\u00e9 you","reasoning_content":"NO",
		"tool_calls":[{"function":{"arguments":"NO"}}]},"logprobs":{"content":[{"token":"NO"}]}},{"index":1,"message":{"content":"NO"}}]}`,
	"chat stream": events(`{"choices":[{"index":0,"delta":{"content":"Hé"}}]}`, `{"choices":[{"index":1,"delta":{"content":"NO"}}]}`,
		`{"choices":[{"index":0,"delta":{"content":" you","refusal":null}}]}`, `{"choices":[],"usage":{}}`, `[DONE]`),
	"completion": `{"choices":[{"text":"Hé you"}]}`,
	"responses": `{"instructions":"NO","text":{"format":{"type":"text"}},"output":[{"type":"reasoning","content":[{"text":"NO"}]},
		{"type":"message","content":[{"type":"output_text","text":"Hé you"}]},{"type":"mcp_call","output":"NO"}]}`,
	"responses stream": events(`{"type":"response.reasoning_summary_text.delta","delta":"NO"}`, `{"type":"response.output_text.delta","delta":"Hé you"}`,
		`{"type":"response.output_text.done","text":"NO"}`, `{"type":"response.completed","response":{"output":[{"text":"NO"}]}}`),
	"realtime": events(`{"type":"response.output_audio.delta","delta":"NO"}`, `{"type":"response.output_audio_transcript.delta","delta":"Hé you"}`),
	"messages": `{"type":"message","content":[{"type":"thinking","thinking":"NO"},{"type":"text","text":"Hé"},{"type":"text","text":" you"},
		{"type":"tool_use","input":{"text":"NO"}}]}`,
	"messages stream": "event: x\n" + events(`{"type":"content_block_delta","index":1,"delta":{"type":"text_delta","text":"Hé you"}}`,
		`{"type":"content_block_delta","delta":{"type":"input_json_delta","partial_json":"NO"}}`, `{"type":"error","error":{"message":"NO"}}`),
	"gemini":        `{"candidates":[{"content":{"parts":[{"text":"NO","thought":true},{"text":"Hé you"}]}}]}`,
	"gemini list":   `[{"candidates":[{"content":{"parts":[{"text":"Hé"}]}}]},{"candidates":[{"content":{"parts":[{"text":" you"}]}}]}]`,
	"interactions":  events(`{"event_type":"step.delta","index":1,"delta":{"type":"text","text":"Hé you"}}`),
	"converse":      `{"output":{"message":{"content":[{"reasoningContent":{"reasoningText":{"text":"NO"}}},{"text":"Hé you"}]}}}`,
	"converse feed": frames(`{"delta":{"text":"Hé"}}`, `{"delta":{"text":" you"}}`, `{"message":"NO, throttled"}`),
	"invoke stream": frames(invoked(`{"type":"content_block_delta","delta":{"type":"text_delta","text":"Hé"}}`), invoked(`{"generation":" you"}`)),
	"transcription": `{"text":"Hé you"}`,
}

func assemble(response string, random *rand.Rand) *boundedText {
	var a answerText
	for rest := []byte(response); len(rest) > 0; {
		n := 1 + random.IntN(min(len(rest), 1+random.IntN(4096)))
		a.write(rest[:n])
		rest = rest[n:]
	}
	a.end()
	return &a.text
}

func TestTheAnswerIsAssembledInEveryAPIHoweverItIsCut(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for name, response := range responses {
		for range 20 {
			if got := assemble(response, random); got.String() != "Hé you" || got.isCut {
				t.Fatalf("%s: %q, cut: %t", name, got, got.isCut)
			}
		}
	}
	long := assemble(strings.Repeat(events(`{"choices":[{"delta":{"content":"€€€€€€€€€€"}}]}`), 3000), random)
	if !long.isCut || long.Len() != maxContent-1 || !utf8.ValidString(long.String()) {
		t.Errorf("a long answer has %d bytes, cut: %t", long.Len(), long.isCut)
	}
}

func TestTheQuestionIsTheNewestTextOfTheUser(t *testing.T) {
	old := `{"role":"user","content":"` + strings.Repeat("NO ", maxContent) + `"},{"role":"assistant","content":"NO"},`
	for _, request := range []string{
		`{"messages":[{"role":"system","content":"NO"},` + old + `{"role":"user","content":"a\nb"},{"role":"tool","content":"NO"}]}`,
		`{"system":"NO","messages":[` + old + `{"role":"user","content":[{"type":"text","text":"a"},{"type":"image"},{"type":"text","text":"b"}]},
			{"role":"assistant","content":[{"type":"tool_use"}]},{"role":"user","content":[{"type":"tool_result","content":"NO"}]}]}`,
		`{"input":[` + old + `{"type":"message","role":"user","content":[{"type":"input_text","text":"a\nb"}]},{"type":"function_call_output","output":"NO"}]}`,
		`{"input":"a\nb","instructions":"NO"}`,
		`{"prompt":"a\nb"}`,
		`{"input":[ "a","b"]}`,
		`{"contents":[{"parts":[{"text":"a\nb"}]},{"role":"model","parts":[{"text":"NO"}]},{"role":"user","parts":[{"functionResponse":{}}]}]}`,
		`{"messages":[{"role":"user","content":[{"text":"a\nb"}]},{"role":"user","content":[{"toolResult":{"content":[{"text":"NO"}]}}]}]}`,
	} {
		if got := questionOf([]byte(request)); got.String() != "a\nb" || got.isCut {
			t.Errorf("%.80q of …%s", got, request[max(0, len(request)-150):])
		}
	}
	if got := questionOf([]byte(`{"messages":[` + old + `{"role":"user","content":[{"type":"image_url"}]}]}`)); got.Len() > 0 {
		t.Errorf("an image alone has the question %.80q", got)
	}
}

func FuzzText(f *testing.F) {
	for _, response := range responses {
		f.Add(response)
	}
	f.Add(`data:"é`) // ends within a string
	f.Fuzz(func(t *testing.T, body string) {
		for _, text := range []*boundedText{assemble(body, rand.New(rand.NewPCG(1, 2))), questionOf([]byte(body))} {
			if text.Len() > maxContent || !utf8.ValidString(text.String()) {
				t.Errorf("%q", text)
			}
		}
	})
}
