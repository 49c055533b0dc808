package gateway

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
)

// twoGateways are a node's gateway and one beside it. Only the cluster knows their provider.
type twoGateways struct {
	*gatewayRig
	inside string
	keys   map[string]string // by account
}

func startTwoGateways(t *testing.T) *twoGateways {
	company := httptest.NewServer(demo.New(demo.Options{Orders: true, Key: "sk-company"}))
	t.Cleanup(company.Close)
	master := filepath.Join(t.TempDir(), "master-key")
	if err := os.WriteFile(master, bytes.Repeat([]byte("k"), 32), e2e.ModePrivate); err != nil {
		t.Fatal(err)
	}
	flags := func(addr string) []string {
		return []string{"--master-key-file", master, "--outbound-allow", "127.0.0.0/8", "--gateway-addr", addr}
	}
	g := &twoGateways{gatewayRig: &gatewayRig{addr: e2e.Loopback(e2e.FreePorts(t, 1))}, inside: e2e.Loopback(e2e.FreePorts(t, 1)), keys: map[string]string{}}
	g.Cluster = e2e.StartCluster(t, 1, func(n *e2e.Node) {
		n.NeedsPrices = true
		n.ExtraArgs = flags(g.inside)
	})
	g.Put(0, "/v1/providers/company", map[string]any{"kind": "openai", "base_url": company.URL + "/v1", "credential": "sk-company"})
	for _, account := range []string{"acme", "globex"} {
		g.Put(0, "/v1/accounts/"+account, client.Account{Name: account})
		if err := g.Insist(http.MethodPost, "http://"+g.Nodes[0].Admin+"/v1/accounts/"+account+"/keys", client.Key{Name: "k", Entity: account}, &g.key); err != nil {
			t.Fatal(err)
		}
		g.keys[account] = g.key.Secret
	}
	g.args = append([]string{"gateway", "--endpoint", g.Nodes[0].HTTP, "--data-dir", filepath.Join(g.Dir, "gateway")}, flags(g.addr)...)
	g.startGateway()
	return g
}

// post calls a gateway until it answers with a status. A body that is no JSON object is a form.
func (g *twoGateways) post(account, url, body string, status int) (event string, answer []byte) {
	g.T.Helper()
	e2e.Eventually(g.T, e2e.ReadyWithin, func() error {
		q, _ := http.NewRequest(http.MethodPost, "http://"+url, strings.NewReader(body))
		q.Header.Set("Authorization", "Bearer "+g.keys[account])
		if body[0] != '{' {
			q.Header.Set("Content-Type", "multipart/form-data; boundary=B")
		}
		a, err := g.HTTP.Do(q)
		if err != nil {
			return err
		}
		defer a.Body.Close()
		event = a.Header.Get(client.HeaderEvent)
		if answer, err = io.ReadAll(a.Body); a.StatusCode != status {
			return fmt.Errorf("%s of %s: %d %s, want %d", url, account, a.StatusCode, answer, status)
		}
		return err
	})
	return event, answer
}

func TestAResponseGoesOnThroughAnyGatewayForItsAccountAlone(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	g := startTwoGateways(t)
	var made struct{ ID string }
	next := func() string { return `{"model":"m","input":"x","previous_response_id":"` + made.ID + `"}` }
	for _, gateway := range []string{g.inside, g.addr, g.inside} {
		_, answer := g.post("acme", gateway+"/v1/responses", next(), http.StatusOK)
		if err := json.Unmarshal(answer, &made); err != nil || made.ID == "" {
			t.Fatalf("%s: %v", answer, err)
		}
	}

	var token struct{ Token string }
	if err := g.Insist(http.MethodPost, "http://"+g.Nodes[0].Admin+"/v1/tokens", map[string]any{"name": "t", "role": "service", "account": "globex"}, &token); err != nil {
		t.Fatal(err)
	}
	other, err := client.New(client.Options{Endpoints: []string{"http://" + g.Nodes[0].HTTP}, Token: token.Token})
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	claim := func(account string) error {
		return nodeapi.Of(other).PutResponses(t.Context(), []nodeapi.StoredResponse{{ID: made.ID, Account: account, Provider: "company", Scope: "all", Model: "m"}})
	}
	e2e.Eventually(t, e2e.ReadyWithin, func() error { return claim("globex") })
	g.post("globex", g.addr+"/v1/responses", next(), http.StatusNotFound)
	_, read := nodeapi.Of(other).Objects(t.Context(), nodeapi.ObjectQuery{Account: "acme", IDs: []string{made.ID}})
	_, setup := nodeapi.Of(other).Setup(t.Context(), "globex")
	if write := claim("acme"); read == nil || write == nil || setup == nil {
		t.Errorf("a token of one account reads another's responses: %v; writes them: %v; reads providers: %v", read, write, setup)
	}
}

