package gateway

import (
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
)

// gatewayRig is an AI company with books of its own, a cluster, and a gateway as a process between them.
type gatewayRig struct {
	*e2e.Cluster
	company *demo.Provider
	key     client.Key
	addr    string
	process *e2e.Process
	args    []string
}

// marker stands in every prompt of these tests. It must be nowhere afterwards.
const marker = "xylophone-zeppelin"

func newGatewayRig(t *testing.T, nodes int) *gatewayRig {
	t.Helper()
	company := demo.New(demo.Options{Orders: true, Key: "sk-company"})
	server := httptest.NewServer(company)
	t.Cleanup(server.Close)
	r := &gatewayRig{Cluster: e2e.StartCluster(t, nodes, nil), company: company, addr: e2e.Loopback(e2e.FreePorts(t, 1))}
	r.Put(0, "/v1/accounts/acme", client.Account{Name: "Acme"})
	if err := r.Insist(http.MethodPost, "http://"+r.Nodes[0].Admin+"/v1/accounts/acme/keys", client.Key{Name: "test", Entity: "acme"}, &r.key); err != nil {
		t.Fatal(err)
	}
	providers := filepath.Join(r.Dir, "providers.yaml")
	text := fmt.Sprintf("providers:\n  - {id: open, kind: openai, base_url: %q, credential: sk-company}\n  - {id: claude, kind: anthropic, base_url: %q, credential: sk-company}\n", server.URL+"/v1", server.URL)
	if err := os.WriteFile(providers, []byte(text), e2e.ModePrivate); err != nil {
		t.Fatal(err)
	}
	r.args = []string{"gateway", "--gateway-addr", r.addr, "--providers", providers, "--outbound-allow", "127.0.0.0/8", "--data-dir", filepath.Join(r.Dir, "gateway")}
	for _, n := range r.Nodes {
		r.args = append(r.args, "--endpoint", "http://"+n.HTTP)
	}
	r.startGateway()
	return r
}

func (r *gatewayRig) startGateway() {
	r.T.Helper()
	r.process = e2e.Launch(r.T, filepath.Join(r.Dir, "gateway.log"), []string{"BURSAR_TOKEN=" + r.Token}, r.args...)
	e2e.Eventually(r.T, e2e.ReadyWithin, func() error {
		if !r.process.Running() {
			r.T.Fatalf("the gateway has ended\n%s", r.process.Tail())
		}
		_, _, err := r.Do(r.T.Context(), http.MethodGet, "http://"+r.addr+"/healthz", nil)
		return err
	})
}

// chat is one call as its client saw it.
type chat struct {
	body   string
	status int // 0: no answer came
}

// ask makes the n-th chat with an order to the company, and hangs up after so many events; 0: never.
func (r *gatewayRig) ask(n int64, order string, stream bool, leave int) (c chat) {
	ctx, cancel := context.WithCancel(r.T.Context())
	defer cancel()
	options := ""
	if stream { // with its usage, so that the company gets the very same body
		options = `"stream":true,"stream_options":{"include_usage":true},`
	}
	c = chat{body: fmt.Sprintf(`{"model":"m",%s"messages":[{"role":"user","content":"%s %d [[demo %s]]"}]}`, options, marker, n, order)}
	q, _ := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+r.addr+"/v1/chat/completions", strings.NewReader(c.body))
	q.Header.Set("Authorization", "Bearer "+r.key.Secret)
	q.Header.Set("Bursar-Metadata", fmt.Sprint("chat=", n))
	a, err := r.HTTP.Do(q)
	if err != nil {
		return c
	}
	defer a.Body.Close()
	c.status = a.StatusCode
	for lines, events := bufio.NewScanner(a.Body), 0; (leave == 0 || events < leave) && lines.Scan(); {
		if strings.HasPrefix(lines.Text(), "data:") {
			events++
		}
	}
	return c
}

// lines returns the ledger's lines that charge something, by the number of their chat.
func (r *gatewayRig) lines() map[string]client.LedgerLine {
	r.T.Helper()
	all := map[string]client.LedgerLine{}
	for after := ""; ; {
		var page client.List[client.LedgerLine]
		if err := r.Get(0, "/v1/accounts/acme/ledger?limit=1000&after="+after, &page); err != nil {
			r.T.Fatal(err)
		}
		for _, l := range page.Items {
			if l.Usage["requests"] == 0 {
				continue
			}
			n := cmp.Or(l.Metadata["chat"], l.EventID)
			if _, twice := all[n]; twice {
				r.T.Errorf("chat %s is charged twice", n)
			}
			all[n] = l
		}
		if page.Next == nil {
			return all
		}
		after = *page.Next
	}
}

const gatewayCallers = 8

