package translate

import (
	"encoding/base64"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/enforcer/gateway/internal/translate/mock"
)

func rootTool(schema string) string {
	return `"tools":[{"type":"function","function":{"name":"f","parameters":` + schema + `}}]`
}

// defaultCases are what popular clients send unless they are told otherwise.
var defaultCases = []requestCase{
	{name: "JSON mode becomes an instruction", from: Chat, to: target(Messages), fields: `"response_format":{"type":"json_object"}`, has: []string{"one JSON object", "!output_config"}, dropped: "response_format"},
	{name: "also at Converse", from: Responses, to: target(Converse), fields: `"text":{"format":{"type":"json_object"}}`, has: []string{"one JSON object", "!outputConfig"}, dropped: "text.format"},
	{name: "so does a schema with an open object", from: Chat, to: target(Messages), fields: chatSchema(`{"type":"object","properties":{"attrs":{"type":"object"}}}`),
		has: []string{`\"attrs\"`, "!output_config"}, dropped: "response_format"},
	{name: "and a forced tool that the model forbids", from: Chat, to: target(Messages, "-"+quirkForcedTool), fields: chatTool + `,"tool_choice":"required"`,
		has: []string{"calling one of the tools", "!tool_choice"}, dropped: "tool_choice"},
	{name: "and no tool at Converse", from: Chat, to: target(Converse), fields: chatTool + `,"tool_choice":"none",` + chatLoop("{}", "c"), has: []string{"Do not call"}, dropped: "tool_choice"},
	{name: "oneOf becomes anyOf", from: Chat, to: target(Messages), fields: chatSchema(`{"type":"object","properties":{"oneOf":{"oneOf":[` + closedCity + `,{"type":"null"}]}}}`),
		has: []string{`{"oneOf":{"anyOf":[` + closedCity}},
	{name: "a union at the root is merged", from: Chat, to: target(Messages), dropped: "tools.oneOf",
		fields: rootTool(`{"oneOf":[{"$ref":"#/$defs/a"},{"properties":{"kind":{"const":"b"},"y":{}},"required":["kind","y"]}],"$defs":{"a":{"properties":{"kind":{"const":"a"},"x":{}},"required":["kind","x"]}}}`),
		has:    []string{`"properties":{"kind":{"anyOf":[{"const":"a"},{"const":"b"}]},"x":{},"y":{}},"required":["kind"],"$defs"`, `"description":" (oneOf: [`}},
	{name: "allOf requires what each branch does", from: Chat, to: target(Converse), dropped: "tools.allOf",
		fields: rootTool(`{"allOf":[{"properties":{"x":{}},"required":["x"]},{"properties":{"y":{}},"required":["y"]}]}`), has: []string{`"required":["x","y"]`}},
	{name: "a union that is its own branch", from: Chat, to: target(Messages), fields: rootTool(`{"anyOf":[{"$ref":"#/$defs/a"}],"$defs":{"a":{"anyOf":[{"$ref":"#/$defs/a"},{"$ref":"#/$defs/a"}]}}}`), refused: "tools"},
	{name: "Gemini gets the union", from: Chat, to: target(Gemini), fields: rootTool(`{"anyOf":[{"required":["x"]}]}`), has: []string{`"anyOf":[{"required":["x"]}]`}},
	{name: "an image has the type of its bytes", from: Chat, to: target(Messages), has: []string{`"media_type":"image/jpeg"`, `"media_type":"image/png"`},
		fields: `"messages":[{"role":"user","content":[{"type":"image_url","image_url":"data:image/png;base64,\/9j\/4AAQ"},{"type":"image_url","image_url":"data:application/octet-stream;base64,iVBORw0KGgoAAAAN"}]}]`},
	{name: "Claude gets no blank stop sequence", from: Chat, to: target(Messages), fields: `"stop":["\n","","END"]`, has: []string{`"stop_sequences":["END"]`}},
	{name: "a stop sequence that is too long for the gateway", from: Chat, to: target(Responses), fields: `"stop":"` + strings.Repeat("x", 257) + `"`, refused: "stop"},
	{name: "a prefill ends without white space", from: Chat, to: target(Messages), fields: `"messages":[{"role":"user","content":"Hi"},{"role":"assistant","content":"It is \n"}]`, has: []string{`"text":"It is"`}},
	{name: "an empty result has a text at Claude", from: Chat, to: target(Messages), fields: strings.Replace(chatLoop("{}", "c"), `"ok"`, `""`, 1), has: []string{emptyText}},
	{name: "LiteLLM's own fields are dropped", from: Chat, to: target(Messages), fields: `"drop_params":true,"litellm_session_id":"s","cache":{"no-cache":true},"num_retries":2`,
		dropped: "cache drop_params litellm_session_id num_retries"},
	{name: "also of Messages", from: Messages, to: target(Chat), fields: `"litellm_metadata":{"user":"u"}`, dropped: "litellm_metadata"},
	{name: "but not its guardrails", from: Chat, to: target(Messages), fields: `"guardrails":["pii"]`, refused: "guardrails"},
	{name: "thinking in a chat", from: Chat, to: target(Messages), fields: `"thinking":{"type":"enabled","budget_tokens":1024},"max_tokens":4000`, has: []string{`"thinking":{"type":"enabled","budget_tokens":1024}`}},
	{name: "OpenRouter's reasoning", from: Chat, to: target(Messages), fields: `"reasoning":{"max_tokens":2000},"include_reasoning":true`, has: []string{`"budget_tokens":2000`}, dropped: "include_reasoning"},
	{name: "omitted thinking needs no summary", from: Messages, to: named(Responses, "unverified"), fields: `"thinking":{"type":"adaptive","display":"omitted"}`, has: []string{"!summary"}},
	{name: "between_tools is off", from: Messages, to: named(Gemini, "gemini-2.5-flash"), fields: `"thinking":{"type":"between_tools"}`, has: []string{`{"thinkingBudget":0}`}},
	{name: "an unknown kind of thinking is named", from: Messages, to: target(Gemini), fields: `"thinking":{"type":"novel"}`, has: []string{"!thinking"}, dropped: "thinking"},
	{name: "tools in the other APIs' shapes", from: Chat, to: target(Gemini), has: []string{`{"name":"a","description":"","parametersJsonSchema":` + closedCity, `{"name":"b","description":"","parametersJsonSchema":` + closedCity, `"name":"c"`, `["a"]`},
		fields: `"tools":[{"type":"function","name":"a","parameters":` + closedCity + `},{"name":"b","input_schema":` + closedCity + `},{"type":"custom","name":"c"}],"tool_choice":{"type":"function","name":"a"}`},
	{name: "Anthropic's blocks in a chat", from: Chat, to: target(Gemini), fields: loop(`,"content":"ok"`, "c"), has: []string{`"response":{"output":"ok"}`}},
	{name: "a subagent gets its task", from: Responses, to: target(Chat), has: []string{`{"role":"user","content":"Payload:\n\nCount them."}`},
		fields: `"input":[{"type":"agent_message","id":"a","content":[{"type":"input_text","text":"Payload:"},{"type":"encrypted_content","encrypted_content":"Count them."}]}]`},
	{name: "a task that OpenAI has encrypted", from: Responses, to: target(Chat), refused: "input",
		fields: `"input":[{"type":"agent_message","content":[{"type":"encrypted_content","encrypted_content":"gAAAAABx"}]}]`},
	{name: "a result without an id is the user's text", from: Responses, to: target(Messages), fields: `"input":[{"type":"function_call_output","name":"wake","output":"It is time."}]`, has: []string{`"type":"text","text":"It is time."`}},
	{name: "a result whose call is cut off stays a tool's words", from: Chat, to: target(Gemini), fields: `"messages":[{"role":"tool","tool_call_id":"c","content":"ok"}]`,
		has: []string{`{"text":"<tool_result>\nok\n</tool_result>"}`}, dropped: "messages.tool_result"},
	{name: "an interrupted call does not end the conversation", from: Responses, to: target(Chat), has: []string{`"tool_call_id":"c","content":"` + noResult + `"},{"role":"user","content":"Go on."}`}, dropped: "input.tool_result",
		fields: `"input":[{"role":"user","content":"Hi"},{"type":"function_call","call_id":"c","name":"look"},{"role":"user","content":"Go on."}]`},
	{name: "a result for no call, after one for a call", from: Messages, to: target(Converse), dropped: "messages.tool_result", has: []string{noResult, "<tool_result>"},
		fields: strings.Replace(loop(pngResult, "a", "b"), `"tool_use_id":"b"`, `"tool_use_id":"c"`, 1)},
	{name: "a reference whose carrier is missing", from: Responses, to: target(Chat), fields: `"input":[{"role":"user","content":"Hi"},{"type":"item_reference","id":"msg_bursar1_0a"}]`, refused: "input"},
	{name: "a reference that claims a signature", from: Responses, to: target(Chat), refused: "input",
		fields: `"input":[{"role":"user","content":"Hi"},{"id":"msg_0a_bursar1_` + base64.RawURLEncoding.EncodeToString([]byte(`[["text","","sig","unmasked",false]]`)) + `"}]`},
}

