package translate

import (
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/enforcer/gateway/internal/translate/mock"
)

func sse(data ...string) (events []string) {
	for _, d := range data {
		events = append(events, "data: "+d+"\n\n")
	}
	return events
}

func TestLongToolNamesAreShortenedAndRestored(t *testing.T) {
	long := "mcp__" + strings.Repeat("server_", 12)
	c := newConversation(Messages, long+"a", long+"b")
	_, request := mustRequest(t, Messages, c.body(false), target(Converse))
	first, second := str(decode(t, request), "toolConfig.tools.0.toolSpec.name"), str(decode(t, request), "toolConfig.tools.1.toolSpec.name")
	if len(first) > 64 || len(second) > 64 || first == second {
		t.Fatal(request)
	}
	if _, response := c.ask(t, target(Converse), mock.Answer{Calls: []mock.Call{{ID: "c", Name: second, Arguments: "{}"}}}); str(response, "content.0.name") != long+"b" {
		t.Error(encode(response))
	}
}

func TestCodexGetsItsCustomAndNamespacedToolsBack(t *testing.T) {
	c := newConversation(Responses)
	c.more["tools"] = decode(t, `[{"type":"custom","name":"apply_patch","format":{"type":"grammar","syntax":"lark","definition":"start: x"}},
		{"type":"namespace","name":"crm","tools":[{"type":"function","name":"find"}]}]`)
	_, events := mock.Answer{Calls: []mock.Call{{ID: "c", Name: "apply_patch", Arguments: `{"input":"*** Begin\n"}`}, {ID: "d", Name: "crm__find", Arguments: "{}"}}}.Respond(string(Messages), mock.Halves)
	response := fold(t, Responses, c.stream(t, target(Messages), events, 100))
	wantParts(t, encode(response), `"input":"*** Begin\n","name":"apply_patch","status":"completed","type":"custom_tool_call"`, `"name":"find","namespace":"crm"`)
	c.follow(response, "done")
	_, request := mustRequest(t, Responses, c.body(false), target(Messages))
	wantParts(t, request, `lark grammar:\nstart: x`, `"name":"apply_patch","input":{"input":"*** Begin\n"}`, `"name":"crm__find","input":{}`)
}

