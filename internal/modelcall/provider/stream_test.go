package provider

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"
)

func TestUsageInAChoice(t *testing.T) {
	s := NewStream(read(t, chatPath, `{"model":"m","stream":true}`))
	stream(s, `data: {"choices":[{"delta":{"content":"Hi"},"finish_reason":"stop","usage":{"prompt_tokens":9,"completion_tokens":2,"cached_tokens":8}}]}`,
		`data: {"choices":[],"usage":{"prompt_tokens":0,"completion_tokens":0}}`)
	same(t, "usage", s.Usage, Usage{Input: 9, Cached: 8, Output: 2})
	same(t, "reported", s.Told, true)
}

func TestUsageBeforeAnyOutputIsNotTheLast(t *testing.T) {
	s := NewStream(read(t, chatPath, `{"model":"m","stream":true}`))
	if stream(s, `data: {"choices":[],"usage":{"prompt_tokens":9,"completion_tokens":1}}`); s.Told || s.Final || s.Usage.Input != 9 {
		t.Errorf("reported %t, final %t, %+v", s.Told, s.Final, s.Usage)
	}
}

func TestStreamThatEndsEarlyKeepsItsTools(t *testing.T) {
	s := NewStream(read(t, responsesPath, `{"model":"m","stream":true,"tools":[{"type":"image_generation","quality":"low"}]}`))
	stream(s, `data: {"type":"response.output_item.added","item":{"type":"reasoning"}}`)
	same(t, "thinking", s.Thinking, true)
	stream(s, `data: {"type":"response.output_item.done","item":{"type":"web_search_call"}}`, `data: {"type":"response.output_item.added","item":{"type":"image_generation_call"}}`)
	same(t, "thinking", s.Thinking, false)
	same(t, "so far", s.Total(), Usage{Searches: 1, Input: 200, Output: 500, OutputImage: 500})
	same(t, "model", s.Extra[0].Asked, DefaultImageModel)
	// Some servers do not repeat the items at the end.
	stream(s, `data: {"type":"response.output_item.done","item":{"type":"image_generation_call"}}`,
		`data: {"type":"response.completed","response":{"output":[],"usage":{"input_tokens":5,"output_tokens":2},"tool_usage":{"image_gen":{"input_tokens":10,"output_tokens":300}}}}`)
	same(t, "at the end", s.Total(), Usage{Searches: 1, Input: 15, Output: 302, OutputImage: 300})
	same(t, "marks", s.Uncertain, nil)
}

func TestLastEventOfAnthropicKeepsWhatTheFirstReported(t *testing.T) {
	r := read(t, messagesPath, `{"model":"m","stream":true}`)
	s := NewStream(r)
	stream(s, `data: {"type":"message_start","message":{"usage":{"input_tokens":10,"cache_creation_input_tokens":90,"cache_creation":{"ephemeral_1h_input_tokens":90},"output_tokens":1,"speed":"fast","foo":1}}}`,
		`data: {"type":"content_block_start","content_block":{"type":"thinking","thinking":""}}`)
	same(t, "thinking", s.Thinking, true)
	stream(s, `data: {"type":"content_block_stop"}`, `data: {"type":"message_delta","usage":{"input_tokens":0,"output_tokens":700,"output_tokens_details":{"thinking_tokens":690}}}`)
	same(t, "parts", s.Parts(r), []Part{{Asked: "m", Speed: "fast", Usage: Usage{Input: 100, CacheCreation: 90, CacheCreation1h: 90, Output: 700, Reasoning: 690}}})
	same(t, "marks", s.Uncertain, []string{"usage.foo"})
	same(t, "numbers", [2]json.Number{s.Reported()["input_tokens"], s.Reported()["output_tokens"]}, [2]json.Number{"10", "700"})
}

func TestJSONUnderTheContentTypeOfAStream(t *testing.T) {
	s := NewStream(read(t, chatPath, `{"model":"m","stream":true}`))
	s.Pass([]byte("{\n" + `"choices":[{}],"usage":{"prompt_tokens":9,"completion_tokens":2}}`))
	same(t, "usage", s.Usage, Usage{Input: 9, Output: 2})
	same(t, "reported", s.Told, true)
}