// saidIn returns the text of a client's response.
func saidIn(response any) (said string) {
	for _, item := range slices.Concat(items(response, "content"), items(response, "output")) {
		said += str(item, "text") + str(item, "content.0.text")
	}
	return said + str(response, "choices.0.message.content")
}

func randomPieces(r *rand.Rand) func(string) []string {
	return func(s string) (pieces []string) {
		for runes := []rune(s); len(runes) > 0; {
			n := min(len(runes), 1+r.IntN(4))
			pieces, runes = append(pieces, string(runes[:n])), runes[n:]
		}
		return pieces
	}
}

func TestTheGatewayStopsWhereAModelWould(t *testing.T) {
	words := []string{"a", "b", "\n", "東", `"`}
	for seed := range uint64(120) {
		r := rand.New(rand.NewPCG(seed, 2))
		draw := func(n int) (s string) {
			for range n {
				s += words[r.IntN(len(words))]
			}
			return s
		}
		from, api := clients[seed%3], providers[seed%5]
		to, stops, a := set(target(api), quirkStops, "0"), []string{draw(2), draw(3)}, mock.Answer{Text: draw(14), Calls: []mock.Call{{ID: "c", Name: "look", Arguments: "{}"}}}
		if from == api || from == Responses { // which has no stop sequences
			continue
		}
		want, stopped := a.Text, false
		for n := 1; n <= len(a.Text) && !stopped; n++ {
			for _, stop := range stops {
				if !stopped && strings.HasSuffix(a.Text[:n], stop) {
					want, stopped = a.Text[:n-len(stop)], true
				}
			}
		}
		c := newConversation(from, "look")
		c.more[map[API]string{Chat: "stop", Messages: "stop_sequences"}[from]] = stops
		_, whole := c.ask(t, to, a)
		_, events := a.Respond(string(api), randomPieces(r))
		for _, response := range []any{whole, fold(t, from, c.stream(t, to, events, 90))} {
			got := encode(response)
			ending := map[bool]string{true: "stop", false: "tool"}[stopped]
			if saidIn(response) != want || strings.Contains(got, "look") == stopped || !strings.Contains(got, `_reason":"`+ending) || !strings.Contains(got, `_tokens":50`) {
				t.Errorf("seed %d: %q with %q became %s, want %q", seed, a.Text, stops, got, want)
			}
		}
	}
}

