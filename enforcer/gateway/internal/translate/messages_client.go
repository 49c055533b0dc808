package translate

import (
	"bytes"
	"slices"
)

// messagesClient serves clients of Anthropic's Messages. A thinking block's signature carries a provider's reasoning.
type messagesClient struct{}

// billingLine begins a system block of Claude Code's that changes with every request, and would defeat any prefix cache.
const billingLine = "x-anthropic-billing-header"

func (c messagesClient) readRequest(r *request, body value) {
	r.history = "messages"
	for _, b := range c.readContent(r, body.get("system")) {
		if !bytes.HasPrefix(b.text, []byte(billingLine)) {
			r.add(system, b)
			continue
		}
		_, b.text, _ = bytes.Cut(b.text, []byte(`\n`))
		r.add(system, b)
		r.drop("system." + billingLine)
	}
	for name, v := range body.members() {
		if !v.set() {
			continue
		}
		switch field := name.str(); field {
		case "model", "system", "thinking":
		case "messages":
			for m := range r.list(field, v).elements() {
				r.dropOthers(m, field, "role", "content")
				r.add(r.roleOf(m), c.readContent(r, m.get("content"))...)
			}
		case "tools":
			c.readTools(r, v)
		case "tool_choice":
			c.readChoice(r, v)
		case "stream":
			r.stream = v.isTrue()
		case "max_tokens":
			r.readLimit(field, v)
		case "temperature":
			r.temperature = r.number(field, v)
		case "top_p":
			r.topP = r.number(field, v)
		case "top_k":
			r.topK = r.number(field, v)
		case "stop_sequences":
			r.readStop(field, v)
		case "service_tier":
			r.readTier(v)
		case "metadata":
			r.session = v.get("user_id").text()
			r.other(name, v, field)
		case "output_format":
			c.readFormat(r, field, v)
		case "output_config":
			c.readFormat(r, "output_config.format", v.get("format"))
			r.dropOthers(v, field, "format", "effort")
		case "cache_control":
			r.cache.atEnd = r.readMark(v)
		case "inference_geo":
			if v.str() != "global" {
				r.refuse(field, "asks for a region, which another provider cannot guarantee. Leave the parameter out")
			}
		default:
			r.other(name, v, "context_management", "speed", "diagnostics", "safeguards")
		}
	}
	if level := body.get("output_config", "effort"); level.set() {
		r.readEffort("output_config.effort", level)
	}
	if thinking := body.get("thinking"); !thinking.empty() {
		r.readThinking(thinking)
	}
}

func (messagesClient) readFormat(r *request, field string, v value) {
	if !v.set() {
		return
	}
	if r.format = (outputFormat{field: field, schema: v.get("schema"), strict: true}); !r.format.schema.isObject() {
		r.refuse(field, "lacks its schema")
	}
}

func (messagesClient) readTools(r *request, tools value) {
	for t := range r.list("tools", tools).elements() {
		if kind := t.get("type"); kind.set() && kind.str() != "custom" {
			r.addHostedTool(t)
			continue
		}
		r.addFunction("", t, t.get("input_schema"))
		r.tools[len(r.tools)-1].mark = r.marked(t)
		r.dropOthers(t, "tools", "type", "name", "description", "input_schema", "strict", "cache_control", "eager_input_streaming")
	}
	if r.hostedTools && len(r.tools) == 0 { // Claude Code searches by such a request, and would take an invented result for a real one
		r.refuse("tools", "has only tools that Anthropic itself runs, such as web search. Use a model at Anthropic")
	}
}

func (messagesClient) readChoice(r *request, v value) {
	r.serial, r.serialField = v.get("disable_parallel_tool_use").isTrue(), "tool_choice.disable_parallel_tool_use"
	mode := slices.Index([]string{chooseAuto: "auto", chooseNone: "none", chooseAny: "any", chooseNamed: "tool"}, v.get("type").str())
	if mode < 0 {
		r.unknownType("tool_choice", v)
		return
	}
	r.choice = toolChoice{mode: choiceMode(mode), own: v.get("name").str()}
}

func (c messagesClient) readContent(r *request, content value) []block {
	return r.content(content, func(blocks []block, part value) []block {
		blocks = c.readBlock(r, blocks, part)
		markLast(blocks, r.marked(part))
		return blocks
	})
}

