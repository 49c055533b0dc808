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
	"uniqueItems", "minProperties", "maxProperties",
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
		if !schema.get("properties").isObject() {
			r.refuse(field, "has an object without properties, which this model could only leave empty; list its properties")
		}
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

// needsSchema refuses JSON mode, for a provider that can guarantee JSON only with a schema. It reports whether there is one.
func (r *request) needsSchema() bool {
	if r.format.field != "" && !r.format.schema.set() {
		r.refuse(r.format.field, "asks for json_object, which this model cannot guarantee; use json_schema")
	}
	r.dropFormatDescription()
	return r.format.schema.set()
}

func (r *request) dropFormatDescription() {
	if len(r.format.about) > 0 {
		r.drop(r.format.field + ".description")
	}
}