func TestRequestedJSONLosesItsCodeFence(t *testing.T) {
	for said, want := range map[string]string{"```json\n{\"a\":1}\n```\n": `{"a":1}`, "\n{\"a\":\"```\"}": "\n{\"a\":\"```\"}", "```\nno\n```": "```\nno\n```"} {
		c := newConversation(Chat)
		c.more["response_format"] = object{"type": "json_object"}
		_, whole := c.ask(t, target(Messages), mock.Answer{Text: said})
		_, events := mock.Answer{Text: said}.Respond(mock.Messages, randomPieces(rand.New(rand.NewPCG(1, 1))))
		if streamed := saidIn(fold(t, Chat, c.stream(t, target(Messages), events, 90))); saidIn(whole) != want || streamed != want {
			t.Errorf("%q became %q, and %q in a stream", said, saidIn(whole), streamed)
		}
	}
}

func TestAConversationByReferenceIsTheSameAsOneByValue(t *testing.T) {
	a := mock.Answer{Thought: "Hm", Signature: "sig", Text: "I will \"look\".", Calls: []mock.Call{{ID: "call_1", Name: "look", Arguments: "{}"}}}
	for _, api := range []API{Chat, Messages, Gemini, Converse} {
		to := with(target(api), func(t *Target) { t.Client = ReferringClient })
		byValue := newConversation(Responses, "look")
		byValue.more["store"] = false
		_, plain := byValue.ask(t, to, a)
		wantParts(t, encode(plain), `"id":"msg_`+marker, "!"+carrierPrefix)
		byValue.follow(plain, "sunny")
		_, want := mustRequest(t, Responses, byValue.body(false), to)

		_, whole := newConversation(Responses, "look").ask(t, to, a)
		_, events := a.Respond(string(api), mock.Halves)
		for _, response := range []any{whole, fold(t, Responses, newConversation(Responses, "look").stream(t, to, events, 90))} {
			c := newConversation(Responses, "look")
			c.follow(response, "sunny")
			for i, item := range c.history {
				if kind := str(item, "type"); kind == "message" || kind == "reasoning" {
					c.history[i] = object{"type": "item_reference", "id": str(item, "id")}
				}
			}
			if _, got := mustRequest(t, Responses, c.body(false), to); got != want {
				t.Errorf("%s gets\n%s, want\n%s", api, got, want)
			}
			native := string(Native(Responses, []byte(c.body(false))))
			wantParts(t, encode(decode(t, native)), `{"content":"I will \"look\".","role":"assistant","type":"message"}`, "!"+marker, "!item_reference")
		}
	}
}

