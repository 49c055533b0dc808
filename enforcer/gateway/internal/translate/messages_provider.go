package translate

import "cmp"

// messagesProvider calls Anthropic's Messages, on any cloud.
type messagesProvider struct{}

const (
	leastThinkingBudget = 1024 // tokens
	defaultOutputLimit  = 8192 // Messages requires a limit, also of a model that the price book does not list
)

func (messagesProvider) fitsCallID(id string) bool { return isPlain(id, 64) }

func (m messagesProvider) writeRequest(w *writer, r *request) {
	limit := cmp.Or(r.outputLimit(), r.target.MaxOutput, int64(r.target.most(quirkDefaultLimit, 0)), defaultOutputLimit)
	r.trimPrefill()
	r.dropFormatDescription()
	w.put(`{"model":%`, r.model)
	thinks, level := m.writeThinking(w, r, limit)
	if !r.counts {
		w.put(`"max_tokens":%`, limit)
		m.writeSampling(w, r, thinks)
	}
	if r.stream && !r.counts {
		w.put(`"stream":true`)
	}
	if hasSchema := r.format.schema.set(); hasSchema || level != defaultEffort {
		if w.put(`"output_config":{`); level != defaultEffort {
			w.put(`"effort":%`, level.String())
		}
		if hasSchema {
			w.put(`"format":{"type":"json_schema","schema":`)
			r.writeClosedSchema(w, r.format.schema, r.format.field)
			w.put(`}`)
		}
		w.put(`}`)
	}
	r.prepareCache()
	m.writeTools(w, r)
	if len(r.system) > 0 {
		w.put(`"system":`)
		m.writeBlocks(w, r, r.system)
	}
	w.put(`"messages":[`)
	for _, t := range r.turns {
		w.put(`{"role":%,"content":`, [...]string{user: "user", assistant: "assistant"}[t.role])
		m.writeBlocks(w, r, t.blocks)
		w.put(`}`)
	}
	w.put(`]}`)
}

// writeThinking returns whether the request turns thinking on, and the effort for output_config.
func (m messagesProvider) writeThinking(w *writer, r *request, limit int64) (thinks bool, level effort) {
	t, asked := r.target, r.reasoning.effort
	adaptive := t.has(quirkAdaptive)
	switch {
	case asked == defaultEffort && !(adaptive && (r.thinks || r.showsThoughts)):
		return false, defaultEffort
	case asked == noEffort && !t.has(quirkAlwaysThinks):
		if adaptive || t.quirk(quirkReasoningControl) == "thinking_type" { // some of these think by default
			w.put(`"thinking":{"type":"disabled"}`)
		}
		return false, defaultEffort
	case adaptive && r.choice.forced():
		return false, r.modelEffort(xhighEffort, maxEffort)
	case adaptive:
		if w.put(`"thinking":{"type":"adaptive"`); r.showsThoughts {
			w.put(`"display":"summarized"`)
		}
		w.put(`}`)
		return true, r.modelEffort(xhighEffort, maxEffort)
	case !t.mayReason() || r.choice.forced() || limit <= leastThinkingBudget || r.endsWithAssistant() || m.loopLacksThinking(r):
		r.drop(r.reasoning.field)
		return false, defaultEffort
	}
	w.put(`"thinking":{"type":"enabled","budget_tokens":%}`, max(leastThinkingBudget, min(r.reasoning.tokens(), limit*3/4)))
	return true, defaultEffort
}

// loopLacksThinking reports whether a tool loop is under way that did not begin with this model's thinking. A model with
// a thinking budget refuses to think in it.
func (messagesProvider) loopLacksThinking(r *request) (lacks bool) {
	for i := len(r.turns) - 1; i > 0 && r.turns[i].blocks[0].kind == resultBlock; i -= 2 {
		lacks = r.turns[i-1].blocks[0].kind != thoughtBlock
	}
	return lacks
}

func (messagesProvider) writeSampling(w *writer, r *request, thinks bool) {
	r.writeStop(w, "stop_sequences")
	r.dropSettings(r.seed, r.frequency, r.presence, r.verbosity, r.tier, r.cacheKey)
	if thinks || r.target.lacks(quirkSampling) {
		r.dropSettings(r.temperature, r.topP, r.topK)
		return
	}
	r.writeTopP(w, "top_p")
	r.writeUnitTemperature(w)
	w.optional("top_k", r.topK.value)
}

func (messagesProvider) writeTools(w *writer, r *request) {
	if len(r.tools) == 0 {
		return
	}
	enforces := !r.target.lacks(quirkSchemas) && !r.target.lacks(quirkStrictTools)
	w.put(`"tools":[`)
	for _, t := range r.tools {
		w.put(`{"name":%`, t.name)
		w.optionalText("description", t.about)
		if t.strict && t.schema.get("type").set() && enforces && r.grammar.add(t.schema) {
			w.put(`"strict":true,"input_schema":`)
			r.writeClosedSchema(w, t.schema, "tools")
		} else {
			if t.strict {
				r.drop("tools.strict")
			}
			w.put(`"input_schema":`)
			t.writeSchema(w)
		}
		r.writeMark(w, t.mark)
		w.put(`}`)
	}
	if w.put(`]`); r.choice.mode == chooseAuto && !r.serial {
		return
	}
	w.put(`"tool_choice":{"type":%`, [...]string{chooseAuto: "auto", chooseNone: "none", chooseAny: "any", chooseNamed: "tool"}[r.choice.mode])
	if r.choice.mode == chooseNamed {
		w.put(`"name":%`, r.choice.name)
	}
	if r.serial && r.choice.mode != chooseNone {
		w.put(`"disable_parallel_tool_use":true`)
	}
	w.put(`}`)
}