func TestStreams(t *testing.T) {
	const (
		opened = `{"choices":[{"delta":{"tool_calls":[{"index":0,"id":"a","function":{"name":"look","arguments":"{\"city\":"}}]}}]}`
		closed = `{"choices":[{"delta":{"tool_calls":[{"index":0,"function":{"arguments":"\"Oslo\"}"}}]}}]}`
		other  = `{"choices":[{"delta":{"tool_calls":[{"index":1,"id":"b","function":{"name":"look","arguments":"{}"}}]}}]}`
		said   = `{"choices":[{"delta":{"content":"Well"}}]}`
	)
	stop := func(reason string) string { return `{"choices":[{"delta":{},"finish_reason":"` + reason + `"}]}` }
	for _, tc := range []struct {
		name     string
		from, to API
		events   []string
		fails    bool
		has      []string // in the response that the stream adds up to; in the stream if it fails
	}{
		{name: "interleaved calls come one after the other, and a call may come first", from: Messages, to: Chat, events: sse(opened, other, closed, stop("tool_calls"), "[DONE]"),
			has: []string{`"id":"a","input":{"city":"Oslo"}`, `"id":"b","input":{}`}},
		{name: "calls with the same number are told apart by their ids", from: Messages, to: Chat, events: sse(opened, closed, strings.Replace(other, ":1", ":0", 1), stop("stop")),
			has: []string{`"id":"a","input":{"city":"Oslo"}`, `"id":"b","input":{}`}},
		{name: "calls without numbers and ids stay apart", from: Messages, to: Chat, has: []string{`"input":{"a":1}`, `"input":{"b":2}`},
			events: sse(`{"choices":[{"delta":{"tool_calls":[{"function":{"name":"look","arguments":"{\"a\":1}"}},{"function":{"name":"look","arguments":"{\"b\":2}"}}]}}]}`, stop("stop"))},
		{name: "a call may be in the last event alone", from: Messages, to: Responses, has: []string{`"text":"Well"`, `"id":"a","input":{}`},
			events: sse(`{"type":"response.created"}`, `{"type":"response.output_text.delta","delta":"Well"}`,
				`{"type":"response.completed","response":{"status":"completed","output":[{"type":"function_call","call_id":"a","name":"look","arguments":"{}"}]}}`)},
		{name: "text and a call are a tool stop", from: Messages, to: Chat, events: sse(said, opened, closed, stop("stop"), "[DONE]"), has: []string{`"stop_reason":"tool_use"`}},
		{name: "one chunk of Gemini's has a whole call", from: Chat, to: Gemini, has: []string{`"arguments":"{\"city\":\"Oslo\"}"`, `"finish_reason":"tool_calls"`, "_" + marker},
			events: sse(`{"candidates":[{"content":{"parts":[{"functionCall":{"name":"look","args":{ "city": "Oslo" }},"thoughtSignature":"s"}]},"finishReason":"STOP"}]}`)},
		{name: "a response that nobody asked to think begins with its text", from: Messages, to: Chat, events: sse(`{"choices":[{"delta":{"reasoning":"Hm"}}]}`, said, stop("stop")),
			has: []string{`"content":[{"text":"Well","type":"text"}]`}},
		{name: "a blocked prompt is a refusal", from: Messages, to: Gemini, events: sse(`{"promptFeedback":{"blockReason":"SAFETY"}}`), has: []string{`"stop_reason":"refusal"`}},
		{name: "a cut call is never done", from: Responses, to: Chat, events: sse(opened, stop("length"), "[DONE]"), fails: true,
			has: []string{"!output_item.done", "event: response.incomplete", `"type":"function_call","status":"incomplete"`}},
		{name: "a cut call and [DONE] are no success", from: Responses, to: Chat, events: sse(opened, "[DONE]"), fails: true, has: []string{"!output_item.done", "event: response.failed"}},
		{name: "arguments that are no JSON are an error for Messages", from: Messages, to: Chat, events: sse(opened, stop("tool_calls"), "[DONE]"), fails: true, has: []string{"!content_block_stop", "event: error"}},
		{name: "a malformed event is an error", from: Messages, to: Chat, events: sse(said, `{"choices":`, stop("stop"), "[DONE]"), fails: true, has: []string{"!message_stop", `"type":"api_error"`}},
		{name: "a malformed call of Gemini's is an error", from: Chat, to: Gemini, events: sse(`{"candidates":[{"finishReason":"MALFORMED_FUNCTION_CALL"}]}`), fails: true, has: []string{"![DONE]", "MALFORMED_FUNCTION_CALL"}},
		{name: "Google's error has no data line", from: Messages, to: Gemini, events: []string{"{\n \"error\":{\"code\":503,\"message\":\"Busy\"}}\n"}, fails: true, has: []string{`"type":"overloaded_error","message":"Busy"`}},
		{name: "Bedrock's exception is the client's error", from: Messages, to: Converse, events: []string{"event: throttlingException\ndata: {\"message\":\"Slow\"}\n\n"}, fails: true, has: []string{`"type":"rate_limit_error","message":"Slow"`}},
		{name: "an event that begins like the one before is read whole", from: Messages, to: Chat, has: []string{`"text":"WellWella"`, `"id":"b"`},
			events: sse(said, said, `{"choices":[{"delta":{"content":"a","tool_calls":[{"id":"b","function":{"name":"look"}}]}}]}`, stop("stop"))},
		{name: "a bad text in an event like the one before is an error", from: Messages, to: Chat, events: sse(said, strings.Replace(said, "Well", `\x`, 1), stop("stop")), fails: true, has: []string{"event: error"}},
		{name: "a ping is passed on", from: Responses, to: Messages, events: sse(`{"type":"message_start"}`, `{"type":"ping"}`), fails: true, has: []string{`{"type":"response.in_progress","sequence_number":2`}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			got := newConversation(tc.from, "look").stream(t, target(tc.to), tc.events, 1<<20)
			if !tc.fails {
				got = encode(fold(t, tc.from, got))
			}
			wantParts(t, got, tc.has...)
		})
	}
}

