package gateway

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
)

// envoyRig is Envoy with deploy/envoy-ext-proc.yaml, between a client, a gateway and a provider.
type envoyRig struct {
	*gatewayRig
	extProc, inNode string // addresses of the standalone gateway's processor, and of the node's
	provider        string
	requests        atomic.Int64
	leaked          atomic.Value // what the provider should not have got
}

func newEnvoyRig(t *testing.T) *envoyRig {
	if _, err := exec.LookPath(cmp.Or(os.Getenv("BURSAR_ENVOY"), "envoy")); err != nil {
		e2e.NotInstalled(t, "Envoy: testdata/envoy-requirements.txt and BURSAR_ENVOY")
	}
	r := &envoyRig{gatewayRig: startTwoGateways(t).gatewayRig, extProc: e2e.Loopback(e2e.FreePorts(t, 1)), inNode: e2e.Loopback(e2e.FreePorts(t, 1))}
	r.company, r.key.Secret = demo.New(demo.Options{Orders: true, Key: "sk-company"}), r.keyWith("usd=1000/never")
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		r.requests.Add(1)
		if sent := fmt.Sprint(q.URL, q.Header); strings.Contains(sent, "bk_") || strings.Contains(sent, "Bursar-") || strings.Contains(sent, "Accept-Encoding") {
			r.leaked.Store(sent)
		}
		if q.Method == http.MethodGet {
			fmt.Fprint(w, `{"data":[]}`)
			return
		}
		if q.ContentLength < 0 {
			r.leaked.Store("a request in chunks")
		}
		if !misbehaves(w, q) {
			r.company.ServeHTTP(w, q)
		}
	}))
	t.Cleanup(server.Close)
	r.provider = server.Listener.Addr().String()
	r.process.Kill()
	r.Nodes[0].Kill()
	r.Nodes[0].ExtraArgs = append(r.Nodes[0].ExtraArgs, "--ext-proc-addr", r.inNode)
	r.Start(0)
	r.WaitReady(0)
	r.args = append(r.args, "--ext-proc-addr", r.extProc)
	r.startGateway()
	r.MustBursar(0, "prices", "set", "m", "--in", "1", "--out", "10")
	return r
}

// misbehaves plays the provider that a request's header X-Fault names, and reports whether it has dealt with the request.
func misbehaves(w http.ResponseWriter, q *http.Request) bool {
	body, _ := io.ReadAll(q.Body)
	q.Body = io.NopCloser(bytes.NewReader(body))
	var asked struct {
		Limit   int `json:"max_tokens"`
		Options any `json:"stream_options"`
	}
	json.Unmarshal(body, &asked)
	switch fault := q.Header.Get("X-Fault"); {
	case fault == "reset":
		panic(http.ErrAbortHandler)
	case fault == "embeddings":
		io.WriteString(w, manyEmbeddings())
	case fault == "overloaded": // behind an Envoy of its own
		http.Error(w, "upstream connect error or disconnect/reset before headers. reset reason: connection termination", http.StatusServiceUnavailable)
	case fault == "no options" && asked.Options != nil:
		http.Error(w, "Unrecognized request argument supplied: stream_options", http.StatusBadRequest)
	case fault == "small window" && asked.Limit > 4000:
		http.Error(w, "max_tokens is too large. This model's maximum context length is 4000 tokens.", http.StatusBadRequest)
	default:
		return false
	}
	return true
}

func (r *envoyRig) token(account string) string {
	var made struct{ Token string }
	if err := r.Insist(http.MethodPost, "http://"+r.Nodes[0].Admin+"/v1/tokens", map[string]any{"name": "envoy", "role": "service", "account": account}, &made); err != nil {
		r.T.Fatal(err)
	}
	return made.Token
}

