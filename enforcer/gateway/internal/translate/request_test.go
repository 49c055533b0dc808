package translate

import (
	"encoding/base64"
	"errors"
	"runtime"
	"slices"
	"strings"
	"testing"
)

// requestCase is a client's request, and what the provider must get.
type requestCase struct {
	name    string
	from    API
	to      Target
	fields  string   // of the request; a message of the user is added if they have no conversation
	has     []string // a part that begins with ! must be missing
	dropped string   // Call.Dropped, joined by spaces
	refused string   // the field
}

func (c requestCase) request() string {
	history := map[API]string{Chat: "messages", Messages: "messages", Responses: "input", Embeddings: "input"}[c.from]
	if strings.Contains(c.fields, `"`+history+`":[`) || c.from == Embeddings {
		return `{"model":"m",` + c.fields + `}`
	}
	return strings.Replace(`{"model":"m","`+history+`":[{"role":"user","content":"Hi"}],`+c.fields+`}`, ",}", "}", 1)
}

func with(to Target, change func(*Target)) Target { change(&to); return to }

// loop returns a Messages conversation with one call for each id, and that result.
func loop(result string, ids ...string) string {
	var calls, results []string
	for _, id := range ids {
		calls = append(calls, `{"type":"tool_use","id":"`+id+`","name":"look","input":{}}`)
		results = append(results, `{"type":"tool_result","tool_use_id":"`+id+`"`+result+`}`)
	}
	return `"tools":[{"name":"look","input_schema":{"type":"object"}}],"messages":[{"role":"user","content":"Hi"},{"role":"assistant","content":[` +
		strings.Join(calls, ",") + `]},{"role":"user","content":[` + strings.Join(results, ",") + `]}]`
}

func chatLoop(arguments string, ids ...string) string {
	var calls []string
	results := ""
	for _, id := range ids {
		calls = append(calls, `{"id":"`+id+`","type":"function","function":{"name":"look","arguments":"`+arguments+`"}}`)
		results += `,{"role":"tool","tool_call_id":"` + id + `","content":"ok"}`
	}
	return `"messages":[{"role":"user","content":"Hi"},{"role":"assistant","tool_calls":[` + strings.Join(calls, ",") + `]}` + results + `]`
}

const (
	pngResult = `,"content":[{"type":"image","source":{"type":"base64","media_type":"image/png","data":"iVBO"}}]`
	pdfResult = `,"content":[{"type":"document","source":{"type":"base64","media_type":"application/pdf","data":"JVBE"}}]`
	chatTool  = `"tools":[{"type":"function","function":{"name":"look"}}]`
	adaptive  = "supports_adaptive_thinking"
	bounded   = `{"type":"object","properties":{"properties":{"type":"object","properties":{"minimum":{"type":"integer","minimum":1}}},"s":{"description":"A word","maxLength":9}}}`
)

var id41, id65 = strings.Repeat("a", 41), strings.Repeat("a", 65)

