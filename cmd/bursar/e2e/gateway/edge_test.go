package gateway

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// talker is a provider whose streams go on until it is told to end them.
type talker struct {
	ending atomic.Int64 // streams that began before this changed end
	billed atomic.Int64 // output tokens
}

func (p *talker) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	const perEvent = 8
	io.Copy(io.Discard, r.Body)
	w.Header().Set("Content-Type", "text/event-stream")
	made := int64(0)
	for began := p.ending.Load(); p.ending.Load() == began && r.Context().Err() == nil; time.Sleep(100 * time.Millisecond) {
		fmt.Fprintf(w, "data: {\"id\":\"c\",\"model\":\"m\",\"choices\":[{\"index\":0,\"delta\":{\"content\":%q}}]}\n\n", strings.Repeat(" word", perEvent))
		w.(http.Flusher).Flush()
		made += perEvent
	}
	p.billed.Add(made)
	fmt.Fprintf(w, "data: {\"id\":\"c\",\"model\":\"m\",\"choices\":[],\"usage\":{\"prompt_tokens\":1,\"completion_tokens\":%d}}\n\ndata: [DONE]\n\n", made)
}

// newTalkerRig starts a cluster with a hard budget, and returns it with the flags of a gateway that calls p.
func newTalkerRig(t *testing.T, nodes int, p *talker) *gatewayRig {
	server := httptest.NewServer(p)
	t.Cleanup(func() { p.ending.Add(1); server.Close() })
	r := &gatewayRig{Cluster: e2e.StartCluster(t, nodes, nil)}
	r.Put(0, "/v1/accounts/acme", client.Account{Name: "Acme"})
	r.Put(0, "/v1/accounts/acme/assignments", map[string]any{"assignments": []any{map[string]any{"entity": "acme", "capability": "output_tokens", "limit": 1e9, "cadence": "never"}}})
	if err := r.Insist(http.MethodPost, "http://"+r.Nodes[0].Admin+"/v1/accounts/acme/keys", client.Key{Name: "test", Entity: "acme"}, &r.key); err != nil {
		t.Fatal(err)
	}
	r.args = []string{"gateway", "--outbound-allow", "127.0.0.0/8", "--providers",
		writeFile(t, "providers.yaml", fmt.Sprintf("providers: [{id: p, kind: openai, base_url: %q, credential: c}]", server.URL+"/v1"))}
	for _, n := range r.Nodes {
		r.args = append(r.args, "--endpoint", "http://"+n.HTTP)
	}
	return r
}

func writeFile(t *testing.T, name, text string) string {
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), e2e.ModePrivate); err != nil {
		t.Fatal(err)
	}
	return path
}

// another starts a gateway with an address and a directory of its own.
func (r *gatewayRig) another(flags ...string) *gatewayRig {
	g := *r
	g.addr = e2e.Loopback(e2e.FreePorts(r.T, 1))
	g.args = slices.Concat(r.args, []string{"--gateway-addr", g.addr, "--data-dir", r.T.TempDir()}, flags)
	g.startGateway()
	return &g
}

// streams are calls that are read in the background.
type streams struct {
	sync.WaitGroup
	mu    sync.Mutex
	lasts []string // the last event of each that has ended
}

