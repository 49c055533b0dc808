package lifecycle

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// Without a leader a node goes on deciding from what it holds, for as long as
// its staleness bound says; then it stops, and comes back by itself.
func TestNodeWithoutLeaderDecidesWithinItsBound(t *testing.T) {
	t.Parallel()
	const (
		bound   = 10 * time.Second
		sureOut = bound + 4*time.Second
		sureIn  = bound - 3*time.Second
	)
	c := e2e.StartCluster(t, 3, nil)
	c.MakeTeam("team", 1_000_000)
	for i := range c.Nodes {
		if !c.Allows(i, "team") {
			t.Fatalf("%s refuses with a leader", c.Nodes[i].Name)
		}
	}
	heard := time.Now()
	c.Nodes[0].Kill()
	c.Nodes[1].Kill()
	alone := time.Now()
	for time.Since(heard) < sureIn {
		// A check that a busy machine has delayed until the bound may be answered either way.
		if status, allowed := c.CheckOn(2, "team"); !allowed && time.Since(heard) < bound-time.Second {
			t.Fatalf("%v without a leader: %d, allowed %v", time.Since(heard), status, allowed)
		}
		time.Sleep(200 * time.Millisecond)
	}
	time.Sleep(sureOut - time.Since(alone))
	if status, _ := c.CheckOn(2, "team"); status != http.StatusServiceUnavailable {
		t.Errorf("%v without a leader: a check answers %d, want 503", time.Since(alone), status)
	}
	if err := c.Ready(2); err == nil {
		t.Errorf("%v without a leader /readyz is still green", time.Since(alone))
	}
	c.Start(0)
	c.Start(1)
	for i := range c.Nodes {
		c.WaitReady(i)
		if !c.Allows(i, "team") {
			t.Errorf("%s refuses after healing", c.Nodes[i].Name)
		}
	}
}

func TestFourthNodeJoinsAndOneStopsGracefully(t *testing.T) {
	t.Parallel()
	c := e2e.StartCluster(t, 3, nil)
	c.MakeTeam("team", 10_000)
	c.AddNode()
	c.Start(3)
	c.WaitReady(3)
	e2e.Eventually(t, e2e.ReadyWithin, func() error {
		var cl client.Cluster
		if err := c.Get(3, "/v1/cluster", &cl); err != nil {
			return err
		}
		for _, m := range cl.Members {
			if m.ID == "node-4" && m.Voter && m.Status == "live" {
				return nil
			}
		}
		return fmt.Errorf("node-4 is no voter: %+v", cl.Members)
	})
	l := &e2e.Load{C: c, Team: "team", Limit: 10_000, Pick: func() int { return 3 }}
	for range 20 {
		reservation, ok := l.Reserve(t.Context(), time.Minute, true)
		if !ok {
			t.Fatal("the new node refused")
		}
		l.Ingest(t.Context(), "evt-"+reservation, reservation)
	}
	l.Faults()
	if code := c.Nodes[3].Stop(syscall.SIGTERM, e2e.StopWithin); code != e2e.ExitDone {
		t.Fatalf("stopped with code %d\n%s", code, c.Nodes[3].Tail())
	}
	// What a node that stopped in order had is not in doubt, and others can spend it.
	c.Settles("team", 20, 20*time.Second)
	e2e.Eventually(t, 20*time.Second, func() error {
		b, err := c.Balance(0, "team")
		if err == nil && b.Leased["node-4"] != 0 {
			err = fmt.Errorf("node-4 stopped and still has %d", b.Leased["node-4"])
		}
		return err
	})
}