func TestUsageCountsTheCacheOnce(t *testing.T) {
	eachPair(t, func(t *testing.T, from, to API) {
		_, response := newConversation(from).ask(t, target(to), mock.Answer{Text: "x"})
		wantParts(t, encode(dig(response, "usage")), map[API][]string{
			Chat:      {`"prompt_tokens":800`, `"cached_tokens":700`, `"completion_tokens":50`, `"total_tokens":850`},
			Responses: {`"input_tokens":800`, `"cached_tokens":700`, `"output_tokens":50`, `"total_tokens":850`},
			Messages:  {`"input_tokens":100`, `"cache_read_input_tokens":700`, `"output_tokens":50`},
		}[from]...)
	})
	call, _ := mustRequest(t, Messages, newConversation(Messages).body(false), target(Responses))
	_, _, out := call.Reply("id", 1, 0).Whole(200, []byte(`{"status":"completed","output":[],"usage":{"input_tokens":800,"input_tokens_details":{"cached_tokens":700,"cache_write_tokens":30}}}`))
	wantParts(t, string(out), `"input_tokens":70,"cache_creation_input_tokens":30,"cache_read_input_tokens":700`)
}

func TestErrorsHaveTheClientsForm(t *testing.T) {
	const tooLong = `{"error":{"message":"This model's maximum context length is 200000 tokens. However, your messages resulted in 210345 tokens."}}`
	for _, tc := range []struct {
		from, to     API
		stream       bool
		status, want int
		body, has    string
	}{
		{Messages, Chat, true, 400, 400, tooLong, `{"type":"error","error":{"type":"invalid_request_error","message":"prompt is too long: 210345 tokens > 200000 maximum"}}`},
		{Messages, Converse, false, 400, 400, `{"message":"Input is too long for requested model."}`, `"prompt is too long: Input is too long`},
		{Messages, Chat, false, 400, 400, `{"error":{"message":"The maximum context length is 131,072 tokens. You requested 140,500 tokens."}}`, "140500 tokens > 131072 maximum"},
		{Messages, Chat, false, 400, 400, `{"error":{"message":"max_tokens is too large: 32000. The maximum context length is 32768 tokens"}}`, "too long: max_tokens is too large"},
		{Messages, Chat, false, 200, 502, `{"choices":[{"message":{"images":[{"type":"image_url"}]}}]}`, "images"},
		{Responses, Chat, true, 400, 200, tooLong, `"status":"failed"`},
		{Responses, Messages, true, 400, 200, `{"type":"error","error":{"message":"prompt is too long: 3 tokens > 2 maximum"}}`, `"error":{"code":"context_length_exceeded"`},
		{Chat, Gemini, false, 400, 400, `[{"error":{"code":400,"message":"The input token count (3) exceeds the maximum"}}]`, `"code":"context_length_exceeded"`},
		{Messages, Converse, true, 429, 429, `{"message":"Too many input tokens, wait"}`, `{"type":"rate_limit_error","message":"Too many input tokens, wait"}`},
		{Chat, Messages, false, 529, 529, `{"type":"error","error":{"type":"overloaded_error","message":"Overloaded"}}`, `{"message":"Overloaded","type":"server_error"`},
		{Chat, Messages, false, 504, 504, `<html>nginx</html>`, "status 504"},
		{Messages, Chat, false, 200, 429, `{"error":{"code":429,"message":"Wait"}}`, "rate_limit_error"},
		{Messages, Chat, false, 200, 502, `{"choices":[{"message":{"content":"Hal`, "not valid JSON"},
		{Chat, Messages, true, 200, 502, `{}`, "no content"},
		{Chat, Responses, false, 200, 502, `{"status":"in_progress","output":[]}`, "in_progress"},
	} {
		call, _ := mustRequest(t, tc.from, newConversation(tc.from).body(tc.stream), target(tc.to))
		if status, _, out := call.Reply("id", 1, 0).Whole(tc.status, []byte(tc.body)); status != tc.want || !strings.Contains(string(out), tc.has) {
			t.Errorf("%s to %s, %s: %d %s", tc.from, tc.to, tc.body, status, out)
		}
	}
}

