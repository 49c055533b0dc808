//go:build unix

package gateway

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"maps"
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
//	go test -run '^$' -bench Dialects -benchtime 100x ./client/gateway
func BenchmarkDialects(b *testing.B) {
	peers := exec.Command(os.Args[0], "-test.run", "^TestPeersOfTheBenchmark$")
	peers.Env = append(os.Environ(), peersVariable+"=1")
	orders, _ := peers.StdinPipe()
	said, _ := peers.StdoutPipe()
	if err := peers.Start(); err != nil {
		b.Fatal(err)
	}
	defer func() { orders.Close(); peers.Wait() }()
	replies := bufio.NewReader(said)
	var nodeURL, cloudURL string
	fmt.Fscanln(replies, &nodeURL, &cloudURL)
	c, err := client.New(client.Options{Endpoints: []string{nodeURL}, Token: "bt_test", TryTimeout: 30 * time.Second, Timeout: time.Minute})
	if err != nil {
		b.Fatal(err)
	}
	defer c.Close()
	providers := append(cloudProviders(cloudURL), Provider{ID: "open", Kind: KindOpenAI, BaseURL: cloudURL + "/v1", Credential: "k", Models: []string{"plain"}})
	g, err := New(Options{Client: c, Providers: providers, Dir: b.TempDir(), Allow: loopback, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		b.Fatal(err)
	}
	defer g.Close(context.Background())
	server := httptest.NewServer(g)
	defer server.Close()

	names, took := slices.Sorted(maps.Keys(benchCalls())), map[string][]time.Duration{}
	for b.Loop() {
		for _, name := range names {
			before := processorTime()
			fmt.Fprintln(orders, server.URL, name)
			if reply, _ := replies.ReadString('\n'); reply != "done\n" {
				b.Fatalf("%s: %s", name, reply)
			}
			took[name] = append(took[name], (processorTime()-before)/benchBatch)
		}
	}
	median := func(name string) time.Duration { return slices.Sorted(slices.Values(took[name]))[len(took[name])/2] }
	for _, name := range names {
		measure := "openai"
		if _, streams := streamCalls[name]; streams || name == "openai stream" {
			measure = "openai stream"
		}
		fmt.Printf("%-28s %5d µs %+4.0f %%\n", name, median(name).Microseconds(), 100*(median(name).Seconds()/median(measure).Seconds()-1))
	}
}

func processorTime() time.Duration {
	var u syscall.Rusage
	syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// TestPeersOfTheBenchmark is the other process. It makes the calls that each line of its input names.
func TestPeersOfTheBenchmark(t *testing.T) {
	if os.Getenv(peersVariable) == "" {
		return
	}
	c, calls := new(cloud), benchCalls()
	fmt.Println(newNode(t, ports{}, 1<<50).url, ports{}.serve(t, c))
	prompt := strings.Repeat("The quick brown fox jumps over the lazy dog. ", 180)
	for orders := bufio.NewScanner(os.Stdin); orders.Scan(); fmt.Println("done") {
		url, name, _ := strings.Cut(orders.Text(), " ")
		for range benchBatch {
			q, _ := http.NewRequest(http.MethodPost, url+calls[name].path, strings.NewReader(calls[name].with(prompt)))
			q.Header.Set("Authorization", "Bearer acme")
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
