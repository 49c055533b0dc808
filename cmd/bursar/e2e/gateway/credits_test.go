package gateway

import (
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
)

func TestCreditsCountLikeDollarsAndShowNone(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	g := startTwoGateways(t)
	g.Put(0, "/v1/prices", json.RawMessage(`{"large": {"input_cost_per_token": 0, "output_cost_per_token": 0.1}}`)) // $1 a call
	file := filepath.Join(t.TempDir(), "credits.yaml")
	if err := os.WriteFile(file, []byte("capabilities:\n  - {id: credits, unit: credit, decimals: 2, from_cost: {rate: 0.10, exceptions: [{models: [x], rate: 2}]}}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	g.MustBursar(0, "apply", "-f", file)
	g.prints("0.1 x=2", "capability", "list")
	g.MustBursar(0, "capability", "set", "credits", "--unit", "credit", "--decimals", "2", "--per-usd", "100", "--model-rate", "lar*=1.5")
	g.MustBursar(0, "default", "set", "acme", "customers", "--subject", "end_user", "--budget", "credits=3/never")
	for range 2 {
		if a, body := g.chatFor(g.addr, "u-1", "large"); a.StatusCode != 200 || a.Header.Get(client.HeaderCost) != "" {
			t.Fatalf("%d %v %s", a.StatusCode, a.Header, body)
		}
	}
	g.prints("credits=3", "usage", "acme", "--every", "month", "--subject", "end_user:u-1")
	if a, body := g.chatFor(g.addr, "u-1", "large"); a.StatusCode != 429 || !strings.Contains(body, "3 credits of 3 credits used") {
		t.Errorf("the third call: %d %s", a.StatusCode, body)
	}
	if a, body := g.chatFor(g.addr, "u-2", "unheard-of"); a.Header.Get(client.HeaderCode) != "model_unpriced" {
		t.Errorf("a model without a price: %d %s", a.StatusCode, body)
	}
	g.MustBursar(0, "assignment", "set", "acme", "acme", "usd", "0.5", "--every", "month")
	if a, body := g.chatFor(g.addr, "u-3", "large"); a.StatusCode != 429 || strings.Contains(body, "$") {
		t.Errorf("the vendor's own budget: %d %s", a.StatusCode, body)
	}
	g.MustBursar(0, "ledger", "verify", "acme")
}

func TestCreditsWithoutARateHideCostsToo(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	g := startTwoGateways(t)
	router := httptest.NewServer(http.HandlerFunc(statesItsCost))
	t.Cleanup(router.Close)
	g.Put(0, "/v1/providers/openrouter", client.Provider{Kind: "openai", BaseURL: router.URL + "/v1", Models: []string{"routed"}, Priority: -1})
	g.MustBursar(0, "prices", "set", "routed", "--in", "1", "--out", "1")
	g.MustBursar(0, "metric", "set", "images", "--unit", "image")
	g.MustBursar(0, "metric", "set", "credits", "--unit", "credit", "--feature-rate", "images=10")
	g.MustBursar(0, "metric", "set", "points", "--unit", "point")
	g.MustBursar(0, "metric", "set", "coins", "--unit", "coin", "--per-usd", "100")
	for _, c := range []struct {
		user, budget string
		sees         bool
	}{
		{"u-1", "credits 100 --every month", false},
		{"u-2", "points 0 --every never", false},
		{"u-3", "points 100 --every month", true},
		{"u-4", "images 100 --every never", true},
		{"u-5", "coins 100 --every month --models another", false},
	} {
		g.MustBursar(0, strings.Fields("budget set acme acme "+c.budget+" --subject end_user:"+c.user)...)
		if c.user == "u-2" {
			g.MustBursar(0, "credit", "grant", "acme", "end_user:"+c.user, "100", "--id", "pack", "--price", "1")
		}
		for _, gateway := range []string{g.inside, g.addr} {
			a, body := g.chatFor(gateway, c.user, "routed")
			seesHeader := a.Header.Get("X-Litellm-Response-Cost")+a.Header.Get(client.HeaderCost) != ""
			if a.StatusCode != 200 || strings.Contains(body, "0.4321") != c.sees || seesHeader != c.sees {
				t.Errorf("%+v: %d %v %s", c, a.StatusCode, a.Header, body)
			}
		}
	}
	g.MustBursar(0, "budget", "set", "acme", "acme", "usd", "0", "--every", "month")
	for user, sees := range map[string]bool{"u-1": false, "u-2": false, "u-3": true} {
		if a, body := g.chatFor(g.inside, user, "routed"); a.StatusCode < 400 || strings.Contains(body, "$") != sees {
			t.Errorf("the vendor's own budget refuses %s: %d %s", user, a.StatusCode, body)
		}
	}
}

// statesItsCost answers as a router does, with the cost 0.4321 in the usage and in a header.
func statesItsCost(w http.ResponseWriter, r *http.Request) {
	const usage = `"usage":{"prompt_tokens":5,"completion_tokens":5,"total_tokens":10,"cost":0.4321}`
	const stored = `{"id":"resp_1","object":"response","status":"completed","output":[],"usage":{"input_tokens":5,"output_tokens":5,"cost":0.4321}}`
	body, _ := io.ReadAll(r.Body)
	isStream := strings.Contains(string(body), `"stream":true`) || r.URL.Query().Has("stream")
	isResponse := strings.Contains(r.URL.Path, "/responses")
	w.Header().Set("X-Litellm-Response-Cost", "0.4321")
	w.Header().Set("Content-Type", map[bool]string{true: "text/event-stream", false: "application/json"}[isStream])
	switch {
	case isResponse && isStream:
		io.WriteString(w, "event: response.completed\ndata: {\"type\":\"response.completed\",\"response\":"+stored+"}\n\n")
	case isResponse:
		io.WriteString(w, stored)
	case isStream:
		io.WriteString(w, `data: {"choices":[{"delta":{"content":"Hi."},"finish_reason":"stop"}]}`+"\n\n"+`data: {"choices":[],`+usage+"}\n\ndata: [DONE]\n\n")
	default:
		io.WriteString(w, `{"choices":[{"message":{"content":"Hi."},"finish_reason":"stop"}],`+usage+`}`)
	}
}

func TestAKeyThatPaysInCreditsLearnsNeitherAStatedCostNorTheProvider(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	g := startTwoGateways(t)
	router := httptest.NewServer(http.HandlerFunc(statesItsCost))
	t.Cleanup(router.Close)
	g.Put(0, "/v1/providers/openrouter", client.Provider{Kind: "openai", BaseURL: router.URL + "/v1", Models: []string{"routed"}, Priority: -1})
	g.MustBursar(0, "provider", "delete", "company")
	g.Put(0, "/v1/providers/company", client.Provider{Kind: "openai", BaseURL: "http://" + e2e.Loopback(e2e.FreePorts(t, 1)), Models: []string{"down"}})
	g.MustBursar(0, "prices", "set", "routed", "--in", "1", "--out", "1")
	g.MustBursar(0, "prices", "set", "down", "--in", "1", "--out", "1")
	g.MustBursar(0, "capability", "set", "credits", "--unit", "credit", "--per-usd", "100")
	g.MustBursar(0, "budget", "set", "acme", "acme", "credits", "100000", "--every", "month")
	const chat = `{"model":"routed","max_tokens":5,"messages":[{"role":"user","content":"Hello"}]`
	for _, body := range []string{chat + `}`, chat + `,"stream":true,"stream_options":{"include_usage":true}}`} {
		for account, sees := range map[string]bool{"acme": false, "globex": true} {
			_, answer := g.post(account, g.inside+"/v1/chat/completions", body, http.StatusOK)
			if strings.Contains(string(answer), "0.4321") != sees || !strings.Contains(string(answer), "total_tokens") {
				t.Errorf("%s gets %s", account, answer)
			}
		}
	}
	if a, _ := g.chatFor(g.inside, "u-1", "routed"); a.Header.Get("X-Litellm-Response-Cost") != "" {
		t.Errorf("the headers have the cost: %v", a.Header)
	}
	g.post("acme", g.inside+"/v1/responses", `{"model":"routed","max_output_tokens":16,"input":"Hello"}`, http.StatusOK)
	for _, query := range []string{"", "?stream=true"} {
		if answer := g.get("acme", g.inside+"/v1/responses/resp_1"+query, http.StatusOK, "0.4321", false); !strings.Contains(string(answer), "input_tokens") {
			t.Errorf("the stored response is %s", answer)
		}
	}
	g.prints("1.7284", "usage", "acme", "--every", "month") // four calls at the stated cost
	for account, sees := range map[string]bool{"acme": false, "globex": true} {
		_, answer := g.post(account, g.inside+"/v1/chat/completions", strings.Replace(chat, "routed", "down", 1)+`}`, http.StatusBadGateway)
		if strings.Contains(string(answer), "company") != sees {
			t.Errorf("%s gets %s", account, answer)
		}
	}
}

const batchLine = `{"custom_id":"x","method":"POST","url":"/v1/chat/completions",` +
	`"body":{"model":"routed","max_tokens":5,"messages":[{"role":"user","content":"Hello"}]}}`

// statesBatchCosts has one batch for each account, which has ended.
func statesBatchCosts() http.HandlerFunc {
	var uploads atomic.Int32
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		switch {
		case r.URL.Path == "/v1/files":
			fmt.Fprintf(w, `{"id":"file-in%d","object":"file"}`, uploads.Add(1))
		case strings.Contains(r.URL.Path, "file-in"):
			fmt.Fprintln(w, batchLine)
		case strings.Contains(r.URL.Path, "file-out"):
			fmt.Fprintln(w, `{"custom_id":"x","response":{"status_code":200,"body":{"usage":{"prompt_tokens":5,"cost":0.4321}}}}`)
		default:
			const ended = `{"id":"batch_%d","status":"completed","output_file_id":"file-out%[1]d","request_counts":{"total":1,"completed":1}}`
			fmt.Fprintf(w, ended, uploads.Load())
		}
	}
}

func TestAKeyThatPaysInCreditsFindsNoCostInABatchsOutput(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	g := startTwoGateways(t)
	router := httptest.NewServer(statesBatchCosts())
	t.Cleanup(router.Close)
	g.MustBursar(0, "provider", "delete", "company")
	g.Put(0, "/v1/providers/company", client.Provider{Kind: "openai", BaseURL: router.URL + "/v1", Models: []string{"routed"}, Priority: -1})
	g.Put(0, "/v1/prices", json.RawMessage(`{"routed": {"input_cost_per_token": 1e-6, "output_cost_per_token": 1e-6,
		"input_cost_per_token_batches": 1e-6, "output_cost_per_token_batches": 1e-6}}`))
	g.MustBursar(0, "capability", "set", "credits", "--unit", "credit", "--per-usd", "100")
	g.MustBursar(0, "budget", "set", "acme", "acme", "credits", "100000", "--every", "month")
	const form = "--B\r\nContent-Disposition: form-data; name=\"file\"; filename=\"f\"\r\n\r\n" + batchLine + "\r\n--B--\r\n"
	for i, account := range []string{"acme", "globex"} {
		g.post(account, g.inside+"/v1/files", form, http.StatusOK)
		batch := fmt.Sprintf(`{"input_file_id":"file-in%d","endpoint":"/v1/chat/completions","completion_window":"24h"}`, i+1)
		g.post(account, g.inside+"/v1/batches", batch, http.StatusOK)
		output := g.get(account, fmt.Sprint(g.inside, "/v1/files/file-out", i+1, "/content"), http.StatusOK, "0.4321", account == "globex")
		if !strings.Contains(string(output), "prompt_tokens") {
			t.Errorf("%s gets %s", account, output)
		}
	}
}
