package schema

import "testing"

func TestModelsAreListedUnderTheirUsualNames(t *testing.T) {
	m := NewModels([]string{"GPT-4o", "claude-opus-*"})
	for name, want := range map[string]bool{
		"gpt-4o": true, "GPT-4O": true, "openai/gpt-4o": true, "gpt-4o-2024-08-06": true, "azure/eu/gpt-4o-2024-08-06": true,
		"claude-opus-5": true, "gpt-4o-mini": false, "claude-sonnet-5": false, "": false,
	} {
		if m.Has(name) != want {
			t.Errorf("%q: %v", name, !want)
		}
	}
}
