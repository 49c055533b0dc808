//go:build unix

package gateway

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
)

const (
	peersVariable = "BURSAR_BENCH_PEERS"
	benchBatch    = 10 // calls of one dialect in a row
)

// benchCalls have OpenAI's own calls as the measure: a prompt of 8 KB, and 40 tokens or events in the response.
func benchCalls() map[string]cloudCall {
	all := map[string]cloudCall{
		"openai":        {path: "/v1/chat/completions", body: `{"model":"plain",` + sayMessages + `}`},
		"openai stream": {path: "/v1/chat/completions", body: `{"model":"plain",` + withUsage + sayMessages + `}`},
	}
	maps.Copy(all, wholeCalls)
	maps.Copy(all, streamCalls)
	return all
}

// BenchmarkDialects prints the gateway's processor time for a call in each dialect, against OpenAI's. Node,
// provider and client run in another process, so their time does not count. The dialects take turns.
//
//	go test -run '^$' -bench Dialects -benchtime 100x ./enforcer/gateway
func BenchmarkDialects(b *testing.B) {
	peers := startPeers(b)
	url := peers.gateway(peers.providers)
	names, took := slices.Sorted(maps.Keys(benchCalls())), timings{}
	for b.Loop() {
		for _, name := range names {
			took[name] = append(took[name], peers.call(url, "acme", name))
		}
	}
	for _, name := range names {
		measure := "openai"
		if _, streams := streamCalls[name]; streams || name == "openai stream" {
			measure = "openai stream"
		}
		took.print(name, measure)
	}
}

// BenchmarkGuardrails is BenchmarkDialects for a call in an account without guardrails, in one whose guardrail does not
// apply to it, and under that guardrail. The prompt is the same each time, as an agent's history is.
//
//	go test -run '^$' -bench Guardrails -benchtime 200x ./enforcer/gateway
func BenchmarkGuardrails(b *testing.B) {
	peers := startPeers(b)
	with := func(scan string) string {
		return peers.gateway(withGuardrails{peers.providers, []client.Guardrail{{ID: "pii", URL: peers.scanner, Scan: scan}}})
	}
	cases := []struct{ name, url, key string }{
		{"no guardrails", peers.gateway(peers.providers), "acme"}, {"not applied", with("both"), "acme"},
		{"requests", with("requests"), guardedKey}, {"both", with("both"), guardedKey},
	}
	calls, took := []string{"openai", "openai stream"}, timings{}
	for b.Loop() {
		for _, call := range calls {
			for _, c := range cases {
				took[call+", "+c.name] = append(took[call+", "+c.name], peers.call(c.url, c.key, call))
			}
		}
	}
	for _, call := range calls {
		for _, c := range cases {
			took.print(call+", "+c.name, call+", "+cases[0].name)
		}
	}
}

// BenchmarkTools is BenchmarkDialects for a tool call, against a model call with a prompt of a few words.
//
//	go test -run '^$' -bench Tools -benchtime 300x ./enforcer/gateway
func BenchmarkTools(b *testing.B) {
	peers := startPeers(b)
	cases := []struct{ name, url, call string }{
		{"model", peers.gateway(peers.providers), "small"},
		{"model, beside an MCP server", peers.gateway(withSearch(peers.providers, peers.tools)), "small"},
		{"tool", peers.gateway(withSearch(nil, peers.tools)), "tool"},
		{"tool, as events", peers.gateway(withSearch(nil, peers.tools+"/events")), "tool"},
	}
	took := timings{}
	for b.Loop() {
		for _, i := range rand.Perm(len(cases)) { // the last events of a batch are recorded during the next
			c := cases[i]
			took[c.name] = append(took[c.name], peers.call(c.url, "acme", c.call))
		}
	}
	for _, c := range cases {
		took.print(c.name, cases[0].name)
	}
}

type timings map[string][]time.Duration

func (t timings) print(name, measure string) {
	median := func(name string) time.Duration { return slices.Sorted(slices.Values(t[name]))[len(t[name])/2] }
	fmt.Printf("%-28s %5d µs %+4.0f %%\n", name, median(name).Microseconds(), 100*(median(name).Seconds()/median(measure).Seconds()-1))
}

