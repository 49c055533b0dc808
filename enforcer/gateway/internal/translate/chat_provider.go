package translate

import (
	"cmp"
	"slices"
)

// chatProvider calls OpenAI's Chat Completions, and the many servers that are compatible with it.
type chatProvider struct{}

func (chatProvider) fitsCallID(id string) bool { return id != "" && len(id) <= 40 }

func (c chatProvider) writeRequest(w *writer, r *request) {
	if r.From == Messages && r.endsWithAssistant() {
		r.refusePrefill()
	}
	r.prepareCache()
	w.put(`{"model":%`, r.model)
	if limit := r.outputLimit(); limit > 0 { // compatible servers may ignore the newer name
		w.put(`%:%`, cmp.Or(r.target.quirk(quirkLimitField), "max_tokens"), limit)
	}
	if r.stream {
		w.put(`"stream":true`) // the gateway asks for the usage
	}
	r.writeOpenAISettings(w, c.writeEffort(w, r))
	w.optional("frequency_penalty", r.frequency.value)
	w.optional("presence_penalty", r.presence.value)
	if r.writeStop(w, "stop"); r.target.OpenAI {
		w.optional("verbosity", r.verbosity.value)
	} else {
		r.dropSettings(r.verbosity)
	}
	if r.format.schema.set() {
		w.put(`"response_format":{"type":"json_schema","json_schema":{`)
		r.writeOpenAISchema(w)
		w.put(`}}`)
	} else if r.format.field != "" {
		w.put(`"response_format":{"type":"json_object"}`)
	}
	c.writeTools(w, r)
	w.put(`"messages":[`)
	if len(r.system) > 0 {
		c.writeMessage(w, r, "system", r.system)
	}
	for _, t := range r.turns {
		switch t.role {
		case system:
			c.writeMessage(w, r, "system", t.blocks)
		case assistant:
			c.writeAssistant(w, r, t.blocks)
		default:
			c.writeUser(w, r, t.blocks)
		}
	}
	w.put(`]}`)
}

// writeEffort appends how much the model is to reason, and returns that.
func (chatProvider) writeEffort(w *writer, r *request) effort {
	t, asked := r.target, r.reasoning.effort
	hasSwitch := t.quirk(quirkReasoningControl) == "thinking_type" && t.mayReason() && !t.has(quirkAlwaysThinks)
	if hasSwitch && (asked == noEffort || r.choice.forced() && t.lacks(quirkForcedThinking)) {
		if asked > noEffort || r.thinks {
			r.drop(cmp.Or(r.reasoning.field, "thinking"))
		}
		w.put(`"thinking":{"type":"disabled"}`)
		return noEffort
	}
	level := r.openAIEffort()
	if level != defaultEffort {
		w.put(`"reasoning_effort":%`, level.String())
	}
	return level
}

func (chatProvider) writeTools(w *writer, r *request) {
	if len(r.tools) == 0 {
		return
	}
	w.put(`"tools":[`)
	for i := range r.tools {
		w.put(`{"type":"function","function":{`)
		r.writeOpenAIFunction(w, &r.tools[i])
		w.put(`}}`)
	}
	w.put(`]`)
	r.writeOpenAIChoice(w, `"tool_choice":{"type":"function","function":{"name":%}}`)
}

// writeOpenAIChoice appends how tools may be used. named is the template for one function.
func (r *request) writeOpenAIChoice(w *writer, named string) {
	switch r.choice.mode {
	case chooseNone:
		w.put(`"tool_choice":"none"`)
	case chooseAny:
		w.put(`"tool_choice":"required"`)
	case chooseNamed:
		w.put(named, r.choice.name)
	}
	if r.serial {
		w.put(`"parallel_tool_calls":false`)
	}
}

// The shapes in which servers send reasoning. A thought's id names any but the first.
const (
	inReasoningContent = "reasoning_content"
	inReasoning        = "reasoning"
	inThinkingPart     = "thinking" // Mistral's: https://github.com/BerriAI/litellm/issues/30835
)