func TestEmbeddingsHaveOpenAIsForm(t *testing.T) {
	for _, response := range []string{
		`{"embeddings":[{"values":[1, -0.5]}],"usageMetadata":{"promptTokenCount":3}}`,
		`{"predictions":[{"embeddings":{"values":[1,-0.5],"statistics":{"token_count":3}}}]}`,
		`{"embedding":[1,-0.5],"inputTextTokenCount":3}`,
		`{"embeddings":{"float":[[1,-0.5]]}}`,
		`{"embeddings":[{"embedding":[1,-0.5]}]}`,
	} {
		for format, want := range map[string]string{"float": `[1,-0.5]`, "base64": `"AACAPwAAAL8="`} {
			call, _ := mustRequest(t, Embeddings, `{"input":"a","encoding_format":"`+format+`"}`, Target{API: Gemini, Model: "e"})
			_, _, out := call.Reply("id", 1, 3).Whole(200, []byte(response))
			wantParts(t, string(out), `{"object":"list","model":"e","data":[{"object":"embedding","index":0,"embedding":`+want+`}],"usage":{"prompt_tokens":3,"total_tokens":3}}`)
		}
	}
	call, _ := mustRequest(t, Embeddings, `{"input":["a","b"]}`, Target{API: Gemini})
	if status, _, out := call.Reply("id", 1, 3).Whole(200, []byte(`{"embeddings":[{"values":[1]}]}`)); status != 502 {
		t.Errorf("one embedding for two texts: %d %s", status, out)
	}
}

func TestCodexFindsItsToolsByItsOwnSearch(t *testing.T) {
	const tools = `"tools":[{"type":"tool_search","execution":"client","description":"Finds tools.","parameters":{"type":"object"}}]`
	const found = `{"type":"tool_search_output","execution":"client","call_id":"c","tools":` +
		`[{"type":"namespace","name":"crm","tools":[{"type":"function","name":"find","defer_loading":true}]}]}`
	for _, api := range []API{Chat, Messages, Gemini, Converse} {
		c := newConversation(Responses)
		c.more["tools"] = decode(t, "{"+tools+"}").(object)["tools"]
		answer := mock.Answer{Calls: []mock.Call{{ID: "c", Name: "tool_search", Arguments: "{\n\"query\": \"crm\"}"}}}
		_, events := answer.Respond(string(api), mock.Halves)
		request, whole := c.ask(t, target(api), answer)
		wantParts(t, request, `"name":"tool_search"`, "Finds tools.")
		for _, response := range []any{whole, fold(t, Responses, c.stream(t, target(api), events, 100))} {
			wantParts(t, encode(response), `"arguments":{"query":"crm"}`, `"execution":"client"`, `"type":"tool_search_call"`)
		}

		const call = `{"type":"tool_search_call","execution":"client","call_id":"c","arguments":{"query":"crm"}}`
		next := `{"model":"m",` + tools + `,"input":[{"role":"user","content":"hi"},` + call + "," + found + `]}`
		_, request = mustRequest(t, Responses, next, target(api))
		wantParts(t, request, `"name":"crm__find"`, "query", `you can now call: 1.\nfind`)
	}
}
