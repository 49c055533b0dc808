package translate

import "slices"

// responsesProvider calls OpenAI's Responses, and has it store nothing.
type responsesProvider struct{}

const leastResponsesLimit = 16 // tokens

func (responsesProvider) fitsCallID(id string) bool { return id != "" && len(id) <= 64 }

func (p responsesProvider) writeRequest(w *writer, r *request) {
	if r.From == Messages && r.endsWithAssistant() {
		r.refusePrefill()
	}
	r.prepareCache()
	w.put(`{"model":%`, r.model)
	effort := r.openAIEffort()
	if summary := r.showsThoughts && r.From == Messages && r.target.mayReason() && !r.target.lacks(quirkSummaries); summary || effort != defaultEffort {
		if w.put(`"reasoning":{`); effort != defaultEffort {
			w.put(`"effort":%`, effort.String())
		}
		if summary {
			w.put(`"summary":"auto"`)
		}
		w.put(`}`)
	}
	if !r.counts {
		p.writeSettings(w, r, effort)
	}
	if r.format.field != "" || r.verbosity.set() {
		w.put(`"text":{`)
		if w.optional("verbosity", r.verbosity.value); r.format.schema.set() {
			w.put(`"format":{"type":"json_schema"`)
			r.writeOpenAISchema(w)
			w.put(`}`)
		} else if r.format.field != "" {
			w.put(`"format":{"type":"json_object"}`)
		}
		w.put(`}`)
	}
	if len(r.tools) > 0 {
		w.put(`"tools":[`)
		for i := range r.tools {
			w.put(`{"type":"function"`)
			r.writeOpenAIFunction(w, &r.tools[i])
			w.put(`}`)
		}
		w.put(`]`)
		r.writeOpenAIChoice(w, `"tool_choice":{"type":"function","name":%}`)
	}
	if w.put(`"input":[`); len(r.system) > 0 { // not as instructions, in which JSON mode does not look for the word JSON
		prompt := turn{system, r.system}
		if !r.keepsParts() {
			prompt.blocks = []block{{text: joinTexts(r.system)}}
		}
		p.writeTurn(w, r, prompt)
	}
	for _, t := range r.turns {
		p.writeTurn(w, r, t)
	}
	w.put(`]}`)
}

func (responsesProvider) writeSettings(w *writer, r *request, e effort) {
	if w.put(`"store":false`); r.target.mayReason() {
		w.put(`"include":["reasoning.encrypted_content"]`)
	}
	if limit := r.outputLimit(); limit > 0 {
		if w.put(`"max_output_tokens":%`, max(limit, leastResponsesLimit)); limit < leastResponsesLimit {
			r.drop(r.limit.field)
		}
	}
	if r.stream {
		w.put(`"stream":true`)
	}
	r.writeStop(w, "stop")
	r.dropSettings(r.seed, r.frequency, r.presence)
	r.writeOpenAISettings(w, e)
}

func (p responsesProvider) writeTurn(w *writer, r *request, t turn) {
	if t.role != assistant {
		results, rest := splitResults(t.blocks)
		for _, b := range results {
			p.writeResult(w, r, b)
		}
		if len(rest) > 0 {
			w.put(`{"type":"message","role":%,"content":`, [...]string{user: "user", system: "system"}[t.role])
			p.writeParts(w, r, rest)
			w.put(`}`)
		}
		return
	}
	phase := "final_answer" // the other APIs have no place for it, but a turn with calls is not the last word
	if hasKind(t.blocks, callBlock) {
		phase = "commentary"
	}
	for _, b := range t.blocks {
		switch {
		case b.kind == textBlock:
			if w.put(`{"type":"message","role":"assistant","content":%`, b.text); r.target.has(quirkPhase) {
				w.put(`"phase":%`, phase)
			}
			w.put(`}`)
		case b.kind == callBlock:
			w.put(`{"type":"function_call","call_id":%,"name":%,"arguments":%}`, b.call.id, b.call.name, r.quotedArguments(b.call))
		case len(b.thought.signature) > 0:
			w.put(`{"type":"reasoning"`)
			w.optionalText("id", b.thought.id)
			w.put(`"summary":[],"encrypted_content":%}`, b.thought.signature)
		}
	}
}

func (p responsesProvider) writeResult(w *writer, r *request, b block) {
	said := b.result.text()
	if r.keepsParts() && said.blank() { // a part must not be empty
		said = text(emptyText)
	}
	w.put(`{"type":"function_call_output","call_id":%,"output":`, b.call.id)
	if hasKind(b.result.blocks, mediaBlock) || r.keepsParts() {
		parts := slices.Concat([]block{{text: said}}, slices.DeleteFunc(b.result.blocks, func(b block) bool { return b.kind != mediaBlock }))
		markLast(parts, b.mark)
		p.writeParts(w, r, parts)
	} else {
		w.put(`%`, said)
	}
	w.put(`}`)
}

func (responsesProvider) writeParts(w *writer, r *request, blocks []block) {
	w.put(`[`)
	for _, b := range blocks {
		switch m := b.media; {
		case m == nil && len(b.text) == 0:
			continue
		case m == nil:
			w.put(`{"type":"input_text","text":%`, b.text)
		case !m.pdf && m.detail.set():
			w.put(`{"type":"input_image","image_url":%,"detail":%`, m.address(), m.detail)
		case !m.pdf:
			w.put(`{"type":"input_image","image_url":%,"detail":"auto"`, m.address())
		case m.url != nil:
			w.put(`{"type":"input_file","file_url":%`, m.url)
		default:
			w.put(`{"type":"input_file","filename":%,"file_data":%`, m.fileName(), m.address())
		}
		r.writeMark(w, b.mark)
		w.put(`}`)
	}
	w.put(`]`)
}