var requestCases = []requestCase{
	// Faults that other gateways have had.
	{name: "an id of 41 characters is shortened for Chat", from: Messages, to: target(Chat), fields: loop("", id41),
		has: []string{`"tool_calls":[{"id":"call_` + digest(id41, "0") + `"`, `"tool_call_id":"call_` + digest(id41, "0") + `"`}},
	{name: "an id of 65 characters is shortened for Converse", from: Messages, to: target(Converse), fields: loop("", id65, id41),
		has: []string{"!" + id65, `"toolUse":{"toolUseId":"` + id41, `"toolResult":{"toolUseId":"call_` + digest(id65, "0")}},
	{name: "ids with other characters do not collide", from: Chat, to: target(Messages), fields: chatLoop("{}", "f.x:0", "f:x.0", "same", "same"),
		has: []string{`"tool_use_id":"call_` + digest("f.x:0", "0"), `"tool_use_id":"call_` + digest("f:x.0", "1"), `"tool_use_id":"same"`, `"tool_use_id":"call_` + digest("same", "3")}},
	{name: "Mistral gets ids of nine characters", from: Messages, to: with(target(Chat), func(t *Target) { t.Family = "mistral-large" }), fields: loop("", "toolu_1", "abcDEF123"),
		has: []string{`"tool_call_id":"` + digest("toolu_1", "0")[:9] + `"`, `"tool_call_id":"abcDEF123"`}},
	{name: "empty arguments are an object", from: Chat, to: target(Responses), fields: chatLoop("", "c"), has: []string{`"arguments":"{}"`}},
	{name: "invalid arguments do not end the conversation", from: Chat, to: target(Messages), fields: chatLoop(`{\"a\":`, "c"), has: []string{`"input":{"invalid_json":"{\"a\":"}`}},
	{name: "an empty result stays", from: Messages, to: target(Responses), fields: loop("", "c"), has: []string{`"call_id":"c","output":""`}},
	{name: "a tool reference stays", from: Messages, to: target(Chat), fields: loop(`,"content":[{"type":"tool_reference","tool_name":"Read"}]`, "c"), has: []string{`"content":"Available tool: Read"`}},
	{name: "a failed result says so", from: Messages, to: target(Gemini), fields: loop(`,"content":"no","is_error":true`, "c"), has: []string{`"response":{"error":"no"}`}},
	{name: "tools are not strict unless asked", from: Chat, to: target(Responses), fields: chatTool, has: []string{`"parameters":{"type":"object","properties":{}},"strict":false`}},
	{name: "optional properties stay optional", from: Messages, to: target(Responses), fields: `"tools":[{"name":"f","strict":true,"input_schema":` + bounded + `}]`,
		has: []string{`"strict":false`}, dropped: "tools.strict"},
	{name: "Gemini takes a call that it has not signed", from: Chat, to: target(Gemini), fields: chatLoop("{}", "c"), has: []string{`"thoughtSignature":"` + unsigned}},
	{name: "a foreign signature is not looked into", from: Responses, to: target(Messages), dropped: "input.reasoning", has: []string{"!gAAAA"},
		fields: `"input":[{"role":"user","content":"Hi"},{"type":"reasoning","summary":[],"encrypted_content":"gAAAA"},{"role":"user","content":"Well?"}]`},
	{name: "DeepSeek takes a call that another model has made", from: Messages, to: with(target(Chat), func(t *Target) { t.Family = "deepseek-v4" }), fields: loop("", "c"), has: []string{`"reasoning_content":" "`}},
	{name: "an OpenAI client gets Claude's cache", from: Chat, to: target(Messages), fields: `"messages":[{"role":"system","content":"S"},{"role":"user","content":"U"}]`,
		has: []string{`"text":"S","cache_control":{"type":"ephemeral"}`, `"text":"U","cache_control":{"type":"ephemeral"}`}},
	{name: "explicit caching marks nothing else", from: Chat, to: target(Messages), fields: `"prompt_cache_options":{"mode":"explicit"}`, has: []string{"!cache_control"}},
	{name: "Nova gets cache points", from: Chat, to: target(Converse), has: []string{`{"text":"Hi"},{"cachePoint":{"type":"default"}}`}},
	{name: "the billing line is dropped", from: Messages, to: target(Chat), fields: `"system":[{"type":"text","text":"x-anthropic-billing-header: cch=1;"},{"type":"text","text":"S"}]`,
		has: []string{`{"role":"system","content":"S"}`}, dropped: "system.x-anthropic-billing-header"},
	{name: "a late system message stays in its place", from: Chat, to: target(Messages), fields: `"messages":[{"role":"user","content":"U"},{"role":"system","content":"late"}]`,
		has: []string{`!"system":`, `"text":"U"},{"type":"text","text":"<system>\nlate\n</system>"`}},
	{name: "the limit is the model's by default", from: Chat, to: target(Messages), has: []string{`"max_tokens":64000`}},
	{name: "the limit is at most the model's", from: Messages, to: target(Gemini), fields: `"max_tokens":128000`, has: []string{`"maxOutputTokens":64000`}, dropped: "max_tokens"},
	{name: "constraints that Claude refuses go into the description", from: Chat, to: target(Messages), dropped: "response_format.maxLength response_format.minimum",
		fields: `"response_format":{"type":"json_schema","json_schema":{"name":"n","schema":` + bounded + `}}`,
		has:    []string{`{"properties":{"type":"object","properties":{"minimum":{"type":"integer","description":" (minimum: 1)"}},"additionalProperties":false},"s":{"description":"A word (maxLength: 9)"}}`}},
	{name: "the schema of a tool that is not strict stays", from: Responses, to: target(Messages), fields: `"tools":[{"type":"function","name":"f","parameters":` + bounded + `}]`, has: []string{bounded}},
	{name: "Gemini gets the whole schema", from: Messages, to: target(Gemini), fields: `"tools":[{"name":"f","input_schema":{"type":"object","properties":{"a":{"const":9007199254740993}},"propertyNames":{}}}]`,
		has: []string{`"parametersJsonSchema":{"type":"object","properties":{"a":{"const":9007199254740993}},"propertyNames":{}}`}},
	{name: "an image in a result follows it in Chat", from: Messages, to: target(Chat), fields: loop(pngResult, "c", "d"),
		has: []string{`"tool_call_id":"d","content":""},{"role":"user"`, `call c:"},{"type":"image_url","image_url":{"url":"data:image/png;base64,iVBO"}}`}},
	{name: "an image stays in its result at Gemini", from: Messages, to: target(Gemini), fields: loop(pngResult, "c"), has: []string{`"parts":[{"inlineData":{"mimeType":"image/png","data":"iVBO"}}]}}`}},
	{name: "an image follows its result where the model wants that", from: Messages, to: target(Converse, "-"+resultImages), fields: loop(pngResult, "c"), has: []string{`[{"text":"(empty)"}]}}`, `call c:"},{"image"`}},
	{name: "a PDF stays in its result", from: Messages, to: target(Responses), fields: loop(pdfResult, "c"), has: []string{`"output":[{"type":"input_file","filename":"document.pdf","file_data":"data:application/pdf;base64,JVBE"}]`}},

	// Settings.
	{name: "an effort becomes a budget", from: Chat, to: target(Messages), fields: `"reasoning_effort":"high","max_tokens":4000,"temperature":0.2`, has: []string{`"budget_tokens":3000`, "!temperature"}, dropped: "temperature"},
	{name: "an effort becomes adaptive thinking", from: Responses, to: target(Messages, adaptive), fields: `"reasoning":{"effort":"xhigh"}`, has: []string{`"thinking":{"type":"adaptive"}`, `"output_config":{"effort":"high"}`}, dropped: "reasoning.effort"},
	{name: "a model that always thinks is not told to stop", from: Chat, to: target(Messages, adaptive, "thinking_always_on"), fields: `"reasoning_effort":"none"`, has: []string{`"effort":"low"`, "!disabled"}, dropped: "reasoning_effort"},
	{name: "a foreign tool loop goes on without a budget", from: Chat, to: target(Messages), fields: `"reasoning_effort":"low",` + chatLoop("{}", "c"), has: []string{"!thinking"}, dropped: "reasoning_effort"},
	{name: "a budget becomes an effort", from: Messages, to: target(Responses), fields: `"thinking":{"type":"enabled","budget_tokens":10000}`, has: []string{`"reasoning":{"effort":"medium","summary":"auto"}`, `"store":false`}},
	{name: "Gemini 2 gets a budget", from: Chat, to: with(target(Gemini), func(t *Target) { t.Family = "gemini-2.5-flash" }), fields: `"reasoning_effort":"none"`, has: []string{`"thinkingConfig":{"thinkingBudget":0}`}},
	{name: "a budget is at most Gemini's", from: Messages, to: with(target(Gemini), func(t *Target) { t.Family = "gemini-2.5-flash" }), fields: `"thinking":{"type":"enabled","budget_tokens":31999}`,
		has: []string{`"thinkingBudget":24576`}, dropped: "thinking"},
	{name: "a mark in a result counts for the result", from: Chat, to: target(Messages), has: []string{`"text":"ok"}],"cache_control"`},
		fields: `"prompt_cache_options":{"mode":"explicit"},` + strings.Replace(chatLoop("{}", "c"), `"ok"`, `[{"type":"text","text":"ok","cache_control":{"type":"ephemeral"}}]`, 1)},
	{name: "a model without reasoning gets no effort", from: Messages, to: target(Chat, "-supports_reasoning"), fields: `"output_config":{"effort":"max"}`, has: []string{"!effort"}, dropped: "output_config.effort"},
	{name: "hints are named", from: Chat, to: target(Messages, "-supports_sampling_params"), fields: `"seed":1,"temperature":0,"presence_penalty":0,"user":"u","n":1,"logprobs":false`, dropped: "seed temperature user"},
	{name: "a hosted search is dropped", from: Responses, to: target(Chat), fields: `"tools":[{"type":"web_search"}],"parallel_tool_calls":false`, has: []string{"!tool"}, dropped: "tools.web_search"},
	{name: "one call at a time", from: Chat, to: target(Messages), fields: chatTool + `,"parallel_tool_calls":false,"tool_choice":"required"`, has: []string{`"tool_choice":{"type":"any","disable_parallel_tool_use":true}`}},
	{name: "Converse gets a tool for a history with calls", from: Chat, to: target(Converse), fields: chatLoop("{}", "c"), has: []string{`"toolConfig":{"tools":[{"toolSpec"`}},
	{name: "a text file becomes text", from: Responses, to: target(Converse), fields: `"input":[{"role":"user","content":[{"type":"input_file","file_data":"data:text\/plain;base64,ImEi"}]}]`, has: []string{`{"text":"\"a\""}`}},

	// Refusals.
	{name: "a final call without a result", from: Chat, to: target(Messages), refused: "messages", fields: strings.Replace(chatLoop("{}", "c"), `,{"role":"tool","tool_call_id":"c","content":"ok"}`, "", 1)},
	{name: "two choices", from: Chat, to: target(Gemini), fields: `"n":2`, refused: "n"},
	{name: "an unknown field", from: Chat, to: target(Gemini), fields: `"guided\nregex":"a+"`, refused: "guided_regex"},
	{name: "log probabilities", from: Chat, to: target(Messages), fields: `"logprobs":true`, refused: "logprobs"},
	{name: "a forced search", from: Responses, to: target(Chat), fields: `"tools":[{"type":"web_search"}],"tool_choice":"required"`, refused: "tool_choice"},
	{name: "a search of Claude Code's", from: Messages, to: target(Chat), fields: `"tools":[{"type":"web_search_20250305","name":"web_search"}]`, refused: "tools"},
	{name: "a hosted tool that is needed", from: Responses, to: target(Chat), fields: `"tools":[{"type":"file_search"}]`, refused: "tools"},
	{name: "an earlier response", from: Responses, to: target(Chat), fields: `"previous_response_id":"resp_1"`, refused: "previous_response_id"},
	{name: "a stored item", from: Responses, to: target(Chat), fields: `"input":[{"id":"msg_1"}]`, refused: "input"},
	{name: "a stored file", from: Responses, to: target(Chat), fields: `"input":[{"role":"user","content":[{"type":"input_image","file_id":"f"}]}]`, refused: "file_id"},
	{name: "a bucket", from: Chat, to: target(Gemini), fields: `"messages":[{"role":"user","content":[{"type":"image_url","image_url":{"url":"gs://b/o"}}]}]`, refused: "messages"},
	{name: "a prefill", from: Messages, to: target(Chat), fields: `"messages":[{"role":"user","content":"Hi"},{"role":"assistant","content":"{"}]`, refused: "messages"},
	{name: "a prefill at Gemini", from: Chat, to: target(Gemini, "-supports_assistant_prefill"), fields: `"messages":[{"role":"user","content":"Hi"},{"role":"assistant","content":"{"}]`, refused: "messages"},
	{name: "an effort in place of its object", from: Responses, to: target(Chat), fields: `"reasoning":"high"`, refused: "reasoning"},
	{name: "a region", from: Messages, to: target(Chat), fields: `"inference_geo":"us"`, refused: "inference_geo"},

	// Embeddings.
	{name: "embeddings at Gemini", from: Embeddings, to: Target{API: Gemini, Model: "e"}, fields: `"input":["a","b"],"dimensions":8`, has: []string{`{"model":"models/e","content":{"parts":[{"text":"b"}]},"outputDimensionality":8}]}`}},
	{name: "embeddings on Vertex", from: Embeddings, to: Target{API: Gemini, Vertex: true}, fields: `"input":"a"`, has: []string{`{"instances":[{"content":"a"}],"parameters":{"autoTruncate":false}}`}},
	{name: "embeddings by Titan", from: Embeddings, to: Target{API: Invoke, Family: "amazon.titan-embed-text-v2:0"}, fields: `"input":["a"],"dimensions":256`, has: []string{`{"inputText":"a","dimensions":256}`}},
	{name: "two texts for Titan", from: Embeddings, to: Target{API: Invoke, Family: "amazon.titan-embed-text-v2:0"}, fields: `"input":["a","b"]`, refused: "input"},
	{name: "token numbers", from: Embeddings, to: Target{API: Gemini}, fields: `"input":[1,2]`, refused: "input"},
}

