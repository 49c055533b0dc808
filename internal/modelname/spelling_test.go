package modelname

import "testing"

func TestAPatternCoversOnlyTheSpellingsOfItsModel(t *testing.T) {
	for _, c := range []struct {
		pattern         string
		covered, others []string
	}{
		{"gpt-4o", []string{"GPT-4o", "gpt-4o-2024-08-06", "azure/eu/gpt-4o-2024-11-20", "openai/gpt-4o:nitro", "openai/gpt-4o:batch", "openai/gpt-4o@preset/mine", "openai/gpt-4o:online@preset/a/b"},
			[]string{"gpt-4o-mini", "gpt-4o-mini-2024-07-18", "chatgpt-4o-latest", "@preset/gpt-4o"}},
		{"gpt-4o-2024-08-06", []string{"azure/gpt-4o-2024-08-06"}, []string{"gpt-4o", "gpt-4o-2024-11-20"}},
		{"claude-sonnet-4-5", []string{"us.anthropic.claude-sonnet-4-5-20250929-v1:0", "anthropic.claude-sonnet-4-5-20250929-v1:0:200k", "claude-sonnet-4-5@20250929", "anthropic/claude-sonnet-4.5"},
			[]string{"claude-sonnet-4", "claude-sonnet-4-20250514", "claude-sonnet-4-6"}},
		{"claude-sonnet-4-5-20250929", []string{"claude-sonnet-4-5@20250929", "eu.anthropic.claude-sonnet-4-5-20250929-v1:0"}, []string{"claude-sonnet-4-5"}},
		{"claude-opus-4", []string{"claude-opus-4-0", "claude-opus-4-20250514"}, []string{"claude-opus-4-1", "anthropic.claude-opus-4-6-v1"}},
		{"claude-opus-4-0", []string{"claude-opus-4-20250514"}, []string{"claude-opus-4-1-20250805"}},
		{"claude-opus-4-6", []string{"global.anthropic.claude-opus-4-6-v1", "claude-opus-4-6@default"}, nil},
		{"claude-sonnet-4-5", []string{"anthropic/claude-4.5-sonnet-20250929"}, []string{"anthropic/claude-4-sonnet-20250522", "claude-4.5-haiku"}},
		{"claude-3-5-sonnet", []string{"anthropic/claude-3.5-sonnet"}, nil},
		{"gpt-3.5-turbo", []string{"azure/gpt-35-turbo"}, []string{"gpt-35-turbo-instruct"}},
		{"gpt-oss-120b", []string{"openai.gpt-oss-120b-1:0"}, []string{"openai.gpt-oss-20b-1:0"}},
		{"gemini-2.0-flash", []string{"gemini-2.0-flash-001"}, []string{"gemini-2.0-flash-lite-001"}},
		{"deepseek", nil, []string{"deepseek-v3"}},
		{"llama3", []string{"llama3:latest"}, []string{"llama3:70b"}},
		{"gpt-4-*", []string{"gpt-4-turbo"}, []string{"gpt-4.1"}},
	} {
		for i, name := range append(c.covered, c.others...) {
			if want := i < len(c.covered); Covers(c.pattern, name) != want {
				t.Errorf("%s covers %s: %v", c.pattern, name, !want)
			}
		}
	}
}

func FuzzFormsGetShorter(f *testing.F) {
	for _, name := range []string{"us.anthropic.claude-v2:1:200k", "a/b@preset/c", ":0k", "-latest", "@1"} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		forms := 0
		for f := FormsOf(name); f.Name != ""; f = f.Next() {
			if forms++; forms > (len(name)+1)*(len(name)+1) {
				t.Fatalf("the forms of %q do not end", name)
			}
		}
	})
}

func TestSellersAgreeOnThePlainestName(t *testing.T) {
	for name, want := range map[string]string{
		"us.anthropic.claude-haiku-4-5-20251001-v1:0": "claude-haiku-4-5",
		"claude-haiku-4-5@20251001":                   "claude-haiku-4-5",
		"anthropic/claude-haiku-4.5":                  "claude-haiku-4-5",
		"azure/eu/GPT-5.5-2026-04-23":                 "gpt-5.5",
		"gpt-5.5-mini":                                "gpt-5.5-mini",
	} {
		if got := Plainest(name); got != want {
			t.Errorf("%s is %s, want %s", name, got, want)
		}
	}
}
