package translate

import (
	"cmp"
	"net/url"
	"path"
	"slices"
	"strings"
)

// geminiProvider calls generateContent, at the Gemini API and on Vertex.
type geminiProvider struct{}

// unsigned is what Google documents for a function call that another model has made.
const unsigned = "skip_thought_signature_validator"

func (geminiProvider) fitsCallID(id string) bool { return isPlain(id, 64) }

func (g geminiProvider) writeRequest(w *writer, r *request) {
	wrapped := r.counts && !r.target.Vertex
	if w.put(`{`); wrapped {
		w.put(`"generateContentRequest":{"model":%`, "models/"+r.model)
	}
	if !r.counts {
		g.writeConfig(w, r)
	}
	g.writeTools(w, r)
	if len(r.system) > 0 {
		w.put(`"systemInstruction":{"parts":[{"text":%}]}`, joinTexts(r.system))
	}
	w.put(`"contents":[`)
	for i, t := range r.turns {
		if t.role == user {
			g.writeUser(w, r, t.blocks)
			continue
		}
		if i == 0 {
			w.put(`{"role":"user","parts":[{"text":%}]}`, emptyText)
		}
		g.writeModel(w, r, t.blocks)
	}
	if w.put(`]}`); wrapped {
		w.put(`}`)
	}
}

func (g geminiProvider) writeConfig(w *writer, r *request) {
	w.put(`"generationConfig":{`)
	if limit := r.outputLimit(); limit > 0 {
		w.put(`"maxOutputTokens":%`, limit)
	}
	if r.target.lacks(quirkSampling) {
		r.dropSettings(r.temperature, r.topP, r.topK)
	} else {
		w.optional("temperature", r.temperature.value)
		w.optional("topP", r.topP.value)
		w.optional("topK", r.topK.value)
	}
	w.optional("seed", r.seed.value)
	r.writeStop(w, "stopSequences")
	r.dropSettings(r.frequency, r.presence, r.verbosity, r.tier, r.cacheKey) // most of its models refuse penalties
	r.prepareCache()
	if r.format.field != "" {
		w.put(`"responseMimeType":"application/json"`)
		w.optional("responseJsonSchema", r.format.schema)
		r.dropFormatDescription()
	}
	g.writeThinking(w, r)
	w.put(`}`)
}

func (geminiProvider) writeThinking(w *writer, r *request) {
	const leastProBudget, mostBudget = 128, 24576
	t, asked := r.target, r.reasoning.effort
	if !t.mayReason() || asked == defaultEffort && !r.showsThoughts {
		r.modelEffort()
		return
	}
	w.put(`"thinkingConfig":{`)
	switch {
	case asked == defaultEffort:
	case t.quirk(quirkReasoningControl) != "budget":
		w.put(`"thinkingLevel":%`, strings.ToUpper(r.modelEffort(minimalEffort).String()))
	case asked == noEffort && t.has(quirkAlwaysThinks):
		w.put(`"thinkingBudget":%`, leastProBudget)
		r.drop(r.reasoning.field)
	case r.reasoning.tokens() > mostBudget:
		w.put(`"thinkingBudget":%`, mostBudget)
		r.drop(r.reasoning.field)
	default:
		w.put(`"thinkingBudget":%`, r.reasoning.tokens())
	}
	if r.showsThoughts && asked != noEffort && !t.lacks(quirkSummaries) {
		w.put(`"includeThoughts":true`)
	}
	w.put(`}`)
}

func (geminiProvider) writeTools(w *writer, r *request) {
	if len(r.tools) == 0 {
		return
	}
	r.dropToolRules()
	w.put(`"tools":[{"functionDeclarations":[`)
	for _, t := range r.tools {
		w.put(`{"name":%,"description":%,"parametersJsonSchema":`, t.name, t.about) // parameters takes only a subset of JSON Schema
		t.writeSchema(w)
		w.put(`}`)
	}
	w.put(`]}]`)
	switch mode := r.choice.mode; {
	case r.counts:
	case mode == chooseNone:
		w.put(`"toolConfig":{"functionCallingConfig":{"mode":"NONE"}}`)
	case mode == chooseAny:
		w.put(`"toolConfig":{"functionCallingConfig":{"mode":"ANY"}}`)
	case mode == chooseNamed:
		w.put(`"toolConfig":{"functionCallingConfig":{"mode":"ANY","allowedFunctionNames":[%]}}`, r.choice.name)
	}
}

// beginFunction appends the members that a call and its response have in common. Vertex pairs them by their order.
func (geminiProvider) beginFunction(w *writer, r *request, kind string, c *toolCall) {
	if w.put(`{%:{"name":%`, kind, c.name); !r.target.Vertex {
		w.put(`"id":%`, c.id)
	}
}