// A caller who does not read an export, and one who does not send what it announced, keep a leader neither
// from stopping in time nor from handing over.
func TestALeaderStopsInTimeWhileItsControlPlaneIsBusy(t *testing.T) {
	e2e.NotShort(t)
	t.Parallel()
	const stopTimeout = 12 * time.Second
	c := e2e.StartCluster(t, 3, func(n *e2e.Node) { n.ExtraArgs = []string{"--stop-timeout", stopTimeout.String()} })
	c.MakeTeam("team", 1)
	leader := c.Leader()
	tn := c.Nodes[leader]
	// More than the sockets' buffers hold: what they do not, the export waits for.
	for batch := range 12 {
		var events []client.Event
		for i := range 250 {
			events = append(events, client.Event{
				ID: fmt.Sprintf("evt-%d-%d", batch, i), Account: e2e.Account, Entities: []string{"team"},
				Usage: client.Usage{"requests": 0}, Metadata: map[string]string{"note": strings.Repeat("x", 3_500)},
			})
		}
		if err := c.Insist(http.MethodPost, "http://"+tn.HTTP+"/v1/ingest", map[string]any{"events": events}, nil); err != nil {
			t.Fatal(err)
		}
	}
	if status, _, err := c.Ask(http.MethodGet, "http://"+tn.Admin+"/v1/accounts/"+e2e.Account+"/ledger?limit=1", nil); err != nil || status != http.StatusOK {
		t.Fatal(status, err)
	}
	ask := func(head string) net.Conn {
		conn, err := net.Dial("tcp", tn.Admin)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		conn.(*net.TCPConn).SetReadBuffer(4 << 10)
		fmt.Fprintf(conn, head+"\r\nHost: x\r\nAuthorization: Bearer %s\r\n\r\n", c.Token)
		return conn
	}
	ask("PUT /v1/accounts/" + e2e.Account + " HTTP/1.1\r\nContent-Type: application/json\r\nContent-Length: 100")
	export := ask("GET /v1/accounts/" + e2e.Account + "/ledger HTTP/1.1\r\nAccept: application/x-ndjson")
	if line, err := bufio.NewReaderSize(export, 16).ReadString('\n'); err != nil || !strings.Contains(line, "200") {
		t.Fatalf("%q, %v", line, err)
	}
	if code := tn.Stop(syscall.SIGTERM, e2e.StopWithin); code != e2e.ExitDone {
		t.Errorf("stopped with code %d\n%s", code, tn.Tail())
	}
	log := tn.Logged()
	if !strings.Contains(log, "requests to the control plane are cut off") {
		t.Error("nothing was in progress when the node stopped")
	}
	if strings.Contains(log, "leadership could not be handed over") || !strings.Contains(log, `"msg":"stopped"`) {
		t.Errorf("leadership was not handed over in order\n%s", tn.Tail())
	}
	if next := c.Leader(); next == leader {
		t.Errorf("the stopped %s is said to lead", tn.Name)
	}
}

// HTTP clients open connections in reserve, and the server counts one as busy until it is five seconds old.
func TestANodeStopsInTimeThoughAConnectionWasNeverUsed(t *testing.T) {
	t.Parallel()
	c := e2e.StartCluster(t, 1, func(n *e2e.Node) { n.ExtraArgs = []string{"--stop-timeout", "4s"} })
	reserve, err := net.Dial("tcp", c.Nodes[0].HTTP)
	if err != nil {
		t.Fatal(err)
	}
	defer reserve.Close()
	if code := c.Nodes[0].Stop(syscall.SIGTERM, e2e.StopWithin); code != e2e.ExitDone {
		t.Errorf("stopped with code %d\n%s", code, c.Nodes[0].Tail())
	}
}

func TestReadinessIsRedBeforeTheNodeStops(t *testing.T) {
	t.Parallel()
	const delay = 8 * time.Second
	c := e2e.StartCluster(t, 1, func(n *e2e.Node) { n.ExtraArgs = []string{"--stop-delay", delay.String()} })
	c.MakeTeam("team", 100)
	c.Nodes[0].Cmd.Process.Signal(syscall.SIGTERM)
	e2e.Eventually(t, delay, func() error {
		if c.Ready(0) == nil {
			return errors.New("/readyz is still green")
		}
		return nil
	})
	if !c.Allows(0, "team") {
		t.Error("within --stop-delay a check is refused")
	}
	if code := c.Nodes[0].Wait(e2e.StopWithin); code != e2e.ExitDone {
		t.Errorf("stopped with code %d\n%s", code, c.Nodes[0].Tail())
	}
}