func TestAClientThatForgetsReasoningCarriesItInItsCalls(t *testing.T) {
	a := mock.Answer{Thought: "Hm", Signature: "sig", Text: "Well", Calls: []mock.Call{{ID: "call_1", Name: "look", Arguments: "{}"}, {ID: "call_2", Name: "look", Arguments: "{}"}}}
	for _, api := range []API{Chat, Messages, Gemini, Converse} {
		echoing := newConversation(Responses, "look")
		_, response := echoing.ask(t, target(api), a)
		echoing.follow(response, "sunny")
		_, want := mustRequest(t, Responses, echoing.body(false), target(api))

		to, c := with(target(api), func(t *Target) { t.Client = ClientOf("pydantic-ai/2.82.0") }), newConversation(Responses, "look")
		_, events := a.Respond(string(api), mock.Halves)
		response = fold(t, Responses, c.stream(t, to, events, 90))
		wantParts(t, encode(response), `!"type":"reasoning"`)
		c.follow(response, "sunny")
		if _, got := mustRequest(t, Responses, c.body(false), to); got != want {
			t.Errorf("%s gets\n%s, want\n%s", api, got, want)
		}
		wantParts(t, encode(decode(t, string(Native(Responses, []byte(c.body(false)))))), "!"+marker)
	}
}

func TestOnlyLiteLLMsFieldsLeaveANativeRequest(t *testing.T) {
	for body, want := range map[string]string{
		`{"cache":{}, "tags":[],"model":"m" ,"num_retries":1,"x":{"cache":1.0},"litellm_trace_id":"t"}`: `{"model":"m","x":{"cache":1.0}}`,
		`{"model":"m","metadata":{"tags":["a"]}}`:                                                       `{"model":"m"}`,
		`{"model":"m","metadata":{"a":"cache"},"guardrails":["pii"]}`:                                   "",
	} {
		if got, dropped := WithoutLiteLLMFields(Chat, []byte(body)); string(got) != want || (len(dropped) == 0) != (want == "") {
			t.Errorf("%s became %s, without %q", body, got, dropped)
		}
	}
}