// Clients hang up, streams break, the company refuses, and the gateway is killed again and again. The ledger has every call that
// the company bills, once, and to the token where the company has told it.
func TestGatewayBooksAreTheCompanysWhateverDies(t *testing.T) {
	t.Parallel()
	calls, killEvery := 200, 1500*time.Millisecond
	if e2e.Long() {
		calls, killEvery = 1000, 10*time.Second
	}
	r := newGatewayRig(t, 1)
	var made, kills atomic.Int64
	chats := make([]chat, calls)
	var callers sync.WaitGroup
	for range gatewayCallers {
		callers.Go(func() {
			for i := made.Add(1) - 1; i < int64(calls); i = made.Add(1) - 1 {
				order, leave := fmt.Sprintf("out=%d rate=300", 20+rand.IntN(80)), 0
				switch n := rand.IntN(100); {
				case n < 10:
					leave = 5
				case n < 15:
					order += " cut=12"
				case n < 20:
					order += " status=429"
				}
				if chats[i] = r.ask(i, order, leave > 0 || rand.IntN(2) == 0, leave); chats[i].status == 0 {
					time.Sleep(100 * time.Millisecond) // the gateway is being started anew
				}
			}
		})
	}
	over := make(chan struct{})
	go func() { callers.Wait(); close(over) }()
	for killing := true; killing; {
		select {
		case <-over:
			killing = false
		case <-time.After(killEvery):
			r.process.Kill()
			kills.Add(1)
			r.startGateway()
		}
	}
	if code := r.process.Stop(syscall.SIGTERM, time.Minute); code != e2e.ExitDone {
		t.Errorf("the gateway ended with code %d\n%s", code, r.process.Tail())
	}
	r.compare(chats, kills.Load())
	r.findMarker()
}

// compare holds the ledger to the company's books, chat by chat.
//
// The journal has a call before it goes out. A gateway that is killed in between, or before it has read a
// refusal, cannot know that the call cost nothing. So a chat that got no answer may be charged what it held.
func (r *gatewayRig) compare(chats []chat, kills int64) {
	r.T.Helper()
	r.company.Billed(time.Minute)
	bills := map[[sha256.Size]byte]demo.Usage{}
	for _, c := range r.company.Calls() {
		bills[c.Body] = c.Usage
	}
	lines, by, off, unbilled := r.lines(), map[string]int{}, int64(0), int64(0)
	for n, c := range chats {
		bill := bills[sha256.Sum256([]byte(c.body))]
		l, booked := lines[fmt.Sprint(n)]
		delete(lines, fmt.Sprint(n))
		by[l.Basis]++
		in, out, ok := l.Usage["input_tokens"], l.Usage["output_tokens"], true
		switch {
		case !booked:
			ok = bill.Requests == 0
		case bill.Requests == 0:
			ok = l.Basis == client.BasisHeld && c.status == 0
			unbilled++
		case l.Basis == client.BasisTold:
			ok = in == bill.Input && out == bill.Output
		case l.Basis == client.BasisCounted: // of what had come, which is no more than was made
			ok = out <= bill.Output
			off += bill.Output - out
		}
		if !ok {
			r.T.Errorf("chat %d, answered %d: the ledger has %v (%s), the company bills %+v", n, c.status, l.Usage, l.Basis, bill)
		}
	}
	unbilled += int64(len(lines)) // killed between check and journal: the node has charged the hold when it expired
	r.T.Logf("%d kills: %d told, %d counted with %d tokens too few in all, %d held; %d lines that the company does not bill",
		kills, by[client.BasisTold], by[client.BasisCounted], off, by[client.BasisHeld], unbilled)
	if by[client.BasisTold] == 0 || unbilled > kills*gatewayCallers {
		r.T.Errorf("want calls that are told, and no more lines without a bill than calls were under way at the kills")
	}
}

// findMarker looks for what stood in the prompts in all that was written.
func (r *gatewayRig) findMarker() {
	err := filepath.WalkDir(r.Dir, func(path string, d os.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		b, err := os.ReadFile(path)
		for _, secret := range []string{marker, r.key.Secret} {
			if strings.Contains(string(b), secret) {
				r.T.Errorf("%s holds %q", path, secret)
			}
		}
		return err
	})
	if err != nil {
		r.T.Error(err)
	}
}

func TestNodeServesAGatewayOfItsOwn(t *testing.T) {
	t.Parallel()
	addr := e2e.Loopback(e2e.FreePorts(t, 1))
	c := e2e.StartCluster(t, 1, func(n *e2e.Node) { n.ExtraArgs = append(n.ExtraArgs, "--gateway-addr", addr) })
	c.Put(0, "/v1/accounts/acme", client.Account{Name: "Acme"})
	var key client.Key
	if err := c.Insist(http.MethodPost, "http://"+c.Nodes[0].Admin+"/v1/accounts/acme/keys", client.Key{Name: "test", Entity: "acme"}, &key); err != nil {
		t.Fatal(err)
	}
	r := &gatewayRig{Cluster: c, key: key, addr: addr}
	q, _ := http.NewRequest(http.MethodPost, "http://"+addr+"/v1/messages", strings.NewReader(`{"model":"demo","max_tokens":5,"messages":[]}`))
	q.Header.Set("X-Api-Key", key.Secret)
	a, err := e2e.Send(c.HTTP, q)
	if err != nil || a.StatusCode != http.StatusOK {
		t.Fatalf("%v %v", a, err)
	}
	a.Body.Close()
	if code := c.Nodes[0].Stop(syscall.SIGTERM, 20*time.Second); code != e2e.ExitDone {
		t.Fatalf("the node ended with code %d\n%s", code, c.Nodes[0].Tail())
	}
	c.Start(0)
	c.WaitReady(0)
	if lines := r.lines(); len(lines) != 1 {
		t.Errorf("the ledger has %v", lines)
	}
}
