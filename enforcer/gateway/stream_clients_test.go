package gateway

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
)

// The prompts that tell a pausingProvider what to do after its silence, and what a client must then show.
const (
	promptAnswer = "CASE-answer"
	promptRefuse = "CASE-refuse"
	promptBreak  = "CASE-break"
)

var shownFor = map[string]string{
	promptAnswer: "This answer comes from a demo model on your own machine and what it cost is in the ledger now",
	promptRefuse: "The provider refuses late",
	promptBreak:  "response broke off",
}

// pausingProvider is the demo provider, silent before its first event, after it, and within its text. Each silence lasts until
// the gateway has pinged the client.
type pausingProvider struct {
	*demo.Provider
	pings sync.Map // of chan struct{}, by headerCall
}

// headerCall is one that the gateway forwards.
const headerCall = "X-Client-Request-Id"

// watching returns the gateway with a look at its pings. It also stands in for a proxy, so that no client reaches another host.
func (p *pausingProvider) watching(gateway http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if q.Method == http.MethodConnect || q.URL.IsAbs() {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		id, pinged := client.NewEventID(), make(chan struct{})
		q.Header.Set(headerCall, id)
		p.pings.Store(id, pinged)
		gateway.ServeHTTP(pingWatcher{w, pinged}, q)
	})
}

type pingWatcher struct {
	http.ResponseWriter
	pinged chan struct{}
}

// Flush is its only control, so that the gateway does not take the connection over.
func (w pingWatcher) Flush() { w.ResponseWriter.(http.Flusher).Flush() }

func (w pingWatcher) Write(piece []byte) (int, error) {
	isProgress := bytes.HasPrefix(piece, []byte("event: response.in_progress"))
	if isProgress || string(piece) == commentPing || string(piece) == messagesPing {
		select {
		case w.pinged <- struct{}{}:
		default:
		}
	}
	return w.ResponseWriter.Write(piece)
}

func (p *pausingProvider) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	body, _ := io.ReadAll(q.Body)
	q.Body = io.NopCloser(bytes.NewReader(body))
	has := func(text string) bool { return bytes.Contains(body, []byte(text)) }
	if !has(`"stream":true`) { // an agent's side call, or its retry without a stream
		if has(promptRefuse) {
			failsWith(http.StatusBadRequest, shownFor[promptRefuse])(w, q, "")
		} else {
			p.Provider.ServeHTTP(w, q)
		}
		return
	}
	pinged, _ := p.pings.Load(q.Header.Get(headerCall))
	pause := func() {
		for range 2 {
			select {
			case <-pinged.(chan struct{}):
			case <-q.Context().Done():
			}
		}
	}
	pause()
	if has(promptRefuse) {
		failsWith(http.StatusBadRequest, shownFor[promptRefuse])(w, q, "")
		return
	}
	whole := httptest.NewRecorder()
	p.Provider.ServeHTTP(whole, q)
	w.Header().Set("Content-Type", whole.Header().Get("Content-Type"))
	w.WriteHeader(whole.Code)
	for i, event := range strings.SplitAfter(whole.Body.String(), "\n\n") {
		pieces{w, true}.Write([]byte(event))
		isWithinText := strings.Contains(event, "machine") && strings.Contains(event, "delta")
		if i == 0 || isWithinText {
			pause()
		}
		if isWithinText && has(promptBreak) {
			panic(http.ErrAbortHandler)
		}
	}
}

// streamClient is a real program that reads streams.
type streamClient struct {
	name string
	apis []string
	// command is that of an SDK's program; see testdata/streams/install.
	command []string
	// agent returns the command of a coding agent for one call.
	agent func(folder, url, model, prompt string) []string
}

var allStreamAPIs = []string{"chat", "responses", "messages"}

var streamClients = []streamClient{
	{name: "Go", apis: allStreamAPIs, command: []string{"./client-go"}},
	{name: "Python", apis: allStreamAPIs, command: []string{"venv/bin/python", "client.py"}},
	{name: "Node", apis: allStreamAPIs, command: []string{"node", "client.mjs", "official"}},
	{name: "Vercel", apis: allStreamAPIs, command: []string{"node", "client.mjs", "vercel"}},
	{name: "Java", apis: allStreamAPIs, command: []string{"java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", ".:jars/*", "Client"}},
	{name: "Claude Code", apis: []string{"messages"}, agent: claudeCodeCommand},
	{name: "Codex", apis: []string{"responses"}, agent: codexCommand},
}

// Behind a proxy, as in this test, Claude Code 2.0 gives fetch a dispatcher that Node.js 26 refuses before it sends anything.
const withNodesDispatcher = `data:text/javascript,const own = fetch; globalThis.fetch = (url, init) => own(url, { ...init, dispatcher: undefined })`

// With a shifted clock, Claude Code would take its new transcript for an old one, and delete it.
const keepTranscripts = `{"cleanupPeriodDays":36500}`

func claudeCodeCommand(folder, _, model, prompt string) []string {
	packages := filepath.Join(folder, "node_modules", "@anthropic-ai")
	program := []string{"node", "--use-env-proxy", "--import", withNodesDispatcher, filepath.Join(packages, "claude-code", "cli.js")}
	if native, _ := filepath.Glob(filepath.Join(packages, "claude-code-*", "claude")); len(native) > 0 {
		program = native[:1]
	}
	return append(program, "--print", "--settings", keepTranscripts, "--model", model, prompt)
}

