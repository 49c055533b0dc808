package translate

import (
	"slices"
	"strconv"
	"strings"
)

// converseProvider calls Bedrock's Converse. The gateway has turned the frames of a stream into server-sent events.
type converseProvider struct{}

func (converseProvider) fitsCallID(id string) bool { return isPlain(id, 64) }

// converseWriter writes one request.
type converseWriter struct {
	*writer
	r         *request
	documents int // each needs a name of its own
}

func (converseProvider) writeRequest(out *writer, r *request) {
	w := converseWriter{writer: out, r: r}
	if w.put(`{`); r.counts {
		w.put(`"input":{"converse":{`)
	} else {
		w.writeSettings()
	}
	w.writeTools()
	r.trimPrefill()
	r.prepareCache()
	if len(r.system) > 0 {
		w.put(`"system":[`)
		w.writeBlocks(r.system)
		w.put(`]`)
	}
	w.put(`"messages":[`)
	for i, t := range r.turns {
		if i == 0 && t.role == assistant {
			w.put(`{"role":"user","content":[{"text":%}]}`, emptyText)
		}
		w.put(`{"role":%,"content":[`, [...]string{user: "user", assistant: "assistant"}[t.role])
		results, rest := splitResults(t.blocks)
		if r.target.lacks(resultImages) {
			rest = slices.Concat(resultMedia(results), rest)
		}
		if w.writeBlocks(results); r.separatesResults(results, rest) {
			w.put(`]},{"role":"assistant","content":[{"text":%}]},{"role":"user","content":[`, afterResults)
		}
		if w.writeBlocks(rest); hasKind(rest, mediaBlock) && !hasKind(rest, textBlock) {
			w.put(`{"text":"See the attachment."}`) // a document needs a text
		}
		w.put(`]}`)
	}
	if w.put(`]}`); r.counts {
		w.put(`}}`)
	}
}

const resultImages = "supports_bedrock_converse_tool_result_images"

func (w *converseWriter) writeSettings() {
	r, t := w.r, w.r.target
	w.put(`"inferenceConfig":{`)
	limit := r.outputLimit()
	if limit > 0 {
		w.put(`"maxTokens":%`, limit)
	}
	if t.lacks(quirkSampling) {
		r.dropSettings(r.temperature, r.topP)
	} else {
		r.writeUnitTemperature(w.writer)
		r.writeTopP(w.writer, "topP")
	}
	r.writeStop(w.writer, "stopSequences")
	w.put(`}`)
	r.dropSettings(r.topK, r.seed, r.frequency, r.presence, r.verbosity, r.tier, r.cacheKey)
	if r.dropFormatDescription(); r.format.schema.set() {
		var schema writer
		r.writeClosedSchema(&schema, r.format.schema, r.format.field)
		w.put(`"outputConfig":{"textFormat":{"type":"json_schema","structure":{"jsonSchema":{"name":%,"schema":%}}}}`, r.format.schemaName(), escaped(schema.b))
	}
	// Converse has no field for reasoning, and each maker has its own.
	switch asked, control := r.reasoning.effort, t.quirk(quirkReasoningControl); {
	case asked == defaultEffort, asked == noEffort && control == "reasoning_config":
	case control == "reasoning_config" && t.has(quirkReasoning):
		level := r.modelEffort()
		if level == highEffort && (limit > 0 || r.temperature.set() || r.topP.set()) { // which Nova refuses at that level
			level = mediumEffort
			r.drop(r.reasoning.field)
		}
		w.put(`"additionalModelRequestFields":{"reasoningConfig":{"type":"enabled","maxReasoningEffort":%}}`, level.String())
	case control == "effort" && t.mayReason():
		w.put(`"additionalModelRequestFields":{"reasoning_effort":%}`, r.modelEffort().String())
	default:
		r.drop(r.reasoning.field)
	}
}

// writeTools declares the tools. Converse refuses a history with calls unless it has some, and cannot forbid them.
func (w *converseWriter) writeTools() {
	r := w.r
	tools, called := r.tools, len(r.callIDs) > 0
	switch {
	case r.choice.mode == chooseNone && called && len(tools) > 0:
		r.instruct("tool_choice", text("Do not call any tool now. Respond with text."))
	case len(tools) == 0 && called:
		tools = []tool{{name: "no_tool", about: text("No tool is available. Never call this one.")}}
	case r.choice.mode == chooseNone, len(tools) == 0:
		return
	}
	r.dropToolRules()
	w.put(`"toolConfig":{"tools":[`)
	for _, t := range tools {
		w.put(`{"toolSpec":{"name":%`, t.name)
		w.optionalText("description", t.about)
		w.put(`"inputSchema":{"json":`)
		t.writeSchema(w.writer)
		w.put(`}}}`)
	}
	switch w.put(`]`); r.choice.mode {
	case chooseAny:
		w.put(`"toolChoice":{"any":{}}`)
	case chooseNamed:
		w.put(`"toolChoice":{"tool":{"name":%}}`, r.choice.name)
	}
	w.put(`}`)
}

