package demo

import "strings"

const mostOutput = 16_384 // tokens of an answer, where the request sets no limit

func (u Usage) chat() object {
	return object{"prompt_tokens": u.Input, "completion_tokens": u.Output, "total_tokens": u.Input + u.Output,
		"prompt_tokens_details":     object{"cached_tokens": u.Cached},
		"completion_tokens_details": object{"reasoning_tokens": u.Reasoning}}
}

// chat serves chat completions, and the completions that were before them.
func (x *exchange) chat(stream bool) {
	old := strings.HasSuffix(x.r.URL.Path, "/v1/completions")
	most := x.number(mostOutput, "max_completion_tokens", "max_tokens")
	x.begin("chatcmpl-")
	if stream {
		x.chatStream(most, old)
		return
	}
	text, end, ok := x.whole(most)
	if !ok {
		return
	}
	choice := object{"index": 0, "finish_reason": end, "logprobs": nil, "message": object{"role": "assistant", "content": text, "refusal": nil}}
	kind := "chat.completion"
	if old {
		choice = object{"index": 0, "finish_reason": end, "logprobs": nil, "text": text}
		kind = "text_completion"
	}
	answer := object{"id": x.call.ID, "object": kind, "created": now(), "model": x.call.Model, "choices": []any{choice}}
	if !x.order.nousage {
		answer["usage"] = x.call.Usage.chat()
	}
	x.write(answer)
}

func (x *exchange) chatStream(most int64, old bool) {
	options, _ := x.body["stream_options"].(object)
	tell := options["include_usage"] == true && !x.order.nousage
	kind := "chat.completion.chunk"
	if old {
		kind = "text_completion"
	}
	chunk := func(usage any, choices ...any) error {
		o := object{"id": x.call.ID, "object": kind, "created": now(), "model": x.call.Model, "choices": append([]any{}, choices...)}
		if tell {
			o["usage"] = usage
		}
		return x.send("", o)
	}
	piece := func(text string, end any) error {
		c := object{"index": 0, "finish_reason": end, "logprobs": nil, "delta": object{"content": text}}
		if old {
			c = object{"index": 0, "finish_reason": end, "logprobs": nil, "text": text}
		}
		return chunk(nil, c)
	}
	if !old {
		chunk(nil, object{"index": 0, "finish_reason": nil, "delta": object{"role": "assistant", "content": ""}})
	}
	end := x.make(most, func(text string) error { return piece(text, nil) })
	switch end {
	case endCut, endHangup:
		x.hang(end)
	case endFail:
		x.done(end, false)
		x.send("", x.failure("server_error", "The server had an error while processing your request."))
		return
	}
	piece("", end)
	x.done(end, tell)
	if tell {
		chunk(x.call.Usage.chat())
	}
	x.sendText("data: [DONE]\n\n")
}