func TestNodesTalkMutualTLS(t *testing.T) {
	t.Parallel()
	certs := t.TempDir()
	e2e.MakeCerts(t, certs, false, "node-1", "node-2", "node-3")
	c := e2e.StartCluster(t, 3, func(n *e2e.Node) { n.UseTLS(certs) })
	c.MakeTeam("team", 100)
	if !c.Allows(2, "team") {
		t.Error("a check is refused")
	}
	// A certificate that is renewed under a running node serves its next connections.
	e2e.MakeCerts(t, certs, true, "node-1", "node-2", "node-3")
	c.Nodes[1].Kill()
	c.Start(1)
	c.WaitReady(1)
	// A node that another authority vouches for is no peer.
	foreign := t.TempDir()
	e2e.MakeCerts(t, foreign, false, "node-4")
	stranger := c.AddNode()
	stranger.UseTLS(foreign)
	c.Start(3)
	time.Sleep(3 * time.Second)
	if stranger.Running() && c.Ready(3) == nil {
		t.Error("a node of another authority became a member")
	}
	var cl client.Cluster
	if err := c.Get(0, "/v1/cluster", &cl); err != nil || len(cl.Members) != 3 {
		t.Errorf("%d members (%v), want 3: %+v", len(cl.Members), err, cl.Members)
	}
}

func TestFirstRootTokenIsMadeOnceAndWorksEverywhere(t *testing.T) {
	t.Parallel()
	c := e2e.StartCluster(t, 3, func(n *e2e.Node) { n.NoRootToken = true })
	var found []string
	e2e.Eventually(t, e2e.ReadyWithin, func() (err error) {
		found, err = filepath.Glob(filepath.Join(c.Dir, "*", e2e.RootTokenFile))
		if err == nil && len(found) == 0 {
			err = errors.New("no node has written a root token")
		}
		return err
	})
	if len(found) != 1 {
		t.Fatalf("root tokens in %v, want one", found)
	}
	if info, err := os.Stat(found[0]); err != nil || info.Mode().Perm() != e2e.ModePrivate {
		t.Errorf("mode %v, want 0600 (%v)", info.Mode(), err)
	}
	data, err := os.ReadFile(found[0])
	if err != nil {
		t.Fatal(err)
	}
	c.Token = strings.TrimSpace(string(data))
	for i := range c.Nodes {
		e2e.Eventually(t, e2e.ReadyWithin, func() error {
			var cl client.Cluster
			return c.Get(i, "/v1/cluster", &cl)
		})
		if strings.Contains(c.Nodes[i].Logged(), c.Token) {
			t.Errorf("%s has the token in its log", c.Nodes[i].Name)
		}
	}
	leader := c.Leader()
	c.Nodes[leader].Kill()
	c.Start(leader)
	c.WaitReady(leader)
	if again, _ := filepath.Glob(filepath.Join(c.Dir, "*", e2e.RootTokenFile)); len(again) != 1 {
		t.Errorf("root tokens in %v after a change of leader, want one", again)
	}
}

