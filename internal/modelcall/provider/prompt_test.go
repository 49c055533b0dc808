package provider

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestNextTurnHasThePromptAmongItsPrefixes(t *testing.T) {
	const marker = `,"cache_control":{"type":"ephemeral"}`
	first := read(t, messagesPath, `{"model":"m","system":[{"type":"text","text":"Be brief."`+marker+`}],"tools":[{"name":"ls"}],
		"messages":[{"role":"user","content":[{"type":"text","text":"List files."`+marker+`}]}]}`)
	whole := first.Prefixes()[1]
	same(t, "tokens", whole.Tokens, first.Input)
	const rest = `,{"role":"assistant","content":"a.go"},{"role":"user","content":[{"type":"text","text":"More."` + marker + `}]}]`
	for params, want := range map[string]bool{
		`"messages":[{"role":"user", "content":"List files."}` + rest + `,"tools":[{"name":"ls"}],"system":"Be brief."`:     true,
		`"messages":[{"role":"user","content":"List files!"}` + rest + `,"tools":[{"name":"ls"}],"system":"Be brief."`:      false,
		`"messages":[{"role":"assistant","content":"List files."}` + rest + `,"tools":[{"name":"ls"}],"system":"Be brief."`: false,
		`"messages":[{"role":"user","content":"List files."}` + rest + `,"tools":[{"name":"rm"}],"system":"Be brief."`:      false,
		`"messages":[{"role":"user","content":"List files."}` + rest + `,"tools":[{"name":"ls"}],"system":"Be long."`:       false,
	} {
		prefixes := read(t, messagesPath, `{"model":"m",`+params+`}`).Prefixes()
		same(t, "prefixes", len(prefixes), 4)
		same(t, "tools and system", prefixes[0].Hash == first.Prefixes()[0].Hash, strings.HasSuffix(params, `"ls"}],"system":"Be brief."`))
		same(t, params, slices.ContainsFunc(prefixes, func(p Prefix) bool { return p.Hash == whole.Hash }), want)
	}
}

func TestLongConversationKeepsItsLongestPrefixes(t *testing.T) {
	prefixes := func(turns int) []Prefix {
		return read(t, chatPath, `{"model":"m","messages":[{}`+strings.Repeat(`,{"role":"user","content":"Again."}`, turns)+`]}`).Prefixes()
	}
	before, after := prefixes(300), prefixes(302)
	same(t, "number", len(after), maxPrefixes)
	same(t, "overlap", after[:maxPrefixes-2], before[2:])
}

func TestCacheLifetime(t *testing.T) {
	for _, c := range []struct {
		path, params string
		want         time.Duration
	}{
		{messagesPath, `"messages":[{"content":"x","cache_control":null}]`, 0},
		{messagesPath, `"cache_control":{"type":"ephemeral"}`, 5 * time.Minute},
		{messagesPath, `"system":[{"cache_control":{"ttl":"1h"}}]`, time.Hour},
		{messagesPath, `"system":[{"cache_control":{"ttl":"1h"}}],"messages":[{"cache_control":{}}]`, 5 * time.Minute},
		{chatPath, `"messages":[]`, 5 * time.Minute},
		{responsesPath, `"prompt_cache_options":{}`, 30 * time.Minute},
		{responsesPath, `"prompt_cache_options":{"mode":"explicit"}`, 0},
		{responsesPath, `"prompt_cache_options":{"mode":"explicit","ttl":"12h"},"input":[{"prompt_cache_breakpoint":{}}]`, 12 * time.Hour},
		{"/v1/embeddings", `"input":"x"`, 0},
	} {
		same(t, c.params, read(t, c.path, `{"model":"m",`+c.params+`}`).CacheLifetime(), c.want)
	}
}

func TestBase64IsTextOnlyWhereTheProviderReadsItAsText(t *testing.T) {
	noise, prose := strings.Repeat("aB3+xQ9/", 10_000), strings.Repeat("Some plain words. ", 5_000)
	for _, c := range []struct {
		name, value string
		least, most int64
	}{
		{"result", noise, mediaTokens, mediaTokens + 5},
		{"data", noise, mediaTokens, mediaTokens + 5},
		{"image_url", "data:image/png;base64," + noise, mediaTokens, mediaTokens + 5},
		{"encrypted_content", noise, 20_000, 20_005},
		{"text", "data:image/png;base64," + noise, 50_000, 80_000},
		{"data", prose, 15_000, 25_000},
		{"cache_control", prose, 15_000, 25_000},
		{"result", prose, 15_000, 25_000},
	} {
		if got := read(t, responsesPath, `{"model":"m","input":[{"`+c.name+`":"`+c.value+`"}]}`).Input; got < c.least || got > c.most {
			t.Errorf("%s %.20s: %d tokens, want %d to %d", c.name, c.value, got, c.least, c.most)
		}
	}
}

// Whatever a client sends, what is read of it is bounded, and no prefix is longer than the prompt.
func FuzzPrompt(f *testing.F) {
	f.Add(`[{"role":"user","content":[{"type":"tool_addition","tool":{"definition":{"type":"advisor","model":"b"}},"cache_control":{"ttl":"1h"}}]},1,"x"]`, `[{"type":"image_generation","svg":{"model":"c"}}]`, `[{"model":"d"},"e"]`)
	f.Add(`"text"`, `null`, `"default"`)
	f.Fuzz(func(t *testing.T, messages, tools, fallbacks string) {
		r, err := Read(Find(messagesPath), []byte(`{"model":"m","messages":`+messages+`,"tools":`+tools+`,"fallbacks":`+fallbacks+`}`))
		if err != nil {
			return
		}
		if len(r.Others) > maxOthers || len(r.Tools) > maxTools || len(r.Prefixes()) > 1+maxPrefixes {
			t.Fatalf("%+v", r)
		}
		for _, p := range r.Prefixes() {
			if p.Tokens < 0 || p.Tokens > r.Input {
				t.Fatalf("a prefix of %d tokens in a prompt of %d", p.Tokens, r.Input)
			}
		}
	})
}