func TestSniff(t *testing.T) {
	for head, want := range map[string][2]bool{
		"data: {": {true, true}, "\xef\xbb\xbf\r\nevent:": {true, true}, ": ping": {true, true},
		`{"data":`: {false, true}, "Dear": {false, true}, strings.Repeat(" ", SniffLen): {false, true},
		"": {}, "\n": {}, "dat": {}, "\xef\xbb": {},
	} {
		stream, sure := Sniff([]byte(head))
		same(t, head, [2]bool{stream, sure}, want)
	}
}

func TestErrorEventOfResponsesHasTheMemberThatSDKsRaise(t *testing.T) {
	d := data(ErrorEvent(read(t, responsesPath, `{"model":"m"}`), NoBudget, "Over."))
	got := []string{unquote(member(d, "type")), unquote(member(d, "message")), unquote(at(d, "error", "message")), unquote(at(d, "error", "code"))}
	same(t, "event", got, []string{"error", "Over.", "Over.", "insufficient_quota"})
}

func TestEventOfTextAllocatesNothing(t *testing.T) {
	for path, text := range textEvents {
		s, event := NewStream(&Request{Endpoint: Find("/v1/" + path), Choices: 1}), []byte(text+"\n\n")
		if n := testing.AllocsPerRun(1000, func() { s.Pass(event) }); n > 0 {
			t.Errorf("%s: %v allocations", path, n)
		}
	}
}

// Whatever a provider sends, what is read of it fits a ledger line.
func FuzzAnswer(f *testing.F) {
	for i, e := range endpoints {
		for _, body := range forms(e.Path, `"model":"m","output":[{"type":"image_generation_call","svg_usage":{"output_tokens":3}}],"content":[{"type":"fallback"},{"type":"server_tool_use","name":"advisor"}],`+
			`"tool_usage":{"image_gen":{"output_tokens":4}},"usage":{"input_tokens":9,"output_tokens":2,"total_tokens":12,"cost":1e-3,"x":[{"y":1}],"iterations":[{"type":"message","input_tokens":3},{"type":"fallback_message"}]}`) {
			f.Add(uint8(i), []byte(body))
		}
	}
	name := regexp.MustCompile(`^[\w.-]{1,64}$`)
	f.Fuzz(func(t *testing.T, endpoint uint8, body []byte) {
		r := &Request{Endpoint: endpoints[int(endpoint)%len(endpoints)], Model: "m", Choices: 1, HideUsage: true, CostInDollars: endpoint > 127}
		a := ReadAnswer(r, body)
		total := a.Total()
		for _, amount := range total.fields() {
			if *amount < 0 {
				t.Fatalf("%+v", total)
			}
		}
		if a.Cost < 0 || len(a.Parts(r)) > maxParts || len(a.Uncertain) > maxMarks || len(a.Reported()) > maxReported {
			t.Fatalf("%+v", a)
		}
		for _, p := range a.Parts(r) {
			if p.Usage.Cached > p.Usage.Input || p.Usage.CacheCreation > p.Usage.Input {
				t.Fatalf("%+v", p)
			}
		}
		if _, err := json.Marshal(a.Reported()); err != nil {
			t.Fatal(err)
		}
		for _, mark := range a.Uncertain {
			if !name.MatchString(mark) {
				t.Fatalf("mark %q", mark)
			}
		}
	})
}

// A stream that is taken for whole gives its client half a response without an error.
func TestAStreamThatIsClosedBeforeItsEndingIsAnError(t *testing.T) {
	const text = `data: {"choices":[{"delta":{"content":"Hi"}}]}` + "\n\n"
	for ending, want := range map[string]error{
		"":             errUnfinished,
		"data: [DONE]": nil,
		`data: {"choices":[{"delta":{},"finish_reason":"stop"}]}`:                nil,
		`data: {"choices":[],"usage":{"prompt_tokens":9,"completion_tokens":2}}`: nil,
	} {
		for chunks := 1; chunks <= 4; chunks++ {
			s := NewStream(read(t, chatPath, `{"model":"m","stream":true}`))
			if _, err := feed(s, []byte(strings.Repeat(text, chunks)+ending), 7); err != want {
				t.Errorf("%d chunks and %q: %v, want %v", chunks, ending, err, want)
			}
		}
	}
}