func (g geminiProvider) writeModel(w *writer, r *request, blocks []block) {
	signature := text(unsigned) // of the next call; only a turn's first must have one
	w.put(`{"role":"model","parts":[`)
	for _, b := range blocks {
		switch {
		case b.kind == textBlock:
			w.put(`{"text":%}`, b.text)
		case b.kind == callBlock:
			g.beginFunction(w, r, "functionCall", b.call)
			w.put(`"args":%}`, r.arguments(b.call))
			w.optionalText("thoughtSignature", signature)
			w.put(`}`)
			signature = nil
		case len(b.thought.signature) > 0:
			signature = b.thought.signature
		}
	}
	w.put(`]}`)
}

func (g geminiProvider) writeUser(w *writer, r *request, blocks []block) {
	results, rest := splitResults(blocks)
	remote := func(b block) bool { return b.media != nil && b.media.url != nil }
	inline := !r.target.lacks(quirkResultMedia) && !slices.ContainsFunc(results, func(b block) bool { return slices.ContainsFunc(b.result.blocks, remote) })
	if len(results) > 0 {
		w.put(`{"role":"user","parts":[`)
		for _, b := range results {
			key := "output"
			if b.result.failed {
				key = "error"
			}
			g.beginFunction(w, r, "functionResponse", b.call)
			if w.put(`"response":{%:%}`, key, joinTexts(b.result.blocks)); inline && hasKind(b.result.blocks, mediaBlock) {
				w.put(`"parts":`)
				g.writeParts(w, r, slices.DeleteFunc(slices.Clone(b.result.blocks), func(b block) bool { return b.kind != mediaBlock }))
			}
			w.put(`}}`)
		}
		w.put(`]}`)
	}
	if !inline {
		rest = slices.Concat(resultMedia(results), rest)
	}
	if len(rest) > 0 {
		w.put(`{"role":"user","parts":`)
		g.writeParts(w, r, rest)
		w.put(`}`)
	}
}

func (geminiProvider) writeParts(w *writer, r *request, blocks []block) {
	w.put(`[`)
	for _, b := range blocks {
		m := b.media
		if m == nil {
			w.put(`{"text":%}`, b.text)
		} else if r.dropDetail(m); m.url == nil {
			w.put(`{"inlineData":{"mimeType":%,"data":%}}`, m.mime, m.data)
		} else {
			w.put(`{"fileData":{"mimeType":%,"fileUri":%}}`, m.guessType(), m.url)
		}
	}
	w.put(`]`)
}

// guessType returns the type of a file that is known only by its URL.
func (m *media) guessType() string {
	if m.pdf {
		return mimePDF
	}
	var kind string
	if u, err := url.Parse(string(m.url.decoded())); err == nil && slices.Contains([]string{".png", ".webp", ".gif"}, strings.ToLower(path.Ext(u.Path))) {
		kind = "image/" + strings.ToLower(path.Ext(u.Path))[1:]
	}
	return cmp.Or(kind, "image/jpeg")
}

func (g geminiProvider) readResponse(r *Reply, body value) { g.readEvent(r, nil, body) }

func (g geminiProvider) readEvent(r *Reply, _ []byte, chunk value) {
	candidate := chunk.get("candidates").head()
	blocked := chunk.get("promptFeedback", "blockReason").set()
	if candidate.set() || blocked {
		r.begin(chunk.get("modelVersion"))
	}
	for part := range candidate.get("content", "parts").elements() {
		g.readPart(r, part)
	}
	if u := chunk.get("usageMetadata"); u.get("promptTokenCount").set() {
		thoughts := u.get("thoughtsTokenCount").count()
		r.usage = usage{
			input: u.get("promptTokenCount").count() + u.get("toolUsePromptTokenCount").count(), cached: u.get("cachedContentTokenCount").count(),
			output: u.get("candidatesTokenCount").count() + thoughts, reasoning: thoughts,
		}
	}
	if r.readEnding(candidate.get("finishReason")); blocked {
		r.stop = stopRefused
	}
}

// readPart keeps a signature for the next call. Only calls need theirs back, and one that comes after the text would make
// a response end with thinking.
func (geminiProvider) readPart(r *Reply, part value) {
	if signature := part.get("thoughtSignature").text(); len(signature) > 0 {
		r.signature = slices.Clone(signature)
	}
	switch call := part.get("functionCall"); {
	case call.set():
		if r.signature != nil {
			r.sign(r.signature)
		}
		r.signature = nil
		r.addWholeCall(call.get("id"), call.get("name"), call.get("args"))
	case part.get("thought").isTrue():
		r.addThought(part.get("text").text())
	case part.get("inlineData").set():
		r.malformed("it has an image or audio, which is not translated")
	default:
		r.addText(part.get("text").text())
	}
}