// open returns once one more stream has begun.
func (s *streams) open(r *gatewayRig, addr string) {
	var resp *http.Response
	e2e.Eventually(r.T, e2e.ReadyWithin, func() (err error) {
		q, _ := http.NewRequestWithContext(r.T.Context(), http.MethodPost, "http://"+addr+"/v1/chat/completions", strings.NewReader(`{"model":"m","stream":true,"messages":[{"role":"user","content":"go"}]}`))
		q.Header.Set("Authorization", "Bearer "+r.key.Secret)
		if resp, err = http.DefaultTransport.RoundTrip(q); err == nil && resp.StatusCode != http.StatusOK {
			resp.Body.Close()
			err = fmt.Errorf("status %d", resp.StatusCode)
		}
		return err
	})
	s.Go(func() {
		defer resp.Body.Close()
		last := ""
		for lines := bufio.NewScanner(resp.Body); lines.Scan(); {
			if lines.Text() != "" {
				last = lines.Text()
			}
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		s.lasts = append(s.lasts, last)
	})
}

func (r *gatewayRig) wantStatus(url string, want int) {
	r.T.Helper()
	e2e.Eventually(r.T, e2e.ReadyWithin, func() error {
		if status, body, err := r.Do(r.T.Context(), http.MethodGet, url, nil); status != want {
			return fmt.Errorf("%s: %d %s %v, want %d", url, status, body, err, want)
		}
		return nil
	})
}

// The streams outgrow their holds all the time, also while the node that made a hold is away.
func TestARollingRestartCutsNoneOfFiftyStreams(t *testing.T) {
	e2e.NotShort(t)
	t.Parallel()
	const count = 50
	var provider talker
	r := newTalkerRig(t, 3, &provider)
	gateways := []*gatewayRig{r.another("--stop-delay", "1s"), r.another("--stop-delay", "1s")}
	var s streams
	for i := range count {
		s.open(r, gateways[i%2].addr)
	}
	for i, n := range r.Nodes {
		if code := n.Stop(syscall.SIGTERM, e2e.StopWithin); code != 0 {
			t.Fatalf("%s ended with %d\n%s", n.Name, code, n.Tail())
		}
		r.Start(i)
		r.WaitReady(i)
	}
	var stopping sync.WaitGroup
	for _, old := range gateways {
		next := r.another()
		r.wantStatus("http://"+next.addr+"/readyz", http.StatusOK)
		stopping.Go(func() {
			if code := old.process.Stop(syscall.SIGTERM, e2e.StopWithin); code != 0 {
				t.Errorf("a gateway ended with %d\n%s", code, old.process.Tail())
			}
		})
		e2e.Eventually(t, e2e.ReadyWithin, func() error {
			if _, _, err := r.Do(t.Context(), http.MethodGet, "http://"+old.addr+"/readyz", nil); err == nil {
				return fmt.Errorf("its port is still open")
			}
			return nil
		})
		s.open(r, next.addr)
	}
	provider.ending.Add(1)
	s.Wait()
	stopping.Wait()
	if cut := slices.DeleteFunc(s.lasts, func(last string) bool { return last == "data: [DONE]" }); len(cut) > 0 {
		t.Fatalf("%d streams were cut, the first with %s", len(cut), cut[0])
	}
	e2e.Eventually(t, e2e.ReadyWithin, func() error {
		lines, booked := r.lines(), int64(0)
		for _, l := range lines {
			booked += l.Usage["output_tokens"]
		}
		if len(lines) != count+len(gateways) || booked != provider.billed.Load() {
			return fmt.Errorf("the ledger has %d calls of %d tokens, and the provider bills %d", len(lines), booked, provider.billed.Load())
		}
		return nil
	})
}

func TestAStreamThatOutlastsTheDrainGetsAnErrorEventAndItsLine(t *testing.T) {
	e2e.NotShort(t)
	t.Parallel()
	r := newTalkerRig(t, 1, new(talker))
	g := r.another("--drain-timeout", "200ms")
	var s streams
	s.open(r, g.addr)
	if code := g.process.Stop(syscall.SIGTERM, e2e.StopWithin); code != 0 {
		t.Errorf("it ended with %d\n%s", code, g.process.Tail())
	}
	if s.Wait(); !strings.Contains(s.lasts[0], `"error"`) {
		t.Errorf("the stream ended with %s", s.lasts[0])
	}
	if lines := r.lines(); len(lines) != 1 {
		t.Errorf("the ledger has %d lines when the gateway has ended, want 1", len(lines))
	}
}

// A CLI, a gateway, a node and a provider all talk over TLS, with private authorities.
func TestEveryPublicPortHasTLSAndTakesARenewedCertificate(t *testing.T) {
	e2e.NotShort(t)
	t.Parallel()
	provider := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		io.WriteString(w, `{"id":"c","model":"m","choices":[],"usage":{"prompt_tokens":3,"completion_tokens":2}}`)
	}))
	defer provider.Close()
	certs := t.TempDir()
	e2e.MakeCerts(t, certs, false, "localhost")
	ours, err := os.ReadFile(filepath.Join(certs, "ca.pem"))
	if err != nil {
		t.Fatal(err)
	}
	roots := string(ours) + string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: provider.Certificate().Raw}))
	flags := []string{"--ca-file", writeFile(t, "roots.pem", roots), "--https-cert", filepath.Join(certs, "localhost.pem"), "--https-key", filepath.Join(certs, "localhost-key.pem"),
		"--outbound-allow", "127.0.0.0/8", "--providers", writeFile(t, "p.yaml", fmt.Sprintf("providers: [{id: p, kind: openai, base_url: %q, credential: c}]", provider.URL))}
	port := e2e.FreePorts(t, 3)
	inside, beside, metrics := e2e.Loopback(port), e2e.Loopback(port+1), e2e.Loopback(port+2)
	url := func(addr string) string { return "https://" + strings.Replace(addr, "127.0.0.1", "localhost", 1) }
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(ours)
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: pool}, ForceAttemptHTTP2: true, DisableKeepAlives: true}
	r := &gatewayRig{Cluster: &e2e.Cluster{T: t, Dir: e2e.DataDir(t), Token: "test-root-token-1", HTTP: &http.Client{Transport: transport, Timeout: e2e.CallTimeout}}}
	n := r.AddNode()
	n.ExtraArgs = append([]string{"--bootstrap-expect", "1", "--gateway-addr", inside}, flags...)
	r.Start(0)
	token := []string{"BURSAR_TOKEN=" + r.Token}
	e2e.Launch(t, filepath.Join(r.Dir, "gateway.log"), token, append([]string{"gateway", "--endpoint", url(n.HTTP), "--gateway-addr", beside, "--metrics-addr", metrics, "--data-dir", t.TempDir()}, flags...)...)
	for _, addr := range []string{n.HTTP, n.Admin, inside, beside} {
		r.wantStatus(url(addr)+"/readyz", http.StatusOK)
	}
	cli := e2e.Launch(t, filepath.Join(r.Dir, "cli.log"), token, "account", "create", "acme", "Acme", "--admin", url(n.Admin), flags[0], flags[1])
	if code := cli.Wait(e2e.StopWithin); code != 0 {
		t.Fatalf("the CLI ended with %d\n%s", code, cli.Tail())
	}
	if err := r.Insist(http.MethodPost, url(n.Admin)+"/v1/accounts/acme/keys", client.Key{Name: "k", Entity: "acme"}, &r.key); err != nil {
		t.Fatal(err)
	}
	caller := *r.Cluster
	caller.Token = r.key.Secret
	for _, addr := range []string{inside, beside} {
		if err := caller.Insist(http.MethodPost, url(addr)+"/v1/chat/completions", map[string]any{"model": "m", "messages": []any{}}, nil); err != nil {
			t.Error(err)
		}
	}

	serial := func(addr string) string {
		resp, err := r.HTTP.Get(url(addr) + "/metrics")
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		text, _ := io.ReadAll(resp.Body)
		if addr == metrics && !(strings.Contains(string(text), `expiry_timestamp_seconds{certificate="https"}`) && strings.Contains(string(text), "bursar_build_info{")) {
			t.Errorf("metrics: %s", text)
		}
		return resp.TLS.PeerCertificates[0].SerialNumber.String()
	}
	before := serial(n.HTTP)
	e2e.MakeCerts(t, certs, true, "localhost")
	for _, addr := range []string{n.HTTP, n.Admin, inside, beside, metrics} {
		if serial(addr) == before {
			t.Errorf("%s still has the old certificate", addr)
		}
	}
}
