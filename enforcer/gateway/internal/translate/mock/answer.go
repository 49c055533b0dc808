package mock

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
)

// Answer is what a model says.
type Answer struct {
	Thought, Signature, Text string
	Calls                    []Call
	Cut                      bool // by the output limit

	thinksInParts bool // as Mistral does

	id   string // makes the ids of the response and its items; empty: it has few
	bill *Bill  // of a Tenant; nil: the usual usage
}

// Call is a tool call. Its arguments need not be valid JSON.
type Call struct{ ID, Name, Arguments string }

// The usage of every answer. Its input is the sum of the first two.
const FreshTokens, CachedTokens, OutputTokens = 100, 700, 50

func (a Answer) stop(end, tool, length string) string {
	switch {
	case a.Cut:
		return length
	case len(a.Calls) > 0:
		return tool
	}
	return end
}

// Respond returns a provider's whole response, and its events. split cuts a text into the pieces of a stream.
func (a Answer) Respond(api string, split func(string) []string) (whole string, events []string) {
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
func (a Answer) inChat(split func(string) []string, emit emitter) object {
	delta := func(d object) { emit("", object{"model": "m", "choices": list{object{"delta": d}}}) }
	for _, piece := range split(a.Thought) {
		if a.thinksInParts {
			delta(object{"content": list{thinkingPart(piece)}})
		} else {
			delta(object{"reasoning_content": piece})
		}
	}
	for _, piece := range split(a.Text) {
		delta(object{"content": piece})
	}
	var calls list
	var pieces [][]string
	for i, c := range a.Calls {
		calls, pieces = append(calls, object{"id": c.ID, "function": object{"name": c.Name, "arguments": c.Arguments}}), append(pieces, split(c.Arguments))
		delta(object{"tool_calls": list{object{"index": i, "id": c.ID, "function": object{"name": c.Name}}}})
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
	usage := object{"prompt_tokens": FreshTokens + CachedTokens, "completion_tokens": OutputTokens, "prompt_tokens_details": object{"cached_tokens": CachedTokens}}
	if b := a.bill; b != nil {
		usage["prompt_tokens"] = b.Input
		usage["prompt_tokens_details"] = object{"cached_tokens": b.Cached, "cache_write_tokens": b.Written}
	}
	emit("", object{"model": "m", "choices": list{object{"delta": object{}, "finish_reason": stop}}, "usage": usage})
	message := object{"content": a.Text, "reasoning_content": a.Thought, "tool_calls": calls}
	if a.thinksInParts {
		message = object{"content": list{thinkingPart(a.Thought), object{"type": "text", "text": a.Text}}, "tool_calls": calls}
	}
	return object{"model": "m", "usage": usage, "choices": list{object{"finish_reason": stop, "message": message}}}
}

func thinkingPart(thought string) object {
	return object{"type": "thinking", "thinking": list{object{"type": "text", "text": thought}}}
}

// reasoningID is the id of every reasoning item, to which its content is bound.
const reasoningID = "rs_own"

var idPrefixes = map[any]string{"reasoning": "rs_", "message": "msg_", "function_call": "fc_"}

func (a Answer) inResponses(split func(string) []string, emit emitter) object {
	output := list{}
	add := func(item object, deltas, said string) {
		if a.id != "" {
			item["id"] = fmt.Sprint(idPrefixes[item["type"]], a.id, len(output))
		}
		emit("output_item.added", object{"output_index": len(output), "item": object{"type": item["type"], "call_id": item["call_id"], "name": item["name"]}})
		for _, piece := range split(said) {
			emit(deltas+".delta", object{"output_index": len(output), "delta": piece})
		}
		emit("output_item.done", object{"output_index": len(output), "item": item})
		output = append(output, item)
	}
	emit("created", object{"response": object{"model": "m"}})
	if a.Signature != "" {
		add(object{"type": "reasoning", "id": reasoningID, "encrypted_content": a.Signature, "summary": list{object{"type": "summary_text", "text": a.Thought}}}, "reasoning_summary_text", a.Thought)
	}
	if a.Text != "" {
		add(object{"type": "message", "role": "assistant", "content": list{object{"type": "output_text", "text": a.Text}}}, "output_text", a.Text)
	}
	for _, c := range a.Calls {
		add(object{"type": "function_call", "id": "fc_1", "call_id": c.ID, "name": c.Name, "arguments": c.Arguments}, "function_call_arguments", c.Arguments)
	}
	status := a.stop("completed", "completed", "incomplete")
	body := object{"model": "m", "status": status, "output": output,
		"usage": object{"input_tokens": FreshTokens + CachedTokens, "output_tokens": OutputTokens, "input_tokens_details": object{"cached_tokens": CachedTokens}}}
	if b := a.bill; b != nil {
		body["id"] = "resp_" + a.id
		body["usage"] = object{
			"input_tokens": b.Input, "input_tokens_details": object{"cached_tokens": b.Cached},
			"output_tokens": OutputTokens, "total_tokens": b.Input + OutputTokens,
		}
	}
	emit(status, object{"response": body})
	return body
}

func (a Answer) inMessages(split func(string) []string, emit emitter) object {
	content := list{}
	add := func(whole, start object, kind, field, said string) {
		emit("content_block_start", object{"index": len(content), "content_block": start})
		for _, piece := range split(said) {
			emit("content_block_delta", object{"index": len(content), "delta": object{"type": kind + "_delta", field: piece}})
		}
		if kind == "thinking" {
			emit("content_block_delta", object{"index": len(content), "delta": object{"type": "signature_delta", "signature": a.Signature}})
		}
		emit("content_block_stop", object{"index": len(content)})
		content = append(content, whole)
	}
	usage := object{"input_tokens": FreshTokens - 30, "cache_creation_input_tokens": 30, "cache_read_input_tokens": CachedTokens, "output_tokens": 1}
	start := object{"model": "m", "usage": usage}
	if b := a.bill; b != nil {
		usage["input_tokens"] = b.Input - b.Cached - b.Written
		usage["cache_creation_input_tokens"], usage["cache_read_input_tokens"] = b.Written, b.Cached
		maps.Copy(start, object{"id": "msg_" + a.id, "type": "message", "role": "assistant", "model": b.Model, "content": list{}})
	}
	emit("message_start", object{"message": start})
	if a.Signature != "" {
		add(object{"type": "thinking", "thinking": a.Thought, "signature": a.Signature}, object{"type": "thinking"}, "thinking", "thinking", a.Thought)
		redacted := object{"type": "redacted_thinking", "data": "R" + a.Signature}
		add(redacted, redacted, "", "", "")
	}
	if a.Text != "" {
		add(object{"type": "text", "text": a.Text}, object{"type": "text", "text": ""}, "text", "text", a.Text)
	}
	for _, c := range a.Calls {
		add(object{"type": "tool_use", "id": c.ID, "name": c.Name, "input": c.object()}, object{"type": "tool_use", "id": c.ID, "name": c.Name, "input": object{}}, "input_json", "partial_json", c.Arguments)
	}
	stop := a.stop("end_turn", "tool_use", "max_tokens")
	emit("message_delta", object{"delta": object{"stop_reason": stop}, "usage": object{"output_tokens": OutputTokens}})
	emit("message_stop", object{})
	usage["output_tokens"] = OutputTokens
	return object{"model": "m", "content": content, "stop_reason": stop, "usage": usage}
}

func (c Call) object() json.RawMessage {
	if !json.Valid([]byte(c.Arguments)) {
		return json.RawMessage("{}")
	}
	return json.RawMessage(c.Arguments)
}

func (a Answer) inGemini(split func(string) []string, emit emitter) object {
	parts := list{}
	chunk := func(parts list) object {
		return object{"modelVersion": "m", "candidates": list{object{"content": object{"parts": parts}}}}
	}
	for i, said := range []string{a.Thought, a.Text} {
		parts = append(parts, object{"text": said, "thought": i == 0})
		for _, piece := range split(said) {
			emit("", chunk(list{object{"text": piece, "thought": i == 0}}))
		}
	}
	for i, c := range a.Calls {
		part := object{"functionCall": object{"name": c.Name, "args": c.object()}}
		if i == 0 {
			part["thoughtSignature"] = a.Signature
		}
		parts = append(parts, part)
		emit("", chunk(list{part}))
	}
	last := func(parts list) object {
		c := chunk(parts)
		Dig(c, "candidates.0").(object)["finishReason"] = a.stop("STOP", "STOP", "MAX_TOKENS")
		c["usageMetadata"] = object{"promptTokenCount": FreshTokens + CachedTokens, "cachedContentTokenCount": CachedTokens, "candidatesTokenCount": OutputTokens - 9, "thoughtsTokenCount": 9}
		return c
	}
	emit("", last(list{object{"text": ""}}))
	return last(parts)
}

func (a Answer) inConverse(split func(string) []string, emit emitter) object {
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
	if a.Signature != "" {
		add(object{"reasoningContent": object{"reasoningText": object{"text": a.Thought, "signature": a.Signature}}}, a.Thought,
			func(piece string) object { return object{"reasoningContent": object{"text": piece}} }, object{"reasoningContent": object{"signature": a.Signature}})
	}
	if a.Text != "" {
		add(object{"text": a.Text}, a.Text, func(piece string) object { return object{"text": piece} })
	}
	for _, c := range a.Calls {
		emit("contentBlockStart", object{"contentBlockIndex": len(content), "start": object{"toolUse": object{"toolUseId": c.ID, "name": c.Name}}})
		add(object{"toolUse": object{"toolUseId": c.ID, "name": c.Name, "input": c.object()}}, c.Arguments, func(piece string) object { return object{"toolUse": object{"input": piece}} })
	}
	stop, usage := a.stop("end_turn", "tool_use", "max_tokens"), object{"inputTokens": FreshTokens, "cacheReadInputTokens": CachedTokens, "outputTokens": OutputTokens}
	emit("messageStop", object{"stopReason": stop})
	emit("metadata", object{"usage": usage})
	return object{"output": object{"message": object{"content": content}}, "stopReason": stop, "usage": usage}
}

// Halves cuts a text into two pieces of a stream.
func Halves(s string) []string {
	runes := []rune(s)
	return slices.DeleteFunc([]string{string(runes[:len(runes)/2]), string(runes[len(runes)/2:])}, func(s string) bool { return s == "" })
}
