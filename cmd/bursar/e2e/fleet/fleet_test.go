package fleet

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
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

const (
	rootToken = "bt_fleet_root_token_0123456789"
	// The offsets of a node's ports from the first. Node i adds i, and twice that for the last.
	gatewayPort, dataPort, adminPort, peerPort, standalonePort = 0, 10, 20, 30, 50
)

// fleet is nodes that `bursar init` has set up, and a provider that keeps books.
type fleet struct {
	*e2e.Cluster
	port     int
	programs map[int]string // of nodes that do not run this source
	flags    []string
	delays   [5]atomic.Int64 // of each node's syncs
	slowable bool
	billed   atomic.Int64 // in billionths of a dollar
	keys     []string

	mu     sync.Mutex
	frozen map[int]bool
}

func newFleet(t *testing.T, nodes int, change func(*fleet)) *fleet {
	f := &fleet{
		Cluster: &e2e.Cluster{T: t, Dir: e2e.DataDir(t), Token: rootToken, HTTP: &http.Client{Timeout: 40 * time.Second}},
		port:    e2e.FreePorts(t, 60), programs: map[int]string{}, frozen: map[int]bool{},
	}
	if change != nil {
		change(f)
	}
	t.Cleanup(f.Report)
	f.run(f.program(0), "init", "--dir", f.Dir, "--nodes", fmt.Sprint(nodes), "--base-port", fmt.Sprint(f.port+dataPort))
	for i := range nodes {
		f.place(i)
		f.start(i)
	}
	for i := range nodes {
		f.WaitReady(i)
	}
	f.setUp()
	return f
}

func (f *fleet) addr(offset, i int) string { return e2e.Loopback(f.port + offset + i) }
func (f *fleet) settings(i int) string     { return filepath.Join(f.Dir, fmt.Sprintf("node-%d.yaml", i+1)) }

func (f *fleet) program(i int) string {
	if other := f.programs[i]; other != "" {
		return other
	}
	return e2e.Program(f.T)
}

func (f *fleet) place(i int) {
	name := fmt.Sprintf("node-%d", i+1)
	f.Nodes = append(f.Nodes, &e2e.Node{Name: name, HTTP: f.addr(dataPort, i), Admin: f.addr(adminPort, i), Dir: filepath.Join(f.Dir, "data", name)})
}

func (f *fleet) start(i int) {
	launch := func() {
		n, args := f.Nodes[i], slices.Concat([]string{"serve", "--config", f.settings(i)}, f.flags)
		n.Process = e2e.LaunchProgram(f.T, f.program(i), filepath.Join(f.Dir, n.Name+".log"), []string{e2e.RootTokenEnv + "=" + rootToken}, args...)
	}
	if !f.slowable {
		launch()
		return
	}
	withSlowSyncs(f.T, &f.delays[i], launch)
}

// add starts one more node, with a copy of the first one's settings.
func (f *fleet) add() {
	i := len(f.Nodes)
	f.place(i)
	f.bursar("certs", "make", "--dir", filepath.Join(f.Dir, "certs"), "--skip-existing", f.Nodes[i].Name)
	first, err := os.ReadFile(f.settings(0))
	if err != nil {
		f.T.Fatal(err)
	}
	text := strings.ReplaceAll(string(first), "node-1", f.Nodes[i].Name)
	text = regexp.MustCompile(`(?m)^  (join|bootstrap-\w+|(gateway|http|admin|peer|gossip)-addr): .*\n`).ReplaceAllString(text, "")
	text += fmt.Sprintf("  gateway-addr: %s\n  http-addr: %s\n  admin-addr: %s\n  peer-addr: %s\n  gossip-addr: %s\n  join: [%s, %s]\n",
		f.addr(gatewayPort, i), f.addr(dataPort, i), f.addr(adminPort, i), f.addr(peerPort, 2*i), f.addr(peerPort, 2*i+1), f.addr(peerPort, 1), f.addr(peerPort, 3))
	if err := os.WriteFile(f.settings(i), []byte(text), e2e.ModePrivate); err != nil {
		f.T.Fatal(err)
	}
	f.start(i)
}

func (f *fleet) restart(i int) {
	f.Nodes[i].Stop(syscall.SIGTERM, 3*time.Minute)
	f.start(i)
	f.WaitReady(i)
}

func (f *fleet) lose(i int) {
	f.Nodes[i].Kill()
	if err := os.RemoveAll(f.Nodes[i].Dir); err != nil {
		f.T.Fatal(err)
	}
}

func (f *fleet) freeze(i int, frozen bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.frozen[i] = frozen
	signal := syscall.SIGCONT
	if frozen {
		signal = syscall.SIGSTOP
	}
	if err := f.Nodes[i].Cmd.Process.Signal(signal); err != nil {
		f.T.Fatal(err)
	}
}

