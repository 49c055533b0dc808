package translate

import (
	"bytes"
	"math"
	"regexp"
	"slices"
)

// What a provider cannot enforce, the model is asked to do. Call.Dropped names the field, because the guarantee is lost.

func (r *request) instruct(field string, parts ...text) {
	r.system = append(r.system, block{text: slices.Concat(parts...)})
	r.drop(field)
}

// prepareFormat leaves in r.format what the provider can enforce.
func (r *request) prepareFormat() {
	f, t := r.format, r.target
	r.grammar.maxProperties = t.most(quirkSchemaProperties, math.MaxInt)
	closesSchemas := r.To == Messages || r.To == Converse // and these have no JSON mode
	takesJSON := len(r.tools) == 0 || !t.lacks(quirkJSONWithTools)
	hasJSONMode := takesJSON && !closesSchemas
	switch {
	case f.field == "":
		return
	case !f.schema.set():
		if hasJSONMode {
			return
		}
		r.instruct(f.field, text(`Give your final answer as one JSON object, with no other text and no code fence.`))
	case takesJSON && !t.lacks(quirkSchemas) && (!closesSchemas || r.grammar.add(f.schema)):
		return
	default:
		r.instruct(f.field, text(`Give your final answer as JSON that follows this JSON Schema, with no other text and no code fence. `),
			f.about, text(`\n`), escaped(compact(f.schema)))
	}
	if r.format, r.wantsBareJSON = (outputFormat{}), true; hasJSONMode {
		r.format.field = f.field
	}
}

// prepareChoice leaves a tool forced only if the model allows that.
func (r *request) prepareChoice() {
	t := r.target
	mustThink := t.has(quirkAlwaysThinks) && t.lacks(quirkForcedThinking)
	if !r.choice.forced() || !t.lacks(quirkForcedTool) && !mustThink {
		return
	}
	which := text("one of the tools")
	if r.choice.mode == chooseNamed {
		which = escaped("the tool " + r.choice.name)
	}
	r.instruct("tool_choice", text("You must respond by calling "), which, text(", and not with text."))
	r.choice = toolChoice{}
}

// codeFence matches a text that is one fenced block, as models write JSON even when they are asked not to.
var codeFence = regexp.MustCompile("(?s)^\\s*```(?i:json)?\\s*(.*?)\\s*```\\s*$")

// mayBeFenced reports whether a text must be complete before the client gets it.
func (r *Reply) mayBeFenced(p *part) bool {
	if !r.wantsBareJSON || p.kind != textBlock || p.released {
		return false
	}
	head := bytes.TrimSpace(p.content[:min(len(p.content), 64)].decoded())
	return len(head) == 0 || head[0] == '`'
}

// removeFence makes a fenced text its content, if that is JSON.
func (p *part) removeFence() {
	if found := codeFence.FindSubmatch(p.content.decoded()); found != nil {
		if _, err := parse(found[1]); err == nil {
			p.content = escaped(found[1])
		}
	}
}
