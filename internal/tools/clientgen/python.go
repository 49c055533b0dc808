package main

import (
	"fmt"
	"strings"
)

// pythonTypes has no having. A TypedDict that requires a key cannot be assigned to one in which it is NotRequired, so programs would
// stop type-checking; and mypy lets them read such a key.
func pythonTypes() *language {
	return &language{
		scalars: map[string]string{"string": "str", "integer": "int", "number": "float", "boolean": "bool", "null": "None"},
		unknown: "Any", literal: "Literal[%s]", list: "list[%s]", dict: "dict[str, %s]",
	}
}

// joinLiterals writes a union of literals as one.
func joinLiterals(t string) string { return strings.ReplaceAll(t, "\"] | Literal[", "\", ") }

// python writes each type after those that it refers to. TypedDicts are in the functional form,
// because some properties are keywords, such as "from".
func python(schemas map[string]*schema) string {
	var out strings.Builder
	fmt.Fprintf(&out, "# %s\n\"\"\"The control plane's JSON.\"\"\"\n\nfrom typing import Any, Literal, NotRequired, TypedDict\n", header)
	l := pythonTypes()
	written := map[string]bool{} // false: begun
	l.ref = func(name string) string {
		done, begun := written[name]
		if begun && !done {
			return "'" + name + "'" // a type that contains itself
		}
		if !begun {
			written[name] = false
			if t := l.spell(name, schemas[name]); t != name {
				fmt.Fprintf(&out, "\n%s = %s\n", name, joinLiterals(t))
			}
			written[name] = true
		}
		return name
	}
	l.object = func(name string, s *schema) string {
		var fields strings.Builder
		for _, property := range sorted(s.Properties) {
			t := joinLiterals(l.spell(name+"_"+property, s.Properties[property]))
			if !s.requires(property) {
				t = "NotRequired[" + t + "]"
			}
			fmt.Fprintf(&fields, "    %q: %s,\n", property, t)
		}
		fmt.Fprintf(&out, "\n%s = TypedDict(%q, {\n%s})\n", name, name, &fields)
		return name
	}
	for _, name := range sorted(schemas) {
		l.ref(name)
	}
	return out.String()
}
