package meter

import (
	"strings"
	"testing"
)

func TestWhichModelsReasonOnlyIfAsked(t *testing.T) {
	reasons, always := map[string]bool{"supports_reasoning": true}, map[string]bool{"thinking_always_on": true}
	for _, c := range []struct {
		models   string // the names of one model are joined by +
		features map[string]bool
		want     bool
	}{
		{"gpt-4o gpt-4.1-mini chatgpt-4o-latest groq/llama-3.3-70b mistral-large-2512 deepseek-chat xai/grok-4.20-non-reasoning Qwen3-235B-Instruct", nil, true},
		{"gpt-5.1 gpt-5.4-nano gpt-5.2-2025-12-11 claude-sonnet-4-5 us.anthropic.claude-opus-4-7 claude-3-7-sonnet gemini-2.5-flash-lite prod+azure/gpt-5.1", reasons, true},
		{"gpt-5 gpt-5.5 gpt-5.1-codex gpt-5.2-pro gpt-6-luna o3 claude-opus-5 gemini-2.5-flash a-new-model claude-3-7-sonnet:thinking gpt-5.1+gpt-5", reasons, false},
		{"azure/us/o1 databricks-gpt-5-nano oci/xai.grok-4 DeepSeek-R1-0528 perplexity/anthropic/claude-opus-5 openrouter/auto azure/model-router gpt-4o+o3", nil, false},
		{"claude-sonnet-4-5", always, false},
	} {
		for model := range strings.FieldsSeq(c.models) {
			if got := ReasonsOnlyIfAsked(strings.Split(model, "+"), 4096, c.features); got != c.want {
				t.Errorf("%s with %v: %v", model, c.features, got)
			}
			if ReasonsOnlyIfAsked([]string{model}, 0, nil) {
				t.Errorf("%s is trusted although the price book does not list it", model)
			}
		}
	}
}