func (c messagesClient) readBlock(r *request, blocks []block, b value) []block {
	switch kind := b.get("type").word(); string(kind) {
	case "text":
		return append(blocks, block{text: r.text(r.history, b.get("text"))})
	case "image", "document":
		return c.readSource(r, blocks, b)
	case "tool_use":
		call := &toolCall{own: b.get("name").str(), id: b.get("id").str(), object: b.get("input")}
		return append(blocks, block{kind: callBlock, call: call})
	case "tool_result":
		result := &toolResult{b.get("tool_use_id").str(), c.readContent(r, b.get("content")), b.get("is_error").isTrue()}
		r.checkResult(result.blocks)
		return append(blocks, block{kind: resultBlock, result: result})
	case "thinking":
		return append(blocks, r.carried(b.get("signature").text(), b.get("thinking").text())...)
	case "redacted_thinking":
		return withCarried(blocks, r.carried(b.get("data").text(), nil))
	case "tool_reference":
		return append(blocks, block{text: slices.Concat(text("Available tool: "), b.get("tool_name").text())})
	case "search_result":
		blocks = append(blocks, block{text: slices.Concat(b.get("title").text(), text(`\n`), b.get("source").text())})
		return append(blocks, c.readContent(r, b.get("content"))...)
	case "compaction":
		return append(blocks, block{text: r.text(r.history, b.get("content"))})
	default:
		if !bytes.HasSuffix(kind, []byte("_tool_use")) && !bytes.HasSuffix(kind, []byte("_tool_result")) {
			r.unknownType(r.history, b)
		}
		r.drop(r.history + "." + label(b.get("type"))) // the text after it has what the model made of it
		return blocks
	}
}

func (c messagesClient) readSource(r *request, blocks []block, b value) []block {
	source := b.get("source")
	if b.get("citations", "enabled").isTrue() {
		r.refuse("citations", "cannot be translated. Leave it out")
	}
	for _, name := range [...]string{"title", "context"} {
		if about := b.get(name).text(); len(about) > 0 {
			blocks = append(blocks, block{text: about})
		}
	}
	switch source.get("type").str() {
	case "base64":
		return append(blocks, r.inlineMedia(r.text(r.history, source.get("data")), media{mime: source.get("media_type").str()}))
	case "url":
		return append(blocks, r.mediaAt(source.get("url"), media{pdf: b.get("type").str() == "document"}))
	case "text":
		return append(blocks, block{text: r.text(r.history, source.get("data"))})
	case "content":
		return append(blocks, c.readContent(r, source.get("content"))...)
	}
	r.storedFile(source.get("file_id"))
	r.unknownType(r.history, source)
	return blocks
}

func (messagesClient) removeCarried(e *edits, body value) {
	ours := func(b value) bool { return isToken(b.get("signature").or(b.get("data")).text()) }
	e.removeBlocks(body.get("messages"), ours)
}

func (messagesClient) writeStop(w *writer, r *Reply) {
	reason := [...]string{stopEnd: "end_turn", stopTool: "tool_use", stopLength: "max_tokens", stopRefused: "refusal"}[r.stop]
	sequence := ""
	if r.stop == stopEnd && r.stoppedBy != nil {
		reason, sequence = "stop_sequence", string(r.stoppedBy)
	}
	w.put(`"stop_reason":%,"stop_sequence":%,"stop_details":null,"container":null`, orNull(reason), orNull(sequence))
}

// writeUsage leaves the usage object open.
func (messagesClient) writeUsage(w *writer, u usage) {
	w.put(`"usage":{"input_tokens":%,"cache_creation_input_tokens":%,"cache_read_input_tokens":%,"output_tokens":%,"output_tokens_details":{"thinking_tokens":%},"server_tool_use":null`,
		max(0, u.input-u.cached-u.written), u.written, u.cached, u.output, u.reasoning)
}

