package doctor

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/internal/seller"
)

func TestASelfHostedProviderWithoutAPriceIsNamed(t *testing.T) {
	admin := adminWith(t, map[string]string{
		"/v1/providers": `{"items":[{"id":"ollama","warnings":["` + seller.NeedsPrice + `."]},{"id":"vllm"}]}`,
	})
	r := &Report{}
	checkProviders(t.Context(), r, admin, nil)
	got := fmt.Sprint(r.Findings)
	if r.Warnings != 1 || !strings.Contains(got, "Set that price") || strings.Contains(got, "--models") {
		t.Error(got)
	}
}
