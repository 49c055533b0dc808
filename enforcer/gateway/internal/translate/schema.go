package translate

import "slices"

// writeSchema appends the schema of a tool's parameters. Every provider wants it to describe an object.
func (t *tool) writeSchema(w *writer) {
	switch {
	case t.custom:
		w.put(`{"type":"object","properties":{%:{"type":"string"}},"required":[%],"additionalProperties":false}`, customParameter, customParameter)
	case t.schema.get("type").set() && t.schema.get("properties").set():
		w.put(`%`, t.schema)
	default:
		w.put(`{"type":"object"`)
		if !t.schema.get("properties").set() {
			w.put(`"properties":{}`)
		}
		for name, v := range t.schema.members() {
			if name.str() != "type" && (name.str() != "properties" || v.set()) {
				w.put(`%:%`, name, v)
			}
		}
		w.put(`}`)
	}
}

// The keywords whose values have schemas. A walk follows these alone, because a property may have any name.
var (
	schemaMaps  = []string{"properties", "$defs", "definitions"}
	schemaLists = []string{"items", "prefixItems", "anyOf", "allOf", "oneOf"} // or one schema
)

// claudeRefuses has the constraints that Claude's structured output refuses.
var claudeRefuses = []string{
	"minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf", "minLength", "maxLength", "minItems", "maxItems",
	"uniqueItems", "minProperties", "maxProperties", "discriminator",
}

// grammar counts what the schemas of one request have that Claude is to enforce. It refuses a request with more:
// https://github.com/vercel/ai/pull/17268, https://github.com/genkit-ai/genkit/issues/5230
type grammar struct {
	schemas, unions, optional int
	properties, maxProperties int
}

const (
	maxStrictSchemas      = 20
	maxUnionParameters    = 16
	maxOptionalParameters = 24
)

// add reports whether Claude can enforce a schema beside the earlier ones, and then counts it.
func (g *grammar) add(schema value) bool {
	with := *g
	with.schemas++
	if !with.count(schema) || with.schemas > maxStrictSchemas || with.unions > maxUnionParameters || with.optional > maxOptionalParameters {
		return false
	}
	if with.properties > g.maxProperties {
		return false
	}
	*g = with
	return true
}

// count reports whether a schema can be closed: an object that allows any properties could then only be empty.
func (g *grammar) count(schema value) (closable bool) {
	closable = !schema.get("anyOf").set() || !schema.get("oneOf").set()
	if schema.get("anyOf").set() || schema.get("oneOf").set() || schema.get("type").isArray() {
		g.unions++
	}
	if describesObject(schema) {
		further := schema.get("additionalProperties")
		closable = closable && (further.isFalse() || further.raw() == nil && schema.get("properties").isObject())
		for range schema.get("properties").members() {
			g.optional++
			g.properties++
		}
		for range schema.get("required").elements() {
			g.optional--
		}
	}
	for sub := range schema.elements() {
		closable = closable && g.count(sub)
	}
	for name, v := range schema.members() {
		if slices.Contains(schemaLists, name.str()) {
			closable = closable && g.count(v)
		} else if slices.Contains(schemaMaps, name.str()) {
			for _, sub := range v.members() {
				closable = closable && g.count(sub)
			}
		}
	}
	return closable
}

// writeClosedSchema appends a schema for Claude's structured output: its objects allow no further properties, and the
// constraints that Claude cannot enforce stand in the description. field names the schema if there are any.
func (r *request) writeClosedSchema(w *writer, schema value, field string) {
	if schema.isArray() {
		w.put(`[`)
		for sub := range schema.elements() {
			r.writeClosedSchema(w, sub, field)
		}
		w.put(`]`)
		return
	}
	if !schema.isObject() {
		w.put(`%`, schema)
		return
	}
	about := slices.Clone(schema.get("description").text())
	w.put(`{`)
	for name, v := range schema.members() {
		switch keyword := name.str(); {
		case keyword == "description":
		case slices.Contains(claudeRefuses, keyword) && (keyword != "minItems" || v.count() > 1):
			about = append(about, escaped(" ("+keyword+": "+string(v.raw())+")")...)
			r.drop(field + "." + keyword)
		case keyword == "oneOf": // as Anthropic's SDK rewrites it
			w.put(`"anyOf":`)
			r.writeClosedSchema(w, v, field)
		case slices.Contains(schemaLists, keyword):
			w.put(`%:`, name)
			r.writeClosedSchema(w, v, field)
		case slices.Contains(schemaMaps, keyword) && v.isObject():
			w.put(`%:{`, name)
			for property, sub := range v.members() {
				w.put(`%:`, property)
				r.writeClosedSchema(w, sub, field)
			}
			w.put(`}`)
		default:
			w.put(`%:%`, name, v)
		}
	}
	if describesObject(schema) && schema.get("additionalProperties").raw() == nil {
		w.put(`"additionalProperties":false`)
	}
	w.optionalText("description", about)
	w.put(`}`)
}

func describesObject(schema value) bool {
	return schema.get("type").str() == "object" || schema.get("properties").isObject()
}

// fitsStrictMode reports whether OpenAI's strict mode takes a schema: its objects are closed, and require all their properties.
func fitsStrictMode(schema value) bool {
	for sub := range schema.elements() {
		if !fitsStrictMode(sub) {
			return false
		}
	}
	if describesObject(schema) {
		required := map[string]bool{}
		for name := range schema.get("required").elements() {
			required[name.str()] = true
		}
		for name := range schema.get("properties").members() {
			if !required[name.str()] {
				return false
			}
		}
		if !schema.get("additionalProperties").isFalse() {
			return false
		}
	}
	for name, v := range schema.members() {
		if slices.Contains(schemaLists, name.str()) && !fitsStrictMode(v) {
			return false
		}
		if slices.Contains(schemaMaps, name.str()) {
			for _, sub := range v.members() {
				if !fitsStrictMode(sub) {
					return false
				}
			}
		}
	}
	return true
}

// strictAtOpenAI reports whether a schema goes to one of OpenAI's APIs in strict mode. Making it fit would turn
// optional properties into required ones.
func (r *request) strictAtOpenAI(asked bool, schema value, field string) bool {
	if asked && r.From == Messages && !fitsStrictMode(schema) {
		r.drop(field + ".strict")
		return false
	}
	return asked
}

// writeOpenAIFunction appends the members of a function for Chat Completions and Responses.
func (r *request) writeOpenAIFunction(w *writer, t *tool) {
	w.put(`"name":%`, t.name)
	w.optionalText("description", t.about)
	w.put(`"parameters":`)
	t.writeSchema(w)
	if strict := r.strictAtOpenAI(t.strict, t.schema, "tools"); strict || r.To == Responses { // which is strict by default
		w.put(`"strict":%`, strict)
	}
}

// writeOpenAISchema appends the members of an output schema for Chat Completions and Responses.
func (r *request) writeOpenAISchema(w *writer) {
	f := r.format
	w.put(`"name":%,"schema":%,"strict":%`, f.schemaName(), f.schema, r.strictAtOpenAI(f.strict, f.schema, f.field))
	w.optionalText("description", f.about)
}

func (f outputFormat) schemaName() text {
	if len(f.name) == 0 {
		return text("response")
	}
	return f.name
}

func (r *request) dropFormatDescription() {
	if len(r.format.about) > 0 {
		r.drop(r.format.field + ".description")
	}
}
