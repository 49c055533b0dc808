package gateway

import (
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client/provider"
)

func TestAModelInAnotherAPIIsNotCalledMissing(t *testing.T) {
	all := []Provider{{Kind: KindOpenAI, Models: []string{"house-*"}}}
	for model, want := range map[string]bool{"house-7b": true, "claude-opus-5": false} {
		text := noRoute(all, provider.Find("/v1/messages"), model).Error()
		if strings.Contains(text, "at /v1/messages. A provider with another API") != want {
			t.Errorf("%s: %s", model, text)
		}
	}
}
