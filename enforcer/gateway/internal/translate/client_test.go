package translate

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/enforcer/gateway/internal/translate/mock"
)

// These helpers play a client with encoding/json, so they share no code with the codecs.

type (
	object = map[string]any
	list   = []any
)

var (
	clients   = []API{Chat, Responses, Messages}
	providers = []API{Chat, Responses, Messages, Gemini, Converse}
)

// eachPair runs f for the twelve directions.
func eachPair(t *testing.T, f func(t *testing.T, from, to API)) {
	for _, from := range clients {
		for _, to := range providers {
			if from != to {
				t.Run(fmt.Sprintf("%s to %s", from, to), func(t *testing.T) { f(t, from, to) })
			}
		}
	}
}

func target(api API, features ...string) Target {
	model := map[API]string{Chat: "open-model", Responses: "gpt-5", Messages: "claude-sonnet-4-5", Gemini: "gemini-3-flash", Converse: "amazon.nova-2-lite"}[api]
	to := Target{API: api, Model: model, Family: model, Provider: "p", OpenAI: api == Responses, MaxOutput: 64000}
	to.Features = map[string]bool{"supports_reasoning": true, "supports_prompt_caching": true}
	for _, f := range features {
		name, lacks := strings.CutPrefix(f, "-")
		to.Features[name] = !lacks
	}
	return to
}

func encode(v any) string {
	b, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return string(b)
}

func decode(t testing.TB, s string) (v any) {
	t.Helper()
	d := json.NewDecoder(strings.NewReader(s))
	d.UseNumber()
	if err := d.Decode(&v); err != nil || d.More() {
		t.Fatalf("%v: %s", err, s)
	}
	return v
}

var dig, str, items = mock.Dig, mock.Text, mock.Items

func mustRequest(t testing.TB, from API, body string, to Target) (*Call, string) {
	t.Helper()
	call, out, err := Request(from, []byte(body), false, to)
	if err != nil {
		t.Fatalf("%v: %s", err, body)
	}
	decode(t, string(out))
	if _, err := mock.Read(string(to.API), to.Host+" "+to.Family, out); err != nil && from != Embeddings {
		t.Fatalf("the provider refuses: %v: %s", err, out)
	}
	return call, string(out)
}

// conversation is a client's side of a tool loop.
type conversation struct {
	api     API
	more    object // further fields
	history list
}

func newConversation(api API, tools ...string) *conversation {
	c := &conversation{api: api, more: object{"model": "m"}, history: list{object{"role": "user", "content": "Hello"}}}
	var declared list
	for _, name := range tools {
		schema := object{"type": "object", "properties": object{"city": object{"type": "string"}}}
		declared = append(declared, map[API]object{
			Chat:      {"type": "function", "function": object{"name": name, "parameters": schema}},
			Responses: {"type": "function", "name": name, "parameters": schema},
			Messages:  {"name": name, "input_schema": schema},
		}[api])
	}
	if c.more["tools"] = declared; api == Messages {
		c.more["max_tokens"] = 8000
	}
	return c
}

func (c *conversation) think() *conversation {
	switch c.api {
	case Chat:
		c.more["reasoning_effort"] = "low"
	case Responses:
		c.more["reasoning"] = object{"effort": "low", "summary": "auto"}
	default:
		c.more["thinking"] = object{"type": "enabled", "budget_tokens": 2000}
	}
	return c
}

func (c *conversation) body(stream bool) string {
	c.more[map[API]string{Chat: "messages", Messages: "messages", Responses: "input"}[c.api]], c.more["stream"] = c.history, stream
	if c.api == Chat {
		c.more["stream_options"] = object{"include_usage": true}
	}
	return encode(c.more)
}

// follow adds a response to the history as an SDK does, and a result for each call.
func (c *conversation) follow(response any, result string) {
	switch c.api {
	case Chat:
		m := dig(response, "choices.0.message")
		c.history = append(c.history, object{"role": "assistant", "content": dig(m, "content"), "tool_calls": dig(m, "tool_calls")})
		for _, call := range items(m, "tool_calls") {
			c.history = append(c.history, object{"role": "tool", "tool_call_id": str(call, "id"), "content": result})
		}
	case Responses:
		c.history = append(c.history, items(response, "output")...)
		for _, item := range items(response, "output") {
			if id := str(item, "call_id"); id != "" {
				c.history = append(c.history, object{"type": str(item, "type") + "_output", "call_id": id, "output": result})
			}
		}
	default:
		var results list
		for _, b := range items(response, "content") {
			if id := str(b, "id"); id != "" {
				results = append(results, object{"type": "tool_result", "tool_use_id": id, "content": result})
			}
		}
		if c.history = append(c.history, object{"role": "assistant", "content": items(response, "content")}); results != nil {
			c.history = append(c.history, object{"role": "user", "content": results})
		}
	}
}