// admins returns the control planes that can answer.
func (f *fleet) admins() (all []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for i, n := range f.Nodes {
		if n.Process != nil && n.Running() && !f.frozen[i] {
			all = append(all, "http://"+n.Admin)
		}
	}
	return all
}

func (f *fleet) run(program string, args ...string) string {
	f.T.Helper()
	out, code := f.try(program, args...)
	if code != 0 {
		f.T.Fatalf("bursar %s: %s", strings.Join(args, " "), out)
	}
	return out
}

func (f *fleet) try(program string, args ...string) (output string, code int) {
	env := []string{"BURSAR_TOKEN=" + rootToken}
	if admins := f.admins(); len(admins) > 0 {
		env = append(env, "BURSAR_ADMIN="+strings.Join(admins, ","))
	}
	p := e2e.LaunchProgram(f.T, program, filepath.Join(f.T.TempDir(), "command.log"), env, args...)
	if code = p.Wait(3 * time.Minute); code != 0 {
		return p.Stdout.String() + p.Logged(), code
	}
	return p.Stdout.String(), 0
}

func (f *fleet) bursar(args ...string) string {
	f.T.Helper()
	return f.run(e2e.Program(f.T), args...)
}

func (f *fleet) api(method, path string, body, answer any) {
	f.T.Helper()
	if err := f.Insist(method, f.admins()[0]+path, body, answer); err != nil {
		f.T.Fatal(err)
	}
}

func (f *fleet) status() (c client.Cluster) {
	f.api(http.MethodGet, "/v1/cluster", nil, &c)
	return c
}

func (f *fleet) awaitVoters(want int) {
	f.T.Helper()
	e2e.Eventually(f.T, 2*time.Minute, func() error {
		voters, live := 0, 0
		for _, m := range f.status().Members {
			if m.Voter {
				voters++
			}
			if m.Voter && m.Status == "live" {
				live++
			}
		}
		if voters != want || live != want {
			return fmt.Errorf("%d of %d voters are live, want %d", live, voters, want)
		}
		return nil
	})
}

type object = map[string]any

// setUp makes one key each for a developer, a prepaid customer, a shop with end users, and a job under a rate limit.
func (f *fleet) setUp() {
	const account = "/v1/accounts/acme"
	provider := httptest.NewServer(http.HandlerFunc(f.provide))
	f.T.Cleanup(provider.Close)
	credential := filepath.Join(f.Dir, "provider.key")
	if err := os.WriteFile(credential, []byte("x"), e2e.ModePrivate); err != nil {
		f.T.Fatal(err)
	}
	f.api(http.MethodPut, "/v1/entity-types", object{"entity_types": []object{{"id": "project"}}}, nil)
	f.api(http.MethodPut, "/v1/prices", object{"mid": object{"input_cost_per_token": inputPrice / 1e9, "output_cost_per_token": outputPrice / 1e9, "mode": "chat"}}, nil)
	f.api(http.MethodPut, account, object{"name": "Acme"}, nil)
	bursar := func(args ...string) { f.run(f.program(0), args...) }
	bursar("provider", "set", "mock", "--kind", "openai", "--base-url", provider.URL+"/v1", "--models", "mid", "--credential-file", credential)
	for _, id := range []string{"developer", "customer", "shop", "job"} {
		var key struct{ Secret string }
		f.api(http.MethodPut, account+"/entities", object{"entities": []object{{"id": id, "type": "project"}}}, nil)
		f.api(http.MethodPost, account+"/keys", object{"name": id, "entity": id}, &key)
		f.keys = append(f.keys, key.Secret)
	}
	f.api(http.MethodPut, account+"/assignments", object{"assignments": []object{
		{"entity": "acme", "capability": "usd", "limit": int64(50_000e9), "cadence": "month"},
		{"entity": "developer", "capability": "usd", "limit": int64(200e9), "cadence": "day"},
		{"entity": "customer", "capability": "usd", "limit": 0, "cadence": "never"},
	}}, nil)
	var prepaid struct{ Items []struct{ ID string } }
	f.api(http.MethodGet, account+"/assignments?entity=customer", nil, &prepaid)
	bursar("credit", "grant", "acme", prepaid.Items[0].ID, "10000", "--id", "pack")
	bursar("default", "set", "acme", "shoppers", "--subject", "end_user", "--under", "shop", "--budget", "usd=0.50/day")
	bursar("policy", "set", "acme", "paced", "--rate", "requests=600/minute")
	bursar("policy", "bind", "acme", "paced", "job")
}

// ledgerUSD returns what the ledger adds up to.
func (f *fleet) ledgerUSD() (sum int64) {
	lines := bufio.NewScanner(bytes.NewBufferString(f.bursar("ledger", "list", "acme", "-o", "ndjson")))
	for lines.Scan() {
		var l client.LedgerLine
		if err := json.Unmarshal(lines.Bytes(), &l); err != nil {
			f.T.Fatal(err)
		}
		sum += l.Usage["usd"]
	}
	return sum
}