func (w *converseWriter) writeBlocks(blocks []block) {
	for _, b := range blocks {
		switch {
		case b.kind == textBlock:
			w.put(`{"text":%}`, b.text)
		case b.kind == mediaBlock:
			w.writeMedia(b.media)
		case b.kind == callBlock:
			w.put(`{"toolUse":{"toolUseId":%,"name":%,"input":%}}`, b.call.id, b.call.name, w.r.arguments(b.call))
		case b.kind == resultBlock:
			w.writeResult(b)
		case b.thought.redacted:
			w.put(`{"reasoningContent":{"redactedContent":%}}`, b.thought.signature)
		case len(b.thought.signature) > 0: // a model that signs none may refuse its reasoning as input
			w.put(`{"reasoningContent":{"reasoningText":{"text":%,"signature":%}}}`, b.thought.text, b.thought.signature)
		}
		if b.mark != unmarked {
			w.put(`{`)
			w.r.writeMark(w.writer, b.mark)
			w.put(`}`)
		}
	}
}

func (w *converseWriter) writeResult(b block) {
	said := b.result.text()
	if said.blank() {
		said = text(emptyText)
	}
	w.put(`{"toolResult":{"toolUseId":%,"content":[{"text":%}`, b.call.id, said)
	for _, part := range b.result.blocks {
		if part.kind == mediaBlock && !w.r.target.lacks(resultImages) {
			w.writeMedia(part.media)
		}
	}
	w.put(`]}}`)
}

func (w *converseWriter) writeMedia(m *media) {
	switch w.r.dropDetail(m); {
	case m.url != nil:
		w.r.refuseURL()
	case m.pdf:
		w.documents++
		w.put(`{"document":{"format":"pdf","name":%,"source":{"bytes":%}}}`, "document-"+strconv.Itoa(w.documents), m.data)
	default:
		w.put(`{"image":{"format":%,"source":{"bytes":%}}}`, strings.TrimPrefix(m.mime, "image/"), m.data)
	}
}

func (c converseProvider) readResponse(r *Reply, body value) {
	content := body.get("output", "message", "content")
	if !content.isArray() {
		r.malformed("it has no message")
		return
	}
	for b := range content.elements() {
		if call := b.get("toolUse"); call.set() {
			r.addWholeCall(call.get("toolUseId"), call.get("name"), call.get("input"))
			continue
		}
		reasoning := b.get("reasoningContent")
		c.readContent(r, b, reasoning.get("reasoningText").or(reasoning))
		r.endPart()
	}
	c.readUsage(r, body.get("usage"))
	r.readEnding(body.get("stopReason"))
}

func (converseProvider) readContent(r *Reply, b, reasoning value) {
	r.addThought(reasoning.get("text").text())
	if signature := reasoning.get("signature").or(reasoning.get("redactedContent")); !signature.empty() {
		r.sign(signature.text()).redacted = reasoning.get("redactedContent").set()
	}
	r.addText(b.get("text").text())
}

func (c converseProvider) readEvent(r *Reply, name []byte, event value) {
	index := event.get("contentBlockIndex").count()
	switch string(name) {
	case "messageStart":
		r.begin(value{})
	case "contentBlockStart":
		if call := event.get("start", "toolUse"); call.set() {
			r.addCall(index, call.get("toolUseId"), call.get("name"))
		}
	case "contentBlockDelta":
		delta := event.get("delta")
		c.readContent(r, delta, delta.get("reasoningContent"))
		r.addArguments(index, delta.get("toolUse", "input").text())
	case "contentBlockStop":
		r.endPart()
	case "messageStop":
		r.readEnding(event.get("stopReason"))
	case "metadata":
		c.readUsage(r, event.get("usage"))
	}
}

func (converseProvider) readUsage(r *Reply, u value) {
	if u.set() {
		cached, written := u.get("cacheReadInputTokens").count(), u.get("cacheWriteInputTokens").count()
		r.usage = usage{input: u.get("inputTokens").count() + cached + written, cached: cached, written: written, output: u.get("outputTokens").count()}
	}
}