// writeAssistant returns reasoning in the shape in which it came.
func (c chatProvider) writeAssistant(w *writer, r *request, blocks []block) {
	shape, reasoning, history := inReasoningContent, text(nil), r.target.quirk(quirkReasoningHistory)
	for _, b := range blocks {
		if b.kind == thoughtBlock && history != "omitted" {
			if reasoning = append(reasoning, b.thought.text...); string(b.thought.id) == inReasoning || string(b.thought.id) == inThinkingPart {
				shape = string(b.thought.id)
			}
		}
	}
	calls := hasKind(blocks, callBlock)
	if len(reasoning) == 0 && calls && history == "required" {
		shape, reasoning = inReasoningContent, text(" ") // also for a call that another model has made
	}
	w.put(`{"role":"assistant"`)
	switch said := joinTexts(blocks); {
	case shape == inThinkingPart && len(reasoning) > 0:
		if w.put(`"content":[{"type":"thinking","thinking":[{"type":"text","text":%}]}`, reasoning); len(said) > 0 {
			w.put(`{"type":"text","text":%}`, said)
		}
		w.put(`]`)
		reasoning = nil
	case len(said) > 0:
		c.writeContent(w, r, blocks)
	default:
		w.put(`"content":null`)
	}
	if w.optionalText(shape, reasoning); calls {
		w.put(`"tool_calls":[`)
		for _, b := range blocks {
			if b.kind == callBlock {
				w.put(`{"id":%,"type":"function","function":{"name":%,"arguments":%}}`, b.call.id, b.call.name, r.quotedArguments(b.call))
			}
		}
		w.put(`]`)
	}
	w.put(`}`)
}

func (c chatProvider) writeUser(w *writer, r *request, blocks []block) {
	results, rest := splitResults(blocks)
	for _, b := range results {
		said := b.result.text()
		if r.keepsParts() && said.blank() { // a part must not be empty
			said = text(emptyText)
		}
		w.put(`{"role":"tool","tool_call_id":%`, b.call.id)
		c.writeContent(w, r, []block{{text: said, mark: b.mark}})
		w.put(`}`)
	}
	if rest = slices.Concat(resultMedia(results), rest); len(rest) == 0 {
		return
	}
	if r.separatesResults(results, rest) {
		w.put(`{"role":"assistant","content":%}`, afterResults)
	}
	c.writeMessage(w, r, "user", rest)
}

func (c chatProvider) writeMessage(w *writer, r *request, role string, blocks []block) {
	w.put(`{"role":%`, role)
	c.writeContent(w, r, blocks)
	w.put(`}`)
}

// writeContent appends the texts, images and files among blocks.
func (chatProvider) writeContent(w *writer, r *request, blocks []block) {
	if !hasKind(blocks, mediaBlock) && !r.keepsParts() { // not every server takes a list
		w.put(`"content":%`, joinTexts(blocks))
		return
	}
	w.put(`"content":[`)
	for _, b := range blocks {
		switch m := b.media; {
		case b.kind == textBlock:
			w.put(`{"type":"text","text":%`, b.text)
		case m == nil:
			continue
		case !m.pdf:
			w.put(`{"type":"image_url","image_url":{"url":%`, m.address())
			w.optional("detail", m.detail)
			w.put(`}`)
		case m.url != nil:
			r.refuseURL()
		default:
			w.put(`{"type":"file","file":{"filename":%,"file_data":%}`, m.fileName(), m.address())
		}
		r.writeMark(w, b.mark)
		w.put(`}`)
	}
	w.put(`]`)
}