// writeMessage appends a message with the parts that are closed.
func (c messagesClient) writeMessage(w *writer, r *Reply, u usage) {
	w.put(`{"id":%,"type":"message","role":"assistant","model":%,"content":[`, "msg_"+r.id, r.model)
	for _, p := range r.parts[:r.next] {
		switch {
		case !p.opened:
		case p.kind == textBlock: // without citations, as Anthropic's is: the Vercel AI SDK refuses null there
			w.put(`{"type":"text","text":%}`, p.content)
		case p.kind == thoughtBlock:
			w.put(`{"type":"thinking","thinking":%,"signature":%}`, p.content, r.token(true, p.thought))
		case !p.cut:
			if len(p.thoughts) > 0 {
				w.put(`{"type":"redacted_thinking","data":%}`, r.token(false, p.thoughts...))
			}
			input, _ := p.arguments()
			w.put(`{"type":"tool_use","id":%,"name":%,"input":%,"caller":{"type":"direct"}}`, p.id, p.own, input)
		}
	}
	w.put(`]`)
	c.writeStop(w, r)
	c.writeUsage(w, u)
	w.put(`"cache_creation":null,"inference_geo":null,"service_tier":null}}`)
}

func (c messagesClient) writeResponse(w *writer, r *Reply) { c.writeMessage(w, r, r.usage) }

func (messagesClient) writeCount(w *writer, tokens int64) { w.put(`{"input_tokens":%}`, tokens) }

func (messagesClient) writeError(w *writer, f failure) {
	w.put(`{"type":"error","error":{"type":%,"message":%`, f.anthropicType(), f.anthropicMessage())
	if f.noBudget {
		w.put(`"details":{"error_code":"enforced_spend_limit_reached"}`)
	}
	w.put(`}}`)
}

func (messagesClient) newStreamWriter(r *Reply) streamWriter { return &messagesStream{reply: r} }

type messagesStream struct {
	messagesClient
	reply *Reply
	index int // of the open block
}

// begin reports no usage: other APIs know it only at the end, and message_delta has all of it.
func (s *messagesStream) begin(w *writer) {
	w.event("message_start")
	w.put(`{"type":"message_start","message":`)
	s.writeMessage(w, &Reply{Call: s.reply.Call, id: s.reply.id, model: s.reply.model}, usage{})
	w.put(`}`)
	w.endEvent()
}

func (s *messagesStream) blockEvent(w *writer, name, template string, args ...any) {
	w.event(name)
	if w.put(`{"type":%,"index":%`, name, s.index); template != "" {
		w.put(template, args...)
	}
	w.put(`}`)
	w.endEvent()
}

func (s *messagesStream) open(w *writer, p *part) {
	const start = "content_block_start"
	if len(p.thoughts) > 0 {
		s.blockEvent(w, start, `"content_block":{"type":"redacted_thinking","data":%}`, s.reply.token(false, p.thoughts...))
		s.endBlock(w)
	}
	switch p.kind {
	case textBlock:
		s.blockEvent(w, start, `"content_block":{"type":"text","text":""}`)
	case thoughtBlock:
		s.blockEvent(w, start, `"content_block":{"type":"thinking","thinking":"","signature":""}`)
	default:
		s.blockEvent(w, start, `"content_block":{"type":"tool_use","id":%,"name":%,"input":{},"caller":{"type":"direct"}}`, p.id, p.own)
	}
}

var messagesDeltas = [...]string{
	textBlock:    `"delta":{"type":"text_delta","text":%}`,
	thoughtBlock: `"delta":{"type":"thinking_delta","thinking":%}`,
	callBlock:    `"delta":{"type":"input_json_delta","partial_json":%}`,
}

func (s *messagesStream) delta(w *writer, p *part, piece text) {
	s.blockEvent(w, "content_block_delta", messagesDeltas[p.kind], piece)
}

func (s *messagesStream) close(w *writer, p *part) {
	if p.kind == thoughtBlock {
		s.blockEvent(w, "content_block_delta", `"delta":{"type":"signature_delta","signature":%}`, s.reply.token(true, p.thought))
	}
	s.endBlock(w)
}

func (s *messagesStream) endBlock(w *writer) {
	s.blockEvent(w, "content_block_stop", "")
	s.index++
}

func (s *messagesStream) finish(w *writer) {
	w.event("message_delta")
	w.put(`{"type":"message_delta","delta":{`)
	s.writeStop(w, s.reply)
	w.put(`}`)
	s.writeUsage(w, s.reply.usage)
	w.put(`}}`)
	w.b = append(w.b, "\n\nevent: message_stop\ndata: {\"type\":\"message_stop\"}\n\n"...)
}

func (s *messagesStream) fail(w *writer, f failure) {
	w.event("error")
	s.writeError(w, f)
	w.endEvent()
}

func (s *messagesStream) keepAlive(w *writer) {
	w.b = append(w.b, "event: ping\ndata: {\"type\":\"ping\"}\n\n"...)
}
