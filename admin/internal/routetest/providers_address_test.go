package routetest

import (
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/client"
)

func TestAnOmittedPresetStaysOnlyAtItsAddress(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	for address, want := range map[string]string{"https://a.invalid/v1": "groq", "https://a.invalid/v1/": "groq", "https://b.invalid/v1": ""} {
		p.Must("PUT", "/v1/providers/llm", `{"kind":"openai","preset":"groq","base_url":"https://a.invalid/v1"}`)
		var got client.Provider
		admintest.Decode(t, p.Must("PUT", "/v1/providers/llm", `{"kind":"openai","base_url":"`+address+`"}`), &got)
		if got.ID != "llm" || got.Preset != want || got.PricePrefix != want {
			t.Errorf("at %s: %+v", address, got)
		}
	}
}