// ask makes a call that the provider answers whole. It returns the provider's request and the client's response.
func (c *conversation) ask(t *testing.T, to Target, a mock.Answer) (request string, response any) {
	t.Helper()
	call, request := mustRequest(t, c.api, c.body(false), to)
	whole, _ := a.Respond(string(to.API), mock.Halves)
	status, _, out := call.Reply("id"+strconv.Itoa(len(c.history)), 1, 0).Whole(200, []byte(whole))
	if status != 200 {
		t.Fatalf("%d %s", status, out)
	}
	return request, decode(t, string(out))
}

// stream returns the client's stream for a provider's events, which arrive in pieces of that size.
func (c *conversation) stream(t *testing.T, to Target, events []string, size int) string {
	t.Helper()
	call, _ := mustRequest(t, c.api, c.body(true), to)
	reply := call.Reply("id"+strconv.Itoa(len(c.history)), 1, 0)
	var out []byte
	for piece := range slices.Chunk([]byte(strings.Join(events, "")), size) {
		out = reply.Feed(out, piece)
	}
	return string(reply.End(out, nil))
}

func eventsOf(t testing.TB, stream string) (events list) {
	t.Helper()
	for line := range strings.Lines(stream) {
		if data, ok := strings.CutPrefix(line, "data: "); ok && data != "[DONE]\n" {
			events = append(events, decode(t, data))
		}
	}
	return events
}

// fold returns the response that a client's stream adds up to, and checks the order of its events.
func fold(t *testing.T, api API, stream string) any {
	t.Helper()
	events := eventsOf(t, stream)
	body, wellFormed := map[API]func(list) (any, bool){Chat: foldChat, Responses: foldResponses, Messages: foldMessages}[api](events)
	if !wellFormed || api == Chat && !strings.HasSuffix(stream, "data: [DONE]\n\n") {
		t.Fatalf("the stream is out of order:\n%s", stream)
	}
	return decode(t, encode(body))
}

func foldChat(events list) (any, bool) {
	message, calls := object{"role": dig(events[0], "choices.0.delta.role"), "refusal": nil, "content": ""}, list{}
	var finish any
	for _, e := range events {
		delta := dig(e, "choices.0.delta")
		for _, field := range []string{"content", "reasoning_content"} {
			if piece := str(delta, field); piece != "" {
				message[field] = str(message, field) + piece
			}
		}
		for _, c := range items(delta, "tool_calls") {
			index := fmt.Sprint(dig(c, "index"))
			if delete(c.(object), "index"); index == strconv.Itoa(len(calls)) {
				calls = append(calls, c)
				message["tool_calls"] = calls
			} else {
				dig(calls, index+".function").(object)["arguments"] = str(calls, index+".function.arguments") + str(c, "function.arguments")
			}
		}
		finish = cmp.Or(dig(e, "choices.0.finish_reason"), finish)
	}
	if message["content"] == "" && len(calls) > 0 {
		message["content"] = nil
	}
	body := events[len(events)-1].(object)
	body["object"], body["choices"] = "chat.completion", list{object{"index": 0, "logprobs": nil, "finish_reason": finish, "message": message}}
	return body, message["role"] == "assistant"
}

func foldMessages(events list) (any, bool) {
	body, ok := dig(events[0], "message").(object)
	var open object
	for _, e := range events[1:] {
		index := strconv.Itoa(len(items(body, "content")))
		switch kind := str(e, "type"); kind {
		case "content_block_start":
			ok, open = ok && open == nil && fmt.Sprint(dig(e, "index")) == index, dig(e, "content_block").(object)
		case "content_block_delta":
			ok = ok && open != nil && fmt.Sprint(dig(e, "index")) == index
			for _, field := range []string{"text", "thinking", "signature", "partial_json"} {
				if piece := str(e, "delta."+field); piece != "" && open != nil {
					open[field] = str(open, field) + piece
				}
			}
		case "content_block_stop":
			if arguments := str(open, "partial_json"); arguments != "" {
				delete(open, "partial_json")
				open["input"] = json.RawMessage(arguments)
			}
			body["content"], open = append(items(body, "content"), open), nil
		case "message_delta":
			body["stop_reason"] = dig(e, "delta.stop_reason")
			maps.Copy(body["usage"].(object), dig(e, "usage").(object))
		}
	}
	return body, ok && open == nil && str(events[len(events)-1], "type") == "message_stop"
}

func foldResponses(events list) (any, bool) {
	done, said, ok := list{}, "", str(events[0], "type") == "response.created"
	for i, e := range events {
		ok = ok && fmt.Sprint(dig(e, "sequence_number")) == strconv.Itoa(i)
		if index := dig(e, "output_index"); index != nil {
			ok = ok && fmt.Sprint(index) == strconv.Itoa(len(done))
		}
		if said += str(e, "delta"); str(e, "type") == "response.output_item.done" {
			item := dig(e, "item")
			ok = ok && said == str(item, "content.0.text")+str(item, "summary.0.text")+str(item, "arguments")+str(item, "input")
			done, said = append(done, item), ""
		}
	}
	body := dig(events[len(events)-1], "response")
	return body, ok && encode(done) == encode(dig(body, "output"))
}
