package provider

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestUsageOfAnswersInOnePiece(t *testing.T) {
	for _, c := range []struct {
		path, body string
		want       Usage
		told       bool
	}{
		{chatPath, `{"usage":{"prompt_tokens":10,"completion_tokens":7,"prompt_tokens_details":{"cached_tokens":4,"cache_write_tokens":2,"audio_tokens":1},"completion_tokens_details":{"reasoning_tokens":5}}}`,
			Usage{Input: 10, Cached: 4, CacheCreation: 2, InputAudio: 1, Output: 7, Reasoning: 5}, true},
		{responsesPath, `{"output":[{"type":"web_search_call"},{"type":"message"}],"usage":{"input_tokens":10,"input_tokens_details":{"cached_tokens":4},"output_tokens":7,"output_tokens_details":{"reasoning_tokens":5}}}`,
			Usage{Input: 10, Cached: 4, Output: 7, Reasoning: 5, Searches: 1}, true},
		// Anthropic's input_tokens leaves out what was read from a cache or written to one.
		{messagesPath, `{"usage":{"input_tokens":10,"cache_read_input_tokens":100,"cache_creation_input_tokens":50,"cache_creation":{"ephemeral_5m_input_tokens":20,"ephemeral_1h_input_tokens":30},"output_tokens":7,"server_tool_use":{"web_search_requests":2}}}`,
			Usage{Input: 160, Cached: 100, CacheCreation: 50, CacheCreation1h: 30, Output: 7, Searches: 2}, true},
		{"/v1/embeddings", `{"usage":{"prompt_tokens":9,"total_tokens":9}}`, Usage{Input: 9}, true},
		{"/v1/images/generations", `{"usage":{"input_tokens":12,"input_tokens_details":{"image_tokens":2,"text_tokens":10},"output_tokens":4096}}`, Usage{Input: 12, InputImage: 2, Output: 4096, OutputImage: 4096}, true},
		{"/v1/audio/transcriptions", `{"text":"x","usage":{"type":"duration","seconds":8.47}}`, Usage{Millis: 8470}, true},
		{"/v1/audio/transcriptions", `{"text":"x","usage":{"type":"tokens","input_tokens":14,"input_token_details":{"audio_tokens":10},"output_tokens":45}}`, Usage{Input: 14, InputAudio: 10, Output: 45}, true},
		{"/v1/audio/translations", `{"text":"x","duration":2.5}`, Usage{Millis: 2500}, true},
		{"/v1/images/generations", `{"data":[{"url":"x"},{"url":"y"}]}`, Usage{Images: 2}, true},
		// A told zero is told.
		{chatPath, `{"usage":{"prompt_tokens":0,"completion_tokens":0}}`, Usage{}, true},
		{chatPath, `{"choices":[{"message":{"role":"assistant","content":"one two three"}}],"usage":null}`, Usage{}, false},
		{responsesPath, `{"status":"queued","usage":null}`, Usage{}, false},
	} {
		a := ReadAnswer(&Request{Endpoint: Find(c.path)}, []byte(c.body))
		if diff := cmp.Diff(c.want, a.Usage); diff != "" || a.Told != c.told {
			t.Errorf("%s %s\ntold %t: %s", c.path, c.body, a.Told, diff)
		}
	}
	if a := ReadAnswer(read(t, chatPath, `{"model":"m"}`), []byte(`{"choices":[{"message":{"role":"assistant","content":"one two three"}}]}`)); a.Counted(nil) != 3 {
		t.Errorf("three words without usage are counted as %d tokens", a.Counted(nil))
	}
	if a := ReadAnswer(read(t, responsesPath, `{"model":"m"}`), []byte(`{"id":"resp_1","status":"in_progress","usage":null}`)); !a.Pending || a.ID != "resp_1" {
		t.Errorf("a response that goes on is %+v", a)
	}
}

// stream passes events and returns what the client gets.
func stream(s *Stream, events ...string) string {
	var out strings.Builder
	for _, e := range events {
		out.Write(s.Pass([]byte(e + "\n\n")))
	}
	return out.String()
}

