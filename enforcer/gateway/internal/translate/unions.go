package translate

import (
	"slices"
	"strings"
)

// Claude refuses every request that offers a tool with anyOf, oneOf or allOf at the root of its schema. Such a tool gets
// one object with the properties of all branches, and the rule stands in that object's description.

var unionKeywords = []string{"anyOf", "oneOf", "allOf"}

// maxBranches bounds the schemas that are merged into one, because references may form a cycle.
const maxBranches = 64

// merger collects the properties of a schema's branches.
type merger struct {
	root     value
	names    []string           // in their order
	schemas  map[string][]value // the different ones of each property
	branches int
}

// mergeRootUnions gives a tool a schema without a union at its root.
func (r *request) mergeRootUnions(t *tool) {
	about := slices.Clone(t.schema.get("description").text())
	merged := false
	for _, keyword := range unionKeywords {
		if union := t.schema.get(keyword); union.set() {
			about, merged = append(about, escaped(" ("+keyword+": "+string(compact(union))+")")...), true
			r.drop("tools." + keyword)
		}
	}
	if !merged {
		return
	}
	m := merger{root: t.schema, schemas: map[string][]value{}}
	required := m.add(t.schema)
	var w writer
	w.put(`{"type":"object","description":%,"properties":{`, about)
	for _, name := range m.names {
		if all := m.schemas[name]; len(all) == 1 {
			w.put(`%:%`, name, all[0])
			continue
		}
		w.put(`%:{"anyOf":[`, name)
		for _, schema := range m.schemas[name] {
			w.put(`%`, schema)
		}
		w.put(`]}`)
	}
	w.put(`},"required":[`)
	for _, name := range m.names {
		if required[name] {
			w.put(`%`, name)
		}
	}
	w.put(`]`)
	for name, v := range t.schema.members() {
		if keyword := name.str(); !slices.Contains(unionKeywords, keyword) && !slices.Contains([]string{"type", "description", "properties", "required", "discriminator"}, keyword) {
			w.put(`%:%`, name, v)
		}
	}
	w.put(`}`)
	var err error
	if t.schema, err = parse(w.b); err != nil || m.branches > maxBranches {
		r.refuse("tools", "has a schema whose top-level union (such as anyOf) is too large or has more than %d alternatives. Move the union into a property of an object", maxBranches)
	}
	if t.strict {
		t.strict = false
		r.drop("tools.strict")
	}
}

// add collects the properties of a schema and its branches. It returns those that every valid object has.
func (m *merger) add(schema value) (required map[string]bool) {
	required = map[string]bool{}
	if m.branches++; m.branches > maxBranches {
		return required
	}
	for name, property := range schema.get("properties").members() {
		known := m.schemas[name.str()]
		if len(known) == 0 {
			m.names = append(m.names, name.str())
		}
		if len(known) < maxBranches && !slices.ContainsFunc(known, func(v value) bool { return string(v.raw()) == string(property.raw()) }) {
			m.schemas[name.str()] = append(known, property)
		}
	}
	for name := range schema.get("required").elements() {
		required[name.str()] = true
	}
	if path, local := strings.CutPrefix(schema.get("$ref").str(), "#/"); local {
		for name := range m.add(m.root.get(strings.Split(path, "/")...)) {
			required[name] = true
		}
	}
	for _, keyword := range unionKeywords {
		requiredBy, branches := map[string]int{}, 0
		for branch := range schema.get(keyword).elements() {
			if branches++; m.branches > maxBranches {
				break
			}
			for name := range m.add(branch) {
				requiredBy[name]++
			}
		}
		for name, n := range requiredBy {
			if keyword == "allOf" || n == branches {
				required[name] = true
			}
		}
	}
	return required
}
