package main

import (
	"fmt"
	"slices"
	"strings"
)

const pythonPreamble = `# mypy: disable-error-code="no-any-return"
"""The control plane's operations. A method is named after its operationId."""

from __future__ import annotations

from collections.abc import AsyncIterator, Iterator
from datetime import datetime
from typing import Any, Literal

from . import control as c
from ._control_plane import AsyncControlPlane, ControlPlane, Operation
`

var pythonKeywords = strings.Fields(`and as assert async await break class continue def del elif else except finally for
	from global if import in is lambda nonlocal not or pass raise return try while with yield`)

func pythonName(name string) string {
	if slices.Contains(pythonKeywords, name) {
		return name + "_"
	}
	return strings.ReplaceAll(name, "-", "_")
}

func pythonOperations(methods []method) string {
	l := pythonTypes()
	l.ref = func(name string) string { return "c." + name }
	l.object = func(string, *schema) string { return "dict[str, Any]" }
	spell := func(s *schema) string { return joinLiterals(l.spell("", s)) }
	var out strings.Builder
	fmt.Fprintf(&out, "# %s\n%s", header, pythonPreamble)
	for _, async := range []string{"", "Async"} {
		fmt.Fprintf(&out, "\n\nclass %sOperations(%sControlPlane):", async, async)
		for _, m := range methods {
			result := map[resultKind]string{
				jsonResult: spell(m.result), textResult: "str", noResult: "None",
				itemsResult: async + "Iterator[" + spell(m.result) + "]", downloadResult: async + "Iterator[bytes]",
			}[m.kind]
			def, call := "def", "return "
			if m.kind == noResult {
				call = ""
			}
			if async != "" && m.kind != itemsResult && m.kind != downloadResult {
				def, call = "async def", call+"await "
			}
			parameters, arguments := m.python(spell)
			summary := strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(m.summary)
			fmt.Fprintf(&out, "\n    %s %s(%s) -> %s:\n        \"\"\"%s\"\"\"\n        %sself._%s(Operation(%s))\n",
				def, pythonName(m.name), parameters, result, summary, call, m.kind, arguments)
		}
	}
	return out.String()
}

// python returns the method's parameters, and the arguments of its Operation.
func (m method) python(spell func(*schema) string) (parameters, arguments string) {
	params, args := []string{"self"}, []string{fmt.Sprintf("%q, %q", m.verb, m.path)}
	var ids, query, keywords []string
	for _, id := range m.ids {
		params, ids = append(params, pythonName(id)+": str"), append(ids, fmt.Sprintf("%q: %s", id, pythonName(id)))
	}
	for _, p := range m.query {
		t := strings.TrimSuffix(spell(p.Schema), " | None")
		if p.Schema.Format == "date-time" {
			t += " | datetime"
		}
		if p.Name == "limit" && m.asksForLargestPages() {
			t += " | None = " + largestPage
		} else if !p.Required {
			t += " | None = None"
		}
		keywords, query = append(keywords, pythonName(p.Name)+": "+t), append(query, fmt.Sprintf("%q: %s", p.Name, pythonName(p.Name)))
	}
	if len(ids) > 0 {
		args = append(args, "ids={"+strings.Join(ids, ", ")+"}")
	}
	if len(query) > 0 {
		args = append(args, "query={"+strings.Join(query, ", ")+"}")
	}
	if m.body != nil {
		body := "body: " + spell(m.body)
		if !m.needsBody {
			body += " | None = None"
		}
		params, args = append(params, body), append(args, "body=body")
	}
	if len(m.accepts) > 0 {
		keywords, args = append(keywords, fmt.Sprintf("accept: %s = %q", spell(enumOf(m.accepts)), m.accepts[0])), append(args, "accept=accept")
	}
	if m.mayOnlyCreate {
		keywords = append(keywords, "create_only: bool = False")
		args = append(args, "create_only=create_only")
	}
	if len(keywords) > 0 {
		params = append(append(params, "*"), keywords...)
	}
	if !m.repeatable {
		args = append(args, "repeatable=False")
	}
	return strings.Join(params, ", "), strings.Join(args, ", ")
}
