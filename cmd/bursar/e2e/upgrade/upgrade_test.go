package upgrade

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// eachReleasedProgram runs f with each binary that BURSAR_RELEASED_BIN lists. .ci/run full builds them.
func eachReleasedProgram(t *testing.T, f func(t *testing.T, released string)) {
	t.Helper()
	e2e.NotShort(t)
	programs := filepath.SplitList(os.Getenv("BURSAR_RELEASED_BIN"))
	if len(programs) == 0 {
		e2e.NotInstalled(t, "set BURSAR_RELEASED_BIN to the binaries of releases, listed as in PATH")
	}
	for _, program := range programs {
		t.Run(filepath.Base(filepath.Dir(program)), func(t *testing.T) {
			t.Parallel()
			f(t, program)
		})
	}
}

// clusterVersion returns the cluster version that the first node has.
func clusterVersion(c *e2e.Cluster) schema.Version {
	c.T.Helper()
	var status client.Cluster
	e2e.Eventually(c.T, e2e.ReadyWithin, func() error { return c.Get(0, "/v1/cluster", &status) })
	return schema.Version(status.Version)
}

// caller is an application that uses the SDK: reserve, work, commit. A call may be tried twice and no more.
type caller struct {
	*client.Client
	team string

	calls   atomic.Int64 // reserved and committed
	last    atomic.Int64 // when the latest was done, in Unix nanoseconds
	longest atomic.Int64 // time between two that were done, in nanoseconds
	failed  atomic.Int64
	mu      sync.Mutex
	first   []error // failures
}

const (
	sdkTries = 2 // a call and one retry
	sdkTry   = 4 * time.Second
)

func newSDKCaller(t *testing.T, team, token string, endpoints ...string) *caller {
	t.Helper()
	c, err := client.New(client.Options{Endpoints: endpoints, Token: token, MaxTries: sdkTries,
		TryTimeout: sdkTry, IngestTryTimeout: sdkTry, Timeout: sdkTries * sdkTry, IngestTimeout: sdkTries * sdkTry})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return &caller{Client: c, team: team}
}

// run makes calls until ctx ends; those under way are finished.
func (c *caller) run(ctx context.Context, workers int) {
	var all sync.WaitGroup
	c.last.Store(time.Now().UnixNano())
	for range workers {
		all.Go(func() {
			for ctx.Err() == nil {
				c.call(context.WithoutCancel(ctx))
				time.Sleep(suite.Size(50*time.Millisecond, 5*time.Millisecond))
			}
		})
	}
	all.Wait()
}

func (c *caller) call(ctx context.Context) {
	r, err := c.Reserve(ctx, client.CheckRequest{Account: e2e.Account, Entities: []string{c.team + "-user"}}, 30*time.Second)
	if err == nil {
		err = r.Commit(ctx, client.Usage{"requests": 1})
	}
	if err != nil {
		c.failed.Add(1)
		c.mu.Lock()
		defer c.mu.Unlock()
		if len(c.first) < e2e.MaxWrong {
			c.first = append(c.first, fmt.Errorf("%s: %w", time.Now().UTC().Format(time.RFC3339Nano), err))
		}
		return
	}
	c.calls.Add(1)
	now := time.Now().UnixNano()
	if gap := now - c.last.Swap(now); gap > c.longest.Load() {
		c.longest.Store(gap)
	}
}

// judge fails the test for calls that failed. Package cluster shows in virtual time how quick a handover is.
func (c *caller) judge(t *testing.T, who string) {
	t.Helper()
	gap := time.Duration(c.longest.Load())
	t.Logf("%s: %d calls, %d failed, at most %v between two", who, c.calls.Load(), c.failed.Load(), gap.Round(time.Millisecond))
	if c.calls.Load() == 0 {
		t.Errorf("%s: no call was made: the test shows nothing", who)
	}
	if err := errors.Join(c.first...); err != nil {
		t.Errorf("%s: %d calls failed twice: %v", who, c.failed.Load(), err)
	}
}

// replaceNode stops node i in order and starts this program in its place.
func replaceNode(c *e2e.Cluster, i int) {
	c.T.Helper()
	node := c.Nodes[i]
	if code := node.Stop(syscall.SIGTERM, e2e.StopWithin); code != e2e.ExitDone {
		c.T.Fatalf("%s stopped with code %d\n%s", node.Name, code, node.Tail())
	}
	node.Program = ""
	c.Start(i)
	c.WaitReady(i)
}

const rollingTeam = "team"

func rootBalances(c *e2e.Cluster) []client.Balance {
	var balances client.List[client.Balance]
	e2e.Eventually(c.T, e2e.ReadyWithin, func() error {
		return c.Get(0, "/v1/accounts/"+e2e.Account+"/balances?entity="+e2e.Account, &balances)
	})
	return balances.Items
}

