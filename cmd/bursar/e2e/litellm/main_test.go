// Package litellm tests the import of a LiteLLM installation, and the callback in a real LiteLLM proxy.
package litellm

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }

const dollar = 1_000_000_000

// offline keeps LiteLLM from reporting or downloading anything.
var offline = []string{
	"LITELLM_TELEMETRY_DISABLED=true", "HF_HUB_OFFLINE=1", "LITELLM_LOCAL_MODEL_COST_MAP=True", "LITELLM_LOCAL_BLOG_POSTS=True",
	"LITELLM_LOCAL_ANTHROPIC_BETA_HEADERS=True", "LITELLM_LOCAL_POLICY_TEMPLATES=True", "LITELLM_LOCAL_AUTOROUTER_PRESETS=True",
}

func secretOf(name string) string { return "sk-" + name + "-0123456789abcdef" }

func adminOf(t *testing.T, c *e2e.Cluster) *client.Admin {
	t.Helper()
	a, err := client.NewAdmin([]string{"http://" + c.Nodes[0].Admin}, c.Token)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(a.Close)
	return a
}

// provider is an OpenAI-compatible server that makes max_tokens tokens, and counts what it would bill.
// Words in the prompt make it fail, break a stream off halfway, or stall there until its client leaves.
type provider struct {
	url string

	mu      sync.Mutex
	gate    chan struct{} // responses wait until it is closed
	prompts []string
	billed  int64 // output tokens
}

func newProvider(t *testing.T) *provider {
	p := &provider{}
	p.reset()()
	server := httptest.NewServer(p)
	t.Cleanup(func() { server.CloseClientConnections(); server.Close() })
	p.url = server.URL + "/v1"
	return p
}

// reset forgets all requests, and holds responses back until open is called.
func (p *provider) reset() (open func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	gate := make(chan struct{})
	p.gate, p.prompts, p.billed = gate, nil, 0
	return sync.OnceFunc(func() { close(gate) })
}

func (p *provider) seen() (prompts []string, billed int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.prompts, p.billed
}

// serveBatch has batches that are named after their input files. Each has finished at its first read, with one line of
// 1,000 tokens in and 1,000 out.
func serveBatch(w http.ResponseWriter, r *http.Request, body []byte) {
	const batch = `{"id":%q,"object":"batch","endpoint":"/v1/chat/completions","input_file_id":"in","completion_window":"24h","created_at":1,%s}`
	w.Header().Set("Content-Type", "application/json")
	switch id, isRead := strings.CutPrefix(r.URL.Path, "/v1/batches/"); {
	case isRead:
		fmt.Fprintf(w, batch, id, `"status":"completed","output_file_id":"out"`)
	case r.Method == http.MethodPost:
		var in struct {
			File string `json:"input_file_id"`
		}
		_ = json.Unmarshal(body, &in) // the test's own request
		fmt.Fprintf(w, batch, "batch_"+in.File, `"status":"validating"`)
	default:
		fmt.Fprint(w, `{"custom_id":"1","response":{"status_code":200,"body":{"model":"gpt-4o-mini","usage":{"prompt_tokens":1000,"completion_tokens":1000,"total_tokens":2000}}}}`)
	}
}

func (p *provider) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	if strings.HasPrefix(r.URL.Path, "/v1/batches") || strings.HasPrefix(r.URL.Path, "/v1/files") {
		serveBatch(w, r, body)
		return
	}
	var in struct {
		Model     string
		Stream    bool
		MaxTokens int64 `json:"max_tokens"`
		Messages  json.RawMessage
	}
	if err := json.Unmarshal(body, &in); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	says := func(word string) bool { return strings.Contains(string(in.Messages), word) }
	tokens, partial := in.MaxTokens, says("break") || says("stall")
	if says("fail") || in.Model == "down" {
		tokens = 0
	} else if partial {
		tokens /= 2
	}
	p.mu.Lock()
	p.prompts, p.billed = append(p.prompts, string(in.Messages)), p.billed+tokens
	gate := p.gate
	p.mu.Unlock()
	select {
	case <-gate:
	case <-r.Context().Done():
		return
	}
	head := fmt.Sprintf(`"id":"chatcmpl-1","created":1,"model":%q`, in.Model)
	usage := fmt.Sprintf(`"usage":{"prompt_tokens":8,"completion_tokens":%d,"total_tokens":%d}`, tokens, tokens+8)
	w.Header().Set("Content-Type", "application/json")
	switch {
	case tokens == 0:
		w.WriteHeader(http.StatusInternalServerError)
		fmt.Fprint(w, `{"error":{"message":"down","type":"server_error"}}`)
		return
	case !in.Stream:
		fmt.Fprintf(w, `{%s,"object":"chat.completion","choices":[{"index":0,"finish_reason":"length","message":{"role":"assistant","content":"a"}}],%s}`, head, usage)
		return
	}
	w.Header().Set("Content-Type", "text/event-stream")
	event := func(rest string) {
		fmt.Fprintf(w, "data: {%s,\"object\":\"chat.completion.chunk\",%s}\n\n", head, rest)
		w.(http.Flusher).Flush()
	}
	for i := range tokens { // one token each; LiteLLM ends a stream that repeats a chunk
		event(fmt.Sprintf(`"choices":[{"index":0,"delta":{"role":"assistant","content":%q}}]`, []string{" cat", " dog"}[i%2]))
	}
	if says("stall") {
		<-r.Context().Done()
	}
	if partial {
		panic(http.ErrAbortHandler)
	}
	event(`"choices":[{"index":0,"delta":{},"finish_reason":"length"}]`)
	event(`"choices":[],` + usage)
	fmt.Fprint(w, "data: [DONE]\n\n")
}

// post sends a request whose headers are names and values in turn.
func post(t *testing.T, url, body string, headers ...string) (*http.Response, error) {
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Content-Type", "application/json")
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	return e2e.Send(http.DefaultClient, r)
}

func chat(model, prompt string, tokens int, stream bool) string {
	return fmt.Sprintf(`{"model":%q,"max_tokens":%d,"stream":%v,"messages":[{"role":"user","content":%q}]}`, model, tokens, stream, prompt)
}
