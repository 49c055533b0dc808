package guardrail

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/aws/smithy-go/eventstream"
	"pgregory.net/rapid"

	"github.com/bursar-dev/bursar/enforcer/gateway/internal/translate/mock"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

const invoke = "invoke" // Anthropic's events in AWS's frames

var streamPaths = map[string]string{
	mock.Chat: "/v1/chat/completions", mock.Responses: "/v1/responses", mock.Messages: "/v1/messages",
	mock.Gemini: "/v1beta/models/m:streamGenerateContent", mock.Converse: "/model/m/converse-stream", invoke: "/model/m/invoke-with-response-stream",
}

// streamOf returns an answer's events, with pieces of so many characters.
func streamOf(api string, a mock.Answer, size int) (events [][]byte) {
	_, all := a.Respond(strings.Replace(api, invoke, mock.Messages, 1), func(text string) (pieces []string) {
		for piece := range slices.Chunk([]rune(text), size) {
			pieces = append(pieces, string(piece))
		}
		return pieces
	})
	for _, event := range all {
		if api != mock.Converse && api != invoke {
			events = append(events, []byte(event))
			continue
		}
		name, data, _ := strings.Cut(strings.TrimPrefix(strings.TrimSpace(event), "event: "), "\ndata: ")
		if api == invoke {
			name, data = "chunk", `{"bytes":"`+base64.StdEncoding.EncodeToString([]byte(data))+`"}`
		}
		var frame bytes.Buffer
		m := eventstream.Message{Payload: []byte(data)}
		m.Headers.Set(":event-type", eventstream.StringValue(name))
		must(0, eventstream.NewEncoder().Encode(&frame, m))
		events = append(events, frame.Bytes())
	}
	return events
}

// upstream gives one event at each read.
type upstream struct {
	events [][]byte
}

func (u *upstream) Close() error { return nil }

func (u *upstream) Read(p []byte) (int, error) {
	if len(u.events) == 0 {
		return 0, io.EOF
	}
	n := copy(p, u.events[0])
	if u.events[0] = u.events[0][n:]; len(u.events[0]) == 0 {
		u.events = u.events[1:]
	}
	return n, nil
}

// dataOf returns the JSON of each event.
func dataOf(api string, stream []byte) (all []string) {
	for r := bytes.NewReader(stream); r.Len() > 0 && (api == mock.Converse || api == invoke); {
		payload := must(eventstream.NewDecoder().Decode(r, nil)).Payload
		var chunk struct{ Bytes []byte }
		if must(0, json.Unmarshal(payload, &chunk)); chunk.Bytes != nil {
			payload = chunk.Bytes
		}
		all = append(all, string(payload))
	}
	for line := range strings.Lines(string(stream)) {
		if data, ok := strings.CutPrefix(line, "data: {"); ok {
			all = append(all, "{"+data)
		}
	}
	return all
}

// assemble joins the pieces of the text and of the one tool call, as each API's client does.
func assemble(api string, stream []byte) (text, arguments string) {
	for _, payload := range dataOf(api, stream) {
		var e struct {
			Type    string
			Delta   json.RawMessage
			Choices []struct {
				Delta struct {
					Content   string
					ToolCalls []struct{ Function struct{ Arguments string } } `json:"tool_calls"`
				}
			}
			Candidates []struct {
				Content struct {
					Parts []struct {
						Text         string
						Thought      bool
						FunctionCall struct{ Args json.RawMessage }
					}
				}
			}
		}
		must(0, json.Unmarshal([]byte(payload), &e))
		var piece string
		var delta struct {
			Text    string
			JSON    string `json:"partial_json"`
			ToolUse struct{ Input string }
		}
		_, _ = json.Unmarshal(e.Delta, &piece), json.Unmarshal(e.Delta, &delta) // it is one or the other
		text, arguments = text+delta.Text, arguments+delta.JSON+delta.ToolUse.Input
		switch e.Type {
		case "response.output_text.delta":
			text += piece
		case "response.function_call_arguments.delta":
			arguments += piece
		}
		for _, c := range e.Choices {
			text += c.Delta.Content
			for _, call := range c.Delta.ToolCalls {
				arguments += call.Function.Arguments
			}
		}
		for _, c := range e.Candidates {
			for _, p := range c.Content.Parts {
				if arguments += string(p.FunctionCall.Args); !p.Thought {
					text += p.Text
				}
			}
		}
	}
	return text, arguments
}

func words(n int) string { return strings.Repeat("sö wörds ", n/11) }