func TestUsageThatNobodyAskedForIsTakenOutOfAStream(t *testing.T) {
	const first, last, done = `data: {"id":"c1","model":"m-1","choices":[{"delta":{"content":"Hi there"}}]`, `data: {"id":"c1","choices":[],"usage":{"prompt_tokens":5,"completion_tokens":2}}`, "data: [DONE]"
	hidden := NewStream(read(t, chatPath, `{"model":"m","stream":true}`))
	if got, want := stream(hidden, first+`,"usage":null}`, last, done), first+"}\n\n"+done+"\n\n"; got != want {
		t.Errorf("the client gets\n%swant\n%s", got, want)
	}
	wanted := NewStream(read(t, chatPath, `{"model":"m","stream":true,"stream_options":{"include_usage":true}}`))
	if got, want := stream(wanted, first+`,"usage":null}`, last, done), first+",\"usage\":null}\n\n"+last+"\n\n"+done+"\n\n"; got != want {
		t.Errorf("the client gets\n%swant\n%s", got, want)
	}
	for _, s := range []*Stream{hidden, wanted} {
		if !s.Told || !s.Ended || s.Usage != (Usage{Input: 5, Output: 2}) || s.ID != "c1" || s.Model != "m-1" || s.Made() != 2 {
			t.Errorf("%+v", s.Answer)
		}
	}
	// Some look-alikes tell the usage with the last words.
	other := NewStream(read(t, chatPath, `{"model":"m","stream":true}`))
	if got := stream(other, `data: {"usage":{"prompt_tokens":5,"completion_tokens":2},"choices":[{"delta":{"content":"Hi"}}]}`); got != "data: {\"choices\":[{\"delta\":{\"content\":\"Hi\"}}]}\n\n" || !other.Told {
		t.Errorf("the client gets %s", got)
	}
}

func TestUsageToldWithEachPieceIsNotFinal(t *testing.T) {
	s := NewStream(read(t, chatPath, `{"model":"m","stream":true}`))
	const piece = `data: {"choices":[{"delta":{"content":"Hi there"}}]`
	for i, c := range []struct {
		event       string
		told, final bool
	}{
		{piece + `,"usage":{"prompt_tokens":5,"completion_tokens":2}}`, true, false},
		{piece + `}`, false, false},
		{`data: {"choices":[{"delta":{"content":""}}],"usage":{"prompt_tokens":5,"completion_tokens":4}}`, true, false},
		{`data: {"choices":[],"usage":{"prompt_tokens":5,"completion_tokens":4}}`, true, false},
		{piece + `}`, false, false},
		{`data: {"choices":[{"delta":{"content":"!"},"finish_reason":"stop"}],"usage":{"prompt_tokens":5,"completion_tokens":7}}`, true, true},
	} {
		if stream(s, c.event); s.Told != c.told || s.Final != c.final {
			t.Errorf("after event %d: told %t, final %t", i, s.Told, s.Final)
		}
	}
}

func TestStreamOfAnthropicTellsItsOutputAnew(t *testing.T) {
	s := NewStream(read(t, messagesPath, `{"model":"m","stream":true}`))
	stream(s, "event: message_start\ndata: {\"type\":\"message_start\",\"message\":{\"id\":\"msg_1\",\"model\":\"claude\",\"usage\":{\"input_tokens\":10,\"cache_read_input_tokens\":90,\"output_tokens\":1}}}",
		`data: {"type":"content_block_delta","delta":{"type":"text_delta","text":"Hello you"}}`)
	if s.Told || s.Usage.Input != 100 || s.Made() != 2 {
		t.Errorf("half way: %+v", s.Answer)
	}
	stream(s, `data: {"type":"message_delta","usage":{"output_tokens":5}}`, `data: {"type":"message_delta","usage":{"output_tokens":9}}`, `data: {"type":"message_stop"}`)
	if want := (Usage{Input: 100, Cached: 90, Output: 9}); !s.Told || !s.Ended || s.Usage != want {
		t.Errorf("%+v, want %+v", s.Answer, want)
	}
}

func TestStreamOfResponses(t *testing.T) {
	s := NewStream(read(t, responsesPath, `{"model":"m","stream":true}`))
	stream(s, `data: {"type":"response.created","response":{"id":"resp_1","model":"m-1","usage":null}}`, `data: {"type":"response.output_text.delta","delta":"one two"}`)
	if s.Told || s.ID != "resp_1" || s.Made() != 2 {
		t.Errorf("half way: %+v", s.Answer)
	}
	stream(s, `data: {"type":"response.incomplete","response":{"id":"resp_1","service_tier":"flex","usage":{"input_tokens":3,"output_tokens":2}}}`)
	if !s.Told || !s.Ended || s.Tier != "flex" || s.Usage != (Usage{Input: 3, Output: 2}) {
		t.Errorf("%+v", s.Answer)
	}
}

func TestRefusalsReadAsTheCompaniesOwn(t *testing.T) {
	for _, c := range []struct {
		d      Dialect
		k      Kind
		status int
		want   string
	}{
		{OpenAI, NoBudget, 429, `{"error":{"message":"m","type":"insufficient_quota","param":null,"code":"insufficient_quota"}}`},
		{OpenAI, BadKey, 401, `{"error":{"message":"m","type":"invalid_request_error","param":null,"code":"invalid_api_key"}}`},
		{Anthropic, NoBudget, 429, `{"type":"error","error":{"type":"rate_limit_error","message":"m","details":{"error_code":"enforced_spend_limit_reached"}}}`},
		{Anthropic, NoDecision, 529, `{"type":"error","error":{"type":"overloaded_error","message":"m"}}`},
	} {
		if status, body := Refusal(c.d, c.k, "", "m"); status != c.status || string(body) != c.want {
			t.Errorf("%d %s, want %d %s", status, body, c.status, c.want)
		}
	}
}
