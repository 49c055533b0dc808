package gateway

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/internal/test/batchmock"
)

// What a result costs at the batch price, in nano-dollars.
const (
	smallResult = batchmock.Input*500 + batchmock.Output*1_000
	largeResult = batchmock.Input*5_000 + batchmock.Output*10_000
)

type batchGateways struct {
	*twoGateways
	mock  *batchmock.Provider
	url   string                 // of the provider
	taken atomic.Pointer[func()] // is called when the provider has taken a batch, and before it answers
}

func startBatchGateways(t *testing.T) *batchGateways {
	g := &batchGateways{twoGateways: startTwoGateways(t), mock: new(batchmock.Provider)}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/end" {
			g.mock.End()
			return
		}
		g.mock.ServeHTTP(w, r)
		if f := g.taken.Load(); f != nil && r.Method == http.MethodPost {
			(*f)()
		}
	}))
	t.Cleanup(server.Close)
	g.url = server.URL
	g.Put(0, "/v1/providers/company", map[string]any{"kind": "openai", "base_url": g.url + "/v1", "credential": "sk-company"})
	g.Put(0, "/v1/providers/claude", map[string]any{"kind": "anthropic", "base_url": g.url, "credential": "sk-company"})
	g.Put(0, "/v1/prices", json.RawMessage(`{
		"small": {"input_cost_per_token": 1e-6, "output_cost_per_token": 2e-6, "input_cost_per_token_batches": 5e-7, "output_cost_per_token_batches": 1e-6,
			"input_cost_per_token_above_200k_tokens_batches": 1e-4, "output_cost_per_token_above_200k_tokens_batches": 1e-4},
		"large": {"input_cost_per_token": 1e-5, "output_cost_per_token": 2e-5, "input_cost_per_token_batches": 5e-6, "output_cost_per_token_batches": 1e-5},
		"plain": {"input_cost_per_token": 1e-5, "output_cost_per_token": 2e-5}}`))
	return g
}

// messages returns a batch of Anthropic's with count requests for each model. Each has an output limit of 100.
func messages(count int, prompt string, models ...string) string {
	var all []string
	for _, model := range models {
		for range count {
			all = append(all, fmt.Sprintf(`{"custom_id":"r%d","params":{"model":%q,"max_tokens":100,"messages":[{"role":"user","content":%q}]}}`, len(all), model, prompt))
		}
	}
	return `{"requests":[` + strings.Join(all, ",") + `]}`
}

// submit sends a batch once. status is 0 if no response came.
func (g *batchGateways) submit(body string, headers ...string) (status int, answer string) {
	q, _ := http.NewRequest(http.MethodPost, "http://"+g.addr+"/v1/messages/batches", strings.NewReader(body))
	q.Header.Set("X-Api-Key", g.keys["acme"])
	for i := 0; i < len(headers); i += 2 {
		q.Header.Set(headers[i], headers[i+1])
	}
	a, err := e2e.Send(g.HTTP, q)
	if err != nil {
		return 0, err.Error()
	}
	defer a.Body.Close()
	text, _ := io.ReadAll(a.Body)
	return a.StatusCode, string(text)
}

// settled waits until the ledger has every result that the provider bills, at that cost, and nothing is reserved.
func (g *batchGateways) settled(usd int64) {
	g.T.Helper()
	e2e.Eventually(g.T, e2e.ReadyWithin, func() error {
		var requests, cost int64
		for _, lines := range g.Ledger(0) {
			for _, l := range lines {
				requests, cost = requests+l.Usage["requests"], cost+l.Usage["usd"]
			}
		}
		var d client.CheckResponse
		g.Decided(0, "/v1/check", client.CheckRequest{Account: "acme", Entities: []string{"acme"}, Usage: client.Usage{"usd": 0}, Explain: true}, &d)
		open, _ := filepath.Glob(filepath.Join(g.Dir, "gateway", "batches", "*"))
		if requests != int64(g.mock.Billed()) || cost != usd || len(open) > 0 || len(d.Chain) == 0 || *d.Chain[0].Remaining != *d.Chain[0].Limit-usd {
			return fmt.Errorf("%d requests for %d, want %d for %d; files %q; budgets %+v", requests, cost, g.mock.Billed(), usd, open, d.Chain)
		}
		return nil
	})
}

