package translate

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// These helpers play a provider and a client with encoding/json, so they share no code with the codecs.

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

// dig follows a path such as choices.0.message.
func dig(v any, path string) any {
	for key := range strings.SplitSeq(path, ".") {
		switch x := v.(type) {
		case object:
			v = x[key]
		case list:
			i, _ := strconv.Atoi(key)
			if i >= len(x) {
				return nil
			}
			v = x[i]
		default:
			return nil
		}
	}
	return v
}

func str(v any, path string) string { s, _ := dig(v, path).(string); return s }
func items(v any, path string) list { l, _ := dig(v, path).(list); return l }

func mustRequest(t testing.TB, from API, body string, to Target) (*Call, string) {
	t.Helper()
	call, out, err := Request(from, []byte(body), false, to)
	if err != nil {
		t.Fatalf("%v: %s", err, body)
	}
	decode(t, string(out))
	return call, string(out)
}

// answer is what a mock model says.
type answer struct {
	thought, signature, text string
	calls                    []mockCall
	cut                      bool // by the output limit
}

type mockCall struct{ id, name, arguments string }

// The usage of every answer.
const freshTokens, cachedTokens, outputTokens = 100, 700, 50

func (a answer) stop(end, tool, length string) string {
	switch {
	case a.cut:
		return length
	case len(a.calls) > 0:
		return tool
	}
	return end
}

// respond returns a provider's whole response, and its events. split cuts a text into the pieces of a stream.
func (a answer) respond(api API, split func(string) []string) (whole string, events []string) {
	var body any
	emit := func(name string, v object) {
		if name != "" {
			name = "event: " + name + "\n"
		}
		events = append(events, name+"data: "+encode(v)+"\n\n")
	}
	switch api {
	case Chat:
		body = a.inChat(split, emit)
		events = append(events, "data: [DONE]\n\n")
	case Responses:
		body = a.inResponses(split, func(name string, v object) { v["type"] = "response." + name; emit("response."+name, v) })
	case Messages:
		body = a.inMessages(split, func(name string, v object) { v["type"] = name; emit(name, v) })
	case Gemini:
		body = a.inGemini(split, emit)
	case Converse:
		body = a.inConverse(split, emit)
	}
	return encode(body), events
}

type emitter func(name string, v object)

// inChat interleaves the calls.
func (a answer) inChat(split func(string) []string, emit emitter) object {
	delta := func(d object) { emit("", object{"model": "m", "choices": list{object{"delta": d}}}) }
	for _, piece := range split(a.thought) {
		delta(object{"reasoning_content": piece})
	}
	for _, piece := range split(a.text) {
		delta(object{"content": piece})
	}
	var calls list
	var pieces [][]string
	for i, c := range a.calls {
		calls, pieces = append(calls, object{"id": c.id, "function": object{"name": c.name, "arguments": c.arguments}}), append(pieces, split(c.arguments))
		delta(object{"tool_calls": list{object{"index": i, "id": c.id, "function": object{"name": c.name}}}})
	}
	for n, more := 0, true; more; n++ {
		more = false
		for i := range pieces {
			if n < len(pieces[i]) {
				more = true
				delta(object{"tool_calls": list{object{"index": i, "function": object{"arguments": pieces[i][n]}}}})
			}
		}
	}
	stop := a.stop("stop", "tool_calls", "length")
	usage := object{"prompt_tokens": freshTokens + cachedTokens, "completion_tokens": outputTokens, "prompt_tokens_details": object{"cached_tokens": cachedTokens}}
	emit("", object{"model": "m", "choices": list{object{"delta": object{}, "finish_reason": stop}}, "usage": usage})
	return object{"model": "m", "usage": usage, "choices": list{object{"finish_reason": stop, "message": object{"content": a.text, "reasoning_content": a.thought, "tool_calls": calls}}}}
}

func (a answer) inResponses(split func(string) []string, emit emitter) object {
	output := list{}
	add := func(item object, deltas, said string) {
		emit("output_item.added", object{"output_index": len(output), "item": object{"type": item["type"], "call_id": item["call_id"], "name": item["name"]}})
		for _, piece := range split(said) {
			emit(deltas+".delta", object{"output_index": len(output), "delta": piece})
		}
		emit("output_item.done", object{"output_index": len(output), "item": item})
		output = append(output, item)
	}
	emit("created", object{"response": object{"model": "m"}})
	if a.signature != "" {
		add(object{"type": "reasoning", "id": "rs_own", "encrypted_content": a.signature, "summary": list{object{"text": a.thought}}}, "reasoning_summary_text", a.thought)
	}
	if a.text != "" {
		add(object{"type": "message", "content": list{object{"type": "output_text", "text": a.text}}}, "output_text", a.text)
	}
	for _, c := range a.calls {
		add(object{"type": "function_call", "id": "fc_1", "call_id": c.id, "name": c.name, "arguments": c.arguments}, "function_call_arguments", c.arguments)
	}
	status := a.stop("completed", "completed", "incomplete")
	body := object{"model": "m", "status": status, "output": output,
		"usage": object{"input_tokens": freshTokens + cachedTokens, "output_tokens": outputTokens, "input_tokens_details": object{"cached_tokens": cachedTokens}}}
	emit(status, object{"response": body})
	return body
}