func codexCommand(folder, url, model, prompt string) []string {
	provider := fmt.Sprintf(`model_providers.bursar={name="Bursar",base_url="%s/v1",env_key="OPENAI_API_KEY",wire_api="responses",`+
		`request_max_retries=0,stream_max_retries=0}`, url)
	return []string{
		"node", filepath.Join(folder, "node_modules", "@openai", "codex", "bin", "codex.js"), "exec", "--skip-git-repo-check", "--model", model,
		"-c", provider, "-c", `model_provider="bursar"`, "-c", "analytics.enabled=false", "-c", "check_for_update_on_startup=false", prompt,
	}
}

// runStreamClient runs a program with a clean environment, and returns what it has printed.
func runStreamClient(t *testing.T, folder, url string, command []string) (stdout, stderr string, err error) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	var out, diagnostics bytes.Buffer
	program := exec.CommandContext(ctx, command[0], command[1:]...)
	program.Dir = folder
	program.Stdout = &out
	program.Stderr = &diagnostics
	program.WaitDelay = time.Second
	program.Env = []string{
		"PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir(), "HTTPS_PROXY=" + url, "HTTP_PROXY=" + url, "NO_PROXY=127.0.0.1",
		"OPENAI_API_KEY=acme", "ANTHROPIC_API_KEY=acme", "ANTHROPIC_BASE_URL=" + url,
		"DO_NOT_TRACK=1", "CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC=1", "CLAUDE_CODE_MAX_RETRIES=0",
	}
	err = program.Run()
	return out.String(), diagnostics.String(), err
}

// Each client reads pings before, after and between events, and the errors that follow them, in native and translated streams.
// BURSAR_STREAM_CLIENTS is a folder that testdata/streams/install has filled.
func TestRealClientsReadWhatTheGatewayAdds(t *testing.T) {
	t.Parallel()
	installed := os.Getenv("BURSAR_STREAM_CLIENTS")
	const lacking = "no clients here: testdata/streams/install and BURSAR_STREAM_CLIENTS"
	switch {
	case testing.Short():
		t.Skip("runs other programs")
	case installed == "" && os.Getenv("BURSAR_REQUIRE_TOOLS") != "":
		t.Fatal(lacking)
	case installed == "":
		t.Skip(lacking)
	}
	for _, age := range []string{"current", "year-old"} {
		for _, c := range streamClients {
			t.Run(age+" "+c.name, func(t *testing.T) { c.check(t, filepath.Join(installed, age)) })
		}
	}
}

func (c streamClient) check(t *testing.T, folder string) {
	provider := &pausingProvider{Provider: demo.New(demo.Options{Forget: true})}
	r := newRig(t, 0, demo.Options{}, nil)
	at := r.on.serve(t, provider)
	r.open(t.TempDir(), Fixed{
		{ID: "open", Kind: KindOpenAI, BaseURL: at + "/v1", Models: []string{"gpt-*"}, Translate: true},
		{ID: "claude", Kind: KindAnthropic, BaseURL: at, Models: []string{"claude-*"}, Translate: true},
	})
	r.gateway.pings = pingTimes{first: 20 * time.Millisecond, every: 20 * time.Millisecond}
	url := r.on.serve(t, provider.watching(r.gateway))

	var calls []string
	for _, api := range c.apis {
		for _, model := range []string{"gpt-5", "claude-sonnet-4-6"} {
			for _, prompt := range []string{promptAnswer, promptRefuse, promptBreak} {
				calls = append(calls, api+"/"+model+"/"+prompt)
			}
		}
	}
	if c.agent != nil {
		for _, call := range calls {
			c.checkAgent(t, folder, url, call)
		}
		return
	}
	stdout, stderr, err := runStreamClient(t, folder, url, slices.Concat(c.command, []string{url}, calls))
	lines := strings.Split(strings.TrimSuffix(stdout, "\n"), "\n")
	if err != nil || len(lines) != len(calls) {
		t.Fatalf("%v\n%s%s", err, stdout, stderr)
	}
	for i, call := range calls {
		prompt := path.Base(call)
		if !strings.Contains(lines[i], shownFor[prompt]) || strings.HasPrefix(lines[i], "ERROR") == (prompt == promptAnswer) {
			t.Errorf("%s: %s", call, lines[i])
		}
	}
}

func (c streamClient) checkAgent(t *testing.T, folder, url, call string) {
	parts := strings.Split(call, "/")
	model, prompt := parts[1], parts[2]
	stdout, stderr, err := runStreamClient(t, t.TempDir(), url, c.agent(folder, url, model, prompt))
	hasAnswered := err == nil && strings.Contains(stdout, shownFor[promptAnswer])
	showsError := err != nil && strings.Contains(stdout+stderr, shownFor[prompt])
	showsBreak := err != nil && strings.Contains(stderr, "stream disconnected") // Codex's own words for a native stream
	isRight := map[string]bool{
		promptAnswer: hasAnswered,
		promptRefuse: showsError,
		promptBreak:  showsError || showsBreak || hasAnswered, // Claude Code asks again without a stream
	}
	if !isRight[prompt] {
		t.Errorf("%s: %v\n%s%s", call, err, stdout, stderr)
	}
}