func (c chatProvider) readResponse(r *Reply, body value) {
	choice := body.get("choices").head()
	message := choice.get("message")
	if isError(choice) { // OpenRouter's, once a response has begun
		r.fail(r.failureOf(0, choice, nil))
		return
	}
	if !message.isObject() {
		r.malformed("it has no message")
		return
	}
	r.begin(body.get("model"))
	c.readContent(r, message)
	for call := range message.get("tool_calls").elements() {
		r.addWholeCall(call.get("id"), call.get("function", "name"), call.get("function", "arguments"))
	}
	c.readUsage(r, body.get("usage"))
	if r.readEnding(choice.get("finish_reason")); r.stop == notStopped {
		r.stop = stopEnd
	}
}

func (c chatProvider) readEvent(r *Reply, _ []byte, chunk value) {
	choice := chunk.get("choices").head()
	c.readUsage(r, chunk.get("usage").or(choice.get("usage")))
	if r.closingUsage = !choice.set() && r.begun && chunk.get("usage", "prompt_tokens").set(); r.closingUsage && r.stop != notStopped {
		r.finish() // some servers stay connected, and send no [DONE]
	}
	if !choice.set() {
		return
	}
	if isError(choice) {
		r.fail(r.failureOf(0, choice, nil))
		return
	}
	r.begin(chunk.get("model"))
	delta := choice.get("delta")
	if c.readContent(r, delta); delta.size() == 3 { // an object with one name and its value
		r.events.onlyText = delta.get("content")
	}
	for call := range delta.get("tool_calls").elements() {
		number, id, f := call.get("index").count(), call.get("id"), call.get("function")
		if p := r.calls[number]; p == nil || beginsAnother(p, call) {
			r.addCall(number, id, f.get("name"))
		} else {
			r.nameCall(p, f.get("name"))
		}
		r.addArguments(number, argumentsOf(f.get("arguments")))
	}
	r.readEnding(choice.get("finish_reason"))
}

// beginsAnother reports whether a piece with the number of p begins another call. Some servers give every call the same
// number, or none, and some repeat the id and the name in every piece.
func beginsAnother(p *part, call value) bool {
	f := call.get("function")
	if f.get("name").empty() {
		return false
	}
	if id := call.get("id"); !id.empty() {
		return string(id.word()) != p.providerID
	}
	arguments := argumentsOf(f.get("arguments"))
	if len(p.restarts) == maxRestarts || !p.mayRestart(arguments) { // which bounds how often p is parsed
		return false
	}
	v, whole := p.arguments()
	if !call.get("index").set() {
		return whole
	}
	return whole && !v.empty() && hasParameter(arguments) && !isSameJSON(p.content, arguments)
}

func (chatProvider) readContent(r *Reply, message value) {
	if !message.get("images").empty() || !message.get("audio").empty() {
		r.malformed("it has images or audio")
		return
	}
	if piece := message.get("reasoning_content").text(); len(piece) > 0 {
		r.addThought(piece)
	} else if piece := message.get("reasoning").text(); len(piece) > 0 {
		r.sign(nil).id = text(inReasoning)
		r.addThought(piece)
	}
	content := message.get("content")
	r.addText(content.text())
	for part := range content.elements() { // Mistral's
		for inner := range part.get("thinking").elements() {
			if piece := inner.get("text").text(); len(piece) > 0 {
				r.sign(nil).id = text(inThinkingPart)
				r.addThought(piece)
			}
		}
		r.addText(part.get("text").text())
	}
	if refusal := message.get("refusal").text(); len(refusal) > 0 {
		r.addText(refusal)
		r.stop = stopRefused
	}
}

func (chatProvider) readUsage(r *Reply, u value) {
	if !u.get("prompt_tokens").set() {
		return
	}
	input, details := u.get("prompt_tokens").count(), u.get("prompt_tokens_details")
	r.usage = usage{
		input: input, cached: details.get("cached_tokens").or(u.get("prompt_cache_hit_tokens")).count(), written: details.get("cache_write_tokens").count(),
		output:    max(u.get("completion_tokens").count(), u.get("total_tokens").count()-input), // some have reasoning only in the total
		reasoning: u.get("completion_tokens_details", "reasoning_tokens").count(),
	}
}
