package gateway

import (
	"maps"
	"net/http"
	"strings"

	"github.com/bursar-dev/bursar/client"
)

// codingTool returns the value of client.SubjectTool for a request, or "" if no known coding tool has sent the request.
// Budgets name these values, so they never change.
func codingTool(h http.Header) string {
	switch {
	case isCodex(h):
		return "codex"
	case isOpencode(h):
		return "opencode"
	case isClaudeCode(h), strings.HasPrefix(h.Get("User-Agent"), "claude-cli/"):
		return "claude-code"
	case strings.HasPrefix(h.Get("User-Agent"), "GeminiCLI"): // packages/core/src/core/contentGenerator.ts of google-gemini/gemini-cli
		return "gemini-cli"
	}
	return ""
}

// withTool returns subjects in which client.SubjectTool is the request's coding tool, or is missing. It leaves its
// argument unchanged, because the calls of one token share their subjects.
func (g *Gateway) withTool(r *http.Request, account string, subjects client.Subjects) (client.Subjects, error) {
	tool := codingTool(r.Header)
	if tool != "" {
		settings, err := g.settings.of(r.Context(), g.opts.Client, account)
		if err != nil {
			return nil, err
		}
		if !settings.RecordsTools {
			tool = ""
		}
	}
	if subjects[client.SubjectTool] == tool {
		return subjects, nil
	}
	changed := make(client.Subjects, len(subjects)+1)
	maps.Copy(changed, subjects)
	changed[client.SubjectTool] = tool
	if tool == "" {
		delete(changed, client.SubjectTool)
	}
	return changed, nil
}

// placesTaken returns the number of subjects that count towards client.MaxSubjects.
func placesTaken(subjects client.Subjects) int {
	if subjects[client.SubjectTool] != "" {
		return len(subjects) - 1
	}
	return len(subjects)
}