func (m messagesProvider) writeBlocks(w *writer, r *request, blocks []block) {
	w.put(`[`)
	for _, b := range blocks {
		switch {
		case b.kind == textBlock && b.text.blank(): // of a result
			continue
		case b.kind == textBlock:
			w.put(`{"type":"text","text":%`, b.text)
		case b.kind == mediaBlock:
			m.writeMedia(w, r, b.media)
		case b.kind == callBlock:
			w.put(`{"type":"tool_use","id":%,"name":%,"input":%`, b.call.id, b.call.name, r.arguments(b.call))
		case b.kind == resultBlock:
			if joinTexts(b.result.blocks).blank() && !hasKind(b.result.blocks, mediaBlock) { // https://github.com/anomalyco/opencode/issues/15372
				b.result.blocks = []block{{text: text(emptyText)}}
			}
			w.put(`{"type":"tool_result","tool_use_id":%,"content":`, b.call.id)
			m.writeBlocks(w, r, b.result.blocks)
		case b.thought.redacted:
			w.put(`{"type":"redacted_thinking","data":%`, b.thought.signature)
		default:
			w.put(`{"type":"thinking","thinking":%,"signature":%`, b.thought.text, b.thought.signature)
		}
		r.writeMark(w, b.mark)
		w.put(`}`)
	}
	w.put(`]`)
}

// writeMedia leaves the block open.
func (messagesProvider) writeMedia(w *writer, r *request, m *media) {
	kind := "image"
	if r.dropDetail(m); m.pdf {
		kind = "document"
	}
	if m.url != nil {
		w.put(`{"type":%,"source":{"type":"url","url":%}`, kind, m.url)
	} else {
		w.put(`{"type":%,"source":{"type":"base64","media_type":%,"data":%}`, kind, m.mime, m.data)
	}
}

func (m messagesProvider) readResponse(r *Reply, body value) {
	if !body.get("content").isArray() {
		r.malformed("it has no content")
		return
	}
	r.begin(body.get("model"))
	for b := range body.get("content").elements() {
		if string(b.get("type").word()) == "tool_use" {
			r.addWholeCall(b.get("id"), b.get("name"), b.get("input"))
		} else {
			m.readBlock(r, 0, b)
			r.endPart()
		}
	}
	m.readUsage(r, body.get("usage"))
	r.readEnding(body.get("stop_reason"))
}

func (m messagesProvider) readEvent(r *Reply, _ []byte, event value) {
	index := event.get("index").count()
	switch string(event.get("type").word()) {
	case "message_start":
		r.begin(event.get("message", "model"))
		m.readUsage(r, event.get("message", "usage"))
	case "content_block_start":
		m.readBlock(r, index, event.get("content_block"))
	case "content_block_delta":
		switch delta := event.get("delta"); string(delta.get("type").word()) {
		case "text_delta":
			r.events.onlyText = delta.get("text")
			r.addText(r.events.onlyText.text())
		case "thinking_delta":
			r.addThought(delta.get("thinking").text())
		case "signature_delta":
			r.sign(delta.get("signature").text())
		case "input_json_delta":
			r.addArguments(index, delta.get("partial_json").text())
		}
	case "content_block_stop":
		r.endPart()
	case "message_delta":
		m.readUsage(r, event.get("usage"))
		r.readEnding(event.get("delta", "stop_reason"))
	case "message_stop":
		r.finish()
	case "ping":
		r.ping()
	}
}

func (messagesProvider) readBlock(r *Reply, index int64, b value) {
	switch kind := b.get("type"); string(kind.word()) {
	case "text":
		r.addText(b.get("text").text())
	case "thinking":
		r.sign(b.get("signature").text())
		r.addThought(b.get("thinking").text())
	case "redacted_thinking":
		r.sign(b.get("data").text()).redacted = true
	case "tool_use":
		if r.addCall(index, b.get("id"), b.get("name")); !b.get("input").empty() {
			r.addArguments(index, argumentsOf(b.get("input")))
		}
	default:
		r.malformed("it has a block of the type " + label(kind))
	}
}

// readUsage keeps the numbers that an event does not repeat.
func (messagesProvider) readUsage(r *Reply, v value) {
	u := &r.usage
	fresh := u.input - u.cached - u.written
	for _, f := range [...]struct {
		to *int64
		v  value
	}{
		{&fresh, v.get("input_tokens")}, {&u.cached, v.get("cache_read_input_tokens")}, {&u.written, v.get("cache_creation_input_tokens")},
		{&u.output, v.get("output_tokens")}, {&u.reasoning, v.get("output_tokens_details", "thinking_tokens")},
	} {
		if f.v.set() {
			*f.to = f.v.count()
		}
	}
	u.input = fresh + u.cached + u.written
}
