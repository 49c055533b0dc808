package demo

// claude is usage as Anthropic tells it: input_tokens is only what was not read from a cache.
func (u Usage) claude(output int64) object {
	return object{"input_tokens": u.Input - u.Cached - u.CacheCreation, "cache_creation_input_tokens": u.CacheCreation, "cache_read_input_tokens": u.Cached,
		"output_tokens": output, "service_tier": "standard"}
}

func stopReason(end string) string {
	if end == endLength {
		return "max_tokens"
	}
	return "end_turn"
}

// message serves Anthropic's messages.
func (x *exchange) message(stream bool) {
	most := x.number(0, "max_tokens")
	if most < 1 {
		x.refuse(400, "invalid_request_error", "max_tokens: Field required")
		return
	}
	x.begin("msg_")
	if stream {
		x.messageStream(most)
		return
	}
	text, end, ok := x.whole(most)
	if !ok {
		return
	}
	x.write(object{"id": x.call.ID, "type": "message", "role": "assistant", "model": x.call.Model, "content": []any{object{"type": "text", "text": text}},
		"stop_reason": stopReason(end), "stop_sequence": nil, "usage": x.call.Usage.claude(x.call.Usage.Output)})
}

func (x *exchange) messageStream(most int64) {
	send := func(kind string, o object) error { o["type"] = kind; return x.send(kind, o) }
	// The first event tells the input, and an output that the last event's number replaces.
	send("message_start", object{"message": object{"id": x.call.ID, "type": "message", "role": "assistant", "model": x.call.Model, "content": []any{},
		"stop_reason": nil, "stop_sequence": nil, "usage": x.call.Usage.claude(1)}})
	send("content_block_start", object{"index": 0, "content_block": object{"type": "text", "text": ""}})
	end := x.make(most, func(text string) error {
		return send("content_block_delta", object{"index": 0, "delta": object{"type": "text_delta", "text": text}})
	})
	switch end {
	case endCut, endHangup:
		x.hang(end)
	case endFail:
		x.done(end, false)
		send("error", object{"error": object{"type": "overloaded_error", "message": "Overloaded"}})
		return
	}
	send("content_block_stop", object{"index": 0})
	x.done(end, true)
	send("message_delta", object{"delta": object{"stop_reason": stopReason(end), "stop_sequence": nil}, "usage": object{"output_tokens": x.call.Usage.Output}})
	send("message_stop", object{})
}