func TestRequests(t *testing.T) {
	for _, tc := range slices.Concat(requestCases, defaultCases, quirkCases) {
		t.Run(tc.name, func(t *testing.T) {
			if tc.refused != "" {
				_, _, err := Request(tc.from, []byte(tc.request()), false, tc.to)
				if why, ok := errors.AsType[*Error](err); !ok || why.Field != tc.refused || !strings.Contains(why.Message, `The field "`+tc.refused+`" `) {
					t.Errorf("%#v, want a refusal of %s", err, tc.refused)
				}
				return
			}
			call, got := mustRequest(t, tc.from, tc.request(), tc.to)
			wantParts(t, got, tc.has...)
			if !slices.Equal(call.Dropped, strings.Fields(tc.dropped)) {
				t.Errorf("dropped %q, want %q", call.Dropped, tc.dropped)
			}
		})
	}
}

// wantParts checks that got has the parts, and lacks those that begin with !.
func wantParts(t *testing.T, got string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if s, missing := strings.CutPrefix(part, "!"); strings.Contains(got, s) == missing {
			t.Errorf("want %s in\n%s", part, got)
		}
	}
}

func TestTokensAreCountedByTheProvider(t *testing.T) {
	for to, tc := range map[API]struct{ request, response string }{
		Responses: {`{"model":"gpt-5","input":[{"type":"message","role":"user","content":[{"type":"input_text","text":"Hi"}]}]}`, `{"input_tokens":7}`},
		Gemini:    {`{"generateContentRequest":{"model":"models/gemini-3-flash","contents":[{"role":"user","parts":[{"text":"Hi"}]}]}}`, `{"totalTokens":7}`},
		Converse:  {`{"input":{"converse":{"messages":[{"role":"user","content":[{"text":"Hi"}]}]}}}`, `{"inputTokens":7}`},
	} {
		call, request, err := Request(Messages, []byte(requestCase{from: Messages}.request()), true, target(to))
		if err != nil || string(request) != tc.request {
			t.Fatalf("%s: %v %s", to, err, request)
		}
		if status, _, out := call.Reply("id", 1, 0).Whole(200, []byte(tc.response)); status != 200 || string(out) != `{"input_tokens":7}` {
			t.Errorf("%s: %d %s", to, status, out)
		}
		if status, _, out := call.Reply("id", 1, 0).Whole(200, []byte(`{}`)); status != 502 {
			t.Errorf("%s, without a number: %d %s", to, status, out)
		}
	}
}

