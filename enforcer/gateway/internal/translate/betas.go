package translate

import (
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/sorting"
)

// betaFields are the fields of Messages that Bedrock and Vertex refuse without one of their betas, which are named without
// their dates. Only hints are listed: without a tool or a schema, the call would mean something else, so the cloud's refusal stands.
// The sources are Anthropic's SDK, https://github.com/maximhq/bifrost/pull/7243 and
// https://github.com/router-for-me/CLIProxyAPI/pull/5563.
var betaFields = []struct {
	parent, name string // an empty parent is the request
	betas        []string
}{
	{"", "diagnostics", []string{"cache-diagnosis"}},
	{"", "context_management", []string{"context-management", "compact"}},
	{"", "fallback_credit_token", []string{"fallback-credit", "server-side-fallback"}},
	{"output_config", "task_budget", []string{"task-budgets"}},
	{"messages", "output_config", []string{"per-turn-control", "mid-conversation-output-config"}},
	{"messages", "clear_at", []string{"mid-conversation-system-clear-at"}},
	{"cache_control", "scope", []string{"prompt-caching-scope"}},
}

// WithoutBetaFields returns a request of Messages without the hints that need other betas than these, and their names.
// It returns body itself if there are none. body must be valid JSON.
func WithoutBetaFields(body []byte, betas []string) (plain []byte, dropped []string) {
	d := documents.Get().(*document)
	defer d.release()
	root, _ := d.parse(body) // one that is too complex has no members
	f := betaFilter{betas: slices.Clip(betas)}
	for beta := range root.get("anthropic_beta").elements() {
		f.betas = append(f.betas, beta.str())
	}
	f.remove("", root)
	f.remove("output_config", root.get("output_config"))
	f.remove("cache_control", root.get("cache_control"))
	f.removeFromMarks(root.get("tools"))
	f.removeFromMarks(root.get("system"))
	f.removeElements(root.get("messages"), func(m value) bool {
		onlyConfigures := m.get("content").empty() && m.get("output_config").set()
		if onlyConfigures && f.drops("messages", []byte("output_config")) {
			return true
		}
		f.remove("messages", m)
		f.removeFromMarks(m.get("content"))
		return false
	})
	if len(f.edits) == 0 {
		return body, nil
	}
	sorting.Strings(f.dropped)
	return f.apply(body), f.dropped
}

type betaFilter struct {
	edits
	betas, dropped []string
}

func (f *betaFilter) remove(parent string, object value) {
	f.removeMembers(object, func(name, _ value) bool { return f.drops(parent, name.word()) })
}

func (f *betaFilter) removeFromMarks(blocks value) {
	for b := range blocks.elements() {
		f.remove("cache_control", b.get("cache_control"))
	}
}

// drops reports whether a field lacks its beta, and then notes its name.
func (f *betaFilter) drops(parent string, name []byte) bool {
	for _, field := range betaFields {
		if field.parent != parent || field.name != string(name) || slices.ContainsFunc(field.betas, f.has) {
			continue
		}
		if path := strings.TrimPrefix(parent+"."+field.name, "."); !slices.Contains(f.dropped, path) {
			f.dropped = append(f.dropped, path)
		}
		return true
	}
	return false
}

func (f *betaFilter) has(beta string) bool {
	return slices.ContainsFunc(f.betas, func(dated string) bool { return strings.HasPrefix(dated, beta+"-20") })
}
