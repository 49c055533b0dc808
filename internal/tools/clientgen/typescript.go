package main

import (
	"fmt"
	"strings"
)

func typescript(schemas map[string]*schema) string {
	var out strings.Builder
	fmt.Fprintf(&out, "// %s\n\n/** A bigint only beyond Number.MAX_SAFE_INTEGER. */\nexport type Integer = number | bigint;\n", header)
	l := typescriptTypes("")
	for _, name := range sorted(schemas) {
		fmt.Fprintf(&out, "\nexport type %s = %s;\n", name, l.spell(name, schemas[name]))
	}
	return out.String()
}

// typescriptTypes spells types, with prefix before each name of control.ts.
func typescriptTypes(prefix string) *language {
	l := &language{
		scalars: map[string]string{"string": "string", "integer": prefix + "Integer", "number": "number", "boolean": "boolean", "null": "null"},
		unknown: "unknown", literal: "%s", list: "Array<%s>", dict: "Record<string, %s>",
		ref: func(name string) string { return prefix + name },
		having: func(named string, required []string) string {
			return fmt.Sprintf(`%s & Required<Pick<%[1]s, "%s">>`, named, strings.Join(required, `" | "`))
		},
	}
	l.object = func(_ string, s *schema) string {
		var fields strings.Builder
		for _, property := range sorted(s.Properties) {
			optional := "?"
			if s.requires(property) {
				optional = ""
			}
			fmt.Fprintf(&fields, "  %q%s: %s;\n", property, optional, l.spell("", s.Properties[property]))
		}
		return "{\n" + fields.String() + "}"
	}
	return l
}