// startEnvoy returns the URL of an Envoy with the shipped configuration, in which pairs of texts are replaced.
func (r *envoyRig) startEnvoy(processor, token string, replace ...string) string {
	t := r.T
	shipped, err := os.ReadFile(filepath.Join("..", "..", "..", "..", "deploy", "envoy-ext-proc.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	at := func(addr string) string { return strings.Replace(addr, ":", ", port_value: ", 1) }
	listens := e2e.Loopback(e2e.FreePorts(t, 1))
	config, _, _ := strings.Cut(string(shipped), "    transport_socket:")
	config = strings.NewReplacer(append(replace,
		"127.0.0.1, port_value: 8000", at(listens), "127.0.0.1, port_value: 7061", at(processor), "api.openai.com, port_value: 443", at(r.provider),
		"PROVIDER_KEY", "sk-company", "SERVICE_TOKEN", token)...).Replace(config)
	if strings.Contains(config, "openai.com") {
		t.Fatal("the configuration still names the real provider")
	}
	envoy := e2e.LaunchProgram(t, cmp.Or(os.Getenv("BURSAR_ENVOY"), "envoy"), filepath.Join(t.TempDir(), "envoy.log"), nil,
		"-c", writeFile(t, "envoy.yaml", config), "--concurrency", "1", "--disable-hot-restart")
	e2e.Eventually(t, e2e.ReadyWithin, func() error {
		if !envoy.Running() {
			t.Fatalf("Envoy has ended\n%s", envoy.Tail())
		}
		conn, err := net.Dial("tcp", listens)
		if err == nil {
			conn.Close()
		}
		return err
	})
	return "http://" + listens
}

// open sends a request. Pairs of more are headers.
func (r *envoyRig) open(method, url, key, body string, more ...string) *http.Response {
	r.T.Helper()
	q, _ := http.NewRequestWithContext(r.T.Context(), method, url, strings.NewReader(body))
	q.Header.Set("Authorization", "Bearer "+key)
	for i := 0; i < len(more); i += 2 {
		q.Header.Set(more[i], more[i+1])
	}
	resp, err := http.DefaultClient.Do(q)
	if err != nil {
		r.T.Fatal(err)
	}
	r.T.Cleanup(func() { resp.Body.Close() })
	return resp
}

func (r *envoyRig) expect(resp *http.Response, status int, text string) string {
	r.T.Helper()
	body, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != status || !strings.Contains(string(body), text) {
		r.T.Fatalf("%s: %d %v …%s, want %d %s\n%s", resp.Request.URL.Path, resp.StatusCode, err, body[max(0, len(body)-600):], status, text, r.process.Tail())
	}
	return string(body)
}

func chatWith(order string, stream bool) string {
	return fmt.Sprintf(`{"model":"m","stream":%t,"messages":[{"role":"user","content":"%s"}]}`, stream, order)
}

// lineOf waits for a call's line, and for the provider's last call to have ended.
func (r *envoyRig) lineOf(resp *http.Response) (line client.LedgerLine, billed demo.Call) {
	r.T.Helper()
	e2e.Eventually(r.T, e2e.ReadyWithin, func() error {
		calls := r.company.Calls()
		line, billed = r.lines()[resp.Header.Get(client.HeaderEvent)], calls[len(calls)-1]
		if line.EventID == "" || billed.End == "" {
			return fmt.Errorf("the line is %+v, and the provider has %+v", line, billed)
		}
		return nil
	})
	if line.Metadata["bursar.transport"] != "ext_proc" || line.Unpriced || r.leaked.Load() != nil {
		r.T.Errorf("the line is %+v; the provider has got %v", line, r.leaked.Load())
	}
	return line, billed
}

func (r *envoyRig) expectReported(resp *http.Response) demo.Call {
	r.T.Helper()
	line, billed := r.lineOf(resp)
	if line.Basis != client.BasisTold || line.Usage["input_tokens"] != billed.Usage.Input || line.Usage["output_tokens"] != billed.Usage.Output {
		r.T.Errorf("the line has %v, and the provider bills %+v", line.Usage, billed.Usage)
	}
	return billed
}

func readEvents(resp *http.Response, count int) {
	for lines := bufio.NewScanner(resp.Body); count > 0 && lines.Scan(); {
		if strings.HasPrefix(lines.Text(), "data:") {
			count--
		}
	}
}

func TestEnvoyKeepsAHardBudget(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	r := newEnvoyRig(t)
	url := r.startEnvoy(r.inNode, r.token("acme"), "# - {key: bursar-provider, value: azure-eu}", "- {key: bursar-provider, value: company}")
	chats, key := url+"/v1/chat/completions", r.key.Secret

	resp := r.open(http.MethodPost, chats+"?key="+key, key, chatWith("[[demo out=40]]", true), "Bursar-Metadata", "run=1", "X-Api-Key", key)
	if body := r.expect(resp, 200, "[DONE]"); strings.Contains(body, "prompt_tokens") {
		t.Errorf("the client gets usage that it has not asked for: %s", body)
	}
	r.expectReported(resp)
	if line, _ := r.lineOf(resp); line.Metadata["provider"] != "company" || line.Metadata["provider_scope"] != "all" {
		t.Errorf("the line is not on the bill of the cluster's provider: %v", line.Metadata)
	}

	large := chatWith(strings.Repeat("word ", 600_000)+"[[demo ttft=500ms]]", false)
	resp = r.open(http.MethodPost, chats, key, large)
	if r.expect(resp, 200, `"usage"`); r.expectReported(resp).Body != sha256.Sum256([]byte(large)) || resp.Header.Get(client.HeaderCost) == "" {
		t.Errorf("a request of 3 MB has changed, or its response has no cost: %v", resp.Header)
	}

	resp = r.open(http.MethodPost, url+"/v1/messages", key, `{"model":"m","max_tokens":50,"stream":true,"messages":[{"role":"user","content":"x"}]}`)
	r.expect(resp, 200, "message_stop")
	r.expectReported(resp)

	small := r.keyWith("usd=0.004/never")
	resp = r.open(http.MethodPost, chats, small, chatWith("[[demo out=3000 rate=100]]", true))
	r.expect(resp, 200, "The response ends here")
	if line, billed := r.lineOf(resp); billed.End != "hangup" || line.Usage["usd"] > 4_000_000 || line.Usage["output_tokens"] < 300 {
		t.Errorf("the line has %v, and the provider %+v", line.Usage, billed)
	}
	sent := r.requests.Load()
	resp = r.open(http.MethodPost, chats, small, chatWith(strings.Repeat("word ", 1000), true))
	if r.expect(resp, 429, "insufficient_quota"); resp.Header.Get(client.HeaderCode) != "budget_exhausted" || resp.Header.Get("Content-Type") != "application/json" {
		t.Errorf("%v", resp.Header)
	}

	r.expect(r.open(http.MethodPost, chats, "bk_unknown", chatWith("x", false)), 401, "invalid_api_key")
	r.expect(r.open(http.MethodGet, url+"/v1/models", "", ""), 401, "invalid_api_key")
	r.expect(r.open(http.MethodPost, chats, key, `{"model":`), 400, "not a JSON object")
	r.expect(r.open(http.MethodPost, chats, key, ""), 400, "not a JSON object")
	r.expect(r.open(http.MethodPost, url+"/v1/fine_tuning/jobs", key, "{}"), 404, "cannot be calculated")
	r.expect(r.open(http.MethodDelete, url+"/v1/files/file-1", key, ""), 404, "cannot be calculated")
	r.expect(r.open(http.MethodPost, url+"/v1/responses", key, `{"model":"m","input":"x","background":true}`), 400, "background")
	for _, prefix := range []string{"/v1/chat/completions", "/v1/chat/completions%3F", "/v1/chat/completions;"} {
		r.expect(r.open(http.MethodPost, url+prefix+"/v1/moderations", key, chatWith("x", false)), 404, "cannot be calculated")
	}
	if r.requests.Load() != sent {
		t.Error("a refused request has reached the provider")
	}
	r.expect(r.open(http.MethodGet, url+"/v1/models", key, ""), 200, `{"data":[]}`)
	r.expect(r.open(http.MethodGet, url+"/v1/models", r.keyWith("usd=0/never"), ""), 200, `{"data":[]}`)
	r.MustBursar(0, "policy", "set", "acme", "lists", "--default", "--allow-model", "m", "--block-ip", "127.0.0.0/8")
	r.expect(r.open(http.MethodGet, url+"/v1/models", key, ""), 403, "refuses this call: address 127.0.0.1")
	r.MustBursar(0, "policy", "delete", "acme", "lists", "--yes")
	r.MustBursar(0, "policy", "set", "acme", "models", "--default", "--allow-model", "m")
	r.expect(r.open(http.MethodGet, url+"/v1/models", key, ""), 200, `{"data":[]}`)
	lines := len(r.lines())
	r.expect(r.open(http.MethodPost, chats, key, chatWith("[[demo status=429]]", true)), 429, `"error"`)

	resp = r.open(http.MethodPost, chats, key, chatWith("[[demo out=30000 rate=100]]", true))
	readEvents(resp, 20)
	resp.Body.Close()
	if line, billed := r.lineOf(resp); billed.End != "hangup" || line.Usage["output_tokens"] < 19 || line.Usage["output_tokens"] > billed.Usage.Output || len(r.lines()) != lines+1 {
		t.Errorf("after a disconnect, the line has %v, and the provider %+v; there are %d new lines", line.Usage, billed, len(r.lines())-lines)
	}

	r.expect(r.open(http.MethodGet, url+"/v1/responses", key, "", "Connection", "Upgrade", "Upgrade", "websocket"), 426, "Use HTTP")
	r.MustBursar(0, "policy", "set", "acme", "models", "--replace", "--default", "--strict")
	r.expectRetryToPass(chats, key, "no options", true)
	r.expectRetryToPass(chats, key, "small window", false)
	r.expectRetryToPass(chats, r.keyWith("usd=1000/never"), "no options", true) // one key's rejections teach nothing about another's
	r.expect(r.open(http.MethodPost, chats, key, chatWith("x", false), "X-Fault", "overloaded", "Bursar-Metadata", "chat=overloaded"), 503, "upstream connect error")
	r.expect(r.open(http.MethodPost, chats, key, chatWith("x", false), "X-Fault", "reset", "Bursar-Metadata", "chat=reset"), 502, "")
	e2e.Eventually(t, e2e.ReadyWithin, func() error {
		if all := r.lines(); all["reset"].Basis != client.BasisHeld || all["overloaded"].EventID != "" {
			return fmt.Errorf("a reset is charged %+v, and a provider's own error %+v", all["reset"], all["overloaded"])
		}
		return nil
	})
}

// expectRetryToPass makes a call whose provider rejects what the gateway has added, and repeats it as an SDK would.
func (r *envoyRig) expectRetryToPass(url, key, fault string, stream bool) {
	r.T.Helper()
	resp := r.open(http.MethodPost, url, key, chatWith("x", stream), "X-Fault", fault)
	if r.expect(resp, 400, ""); resp.Header.Get("X-Should-Retry") != "true" {
		r.T.Errorf("%s: the client is not told to retry: %v", fault, resp.Header)
	}
	r.expect(r.open(http.MethodPost, url, key, chatWith("x", stream), "X-Fault", fault), 200, "choices")
}

func TestNothingPassesEnvoyUnchecked(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	r := newEnvoyRig(t)
	chats, key := r.startEnvoy(r.extProc, r.token("acme"))+"/v1/chat/completions", r.key.Secret
	for _, url := range []string{
		r.startEnvoy(r.inNode, r.token("globex")),
		r.startEnvoy(r.extProc, key),
		r.startEnvoy(r.extProc, r.token("acme"), "request_body_mode: FULL_DUPLEX_STREAMED", "request_body_mode: NONE"),
	} {
		r.expect(r.open(http.MethodPost, url+"/v1/chat/completions", key, chatWith("x", false)), 500, "")
	}
	_, port, _ := strings.Cut(e2e.Loopback(e2e.FreePorts(t, 1)), ":")
	unreached := r.startEnvoy(r.extProc, r.token("acme"), "api.openai.com, port_value: 443", "127.0.0.1, port_value: "+port)
	r.expect(r.open(http.MethodPost, unreached+"/v1/chat/completions", key, chatWith("x", false)), 503, "")
	if r.requests.Load() > 0 {
		t.Fatal("a request has reached the provider")
	}

	var charged []string
	for _, signal := range []os.Signal{syscall.SIGKILL, syscall.SIGTERM} {
		var resp *http.Response
		e2e.Eventually(t, e2e.ReadyWithin, func() error { // until Envoy has connected again
			if resp = r.open(http.MethodPost, chats, key, chatWith("[[demo out=30000 rate=100]]", true)); resp.StatusCode != http.StatusOK {
				return fmt.Errorf("status %d", resp.StatusCode)
			}
			return nil
		})
		readEvents(resp, 80) // the journal hears of them a few times a second
		r.process.Stop(signal, time.Minute)
		rest, err := io.ReadAll(resp.Body)
		if told := strings.Contains(string(rest), "shutting down"); told != (signal == syscall.SIGTERM) || told != (err == nil) {
			t.Errorf("%v: the stream ends with %v …%s", signal, err, rest[max(0, len(rest)-300):])
		}
		sent := r.requests.Load()
		if r.expect(r.open(http.MethodPost, chats, key, chatWith("x", false)), 500, ""); r.requests.Load() > sent {
			t.Errorf("%v: a request has passed without a gateway", signal)
		}
		if !slices.Contains(r.args, "--drain-timeout") {
			r.args = append(r.args, "--drain-timeout", "200ms")
		}
		r.startGateway()
		line, billed := r.lineOf(resp)
		if charged = append(charged, line.EventID); billed.End != "hangup" || line.Usage["output_tokens"] == 0 || line.Usage["output_tokens"] > billed.Usage.Output {
			t.Errorf("%v: the line has %v, and the provider %+v", signal, line.Usage, billed)
		}
	}
	if lines := r.lines(); len(lines) != len(charged) {
		t.Errorf("only %v have reached the provider, and the ledger has %+v", charged, lines)
	}
}

// manyEmbeddings is the largest response that OpenAI's API allows: 2,048 vectors of 3,072 numbers.
func manyEmbeddings() string {
	vector := `{"embedding":[` + strings.Repeat("-0.0123456789,", 3071) + `0]}`
	return `{"data":[` + strings.Repeat(vector+",", 2047) + vector + `],"usage":{"prompt_tokens":77,"total_tokens":77}}`
}

func TestEnvoyCarriesTheMostEmbeddingsOfARequest(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	r := newEnvoyRig(t)
	url := r.startEnvoy(r.extProc, r.token("acme"))
	resp := r.open(http.MethodPost, url+"/v1/embeddings", r.key.Secret, `{"model":"m","input":"a"}`, "X-Fault", "embeddings")
	if got := r.expect(resp, 200, `"usage"`); got != manyEmbeddings() {
		t.Errorf("the response has changed, and has %d bytes", len(got))
	}
	e2e.Eventually(t, e2e.ReadyWithin, func() error {
		line := r.lines()[resp.Header.Get(client.HeaderEvent)]
		if line.Basis != client.BasisTold || line.Usage["input_tokens"] != 77 {
			return fmt.Errorf("the line is %+v", line)
		}
		return nil
	})
}