// benchPeers is the other process of a benchmark.
type benchPeers struct {
	*testing.B
	orders        io.Writer
	replies       *bufio.Reader
	node, scanner string
	tools         string
	providers     Fixed
}

func startPeers(b *testing.B) *benchPeers {
	process := exec.Command(os.Args[0], "-test.run", "^TestPeersOfTheBenchmark$")
	process.Env = append(os.Environ(), peersVariable+"=1")
	orders, _ := process.StdinPipe()
	said, _ := process.StdoutPipe()
	if err := process.Start(); err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { orders.Close(); process.Wait() })
	p := &benchPeers{B: b, orders: orders, replies: bufio.NewReader(said)}
	var cloudURL string
	fmt.Fscanln(p.replies, &p.node, &cloudURL, &p.scanner, &p.tools)
	p.providers = append(cloudProviders(cloudURL), Provider{ID: "open", Kind: KindOpenAI, BaseURL: cloudURL + "/v1", Credential: companyKey, Models: []string{"plain"}})
	return p
}

// gateway starts a gateway in this process, and returns its URL.
func (p *benchPeers) gateway(providers Providers) string {
	c, err := client.New(client.Options{Endpoints: []string{p.node}, Token: "bt_test", TryTimeout: 30 * time.Second, Timeout: time.Minute})
	if err != nil {
		p.Fatal(err)
	}
	g, err := New(Options{Client: c, Providers: providers, Dir: p.TempDir(), Allow: loopback, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		p.Fatal(err)
	}
	server := httptest.NewServer(g)
	p.Cleanup(func() { server.Close(); g.Close(context.Background()); c.Close() })
	return server.URL
}

// call returns this process's processor time for one of benchCalls.
func (p *benchPeers) call(url, key, name string) time.Duration {
	before := processorTime()
	fmt.Fprintln(p.orders, url, key, name)
	if reply, _ := p.replies.ReadString('\n'); reply != "done\n" {
		p.Fatalf("%s: %s", name, reply)
	}
	return (processorTime() - before) / benchBatch
}

func processorTime() time.Duration {
	var u syscall.Rusage
	syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// TestPeersOfTheBenchmark is the other process. It makes the calls that each line of its input names.
func TestPeersOfTheBenchmark(t *testing.T) {
	t.Parallel()
	if os.Getenv(peersVariable) == "" {
		return
	}
	c, calls := new(cloud), benchCalls()
	calls["small"] = cloudCall{path: "/v1/chat/completions", body: strings.Replace(calls["openai"].body, "PROMPT", "Say hello", 1)}
	calls["tool"] = cloudCall{path: "/mcp/exa", body: strings.Replace(toolCall, "PROMPT", "Say hello", 1)}
	tools := http.NewServeMux()
	tools.Handle("/", replying(http.StatusOK, toolAnswer))
	tools.HandleFunc("/events", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", eventStream)
		fmt.Fprintf(w, "event: message\ndata: %s\n\n", toolAnswer)
	})
	fmt.Println(newNode(t, ports{}, 1<<50).url, ports{}.serve(t, c), ports{}.serve(t, new(scanner)), ports{}.serve(t, tools))
	prompt := strings.Repeat("The quick brown fox jumps over the lazy dog. ", 180)
	for orders := bufio.NewScanner(os.Stdin); orders.Scan(); fmt.Println("done") {
		url, name, _ := strings.Cut(orders.Text(), " ")
		key, name, _ := strings.Cut(name, " ")
		for range benchBatch {
			q, _ := http.NewRequest(http.MethodPost, url+calls[name].path, strings.NewReader(calls[name].with(prompt)))
			q.Header.Set("Authorization", "Bearer "+key)
			q.Header.Set("Content-Type", "application/json")
			a, err := http.DefaultClient.Do(q)
			if err != nil || a.StatusCode != http.StatusOK {
				t.Fatal(a, err)
			}
			io.Copy(io.Discard, a.Body)
			a.Body.Close()
		}
		c.mu.Lock()
		c.requests = nil
		c.mu.Unlock()
	}
}