func (p responsesProvider) readResponse(r *Reply, body value) {
	if !body.get("output").isArray() {
		r.malformed("it has no output")
		return
	}
	r.begin(body.get("model"))
	p.readOutput(r, body)
	p.readEnd(r, body)
}

func (p responsesProvider) readOutput(r *Reply, response value) {
	number := int64(0)
	for item := range response.get("output").elements() {
		p.readItem(r, number, item, false)
		number++
	}
}

// readUnannouncedCalls reads the calls of a stream that has them only in its last event.
func (responsesProvider) readUnannouncedCalls(r *Reply, response value) {
	if len(r.calls) > 0 {
		return
	}
	for item := range response.get("output").elements() {
		if string(item.get("type").word()) == "function_call" {
			r.addWholeCall(item.get("call_id"), item.get("name"), item.get("arguments"))
		}
	}
}

// readItem reads an item that is done. streamed: its text has come in pieces.
func (responsesProvider) readItem(r *Reply, number int64, item value, streamed bool) {
	switch kind := item.get("type"); string(kind.word()) {
	case "message":
		for part := range item.get("content").elements() {
			if part.get("refusal").set() {
				r.stop = stopRefused
			}
			if !streamed {
				r.addText(part.get("text").or(part.get("refusal")).text())
			}
		}
	case "reasoning":
		for _, list := range [...]string{"summary", "content"} {
			for part := range item.get(list).elements() {
				if !streamed {
					r.addParagraph()
					r.addThought(part.get("text").text())
				}
			}
		}
		if encrypted := item.get("encrypted_content").text(); len(encrypted) > 0 {
			r.sign(encrypted).id = slices.Clone(item.get("id").text())
		}
	case "function_call":
		call := r.calls[number]
		if call == nil {
			call = r.addCall(number, item.get("call_id"), item.get("name"))
		}
		if stated := argumentsOf(item.get("arguments")); len(call.content) == 0 {
			r.addArguments(number, stated)
		} else if !stated.blank() && !isEmptyObject(stated) { // the item has all of them, whatever the pieces were
			r.size -= len(call.content)
			call.replaceArguments(stated)
			r.size += len(call.content)
		}
	default:
		r.malformed("it has an item of the type " + label(kind))
	}
	r.endPart()
}

// addParagraph separates the parts of a thought's summary.
func (r *Reply) addParagraph() {
	if r.isOpen(thoughtBlock) {
		r.addThought(text(`\n\n`))
	}
}

func (p responsesProvider) readEvent(r *Reply, _ []byte, event value) {
	number := event.get("output_index").count()
	switch string(event.get("type").word()) {
	case "response.created", "response.in_progress", "response.queued", "keepalive":
		r.ping()
		r.begin(event.get("response", "model"))
	case "response.output_item.added":
		if item := event.get("item"); string(item.get("type").word()) == "function_call" {
			r.addCall(number, item.get("call_id"), item.get("name"))
		}
	case "response.output_text.delta", "response.refusal.delta":
		r.addText(event.get("delta").text())
		r.streamedText = true
	case "response.reasoning_summary_part.added":
		r.addParagraph()
	case "response.reasoning_summary_text.delta", "response.reasoning_text.delta":
		r.addThought(event.get("delta").text())
		r.streamedThought = true
	case "response.function_call_arguments.delta":
		r.addArguments(number, event.get("delta").text())
	case "response.output_item.done":
		item := event.get("item")
		kind := item.get("type").str()
		if kind == "function_call" && !event.get("output_index").set() { // llama.cpp ends all items at once, without numbers
			for _, call := range r.parts {
				if call.kind == callBlock && call.providerID == item.get("call_id").str() {
					r.calls[number] = call
				}
			}
		}
		p.readItem(r, number, item, kind == "message" && r.streamedText || kind == "reasoning" && r.streamedThought)
	case "response.completed", "response.incomplete", "response.failed":
		if len(r.parts) == 0 {
			p.readOutput(r, event.get("response"))
		} else {
			p.readUnannouncedCalls(r, event.get("response"))
		}
		p.readEnd(r, event.get("response"))
		r.finish()
	}
}

func (responsesProvider) readEnd(r *Reply, response value) {
	if u := response.get("usage"); u.set() {
		details := u.get("input_tokens_details")
		r.usage = usage{
			input: u.get("input_tokens").count(), cached: details.get("cached_tokens").count(), written: details.get("cache_write_tokens").count(),
			output: u.get("output_tokens").count(), reasoning: u.get("output_tokens_details", "reasoning_tokens").count(),
		}
	}
	switch status := response.get("status"); {
	case isError(response):
		r.fail(r.failureOf(0, response, nil))
	case status.str() == "completed":
		r.stop = max(r.stop, stopEnd)
	case status.str() != "incomplete":
		r.malformed("its status is " + label(status))
	case response.get("incomplete_details", "reason").str() == "content_filter":
		r.stop = stopRefused
	default:
		r.stop = stopLength
	}
}