func (a answer) inMessages(split func(string) []string, emit emitter) object {
	content := list{}
	add := func(whole, start object, kind, field, said string) {
		emit("content_block_start", object{"index": len(content), "content_block": start})
		for _, piece := range split(said) {
			emit("content_block_delta", object{"index": len(content), "delta": object{"type": kind + "_delta", field: piece}})
		}
		if kind == "thinking" {
			emit("content_block_delta", object{"index": len(content), "delta": object{"type": "signature_delta", "signature": a.signature}})
		}
		emit("content_block_stop", object{"index": len(content)})
		content = append(content, whole)
	}
	usage := object{"input_tokens": freshTokens - 30, "cache_creation_input_tokens": 30, "cache_read_input_tokens": cachedTokens, "output_tokens": 1}
	emit("message_start", object{"message": object{"model": "m", "usage": usage}})
	if a.signature != "" {
		add(object{"type": "thinking", "thinking": a.thought, "signature": a.signature}, object{"type": "thinking"}, "thinking", "thinking", a.thought)
		redacted := object{"type": "redacted_thinking", "data": "R" + a.signature}
		add(redacted, redacted, "", "", "")
	}
	if a.text != "" {
		add(object{"type": "text", "text": a.text}, object{"type": "text", "text": ""}, "text", "text", a.text)
	}
	for _, c := range a.calls {
		add(object{"type": "tool_use", "id": c.id, "name": c.name, "input": c.object()}, object{"type": "tool_use", "id": c.id, "name": c.name, "input": object{}}, "input_json", "partial_json", c.arguments)
	}
	stop := a.stop("end_turn", "tool_use", "max_tokens")
	emit("message_delta", object{"delta": object{"stop_reason": stop}, "usage": object{"output_tokens": outputTokens}})
	emit("message_stop", object{})
	usage["output_tokens"] = outputTokens
	return object{"model": "m", "content": content, "stop_reason": stop, "usage": usage}
}

func (c mockCall) object() json.RawMessage {
	if !json.Valid([]byte(c.arguments)) {
		return json.RawMessage("{}")
	}
	return json.RawMessage(c.arguments)
}

func (a answer) inGemini(split func(string) []string, emit emitter) object {
	parts := list{}
	chunk := func(parts list) object {
		return object{"modelVersion": "m", "candidates": list{object{"content": object{"parts": parts}}}}
	}
	for i, said := range []string{a.thought, a.text} {
		parts = append(parts, object{"text": said, "thought": i == 0})
		for _, piece := range split(said) {
			emit("", chunk(list{object{"text": piece, "thought": i == 0}}))
		}
	}
	for i, c := range a.calls {
		part := object{"functionCall": object{"name": c.name, "args": c.object()}}
		if i == 0 {
			part["thoughtSignature"] = a.signature
		}
		parts = append(parts, part)
		emit("", chunk(list{part}))
	}
	last := func(parts list) object {
		c := chunk(parts)
		dig(c, "candidates.0").(object)["finishReason"] = a.stop("STOP", "STOP", "MAX_TOKENS")
		c["usageMetadata"] = object{"promptTokenCount": freshTokens + cachedTokens, "cachedContentTokenCount": cachedTokens, "candidatesTokenCount": outputTokens - 9, "thoughtsTokenCount": 9}
		return c
	}
	emit("", last(list{object{"text": ""}}))
	return last(parts)
}

func (a answer) inConverse(split func(string) []string, emit emitter) object {
	content := list{}
	add := func(whole object, said string, delta func(piece string) object, more ...object) {
		for _, piece := range split(said) {
			emit("contentBlockDelta", object{"contentBlockIndex": len(content), "delta": delta(piece)})
		}
		for _, d := range more {
			emit("contentBlockDelta", object{"contentBlockIndex": len(content), "delta": d})
		}
		emit("contentBlockStop", object{"contentBlockIndex": len(content)})
		content = append(content, whole)
	}
	emit("messageStart", object{"role": "assistant"})
	if a.signature != "" {
		add(object{"reasoningContent": object{"reasoningText": object{"text": a.thought, "signature": a.signature}}}, a.thought,
			func(piece string) object { return object{"reasoningContent": object{"text": piece}} }, object{"reasoningContent": object{"signature": a.signature}})
	}
	if a.text != "" {
		add(object{"text": a.text}, a.text, func(piece string) object { return object{"text": piece} })
	}
	for _, c := range a.calls {
		emit("contentBlockStart", object{"contentBlockIndex": len(content), "start": object{"toolUse": object{"toolUseId": c.id, "name": c.name}}})
		add(object{"toolUse": object{"toolUseId": c.id, "name": c.name, "input": c.object()}}, c.arguments, func(piece string) object { return object{"toolUse": object{"input": piece}} })
	}
	stop, usage := a.stop("end_turn", "tool_use", "max_tokens"), object{"inputTokens": freshTokens, "cacheReadInputTokens": cachedTokens, "outputTokens": outputTokens}
	emit("messageStop", object{"stopReason": stop})
	emit("metadata", object{"usage": usage})
	return object{"output": object{"message": object{"content": content}}, "stopReason": stop, "usage": usage}
}

func halves(s string) []string {
	runes := []rune(s)
	return slices.DeleteFunc([]string{string(runes[:len(runes)/2]), string(runes[len(runes)/2:])}, func(s string) bool { return s == "" })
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
func (c *conversation) ask(t *testing.T, to Target, a answer) (request string, response any) {
	t.Helper()
	call, request := mustRequest(t, c.api, c.body(false), to)
	whole, _ := a.respond(to.API, halves)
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
			for name, n := range dig(e, "usage").(object) {
				body["usage"].(object)[name] = n
			}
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