// underLoad starts three nodes of a program and runs roll while applications call: through the SDK
// with all nodes as endpoints, and through the load balancer where there is one. No call may fail
// beyond a retry, and each must be in the ledger once. progress waits until more calls are done.
func underLoad(t *testing.T, program string, roll func(c *e2e.Cluster, progress func())) *e2e.Cluster {
	const workers = 6
	c := e2e.StartCluster(t, 3, func(n *e2e.Node) {
		n.Program = program
		n.ExtraArgs = []string{"--stop-delay", "1s"} // for load balancers to look away
	})
	c.Put(0, "/v1/accounts/"+e2e.Account, client.Account{Name: "Acme", Timezone: changedZone()})
	c.MakeTeam(rollingTeam, 10_000_000)
	for _, every := range []string{"day", "month", "year"} {
		budget := client.Assignment{Entity: e2e.Account, Capability: "requests", Limit: new(int64(1e7)), Cadence: client.Cadence{Every: every, Timezone: changedZone()}}
		c.Put(0, "/v1/accounts/"+e2e.Account+"/assignments", client.Assignments{Assignments: []client.Assignment{budget}})
	}
	before := rootBalances(c)
	var endpoints []string
	for _, node := range c.Nodes {
		endpoints = append(endpoints, "http://"+node.HTTP)
	}
	callers := map[string]*caller{"SDK": newSDKCaller(t, rollingTeam, c.Token, endpoints...)}
	if _, err := exec.LookPath("haproxy"); err == nil {
		callers["SDK through haproxy"] = newSDKCaller(t, rollingTeam, c.Token, c.StartBalancer())
	}
	calling, stop := context.WithCancel(t.Context())
	var all sync.WaitGroup
	defer all.Wait()
	defer stop()
	for _, caller := range callers {
		all.Go(func() { caller.run(calling, workers) })
	}
	progress := func() {
		for who, caller := range callers {
			want := caller.calls.Load() + 10*workers
			e2e.Eventually(t, e2e.ReadyWithin, func() error {
				if caller.calls.Load() < want {
					return fmt.Errorf("%s makes no calls", who)
				}
				return nil
			})
		}
	}
	progress()
	roll(c, progress)
	stop()
	all.Wait()
	var done int64
	for who, caller := range callers {
		caller.judge(t, who)
		done += caller.calls.Load()
	}
	c.Settles(rollingTeam, done, e2e.ReadyWithin)
	for i, b := range rootBalances(c) {
		was := before[i]
		isKept := b.PeriodStart.Equal(was.PeriodStart) && b.ResetsAt.Equal(*was.ResetsAt) && b.Used == done
		if !isKept && time.Now().Before(*was.ResetsAt) {
			t.Errorf("after %d calls, the budget %+v is %+v", done, was, b)
		}
	}
	var events int64
	for id, lines := range c.Ledger(0) {
		if events++; len(lines) != 1 {
			t.Errorf("event %s has %d lines", id, len(lines))
		}
	}
	if events != done {
		t.Errorf("%d calls were done, and the ledger has %d events", done, events)
	}
	return c
}

func TestRollingRestartFailsNoCall(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	rounds := 1
	if e2e.Long() {
		rounds = 10
	}
	underLoad(t, "", func(c *e2e.Cluster, progress func()) {
		for step := range 3 * rounds {
			replaceNode(c, step%3)
			progress()
		}
	}).StopAll()
}

func TestRollingUpgradeFromTheReleaseFailsNoCall(t *testing.T) {
	t.Parallel()
	eachReleasedProgram(t, rollingUpgradeFailsNoCall)
}

func rollingUpgradeFailsNoCall(t *testing.T, released string) {
	var releasedVersion schema.Version
	c := underLoad(t, released, func(c *e2e.Cluster, progress func()) {
		releasedVersion = clusterVersion(c)
		c.Put(0, "/v1/accounts/"+spareAccount, client.Account{Name: "Spare"})
		c.Put(0, "/v1/prices", json.RawMessage(`{"a":{"input_cost_per_token":1e-6}}`))
		c.MustBursar(0, "budget", "set", spareAccount, spareAccount, "usd", "10", "--every", "never")
		calls := []client.IngestRequest{longCall(c, "before")}
		defer callThroughGateway(c, released)()
		replaceNode(c, 0)
		for _, leader := range []int{1, 0} { // old leads new, then new leads old
			e2e.Eventually(t, e2e.ReadyWithin, func() error {
				if c.Leader() == leader {
					return nil
				}
				return errors.Join(errors.New("another node leads"),
					c.Call(http.MethodPost, "http://"+c.Nodes[leader].Admin+"/v1/cluster/transfer-leadership", client.TransferLeadership{To: c.Nodes[leader].Name}, nil))
			})
			progress()
			calls = append(calls, longCall(c, fmt.Sprint("during-", leader)))
		}
		c.AddNode().Program = released // the way back: it applies what a newer leader has written
		c.Start(3)
		c.WaitReady(3)
		c.MustBursar(0, "cluster", "remove", c.Nodes[3].Name, "--yes")
		c.Nodes[3].Wait(e2e.StopWithin)
		c.Nodes = c.Nodes[:3]
		replaceNode(c, 1)
		progress()
		awaitVersion(c, 0, releasedVersion)
		said := c.MustBursar(0, "cluster", "status")
		if named := strings.Contains(said, "upgraded or removed: node-3."); named != (releasedVersion < schema.LatestVersion) {
			t.Errorf("the status must name the node that is left if, and only if, it holds up the cluster version:\n%s", said)
		}
		backup := filepath.Join(t.TempDir(), "backup")
		c.MustBursar(0, "backup", backup)
		if out, err := exec.Command(released, "restore", "--node-id", "n", "--data-dir", filepath.Join(t.TempDir(), "n"), backup).CombinedOutput(); err != nil {
			t.Errorf("the release cannot restore a backup of its own cluster version: %v\n%s", err, out)
		}
		replaceNode(c, 2)
		for i := range c.Nodes {
			awaitVersion(c, i, schema.LatestVersion)
		}
		settleLongCalls(c, append(calls, longCall(c, "after")))
		progress()
	})
	c.MustBursar(0, "ledger", "verify")
	c.MustBursar(0, "audit", "verify")

	late := c.AddNode()
	late.Program, late.Dir = released, t.TempDir()
	c.Start(3)
	if releasedVersion < schema.LatestVersion {
		refused(t, late, "start the version of Bursar that the other nodes run")
		c.Nodes = c.Nodes[:3]
	} else {
		c.WaitReady(3)
	}
	replicasAgree(c)
}

