package meter

import (
	"encoding/base64"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/internal/modelcall/attachment"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

func TestAnAddedLimitIsAtMostTheVendorsDefault(t *testing.T) {
	const chat = "/v1/chat/completions"
	for _, c := range []struct {
		path, entry, fields string
		most, want          int64
	}{
		{chat, "gemini/gemini-4-argon", "", 1 << 20, 32_768},
		{chat, "openrouter/google/gemini-4-argon", `,"stream":true`, 1 << 20, 65_536},
		{"/v1/interactions", "gemini/gemini-4-argon", `,"input":"x"`, 1 << 20, 65_536},
		{chat, "gemini/gemini-3.5-flash", "", 65_536, 65_536},
		{chat, "xai/grok-4.7", "", 500_000, 128_000},
		{chat, "xai/grok-2", "", 32_000, 32_000},
		{chat, "deepseek/deepseek-v4-pro", "", 393_216, 65_536},
		{chat, "deepseek/deepseek-v4-pro", `,"thinking":{"type":"disabled"}`, 393_216, 8_192},
		{chat, "deepseek/deepseek-v4-pro", `,"reasoning_effort":"max"`, 393_216, 131_072},
		{"/v1/responses", "deepseek/deepseek-v4-pro", `,"reasoning":{"effort":"max"}`, 393_216, 131_072},
		{chat, "openrouter/deepseek/deepseek-v4-pro", "", 393_216, 393_216},
		{chat, "vllm/house", "", 0, 16_384},
	} {
		_, model, _ := strings.Cut(c.entry, "/")
		r, err := provider.Read(provider.Match(c.path), []byte(`{"model":"`+model+`"`+c.fields+`}`))
		if err != nil {
			t.Fatal(err)
		}
		if got := DefaultLimit(r, []string{c.entry, model}, c.most); got != c.want {
			t.Errorf("%+v: it gets %d", c, got)
		}
	}
}

func TestOnlyAStrictCallReservesThePagesThatAPDFDoesNotState(t *testing.T) {
	file := "%PDF-1.4\n<</Type/Pages/Count 1/Kids[3 0 R]>>" + strings.Repeat("<</Type/Page>>", 30)
	part := `{"type":"input_file","file_data":"data:application/pdf;base64,` + base64.StdEncoding.EncodeToString([]byte(file)) + `"}`
	r, err := provider.Read(provider.Match("/v1/responses"), []byte(`{"model":"m","input":[{"role":"user","content":[`+part+`]}]}`))
	if err != nil {
		t.Fatal(err)
	}
	for mode, want := range map[Mode]int64{Probable: 1, Strict: 30} {
		c := Call{Request: r, Mode: mode}
		if got := c.input() / attachment.PageTokens; got != want {
			t.Errorf("mode %v reserves %d pages, want %d", mode, got, want)
		}
	}
}
