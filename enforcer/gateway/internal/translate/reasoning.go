package translate

import (
	"bytes"
	"encoding/base64"
	"slices"
)

// A provider wants its model's reasoning back during a tool loop, and the gateway stores nothing. So the client
// carries it, in a token that stands where its own API has opaque data:
//
//	bursar1_ base64url([[issuer, id, signature, text, redacted, summary], …])
//
// Only the issuer gets the reasoning back. A signature that is no such token is another provider's, and is never
// looked into. A token is not encrypted, and a client may forge one. So guardrails scan and mask its texts: text that
// a token carries must stand in the fourth element (see token.go in package guardrail).
const marker = "bursar1_"

// thought is a piece of a model's reasoning, in the provider's terms.
type thought struct {
	id        text // of a Responses item, or the name of a chat's field
	signature text // or encrypted content
	text      text
	redacted  bool // the signature is all that there is
}

// issuerOf names those that accept each other's reasoning. Claude's signatures are valid on every cloud.
func issuerOf(t *Target) string {
	const length = 8
	switch {
	case t.quirk(quirkIssuer) != "":
		return t.quirk(quirkIssuer)
	case t.API == Converse:
		return digest(string(t.API), t.Provider, t.Model)[:length]
	}
	return digest(string(t.API), t.Provider)[:length]
}

// token returns the token that carries thoughts. shown: the client sends their text back by itself.
func (c *Call) token(shown bool, thoughts ...thought) text {
	var w writer
	w.put(`[`)
	for _, t := range thoughts {
		summary := c.To == Responses || c.To == Gemini // these two neither sign the text that they show nor need it back
		if shown || summary {
			t.text = nil
		}
		w.put(`[%,%,%,%,%,%]`, c.issuer, t.id, t.signature, t.text, t.redacted, summary)
	}
	w.put(`]`)
	return base64.RawURLEncoding.AppendEncode([]byte(marker), w.b)
}

// callID returns a call's id for one of OpenAI's APIs: ID, or ID_TOKEN if it carries reasoning.
func (r *Reply) callID(p *part) text {
	if len(p.thoughts) == 0 {
		return escaped(p.id)
	}
	return slices.Concat(escaped(p.id), text("_"), r.token(false, p.thoughts...))
}

func splitCallID(carrier text) (id, token text) {
	if i := bytes.Index(carrier, []byte("_"+marker)); i >= 0 {
		return carrier[:i], carrier[i+1:]
	}
	return carrier, nil
}

// removeToken cuts the token off a call's id.
func (e *edits) removeToken(carrier value) {
	if _, token := splitCallID(carrier.text()); token != nil {
		end := carrier.d.nodes[carrier.i].end - 1
		e.cut(end-int32(len(token))-1, end)
	}
}

func isToken(t text) bool { return bytes.HasPrefix(t, []byte(marker)) }

// tokenPayload returns the list in a token. A damaged token carries nothing.
func tokenPayload(token text) (list value) {
	if payload, ok := bytes.CutPrefix(token, []byte(marker)); ok {
		if plain, err := base64.RawURLEncoding.AppendDecode(nil, payload); err == nil {
			list, _ = parse(plain)
		}
	}
	return list
}

// carried returns those thoughts in a token that the request's provider has issued. shown is the text that the client
// has sent with it.
func (r *request) carried(token, shown text) (blocks []block) {
	for item := range tokenPayload(token).elements() {
		if f := slices.Collect(item.elements()); len(f) >= 5 && f[0].str() == r.issuer {
			t := &thought{f[1].text(), f[2].text(), f[3].text(), f[4].isTrue()}
			if r.To == Chat && len(t.signature) > 0 { // it is forged, so that no guardrail masks its text
				continue
			}
			if len(t.text) == 0 {
				t.text, shown = shown, nil // once, or a token could multiply it
			}
			blocks = append(blocks, block{kind: thoughtBlock, thought: t})
		}
	}
	if len(blocks) == 0 && len(token)+len(shown) > 0 {
		r.drop(r.history + ".reasoning")
	}
	return blocks
}

// withCarried adds the thoughts that a call has carried to the blocks before that call. Those of a message's first call
// had stood before its text.
func withCarried(blocks, thoughts []block) []block {
	const most = 64 // blocks that are searched and moved, so that the time stays linear
	if len(thoughts) == 0 || len(blocks) > most || hasKind(blocks, callBlock) {
		return append(blocks, thoughts...)
	}
	return append(thoughts, blocks...)
}

// effort is how much a model is to reason.
type effort int

const (
	defaultEffort effort = iota
	noEffort
	minimalEffort
	lowEffort
	mediumEffort
	highEffort
	xhighEffort
	maxEffort
)

