package translate

// chatClient serves clients of OpenAI's Chat Completions. The API has no place for a provider's reasoning, so a tool
// call's id carries it: ID_TOKEN.
type chatClient struct{}

func (c chatClient) readRequest(r *request, body value) {
	r.history, r.inCallIDs = "messages", true
	hasNewerLimit := body.get("max_completion_tokens").set()
	for name, v := range body.members() {
		if !v.set() {
			continue
		}
		switch field := name.str(); field {
		case "messages":
			for message := range r.list(field, v).elements() {
				c.readMessage(r, message)
			}
		case "tools":
			for t := range r.list(field, v).elements() {
				r.addTool("", t)
			}
		case "tool_choice":
			r.readOpenAIChoice(v, v.get("function").or(v.get("custom")).or(v))
		case "max_completion_tokens":
			r.readLimit(field, v)
		case "max_tokens":
			if !hasNewerLimit {
				r.readLimit(field, v)
			}
		case "stream_options":
			r.showsUsage = v.get("include_usage").isTrue()
		case "stop":
			r.readStop(field, v)
		case "seed":
			r.seed = r.number(field, v)
		case "verbosity":
			r.verbosity = setting{field, v}
		case "reasoning_effort":
			r.readEffort(field, v)
			r.showsThoughts = r.reasoning.effort != noEffort
		case "thinking", "reasoning": // below, because they depend on reasoning_effort
		case "response_format":
			r.readOpenAIFormat(field, v, v.get("json_schema"))
		case "n":
			if v.count() != 1 {
				r.refuse(field, "must be 1. Make a separate request for each choice")
			}
		case "modalities":
			if string(compact(v)) != `["text"]` {
				r.refuse(field, "asks for output other than text. Ask for text only")
			}
		case "web_search_options": // also an empty one makes the model search
			r.unsupported(field)
		default:
			r.readOpenAIField(name, v, "prediction", "include_reasoning", "usage")
		}
	}
	if v := body.get("reasoning"); !v.empty() {
		r.readRouterReasoning(v)
	}
	if v := body.get("thinking"); !v.empty() {
		r.readThinking(v)
	}
}

func (c chatClient) readMessage(r *request, m value) {
	blocks := r.content(m.get("content"), func(blocks []block, part value) []block {
		switch string(part.get("type").word()) {
		case "tool_use", "tool_result", "image", "document", "thinking", "redacted_thinking": // Cursor's agent sends Anthropic's blocks, too
			blocks = messagesClient{}.readBlock(r, blocks, part)
			markLast(blocks, r.marked(part))
			return blocks
		}
		return append(blocks, c.readPart(r, part))
	})
	if string(m.get("role").word()) == "tool" {
		r.checkResult(blocks)
		id, _ := splitCallID(r.text(r.history, m.get("tool_call_id")))
		r.add(user, block{kind: resultBlock, mark: r.marked(m), result: &toolResult{callID: string(id.decoded()), blocks: blocks}})
		return
	}
	if m.get("function_call").set() || m.get("audio").set() {
		r.refuse(r.history, "has a message with the field function_call or audio. Those fields cannot be translated, so leave them out")
	}
	r.dropOthers(m, r.history, "role", "content", "refusal", "tool_calls", "reasoning_content", "annotations", "parsed", "cache_control", "prompt_cache_breakpoint")
	if refusal := m.get("refusal").text(); len(refusal) > 0 {
		blocks = append(blocks, block{text: refusal})
	}
	for v := range r.list(r.history, m.get("tool_calls")).elements() {
		id, token := splitCallID(r.text(r.history, v.get("id")))
		f, custom := v.get("function").or(v.get("custom")), v.get("custom").set()
		arguments := f.get("arguments").or(f.get("input"))
		call := &toolCall{own: string(r.text(r.history, f.get("name")).decoded()), custom: custom, id: string(id.decoded()), quoted: arguments.text(), object: arguments}
		blocks = append(withCarried(blocks, r.carried(token, nil)), block{kind: callBlock, call: call, mark: r.marked(v)})
	}
	markLast(blocks, r.marked(m))
	r.add(r.roleOf(m), blocks...)
}

func (chatClient) readPart(r *request, part value) (b block) {
	switch string(part.get("type").word()) {
	case "text", "input_text", "output_text":
		b.text = r.text(r.history, part.get("text"))
	case "refusal":
		b.text = r.text(r.history, part.get("refusal"))
	case "image_url":
		image := part.get("image_url")
		b = r.mediaAt(image.get("url").or(image), media{detail: image.get("detail")})
	case "file":
		r.storedFile(part.get("file", "file_id"))
		b = r.fileData(part.get("file", "file_data"), part.get("file", "filename"))
	default:
		r.unknownType(r.history, part)
	}
	b.mark = r.marked(part)
	return b
}

func (chatClient) removeCarried(e *edits, body value) {
	for m := range body.get("messages").elements() {
		e.removeToken(m.get("tool_call_id"))
		for call := range m.get("tool_calls").elements() {
			e.removeToken(call.get("id"))
		}
	}
}