func TestAFindingAnywhereInAStreamIsMaskedOrEndsIt(t *testing.T) {
	for api, path := range streamPaths {
		rapid.Check(t, func(t *rapid.T) {
			finding, inArguments := rapid.SampledFrom([]string{"", card, banned}).Draw(t, "finding"), rapid.Bool().Draw(t, "inArguments")
			text, value := words(rapid.IntRange(0, 2000).Draw(t, "before"))+finding+words(rapid.IntRange(11, 600).Draw(t, "after")), "x"
			if inArguments {
				text, value = "Sure", text
			}
			a := mock.Answer{Thought: "Hm", Signature: "sig", Text: text, Calls: []mock.Call{{ID: "call_1", Name: "pay", Arguments: `{"a":"` + value + `"}`}}}
			from := &upstream{events: streamOf(api, a, rapid.IntRange(7, 90).Draw(t, "size"))}
			sent := slices.Concat(from.events...)
			stream := newScreen(new(service)).Stream(from, provider.Match(path))
			got := must(io.ReadAll(stream))
			gotText, gotArguments := assemble(api, got)
			switch {
			case len(from.events) > 0:
				t.Fatalf("%s: %d events were not read, so the call has no usage", api, len(from.events))
			case finding == "" && !bytes.Equal(got, sent):
				t.Fatalf("%s: got\n%s\nwant\n%s", api, got, sent)
			case finding == banned && (strings.Contains(gotText, banned[:1]) || gotArguments != "" || !bytes.Contains(got, []byte("has blocked this response"))):
				t.Fatalf("%s: the client got %s", api, got)
			case finding != card:
			case gotText != strings.ReplaceAll(text, card, placeholder), gotArguments != strings.ReplaceAll(a.Calls[0].Arguments, card, `[\"card\"]`),
				strings.Contains(strings.Join(dataOf(api, got), ""), card[:4]):
				t.Fatalf("%s: the client got %q and %q in %s", api, gotText, gotArguments, got)
			}
		})
	}
}

func TestASummaryOfReasoningIsScannedWhole(t *testing.T) {
	from := new(upstream)
	for _, piece := range []string{banned[:3], banned[3:]} {
		from.events = append(from.events, []byte(`data: {"choices":[{"delta":{"reasoning_details":[{"summary":"`+piece+`"}]}}]}`+"\n\n"))
	}
	got := must(io.ReadAll(newScreen(new(service)).Stream(from, provider.Match("/v1/chat/completions"))))
	if !bytes.Contains(got, []byte("has blocked this response")) {
		t.Errorf("the client got %s", got)
	}
}

func TestACleanStreamPassesWhileItRuns(t *testing.T) {
	for api, path := range streamPaths {
		over, from := new(service), &upstream{events: streamOf(api, mock.Answer{Thought: "Hm", Signature: "sig", Text: words(11_000)}, 9)}
		stream := newScreen(over).Stream(from, provider.Match(path))
		var got []byte
		for buf := make([]byte, 1<<20); len(from.events) > 100; {
			got = append(got, buf[:must(stream.Read(buf))]...)
		}
		if text, _ := assemble(api, got); len(text) < 8000 || len(over.requests) > 12 {
			t.Errorf("%s: near the end, the client has %d of 11,000 bytes, after %d scans", api, len(text), len(over.requests))
		}
	}
}

func TestChoicesOfOneStreamAreScannedApart(t *testing.T) {
	var from upstream
	for _, piece := range []string{`0,"delta":{"content":"4111111`, `1,"delta":{"content":"` + words(3000), `0,"delta":{"content":"111111111`} {
		from.events = append(from.events, []byte(`data: {"choices":[{"index":`+piece+`"}}]}`+"\r\n\r\n"))
	}
	if got := must(io.ReadAll(newScreen(new(service)).Stream(&from, provider.Match(streamPaths[mock.Chat])))); bytes.Contains(got, []byte("1111")) {
		t.Errorf("the client got %s", got)
	}
}

func FuzzStream(f *testing.F) {
	for api := range streamPaths {
		a := mock.Answer{Text: "Pay " + card, Calls: []mock.Call{{ID: "c", Name: "n", Arguments: `{"a":"b"}`}}}
		f.Add(slices.Concat(streamOf(api, a, 9)...), api == mock.Converse || api == invoke)
	}
	f.Add([]byte("{\"text\":\n\"whole\"}"), false)
	f.Fuzz(func(t *testing.T, sent []byte, frames bool) {
		path := streamPaths[mock.Chat]
		if frames {
			path = streamPaths[invoke]
		}
		s := newScreen(new(service))
		stream := s.Stream(io.NopCloser(iotest.HalfReader(bytes.NewReader(sent))), provider.Match(path))
		if got := must(io.ReadAll(stream)); s.Notes() == "" && stream.Refusal() == nil && !bytes.Equal(got, sent) {
			t.Fatalf("without a finding, %q became %q", sent, got)
		}
	})
}

// BenchmarkStream scans a stream in which nothing is found, beside reading its events unscanned.
func BenchmarkStream(b *testing.B) {
	for _, api := range []string{mock.Chat, mock.Responses, mock.Messages} {
		events := streamOf(api, mock.Answer{Text: strings.Repeat("Some words. ", 1000)}, 4)
		endpoint := provider.Match(streamPaths[api])
		b.Run(api, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				screen := saying(`{"action":"NONE"}`)
				must(io.Copy(io.Discard, screen.Stream(&upstream{slices.Clone(events)}, endpoint)))
			}
			b.ReportMetric(float64(b.Elapsed())/float64(b.N*len(events)), "ns/event")
		})
	}
}
