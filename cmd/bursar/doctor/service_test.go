package doctor

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/internal/seller"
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

func TestEachWarningOfAProviderHasItsOwnFix(t *testing.T) {
	for warning, wantsModels := range map[string]bool{"It gets other prompts." + seller.AskForModels: true, "It needs a price.": false} {
		admin := adminWith(t, map[string]string{"/v1/providers": `{"items":[{"id":"ollama","own_prices":true,"warnings":["` + warning + `"]}]}`})
		r := &Report{}
		checkProviders(t.Context(), r, admin, nil)
		got := fmt.Sprint(r.Findings)
		if strings.Contains(got, "--models") != wantsModels || strings.Contains(got, "prices set") == wantsModels {
			t.Error(got)
		}
	}
}