var chatFinishReasons = [...]string{stopEnd: "stop", stopTool: "tool_calls", stopLength: "length", stopRefused: "content_filter"}

func (c chatClient) writeResponse(w *writer, r *Reply) {
	var said, thought text
	for _, p := range r.parts {
		switch p.kind {
		case textBlock:
			said = append(said, p.content...)
		case thoughtBlock:
			thought = append(thought, p.content...)
		}
	}
	w.put(`{"id":%,"object":"chat.completion","created":%,"model":%,"choices":[{"index":0,"message":{"role":"assistant"`, "chatcmpl-"+r.id, r.created, r.model)
	if len(said) == 0 && r.hasCalls() {
		w.put(`"content":null`)
	} else {
		w.put(`"content":%`, said)
	}
	w.put(`"refusal":null`)
	if w.optionalText("reasoning_content", thought); r.hasCalls() {
		w.put(`"tool_calls":[`)
		for _, p := range r.parts {
			if p.kind == callBlock {
				w.put(`{`)
				c.writeCall(w, r, p, p.content)
				w.put(`}`)
			}
		}
		w.put(`]`)
	}
	w.put(`},"logprobs":null,"finish_reason":%}]`, chatFinishReasons[r.stop])
	c.writeUsage(w, r.usage)
	w.put(`}`)
}

// writeCall appends the members of a call.
func (chatClient) writeCall(w *writer, r *Reply, p *part, arguments text) {
	id := r.callID(p)
	if p.custom {
		w.put(`"id":%,"type":"custom","custom":{"name":%,"input":%}`, id, p.own, p.customInput())
	} else {
		w.put(`"id":%,"type":"function","function":{"name":%,"arguments":%}`, id, p.own, arguments)
	}
}

func (chatClient) writeUsage(w *writer, u usage) {
	w.put(`"usage":{"prompt_tokens":%,"completion_tokens":%,"total_tokens":%,"prompt_tokens_details":{"cached_tokens":%,"cache_write_tokens":%},"completion_tokens_details":{"reasoning_tokens":%}}`,
		u.input, u.output, u.input+u.output, u.cached, u.written, u.reasoning)
}

func (chatClient) writeCount(*writer, int64) {} // it has no such call

func (chatClient) writeError(w *writer, f failure) {
	w.put(`{`)
	f.writeOpenAIObject(w)
	w.put(`}`)
}

func (chatClient) newStreamWriter(r *Reply) streamWriter { return &chatStream{reply: r} }

type chatStream struct {
	chatClient
	reply *Reply
	head  []byte // of every chunk
	calls int    // that are closed
}

func (s *chatStream) beginChunk(w *writer) {
	w.b = append(append(w.b, s.head...), `{"index":0,"delta":{`...)
}

func (s *chatStream) endChunk(w *writer) { w.b = append(w.b, "},\"finish_reason\":null}]}\n\n"...) }

func (s *chatStream) begin(w *writer) {
	var head writer
	head.event("")
	head.put(`{"id":%,"object":"chat.completion.chunk","created":%,"model":%,"choices":[`, "chatcmpl-"+s.reply.id, s.reply.created, s.reply.model)
	s.head = head.b
	s.beginChunk(w)
	w.put(`"role":"assistant","content":""`)
	s.endChunk(w)
}

func (s *chatStream) open(w *writer, p *part) {
	if p.kind == callBlock && !p.custom {
		s.announce(w, p)
	}
}

func (s *chatStream) announce(w *writer, p *part) {
	s.beginChunk(w)
	w.put(`"tool_calls":[{"index":%`, s.calls)
	s.writeCall(w, s.reply, p, nil)
	w.put(`}]`)
	s.endChunk(w)
}

func (s *chatStream) delta(w *writer, p *part, piece text) {
	switch s.beginChunk(w); p.kind {
	case textBlock:
		w.put(`"content":%`, piece)
	case thoughtBlock:
		w.put(`"reasoning_content":%`, piece)
	default:
		w.put(`"tool_calls":[{"index":%,"function":{"arguments":%}}]`, s.calls, piece)
	}
	s.endChunk(w)
}

func (s *chatStream) close(w *writer, p *part) {
	if p.custom && !p.cut {
		s.announce(w, p)
	}
	if p.kind == callBlock {
		s.calls++
	}
}

func (s *chatStream) finish(w *writer) {
	s.beginChunk(w)
	w.put(`},"finish_reason":%}]}`, chatFinishReasons[s.reply.stop])
	if w.endEvent(); s.reply.showsUsage {
		w.b = append(w.b, s.head...)
		w.put(`]`)
		s.writeUsage(w, s.reply.usage)
		w.put(`}`)
		w.endEvent()
	}
	w.b = append(w.b, "data: [DONE]\n\n"...)
}

func (s *chatStream) fail(w *writer, f failure) {
	w.event("")
	s.writeError(w, f)
	w.endEvent()
}

func (s *chatStream) keepAlive(*writer) {} // it has no such event
