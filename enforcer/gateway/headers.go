package gateway

// forwarded has the client's headers that a provider gets, in canonical form. All others stay here. They may contain a
// secret, or choose another account at the provider than the one that pays.
var forwarded = []string{
	"Accept", "Anthropic-Beta", "Anthropic-Version", "Openai-Beta", headerSafetyIdentifier, "Traceparent", "Tracestate", "User-Agent", "X-Client-Request-Id",

	// The version of Gemini's Interactions API.
	"Api-Revision",

	// What keeps a session at one of the provider's servers. Codex sends back the turn state that it was given.
	"Session-Id", "Thread-Id", "X-Claude-Code-Session-Id", "X-Codex-Turn-State", "X-Session-Affinity",

	// What tells OpenAI how to read a request of Codex.
	"Originator", "X-Codex-Beta-Features", "X-Codex-Parent-Thread-Id", "X-Codex-Window-Id", "X-Openai-Internal-Codex-Responses-Lite", "X-Openai-Subagent",
}
