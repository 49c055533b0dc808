package gateway

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
)

func TestAFieldGoesToACloudOnlyWithItsBeta(t *testing.T) {
	t.Parallel()
	const request = `{"model":"m","max_tokens":9,"diagnostics":{},"messages":[` +
		`{"role":"user","content":[{"type":"text","text":"Hi","cache_control":{"type":"ephemeral","scope":"global"}}]},` +
		`{"role":"system","output_config":{"effort":"low"}}]}`
	for kind, want := range map[string]string{
		KindAnthropic: "",
		KindVertex:    "cache_control.scope, diagnostics",
		KindBedrock:   "cache_control.scope, diagnostics, messages.output_config",
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r, asked := withSpare(t, on, func(w http.ResponseWriter, _ *http.Request, body string) {
				for word, field := range map[string]string{"scope": "scope", "diagnostics": "diagnostics", "system": "output_config"} {
					if strings.Contains(body, word) == strings.Contains(want, field) {
						t.Errorf("%s, %s: %s", kind, field, body)
					}
				}
				fmt.Fprint(w, `{"usage":{"input_tokens":1,"output_tokens":1}}`)
			}, func(p *Provider) {
				servingAs(kind, "")(p)
				p.Translate = false
			})
			_, header, _ := r.post(messagesPath, request, headerBetas, "per-turn-control-2026-07-01,prompt-caching-scope-2026-01-05")
			if got := header.Get(client.HeaderDropped); got != want || asked.Load() != 1 {
				t.Errorf("%s has got %d calls without %q, want %q", kind, asked.Load(), got, want)
			}
		})
	}
}