func TestAGatewayBesideTheNodesTellsTheClustersSinks(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	g := startTwoGateways(t)
	var heard atomic.Value
	sink := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { heard.Store(r.Header.Get("X-Secret")) }))
	defer sink.Close()
	g.Put(0, "/v1/accounts/acme/sinks/s", map[string]any{"type": "http", "url": sink.URL, "entity": "acme", "headers": map[string]string{"X-Secret": "open"}})
	e2e.Eventually(t, e2e.ReadyWithin, func() error {
		if g.post("acme", g.addr+"/v1/embeddings", `{"model":"m","input":"x"}`, http.StatusOK); heard.Load() != "open" {
			return fmt.Errorf("the sink has heard %v", heard.Load())
		}
		return nil
	})
}

func TestAGatewayBesideTheNodesReportsAProviderThatFails(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	g := startTwoGateways(t)
	e2e.Eventually(t, e2e.ReadyWithin, func() error {
		g.post("acme", g.addr+"/v1/embeddings", `{"model":"m","input":"[[demo status=500]]"}`, http.StatusInternalServerError)
		var alerts client.List[json.RawMessage]
		if err := g.Get(0, "/v1/accounts/acme/alerts?event=provider.failing", &alerts); err != nil || len(alerts.Items) != 1 {
			return fmt.Errorf("%s, %v", alerts.Items, err)
		}
		return nil
	})
}

func TestPicturesAndSoundCostWhatThePriceBookSays(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	g := startTwoGateways(t)
	g.Put(0, "/v1/prices", json.RawMessage(`{
		"painter": {"input_cost_per_token": 5e-06, "output_cost_per_image_token": 4e-05},
		"reader": {"input_cost_per_character": 1.5e-05},
		"speaker": {"input_cost_per_token": 0, "output_cost_per_audio_token": 1e-05},
		"listener": {"input_cost_per_second": 0.01}}`))
	g.Put(0, "/v1/accounts/acme/assignments", json.RawMessage(`{"assignments":[{"entity":"acme","capability":"usd","limit":500000000,"cadence":"never"}]}`))
	form := func(model, name string, size int) string {
		const part = "--B\r\nContent-Disposition: form-data; name=%q%s\r\n\r\n%s\r\n"
		return fmt.Sprintf(part+part+part+"--B--\r\n", "model", "", model, "prompt", "", "[[demo in=10 out=100]]", name, `; filename="f"`, strings.Repeat("x", size))
	}
	for _, c := range []struct {
		path, body string
		usd        int64
	}{
		{"/v1/images/edits", form("painter", "image", 9), 10*5_000 + 100*40_000},
		{"/v1/images/generations", `{"model":"painter","quality":"low","stream":true,"prompt":"[[demo in=10 out=100]]"}`, 10*5_000 + 100*40_000},
		{"/v1/audio/speech", `{"model":"reader","input":"Grüße"}`, 5 * 15_000},
		{"/v1/audio/speech", `{"model":"speaker","input":"Fifteen letters"}`, 21 * 10_000},
		{"/v1/audio/transcriptions", form("listener", "file", 32_000), 20_000_000}, // it tells tokens, which have no price
	} {
		event, _ := g.post("acme", g.addr+c.path, c.body, http.StatusOK)
		e2e.Eventually(t, e2e.ReadyWithin, func() error {
			if l := g.lines()[event]; l.Usage["usd"] != c.usd {
				return fmt.Errorf("%s: %v, want usd %d", c.body, l.Usage, c.usd)
			}
			return nil
		})
	}
	g.post("acme", g.addr+"/v1/audio/transcriptions", form("listener", "file", 60*16_000), http.StatusTooManyRequests) // a minute costs more than the budget
	g.post("acme", g.addr+"/v1/audio/transcriptions", form("reader", "other", 1), http.StatusBadRequest)
	g.post("acme", g.addr+"/v1/audio/transcriptions", form("reader", "file", 16_000), http.StatusForbidden) // it has no price for that
}
