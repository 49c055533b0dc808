package gateway

import (
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// A credential that was given to one node is used by the gateways of all, and stands in no file, no answer and no log. A node
// without the master key, or with another one, does not start.
func TestAProvidersCredentialIsUsedByEveryNodeAndShownByNone(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	const credential = "sk-marker-7f3a9c51"
	company := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer "+credential || r.Header.Get("X-Workspace") != credential {
			http.Error(w, `{"error":{"message":"no"}}`, http.StatusUnauthorized)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, `{"id":"c-1","model":"m-1","choices":[{"message":{"role":"assistant","content":"hello"}}],"usage":{"prompt_tokens":3,"completion_tokens":2}}`)
	}))
	defer company.Close()
	master := filepath.Join(t.TempDir(), "master-key")
	if err := os.WriteFile(master, bytes.Repeat([]byte("k"), 32), 0o600); err != nil {
		t.Fatal(err)
	}
	var gateways []string
	c := e2e.StartCluster(t, 3, func(n *e2e.Node) {
		gateways = append(gateways, e2e.Loopback(e2e.FreePorts(t, 1)))
		n.ExtraArgs = []string{"--master-key-file", master, "--gateway-addr", gateways[len(gateways)-1], "--outbound-allow", "127.0.0.0/8"}
	})
	c.MakeTeam("team", 100)
	var key client.Key
	if err := c.Insist(http.MethodPost, "http://"+c.Nodes[0].Admin+"/v1/accounts/"+e2e.Account+"/keys", client.Key{Name: "k", Entity: "team-user"}, &key); err != nil {
		t.Fatal(err)
	}
	put := func(node int, path string, p map[string]any) (answer client.Provider) {
		if err := c.Insist(http.MethodPut, "http://"+c.Nodes[node].Admin+path, p, &answer); err != nil {
			t.Fatal(err)
		}
		return answer
	}
	body := map[string]any{"kind": "openai", "base_url": company.URL + "/v1", "credential": credential, "models": []string{"m-*"}}
	body["headers"], body["price_prefix"], body["price_factor"] = map[string]string{"X-Workspace": credential}, "acme", "0.5"
	if p := put(0, "/v1/accounts/"+e2e.Account+"/providers/own", body); p.Credential != "" || !p.CredentialSet || p.ID != "own" ||
		p.Headers != nil || len(p.HeaderNames) != 1 || p.PricePrefix != "acme" || p.PriceFactor != "0.5" {
		t.Errorf("answered %+v", p)
	}
	delete(body, "credential")
	delete(body, "headers")
	put(1, "/v1/accounts/"+e2e.Account+"/providers/own", body) // the secrets stay
	for i, gateway := range gateways {
		e2e.Eventually(t, 20*time.Second, func() error {
			r, _ := http.NewRequest(http.MethodPost, "http://"+gateway+"/v1/chat/completions", strings.NewReader(`{"model":"m-1","messages":[{"role":"user","content":"hi"}]}`))
			r.Header.Set("Authorization", "Bearer "+key.Secret)
			resp, err := c.HTTP.Do(r)
			if err != nil {
				return err
			}
			defer resp.Body.Close()
			if text, _ := io.ReadAll(resp.Body); resp.StatusCode != http.StatusOK || !bytes.Contains(text, []byte("hello")) {
				return fmt.Errorf("gateway %d: %d %s", i, resp.StatusCode, text)
			}
			return nil
		})
	}
	for _, path := range []string{"/v1/accounts/" + e2e.Account + "/providers", "/v1/audit?limit=1000"} {
		if _, text, err := c.Ask(http.MethodGet, "http://"+c.Nodes[2].Admin+path, nil); err != nil || bytes.Contains(text, []byte(credential)) || !bytes.Contains(text, []byte("own")) {
			t.Errorf("%s: %s, %v", path, text, err)
		}
	}
	if status, text, _ := c.Ask(http.MethodPut, "http://"+c.Nodes[0].Admin+"/v1/providers/x", map[string]any{"kind": "openai", "base_url": "nowhere"}); status != 400 || !bytes.Contains(text, []byte(`"field":"base_url"`)) {
		t.Errorf("a provider without a URL: %d %s", status, text)
	}
	c.StopAll()
	err := filepath.WalkDir(c.Dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		data, err := os.ReadFile(path)
		if bytes.Contains(data, []byte(credential)) {
			t.Errorf("%s has the credential", path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	other := filepath.Join(t.TempDir(), "other")
	if err := os.WriteFile(other, bytes.Repeat([]byte("x"), 32), 0o600); err != nil {
		t.Fatal(err)
	}
	args := c.Nodes[0].ExtraArgs
	for name, wrong := range map[string][]string{"lost": args[2:], "wrong": append([]string{"--master-key-file", other}, args[2:]...)} {
		c.Nodes[0].ExtraArgs = wrong
		c.Start(0)
		if code := c.Nodes[0].Wait(e2e.ReadyWithin); code == e2e.ExitDone || !strings.Contains(c.Nodes[0].Tail(), "--master-key-file: ") {
			t.Errorf("with a master key that is %s: code %d\n%s", name, code, c.Nodes[0].Tail())
		}
	}
}
