package mcp

import (
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/modelcall/jsonscan"
)

// Price returns what a call of a tool costs, or nil if it has no price. Case does not matter, since it may not to
// the server. The tool's own name counts first, then the longest pattern, and of several as long the dearest.
func Price(prices map[string]int64, tool string) (price *int64) {
	if exact, ok := prices[tool]; ok && !strings.Contains(tool, "*") {
		return &exact
	}
	best := 0
	for pattern, usd := range prices {
		rank := len(pattern)
		if !strings.Contains(pattern, "*") {
			rank += maxNameBytes
		}
		if (rank > best || rank == best && usd > *price) && matches(fold(pattern), fold(tool)) {
			best, price = rank, &usd
		}
	}
	return price
}

// fold puts ASCII letters in lower case, as nodes do.
func fold(s string) string {
	return strings.Map(func(r rune) rune {
		if r >= 'A' && r <= 'Z' {
			return r + 'a' - 'A'
		}
		return r
	}, s)
}

// matches reports whether a name fits a pattern whose stars stand for any text.
func matches(pattern, name string) bool {
	head, pattern, starred := strings.Cut(pattern, "*")
	name, ok := strings.CutPrefix(name, head)
	if !starred {
		return ok && name == ""
	}
	for ok {
		var part string
		if part, pattern, starred = strings.Cut(pattern, "*"); !starred {
			return strings.HasSuffix(name, part)
		}
		_, name, ok = strings.Cut(name, part)
	}
	return false
}

// Allowed reports whether a tool, given as SERVER/TOOL, passes the lists of every policy. Nodes judge calls by the
// same rule.
func Allowed(lists []client.ToolLists, tool string) bool {
	folded := fold(tool)
	return !slices.ContainsFunc(lists, func(l client.ToolLists) bool {
		return slices.ContainsFunc(l.Block, func(pattern string) bool { return matches(fold(pattern), folded) }) ||
			len(l.Allow) > 0 && !slices.ContainsFunc(l.Allow, func(pattern string) bool { return matches(pattern, tool) })
	})
}

// MayGetTools reports whether a list of tools may come in response. In the earlier revisions, any response may come
// on the stream of a GET.
func (r *Request) MayGetTools() bool { return r.Method == methodList || r.Method == "" }

// FilterTools takes the tools that policies refuse out of a message that ReplyIn has accepted. All else stays as it
// is, except that no cache may share the list: it depends on the caller.
func FilterTools(message []byte, server string, lists []client.ToolLists) []byte {
	var edits []edit
	for name, result := range items(message) {
		if name != "result" {
			continue
		}
		for name, value := range items(result) {
			switch {
			case name == "cacheScope":
				edits = append(edits, edit{value, []byte(`"private"`)})
			case name == "tools" && len(lists) > 0 && value[0] == '[':
				edits = append(edits, edit{value, allowedTools(value, server, lists)})
			}
		}
	}
	return splice(message, edits)
}

func allowedTools(tools []byte, server string, lists []client.ToolLists) []byte {
	kept := []byte("[")
	for _, tool := range items(tools) {
		named, allowed := false, true
		for name, value := range items(tool) {
			if name == "name" {
				named, allowed = true, allowed && Allowed(lists, server+"/"+jsonscan.Text(value))
			}
		}
		if named && allowed {
			if len(kept) > 1 {
				kept = append(kept, ',')
			}
			kept = append(kept, tool...)
		}
	}
	return append(kept, ']')
}
