package preset

// FormerModels returns the patterns that release 0.6.0 stored in place of a preset; none means all models. They tell such
// providers from others. The caller must not change them.
func FormerModels(id string) []string { return formerModels[id] }

var formerModels = map[string][]string{
	"openai":     {"gpt-*", "o*", "text-embedding-*"},
	"anthropic":  {"claude-*"},
	"gemini":     {"gemini-*", "gemma-*"},
	"bedrock":    {"*.anthropic.*", "anthropic.*", "*amazon.*", "arn:*"},
	"vertex":     {"gemini-*", "claude-*"},
	"openrouter": {"*/*"},
	"mistral":    {"*stral-*"},
	"deepseek":   {"deepseek-*"},
	"xai":        {"grok-*"},
	"together":   {"*/*"},
	"fireworks":  {"accounts/*"},
}
