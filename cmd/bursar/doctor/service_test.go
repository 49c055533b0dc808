package doctor

import (
	"fmt"
	"strings"
	"testing"
)

func TestASelfHostedProviderWithoutAPriceIsNamed(t *testing.T) {
	admin := adminWith(t, map[string]string{
		"/v1/providers": `{"items":[{"id":"ollama","models":["llama"],"own_prices":true,"warnings":["It needs a price."]},{"id":"vllm"}]}`,
	})
	r := &Report{}
	checkProviders(t.Context(), r, admin, nil)
	got := fmt.Sprint(r.Findings)
	if r.Warnings != 1 || !strings.Contains(got, "bursar prices set") || strings.Contains(got, "--models") {
		t.Error(got)
	}
}
