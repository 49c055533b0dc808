package gateway

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

func TestFileOfProvidersIsFollowed(t *testing.T) {
	t.Setenv("TEST_KEY", "sk-1")
	path := filepath.Join(t.TempDir(), "providers.yaml")
	write := func(text string) {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const one = "providers:\n  - {id: a, kind: openai, base_url: 'https://api.openai.com/v1', credential: $TEST_KEY, models: [gpt-*]}\n"
	write(one + "sinks:\n  - {id: s, type: http, url: 'https://x.example', privacy: false}\n  - {id: t, type: http, url: 'https://x.example'}\n")
	f, err := OpenFile(path, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if p := f.Providers("acme"); len(p) != 1 || p[0].Credential != "sk-1" {
		t.Fatalf("%+v", p)
	}
	if s := f.Sinks("acme"); len(s) != 2 || s[0].URL == "" || !s[0].Content || s[1].Content {
		t.Errorf("%+v", s)
	}
	write("providers: [{id: a}]")
	time.Sleep(fileLook + 200*time.Millisecond)
	if p := f.Providers("acme"); len(p) != 1 || p[0].Kind != KindOpenAI {
		t.Errorf("a wrong file is in force: %+v", p)
	}
	write(one + "  - {id: b, kind: demo}\n")
	for end := time.Now().Add(5 * time.Second); len(f.Providers("acme")) != 2; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("a change is not seen")
		}
	}
}

func TestProvidersThatCannotWorkAreRefusedByField(t *testing.T) {
	t.Parallel()
	_, err := parseFile([]byte(`providers:
  - {id: a, kind: anthropic, base_url: "https://api.anthropic.com/v1", credential: $NOT_SET, on_hangup: wait}
  - {id: a, kind: other, models: ["["]}
  - {id: b, kind: openai, base_url: "ftp://x"}`))
	for _, want := range []string{"must not end with /v1", "$NOT_SET is not set", "must be cancel, finish or drain", "is listed twice", `no kind of provider "other"`, "not a valid model or pattern", "provider b: base_url"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q is missing in: %v", want, err)
		}
	}
	if _, err := parseFile([]byte("providers: [{id: a, kind: demo}]\nsinks: [{id: s, type: udp, url: x, sample: 2}]")); err == nil || !strings.Contains(err.Error(), "must be http or otlp") || !strings.Contains(err.Error(), "from 0 to 1") {
		t.Error(err)
	}
	if _, err := parseFile([]byte("providers: [{id: a, kind: demo, modles: []}]")); err == nil || !strings.Contains(err.Error(), "modles") {
		t.Error(err)
	}
}

func TestRoutesFollowPriorityPatternsAndAliases(t *testing.T) {
	t.Parallel()
	all := []Provider{
		{ID: "last", Kind: KindOpenAI, Priority: 9},
		{ID: "gpt", Kind: KindOpenAI, Models: []string{"gpt-*"}, Aliases: map[string]string{"fast": "gpt-4o-mini"}},
		{ID: "hub", Kind: KindOpenAI, Models: []string{"meta/*"}},
		{ID: "claude", Kind: KindAnthropic},
	}
	for _, c := range []struct {
		d           provider.Dialect
		model, want string
	}{
		{provider.OpenAI, "gpt-4o", "gpt:gpt-4o last:gpt-4o"},
		{provider.OpenAI, "fast", "gpt:gpt-4o-mini"},
		{provider.OpenAI, "meta/llama/4", "hub:meta/llama/4 last:meta/llama/4"},
		{provider.Anthropic, "gpt-4o", "claude:gpt-4o"},
	} {
		var got []string
		for _, r := range routes(all, &provider.Endpoint{Dialect: c.d}, c.model) {
			got = append(got, r.ID+":"+r.model)
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: %v, want %s", c.model, got, c.want)
		}
	}
}

func TestFileOfProvidersIsReadWholeOrNotAtAll(t *testing.T) {
	t.Setenv("TEST_KEY", "sk-1")
	const one = "providers:\r\n- id: a\r\n  kind: demo\r\n  priority: 010\r\n  credential: ${TEST_KEY}\r\n"
	for text, want := range map[string]string{one: "", "": "The file is empty.", one + "---\n" + one: "document", one + strings.Repeat("\n", maxFile): "1 MiB"} {
		f := &File{path: filepath.Join(t.TempDir(), "providers.yaml")}
		if err := os.WriteFile(f.path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := f.load(); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%.80q: %v, want %q", text, err, want)
		} else if err == nil && (f.Providers("")[0].Credential != "sk-1" || f.Providers("")[0].Priority != 10) {
			t.Errorf("%+v", f.Providers(""))
		}
	}
}

func TestASelfHostedProviderOfAFileHasItsOwnPrices(t *testing.T) {
	for settings, want := range map[string]bool{
		"preset: ollama":                                  true,
		"preset: vllm":                                    true,
		"preset: ollama, own_prices: false":               false,
		"preset: groq, credential: c":                     false,
		"kind: openai, base_url: 'http://models.test/v1'": false,
		"kind: openai, base_url: 'http://models.test/v1', own_prices: true": true,
	} {
		c, err := parseFile([]byte("providers: [{id: p, " + settings + "}]"))
		if err != nil {
			t.Fatalf("%s: %v", settings, err)
		}
		if got := (route{Provider: &c.Providers[0]}).billing().OwnPrices; got != want {
			t.Errorf("%s: own prices are %v, want %v", settings, got, want)
		}
	}
}
