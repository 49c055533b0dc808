package gateway

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

func TestBothGatewaysApplyAPolicysGuardrail(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	g := startTwoGateways(t)
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var in struct{ Texts []string }
		switch err := json.NewDecoder(r.Body).Decode(&in); {
		case err != nil || r.Header.Get("X-Api-Key") != "scan-key" || r.Header.Get("X-Team") != "red":
			w.WriteHeader(http.StatusUnauthorized)
		case in.Texts[0] == "merger":
			fmt.Fprint(w, `{"action":"BLOCKED"}`)
		default:
			fmt.Fprint(w, `{"action":"GUARDRAIL_INTERVENED","texts":["[CARD]"]}`)
		}
	}))
	defer service.Close()
	g.Put(0, "/v1/accounts/acme/guardrails/pii", map[string]any{
		"type": "http", "url": service.URL, "credential": "scan-key", "headers": map[string]string{"X-Team": "red"}, "timeout_ms": 60_000,
	})
	const chat = "/v1/chat/completions"
	say := func(text string) string {
		return `{"model":"gpt-4o-mini","max_tokens":5,"messages":[{"role":"user","content":"` + text + `"}]}`
	}

	g.MustBursar(0, "policy", "set", "acme", "all", "--default", "--guardrail", "pii", "--observe")
	g.post("acme", g.inside+chat, say("merger"), http.StatusOK)
	e2e.Eventually(t, e2e.ReadyWithin, func() error {
		var refusals json.RawMessage
		if err := g.Insist(http.MethodGet, "http://"+g.Nodes[0].Admin+"/v1/accounts/acme/refusals", nil, &refusals); err != nil || !strings.Contains(string(refusals), `"observed":true`) {
			return fmt.Errorf("the finding is not listed: %s, %v", refusals, err)
		}
		return nil
	})

	g.MustBursar(0, "policy", "set", "acme", "all", "--default", "--guardrail", "pii", "--enforce", "--allow-model", "*")
	for _, gateway := range []string{g.inside, g.addr} {
		g.post("acme", gateway+chat, say("merger"), http.StatusBadRequest)
		g.post("globex", gateway+chat, say("merger"), http.StatusOK)
	}
	// The policy refuses a check without a model. An upload passes it because some listed model does.
	g.Put(0, "/v1/providers/lister", map[string]any{"kind": "openai", "base_url": service.URL + "/v1", "models": []string{"listed"}})
	if _, got := g.post("acme", g.inside+"/v1/files", "--B--", http.StatusBadRequest); !strings.Contains(string(got), "files are not scanned") {
		t.Errorf("an upload: %s", got)
	}

	// A masked call is reserved again, and must count only once.
	g.MustBursar(0, "policy", "set", "acme", "all", "--remove", "allow-model", "--rate", "requests=1/day")
	g.post("acme", g.inside+chat, say("4111"), http.StatusOK)
}
