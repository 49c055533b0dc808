package provider

import "slices"

// A cloud refuses a whole request for one beta that it does not know, and clients such as Claude Code send
// Anthropic's newest with every request. The lists are from AWS's documentation of Claude's parameters, and
// from the table anthropic_beta_headers_config.json in LiteLLM 1.114.2. The fields that go with a beta are in
// enforcer/gateway/internal/translate/betas.go.

// commonBetas are accepted by both Bedrock and Vertex.
var commonBetas = []string{
	"compact-2026-01-12", "compact-2026-09-04", "computer-use-2025-01-24", "computer-use-2025-11-24", "context-1m-2025-08-07",
	"context-management-2025-06-27", "dangerous-tool-use-2026-09-03", "effort-2025-11-24", "fine-grained-tool-streaming-2025-05-14",
	"inline-tools-2026-09-15", "interleaved-thinking-2025-05-14", "mid-conversation-output-config-2026-07-01",
	"mid-conversation-tool-changes-2026-07-01", "output-128k-2025-02-19", "server-side-fallback-2026-06-01",
	"thinking-binding-controls-2026-08-01", "thinking-display-updates-2026-08-18", "token-efficient-tools-2025-02-19",
	"tool-examples-2025-10-29", betaToolSearch,
}

// ownBetas are accepted by one cloud besides commonBetas.
var ownBetas = map[string][]string{
	CloudBedrock: {"computer-use-2024-10-22", "dev-full-thinking-2025-05-14"},
	CloudVertex: {
		"afk-mode-2026-01-31", "claude-code-20250219", "extended-cache-ttl-2025-04-11", "fallback-credit-2026-06-01", "fallback-credit-2026-07-01",
		"mid-conversation-system-clear-at-2026-08-21", "model-context-window-exceeded-2025-08-26", "pdfs-2024-09-25", "per-turn-control-2026-07-01",
		"prompt-caching-2024-07-31", "redact-thinking-2026-02-12", "structured-outputs-2025-11-13", "structured-outputs-2025-12-15",
		"task-budgets-2026-03-13", "thinking-token-count-2026-05-13", "token-counting-2024-11-01", "web-search-2025-03-05",
	},
}

// mantleBetas are all that Bedrock's second endpoint accepts.
var mantleBetas = []string{
	"claude-code-20250219", "compact-2026-01-12", "computer-use-2025-01-24", "computer-use-2025-11-24", "context-1m-2025-08-07",
	"context-management-2025-06-27", "dangerous-tool-use-2026-09-03", "effort-2025-11-24", "fine-grained-tool-streaming-2025-05-14",
	"interleaved-thinking-2025-05-14", "output-128k-2025-02-19", "per-turn-control-2026-07-01", "server-side-fallback-2026-06-01",
	"structured-outputs-2025-11-13", "thinking-binding-controls-2026-08-01", "thinking-display-updates-2026-08-18",
	"token-efficient-tools-2025-02-19", "tool-examples-2025-10-29", "web-search-2025-03-05", betaToolSearch,
}

const (
	betaAdvancedTools = "advanced-tool-use-2025-11-20"
	betaToolSearch    = "tool-search-tool-2025-10-19" // Bedrock's and Vertex's name for betaAdvancedTools
	betaAdvisor       = "advisor-tool-2026-03-01"     // Foundry accepts Anthropic's betas, except for this one
)

// BetasFor returns those of a client's betas that a cloud accepts, under the cloud's names.
func BetasFor(cloud string, betas []string) (accepted []string) {
	common := commonBetas
	own, listed := ownBetas[cloud]
	if cloud == "bedrock_mantle" {
		common = mantleBetas
		listed = true
	}
	for _, beta := range betas {
		if listed && beta == betaAdvancedTools {
			beta = betaToolSearch
		}
		isAccepted := beta != betaAdvisor
		if listed {
			isAccepted = slices.Contains(common, beta) || slices.Contains(own, beta)
		}
		if isAccepted {
			accepted = addOnce(accepted, beta, len(betas))
		}
	}
	return accepted
}
