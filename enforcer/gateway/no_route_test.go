package gateway

import (
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

func TestAModelInAnotherAPIIsNotCalledMissing(t *testing.T) {
	t.Parallel()
	all := []Provider{{Kind: KindOpenAI, Models: []string{"house-*"}}}
	for model, want := range map[string]bool{"house-7b": true, "claude-opus-5": false} {
		text := noRoute(all, provider.Find("/v1/messages"), model).Error()
		if strings.Contains(text, "at /v1/messages. A provider offers it in another API") != want {
			t.Errorf("%s: %s", model, text)
		}
	}
}

func TestAWrongBaseURLIsNamedAsTheCause(t *testing.T) {
	t.Parallel()
	r := newRig(t, 0, demo.Options{}, nil)
	for path, want := range map[string]string{"/chat/completions": "Add /v1", "/v1/v1/messages": "Remove /v1", "/v1/v1/other": "whose cost it can calculate"} {
		if status, _, body := r.post(path, `{}`); status != 404 || !strings.Contains(body, want) {
			t.Errorf("%s: %d %s", path, status, body)
		}
	}
}

func TestTheGatewaysOwnRefusalEndsWithTheAccountsHelp(t *testing.T) {
	t.Parallel()
	r := newRig(t, 0, demo.Options{}, func(p *Provider) { p.Models = []string{"demo"} })
	r.node.set(func(n *node) { n.settings = &nodeapi.Settings{Help: "Ask us."} })
	status, _, body := r.post("/v1/chat/completions", `{"model":"other","messages":[]}`)
	if status != 404 || !strings.Contains(body, ` Ask us."`) {
		t.Errorf("%d %s", status, body)
	}
}