func TestBatchesFitTheBudgetsOfTheirModelsAndSubjects(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	g := startBatchGateways(t)
	g.MustBursar(0, "assignment", "set", "acme", "acme", "usd", "1", "--every", "never")
	g.MustBursar(0, "capability", "set", "credits", "--unit", "credit", "--decimals", "0", "--per-usd", "1")
	g.MustBursar(0, "default", "set", "acme", "customers", "--subject", "end_user", "--budget", "usd=0.005/never@large")
	g.MustBursar(0, "default", "set", "acme", "tasks", "--subject", "task", "--budget", "credits=5/never")
	g.post("acme", g.addr+"/v1/messages/batches", messages(1, marker, "plain"), http.StatusForbidden) // it has no batch price
	for _, c := range []struct {
		why, body, subjects string
		fits                bool
	}{
		{"five requests may cost more than the model's budget", messages(5, marker, "small", "large"), "end_user=u-1", false},
		{"four fit, and the other model does not count", messages(4, marker, "small", "large"), "end_user=u-1", true},
		{"another end user has a budget of their own", messages(1, marker, "large"), "end_user=u-2", true},
		{"each result is rounded up to a credit", messages(6, marker, "small"), "task=t", false},
		{"five credits are enough for five", messages(5, marker, "small"), "task=t", true},
		{"many short prompts are no long context", messages(30, strings.Repeat("word ", 10_000), "small"), "", true},
	} {
		if status, body := g.submit(c.body, "Bursar-Subjects", c.subjects); (status == 200) != c.fits || status != 200 && !strings.Contains(body, "udget") {
			t.Errorf("%s: %d %s", c.why, status, body)
		}
	}
	g.mock.End()
	g.settled(39*smallResult + 5*largeResult)
	g.prints("credits=5", "usage", "acme", "--every", "month", "--subject", "task:t")
	g.MustBursar(0, "ledger", "verify", "acme")
}

func TestBatchesOfAKilledGatewayAreChargedOnce(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	g := startBatchGateways(t)
	g.MustBursar(0, "assignment", "set", "acme", "acme", "usd", "1", "--every", "never")
	g.post("acme", g.addr+"/v1/messages/batches", messages(3, marker, "small", "large"), http.StatusOK)
	process := g.process
	g.taken.Store(new(func() { process.Kill() }))
	if status, body := g.submit(messages(2, marker, "small")); status != 0 {
		t.Fatalf("%d %s", status, body)
	}
	g.mock.End()
	g.startGateway()
	g.settled(5*smallResult + 3*largeResult)
}

func TestTheProvidersSDKsRunBatches(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	python := cmp.Or(os.Getenv("BURSAR_PYTHON"), "python3")
	if exec.Command(python, "-c", "import importlib.util as u; assert u.find_spec('openai') and u.find_spec('anthropic')").Run() != nil {
		e2e.NotInstalled(t, "BURSAR_PYTHON must have the packages openai and anthropic")
	}
	g := startBatchGateways(t)
	g.MustBursar(0, "assignment", "set", "acme", "acme", "usd", "1", "--every", "never")
	command := exec.Command(python, filepath.Join("testdata", "batches.py"), "http://"+g.addr, "http://"+g.inside, g.url+"/end")
	command.Env = []string{"OPENAI_API_KEY=" + g.keys["acme"], "ANTHROPIC_API_KEY=" + g.keys["acme"]}
	if out, err := command.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	g.settled(6 * smallResult)
}