// Each of these requests repeats something that could be copied, or searched, once for each repetition.
func TestMemoryIsLinearInTheRequest(t *testing.T) {
	const n = 2000
	long, thought := strings.Repeat("x", 20*n), `["claude","","s","",false]`
	token := func(thoughts int) string {
		return marker + base64.RawURLEncoding.EncodeToString([]byte("["+repeated(thought, thoughts)+"]"))
	}
	assistant := func(blocks string) string {
		return `"messages":[{"role":"user","content":"Hi"},{"role":"assistant","content":[` + blocks + `,{"type":"text","text":"x"}]},{"role":"user","content":"Hi"}]`
	}
	for name, tc := range map[string]requestCase{
		"a token with many thoughts": {from: Messages, fields: assistant(`{"type":"thinking","thinking":"` + long + `","signature":"` + token(n) + `"}`)},
		"many tokens":                {from: Messages, fields: assistant(repeated(`{"type":"redacted_thinking","data":"`+token(1)+`"}`, n))},
		"many foreign signatures":    {from: Messages, fields: assistant(repeated(`{"type":"text","text":"x"},{"type":"redacted_thinking","data":"x"}`, n))},
		"a long namespace":           {from: Responses, fields: `"tools":[{"type":"namespace","name":"` + long + `","tools":[` + repeated(`{"type":"function","name":"f"}`, n) + `]}]`},
	} {
		body := []byte(tc.request())
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, _, _ = Request(tc.from, body, false, target(Messages)) // it may be refused
		runtime.ReadMemStats(&after)
		if used := int(after.TotalAlloc - before.TotalAlloc); used > 100*len(body) {
			t.Errorf("%s: %d bytes are allocated for a request of %d", name, used, len(body))
		}
	}
}

func repeated(element string, n int) string {
	return strings.Join(slices.Repeat([]string{element}, n), ",")
}
