package main

import (
	"fmt"
	"slices"
	"strings"
)

const typescriptPreamble = `
import { ControlPlane, type PutOptions } from "./control-plane.js";
import type * as c from "./control.js";

/** The control plane's operations. A method is named after its operationId. */
export class Operations extends ControlPlane {`

var typescriptKeywords = strings.Fields(`case catch class const default delete enum export extends function import in
	interface new package private public return static switch`)

func typescriptName(name string) string {
	if slices.Contains(typescriptKeywords, name) {
		return name + "_"
	}
	name = capitalized(name)
	return strings.ToLower(name[:1]) + name[1:]
}

func typescriptOperations(methods []method) string {
	l := typescriptTypes("c.")
	spell := func(s *schema) string { return l.spell("", s) }
	var out strings.Builder
	fmt.Fprintf(&out, "// %s\n%s", header, typescriptPreamble)
	for _, m := range methods {
		result := map[resultKind]string{
			jsonResult: "Promise<" + spell(m.result) + ">", textResult: "Promise<string>", noResult: "Promise<void>",
			itemsResult: "AsyncGenerator<" + spell(m.result) + ", void>", downloadResult: "AsyncGenerator<Uint8Array, void>",
		}[m.kind]
		parameters, fields := m.typescript(spell)
		fmt.Fprintf(&out, "\n  /** %s */\n  %s(%s): %s {\n    return this._%s({ %s });\n  }\n",
			strings.ReplaceAll(m.summary, "*/", `*\/`), typescriptName(m.name), parameters, result, m.kind, fields)
	}
	return out.String() + "}\n"
}

// typescript returns the method's parameters, and the fields of its Operation.
func (m method) typescript(spell func(*schema) string) (parameters, fields string) {
	var params, ids, query []string
	args := []string{fmt.Sprintf("method: %q, path: %q", m.verb, m.path)}
	for _, id := range m.ids {
		params, ids = append(params, typescriptName(id)+": string"), append(ids, fmt.Sprintf("%q: %s", id, typescriptName(id)))
	}
	if len(ids) > 0 {
		args = append(args, "ids: { "+strings.Join(ids, ", ")+" }")
	}
	if m.body != nil {
		params, args = append(params, "body"+optional(!m.needsBody)+": "+spell(m.body)), append(args, "body")
	}
	for _, p := range m.query {
		t := spell(p.Schema)
		if p.Schema.Format == "date-time" {
			t += " | Date"
		}
		query = append(query, fmt.Sprintf("%q%s: %s", p.Name, optional(!p.Required), t))
	}
	if len(query) > 0 {
		required := slices.ContainsFunc(m.query, func(p parameter) bool { return p.Required })
		params, args = append(params, "query"+optional(!required)+": { "+strings.Join(query, "; ")+" }"), append(args, "query")
		if m.asksForLargestPages() {
			args[len(args)-1] = "query: { limit: " + largestPage + ", ...query }"
		}
	}
	if len(m.accepts) > 0 {
		params, args = append(params, fmt.Sprintf("accept: %s = %q", spell(enumOf(m.accepts)), m.accepts[0])), append(args, "accept")
	}
	if m.mayOnlyCreate {
		params = append(params, "options?: PutOptions")
		args = append(args, "createOnly: options?.createOnly")
	}
	if !m.repeatable {
		args = append(args, "once: true")
	}
	return strings.Join(params, ", "), strings.Join(args, ", ")
}

func optional(is bool) string {
	if is {
		return "?"
	}
	return ""
}
