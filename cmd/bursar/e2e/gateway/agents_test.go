package gateway

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// What one gateway has seen, the cluster knows: who made a file, which key was exposed, which provider fails.
func TestGatewaysShareFilesExposedKeysAndProviderHealth(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	g := startTwoGateways(t)
	store := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(r.Body); strings.Contains(string(body), g.keys["globex"]) {
			t.Error("the provider got a key")
		}
		fmt.Fprint(w, `{"id":"file-1","usage":{"input_tokens":1,"output_tokens":1}}`)
	}))
	t.Cleanup(store.Close)
	g.Put(0, "/v1/providers/store", map[string]any{"kind": "openai", "base_url": store.URL, "models": []string{"stored"}, "priority": -1})
	g.Put(0, "/v1/providers/down", map[string]any{"kind": "openai", "base_url": "http://127.0.0.1:" + fmt.Sprint(e2e.FreePorts(t, 1)), "models": []string{"down"}, "priority": -1})
	g.Put(0, "/v1/providers/company", map[string]any{"kind": "demo", "models": []string{"demo"}, "credential": "none"})
	admin := func(path string, into any) error {
		return g.Insist(http.MethodGet, "http://"+g.Nodes[0].Admin+path, nil, into)
	}

	g.post("acme", g.inside+"/v1/responses", `{"model":"down","input":"x"}`, http.StatusBadGateway)
	g.post("acme", g.inside+"/v1/files", "--B", http.StatusOK)
	call := `{"model":"stored","input":[{"role":"user","content":[{"file_id":"file-1"},{"text":"` + g.keys["globex"] + `"}]}]}`
	for _, gateway := range []string{g.addr, g.inside} {
		g.post("acme", gateway+"/v1/responses", call, http.StatusOK)
	}
	g.post("globex", g.addr+"/v1/responses", call, http.StatusNotFound)

	e2e.Eventually(t, e2e.ReadyWithin, func() error {
		var acme, globex client.List[client.ProviderHealth]
		var alerts client.List[client.Alert]
		for path, into := range map[string]any{"acme/provider-health": &acme, "globex/provider-health": &globex, "globex/alerts?event=key.exposed": &alerts} {
			if err := admin("/v1/accounts/"+path, into); err != nil {
				return err
			}
		}
		if h := acme.Items; len(h) != 2 || h[0].Status == "ok" || !strings.Contains(h[0].LastError, "refused the connection") ||
			h[1].Status != "ok" || h[1].Requests != 2 || h[1].LatencyP50MS == 0 || len(globex.Items) > 0 {
			return fmt.Errorf("acme sees %+v, and globex %+v", acme.Items, globex.Items)
		}
		if len(alerts.Items) != 1 || alerts.Items[0].Target != g.key.ID {
			return fmt.Errorf("the key's account has the alerts %+v, want one", alerts.Items)
		}
		return nil
	})
}