// longCall reserves on the first node and grows on the second, and returns the request that settles the call.
// The reservation is in the log, in the form of whichever cluster version there is.
func longCall(c *e2e.Cluster, id string) client.IngestRequest {
	c.T.Helper()
	var d client.CheckResponse
	c.Decided(0, "/v1/check", client.CheckRequest{
		Account: spareAccount, Entities: []string{spareAccount}, Model: "a", Usage: client.Usage{"input_tokens": 600}, ReserveTTLMS: 3_600_000,
	}, &d)
	c.Decided(1, "/v1/reservations/"+d.Reservation+"/extend", client.ExtendRequest{TTLMS: 3_600_000, Add: client.Usage{"input_tokens": 400}, Step: 1}, nil)
	return client.IngestRequest{Events: []client.Event{{
		ID: id, Account: spareAccount, Entities: []string{spareAccount}, Model: "a", Usage: client.Usage{"input_tokens": 1000}, Reservation: d.Reservation,
	}}}
}

// settleLongCalls grows each call once more, settles it, and checks that the budget has all of them and holds nothing.
func settleLongCalls(c *e2e.Cluster, calls []client.IngestRequest) {
	c.T.Helper()
	for _, call := range calls {
		c.Decided(1, "/v1/reservations/"+call.Events[0].Reservation+"/extend", client.ExtendRequest{TTLMS: 60_000, Add: client.Usage{"input_tokens": 1}, Step: 2}, nil)
		c.Decided(2, "/v1/ingest", call, nil)
	}
	e2e.Eventually(c.T, e2e.ReadyWithin, func() error {
		var balances client.List[struct{ Used, Reserved int64 }]
		if err := c.Get(2, "/v1/accounts/"+spareAccount+"/balances", &balances); err != nil {
			return err
		}
		if want := int64(len(calls)) * 1_000_000; len(balances.Items) != 1 || balances.Items[0].Used != want || balances.Items[0].Reserved != 0 {
			return fmt.Errorf("the balances are %+v, want %d used and nothing reserved", balances.Items, want)
		}
		return nil
	})
}

func TestTheReleaseRefusesADirectoryThatThisProgramHasOpened(t *testing.T) {
	t.Parallel()
	eachReleasedProgram(t, releaseRefusesANewerDirectory)
}

// A release that has this program's cluster version has its formats, too, and so opens the directory.
func releaseRefusesANewerDirectory(t *testing.T, released string) {
	c := e2e.StartCluster(t, 1, func(n *e2e.Node) { n.Program = released })
	releasedVersion := clusterVersion(c)
	c.MakeTeam(rollingTeam, 10)
	c.Nodes[0].Kill()
	right := *c.Nodes[0]
	c.Nodes[0].Program, c.Nodes[0].Name = "", "mistyped" // a start that fails leaves the way back open
	c.Start(0)
	refused(t, c.Nodes[0], "belongs to node")
	*c.Nodes[0] = right
	c.Start(0)
	c.WaitReady(0)
	c.Nodes[0].Kill()
	c.Nodes[0].Program = ""
	c.Start(0)
	awaitVersion(c, 0, schema.LatestVersion)
	c.Nodes[0].Kill()
	c.Nodes[0].Program = released
	c.Start(0)
	if releasedVersion < schema.LatestVersion {
		refused(t, c.Nodes[0], "start that version or a later one")
	} else {
		c.WaitReady(0)
		c.Nodes[0].Kill()
	}
	c.Nodes[0].Program = ""
	c.Start(0)
	c.WaitReady(0)
	c.Settles(rollingTeam, 0, e2e.ReadyWithin)
}

// refused checks that a node ends by itself, and why.
func refused(t *testing.T, n *e2e.Node, why string) {
	t.Helper()
	if code := n.Wait(e2e.StopWithin); code == e2e.ExitDone || !strings.Contains(n.Logged(), why) {
		t.Errorf("exit code %d, want a failure that says %q\n%s", code, why, n.Tail())
	}
}