func TestBadStartsSayWhatToDo(t *testing.T) {
	t.Parallel()
	c := e2e.StartCluster(t, 1, nil)
	c.MakeTeam("team", 10)
	tn := c.Nodes[0]
	dir := t.TempDir()
	free := e2e.FreePorts(t, 4)
	args := func(id, dir string, more ...string) []string {
		return append([]string{"serve", "--insecure-peers", "--bootstrap-expect", "1", "--node-id", id, "--data-dir", dir,
			"--http-addr", e2e.Loopback(free), "--admin-addr", e2e.Loopback(free + 1), "--peer-addr", e2e.Loopback(free + 2), "--gossip-addr", e2e.Loopback(free + 3)}, more...)
	}
	stopped := e2e.StartCluster(t, 3, nil)
	stopped.StopAll()
	for _, tt := range []struct {
		name string
		args []string
		env  []string
		code int
		want []string
	}{
		{"data directory in use", args("node-9", tn.Dir), nil, e2e.ExitFailed, []string{"--data-dir", "in use by another bursar process"}},
		{"data plane's port in use", args("node-9", filepath.Join(dir, "a"), "--http-addr", tn.HTTP), nil, e2e.ExitFailed, []string{"--http-addr " + tn.HTTP, "in use"}},
		{"control plane's port in use", args("node-9", filepath.Join(dir, "b"), "--admin-addr", tn.Admin), nil, e2e.ExitFailed, []string{"--admin-addr " + tn.Admin, "in use"}},
		{"peer port in use", args("node-9", filepath.Join(dir, "c"), "--peer-addr", tn.Peer), nil, e2e.ExitFailed, []string{"--peer-addr " + tn.Peer, "in use"}},
		{"gossip port in use", args("node-9", filepath.Join(dir, "d"), "--gossip-addr", tn.Gossip), nil, e2e.ExitFailed, []string{"--gossip-addr " + tn.Gossip, "in use"}},
		{"data directory of another node", args("node-9", stopped.Nodes[0].Dir), nil, e2e.ExitFailed, []string{"node-1", "node-9"}},
		{"id of a node that runs", args("node-1", filepath.Join(dir, "e"), "--bootstrap-expect", "0", "--join", tn.Gossip), nil, e2e.ExitFailed, []string{"node-1"}},
		{"data directory of another cluster", args("node-2", stopped.Nodes[1].Dir, "--join", tn.Gossip), nil, e2e.ExitFailed, []string{"cluster", "--join", "--data-dir"}},
		{"short root token", args("node-9", filepath.Join(dir, "f")), []string{e2e.RootTokenEnv + "=short"}, e2e.ExitUsage, []string{e2e.RootTokenEnv, "16 bytes"}},
		{"plain TCP to elsewhere", args("node-9", filepath.Join(dir, "g"), "--join", "192.0.2.1:7091"), nil, e2e.ExitUsage, []string{"--insecure-peers", "192.0.2.1:7091"}},
		{"unknown flag", args("node-9", filepath.Join(dir, "h"), "--bootstrap", "1"), nil, e2e.ExitUsage, []string{"--bootstrap"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			p := e2e.Launch(t, filepath.Join(t.TempDir(), "log"), tt.env, tt.args...)
			code := p.Wait(e2e.ReadyWithin)
			if code != tt.code {
				t.Errorf("exit code %d, want %d", code, tt.code)
			}
			for _, part := range tt.want {
				if !strings.Contains(p.Logged(), part) {
					t.Errorf("lacks %q:\n%s", part, p.Tail())
				}
			}
		})
	}
	if err := c.Ready(0); err != nil {
		t.Errorf("the node that was disturbed: %v", err)
	}
}

func TestTheGatewayOfANodeThatAwaitsItsClusterAnswersProbes(t *testing.T) {
	t.Parallel()
	dir, free := t.TempDir(), e2e.FreePorts(t, 5)
	e2e.Launch(t, filepath.Join(dir, "log"), nil, "serve", "--insecure-peers", "--bootstrap-expect", "3", "--node-id", "first", "--data-dir", filepath.Join(dir, "data"),
		"--http-addr", e2e.Loopback(free), "--admin-addr", e2e.Loopback(free+1), "--peer-addr", e2e.Loopback(free+2),
		"--gossip-addr", e2e.Loopback(free+3), "--join", e2e.Loopback(free+3), "--gateway-addr", e2e.Loopback(free+4))
	c := &e2e.Cluster{T: t, HTTP: &http.Client{Timeout: e2e.CallTimeout}}
	for path, want := range map[string]int{"/healthz": http.StatusOK, "/readyz": http.StatusServiceUnavailable} {
		e2e.Eventually(t, e2e.ReadyWithin, func() error {
			status, body, err := c.Do(t.Context(), http.MethodGet, "http://"+e2e.Loopback(free+4)+path, nil)
			if err == nil && status != want {
				err = fmt.Errorf("%s: %d %s, want %d", path, status, body, want)
			}
			return err
		})
	}
}