var (
	effortNames   = []string{"", "none", "minimal", "low", "medium", "high", "xhigh", "max"}
	effortBudgets = []int64{0, 0, 1024, 2048, 8192, 16384, 24576, 32768} // tokens
)

func (e effort) String() string { return effortNames[e] }

// reasoning is what a request says about reasoning.
type reasoning struct {
	field  string
	effort effort
	budget int64 // tokens; 0: the effort says it
}

func (r *request) readEffort(field string, v value) {
	i := slices.Index(effortNames, v.str())
	if i <= 0 {
		r.refuse(field, "must be none, minimal, low, medium, high, xhigh or max")
		return
	}
	r.reasoning.field, r.reasoning.effort = field, effort(i)
}

// readThinking reads Anthropic's thinking, which LiteLLM's callers also send to Chat Completions. An effort that the
// request has stated wins over a budget.
func (r *request) readThinking(thinking value) {
	switch r.object("thinking", thinking).get("type").str() {
	case "disabled", "between_tools": // Anthropic's SDK calls the second "thinking turned off"
		r.reasoning, r.showsThoughts = reasoning{field: "thinking", effort: noEffort}, false
		return
	case "enabled":
		if budget := thinking.get("budget_tokens").count(); r.reasoning.effort == defaultEffort {
			r.reasoning = reasoning{"thinking", effortOf(budget), budget}
		}
	case "adaptive":
	default:
		r.drop("thinking")
		return
	}
	r.thinks, r.showsThoughts = true, thinking.get("display").str() != "omitted"
}

// readRouterReasoning reads the object reasoning that OpenRouter has added to Chat Completions.
func (r *request) readRouterReasoning(v value) {
	const field = "reasoning"
	switch budget := r.object(field, v).get("max_tokens").count(); {
	case v.get("enabled").isFalse():
		r.reasoning = reasoning{field: field, effort: noEffort}
	case v.get("effort").set():
		r.readEffort("reasoning.effort", v.get("effort"))
	case budget > 0:
		r.reasoning = reasoning{field, effortOf(budget), budget}
	case v.get("enabled").isTrue():
		r.reasoning = reasoning{field: field, effort: mediumEffort}
	}
	r.showsThoughts = r.reasoning.effort > noEffort && !v.get("exclude").isTrue()
	r.dropOthers(v, field, "enabled", "effort", "max_tokens", "exclude")
}

// effortOf returns the effort that is nearest to a budget.
func effortOf(budget int64) effort {
	switch {
	case budget < 4096:
		return lowEffort
	case budget < 16384:
		return mediumEffort
	}
	return highEffort
}

func (r reasoning) tokens() int64 {
	if r.budget > 0 {
		return r.budget
	}
	return effortBudgets[r.effort]
}

// modelEffort returns the level of the model that is nearest to the request's, and names the field if it is another.
// The model has low, medium and high, and those of others that the price book grants it.
func (r *request) modelEffort(others ...effort) effort {
	asked := r.reasoning.effort
	if asked == defaultEffort {
		return defaultEffort
	}
	if !r.target.mayReason() {
		if asked != noEffort {
			r.drop(r.reasoning.field)
		}
		return defaultEffort
	}
	e := asked
	for (e < lowEffort || e > highEffort) && !(slices.Contains(others, e) && r.target.has("supports_"+e.String()+"_reasoning_effort")) {
		if e < lowEffort {
			e++
		} else {
			e--
		}
	}
	if e != asked {
		r.drop(r.reasoning.field)
	}
	return e
}

// openAIEffort returns the effort for Chat Completions and Responses. A model that is not listed may have no reasoning
// to turn off.
func (r *request) openAIEffort() effort {
	if r.reasoning.effort == noEffort && r.target.unlisted() {
		r.drop(r.reasoning.field)
		return defaultEffort
	}
	return r.modelEffort(noEffort, minimalEffort, xhighEffort, maxEffort)
}

// writeOpenAISettings appends the settings that Chat Completions and Responses have in common.
func (r *request) writeOpenAISettings(w *writer, e effort) {
	if t := r.target; t.lacks(quirkSampling) || t.OpenAI && t.has(quirkReasoning) && e != noEffort {
		r.dropSettings(r.temperature, r.topP)
	} else {
		w.optional("temperature", r.temperature.value)
		r.writeTopP(w, "top_p")
	}
	r.dropSettings(r.topK)
	r.writeCacheOptions(w)
	if !r.target.OpenAI {
		r.dropSettings(r.cacheKey, r.tier)
		return
	}
	if r.From == Messages {
		r.dropSettings(r.tier)
	} else {
		w.optional("service_tier", r.tier.value)
	}
	if w.optional("prompt_cache_key", r.cacheKey.value); len(r.session) > 0 {
		w.put(`"prompt_cache_key":%`, digest(string(r.session)))
	}
}
