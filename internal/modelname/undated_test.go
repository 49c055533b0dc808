package modelname

import "testing"

func TestOnlyADateIsCutOff(t *testing.T) {
	for name, want := range map[string]string{
		"gpt-4o-2024-08-06":         "gpt-4o",
		"claude-haiku-4-5-20251001": "claude-haiku-4-5",
		"claude-haiku-4-5@20251001": "claude-haiku-4-5",
		"gpt-4o-mini":               "gpt-4o-mini",
		"gpt-4-0613":                "gpt-4",
		"mistral-large-2411":        "mistral-large",
		"embed-4096":                "embed-4096",
		"model-20251301":            "model-20251301",
		"model-12345678":            "model-12345678",
		"-2024-08-06":               "-2024-08-06",
		"":                          "",
	} {
		if got := Undated(name); got != want {
			t.Errorf("Undated(%q) = %q, want %q", name, got, want)
		}
	}
}
