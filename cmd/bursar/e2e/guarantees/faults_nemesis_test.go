package guarantees

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/cmd/bursar/node"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// Bounds that the faults are measured against; the nodes run with their defaults.
const (
	deadAfter    = time.Second      // silence after which a node counts as dead
	stalenessFor = 10 * time.Second // silence after which a node stops deciding
)

// fault is one thing that goes wrong, for a while: it strikes, the nemesis waits, it ends.
type fault struct {
	name   string
	lasts  func() time.Duration
	strike func(n *nemesis) (end func())
}

// nemesis does faults to a cluster of processes.
type nemesis struct {
	c    *e2e.Cluster
	net  *e2e.PeerNet
	disk string // the small disk that the last node lives on; empty: it has none
	done map[string]int
}

func within(from, to time.Duration) func() time.Duration {
	return func() time.Duration { return from + rand.N(to-from) }
}

// faults are all that the nemesis knows. The first round does each of them once.
var faults = []fault{
	{"kill -9 of the leader", within(0, 1500*time.Millisecond), func(n *nemesis) func() { return n.kill(n.c.Leader()) }},
	{"kill -9 of any node", within(0, 3*time.Second), func(n *nemesis) func() { return n.kill(n.any()) }},
	{"kill -9 of all nodes", within(0, time.Second), func(n *nemesis) func() { return n.kill(0, 1, 2) }},
	{"stop of the leader, longer than it takes to be dead", within(2*deadAfter, 3*deadAfter), func(n *nemesis) func() { return n.pause(n.c.Leader()) }},
	{"stop of any node, for a moment", within(50*time.Millisecond, deadAfter), func(n *nemesis) func() { return n.pause(n.any()) }},
	{"the leader cut off", within(2*time.Second, 4*time.Second), func(n *nemesis) func() { return n.isolate(n.c.Leader()) }},
	{"a node cut off", within(time.Second, 4*time.Second), func(n *nemesis) func() { return n.isolate(n.any()) }},
	{"the leader heard by nobody", within(2*time.Second, 4*time.Second), func(n *nemesis) func() {
		return n.weather(e2e.Condition{Silent: true}, e2e.OutOf(n.name(n.c.Leader())))
	}},
	{"the leader hearing nobody", within(2*time.Second, 4*time.Second), func(n *nemesis) func() {
		return n.weather(e2e.Condition{Silent: true}, e2e.Into(n.name(n.c.Leader())))
	}},
	{"a node hearing nobody", within(time.Second, 4*time.Second), func(n *nemesis) func() {
		return n.weather(e2e.Condition{Silent: true}, e2e.Into(n.name(n.any())))
	}},
	{"everything late", within(2*time.Second, 3*time.Second), func(n *nemesis) func() {
		return n.weather(e2e.Condition{Delay: 20*time.Millisecond + rand.N(100*time.Millisecond)}, func(_, _ string) bool { return true })
	}},
	{"no disk space", within(time.Second, 3*time.Second), (*nemesis).fillDisk},
}

// longStop stops a node for longer than its staleness bound: when it goes on, it must not decide by what it knew.
var longStop = fault{"stop of any node, longer than the staleness bound", within(stalenessFor+time.Second, stalenessFor+2*time.Second),
	func(n *nemesis) func() { return n.pause(n.any()) }}

func (n *nemesis) any() int          { return rand.IntN(len(n.c.Nodes)) }
func (n *nemesis) name(i int) string { return n.c.Nodes[i].Name }

// kill kills nodes at once; the end starts them again.
func (n *nemesis) kill(victims ...int) func() {
	for _, i := range victims {
		n.c.Nodes[i].Kill()
	}
	return func() {
		for _, i := range victims {
			n.c.Start(i)
		}
	}
}

// pause stops a process as a debugger, a hypervisor or a full swap would.
func (n *nemesis) pause(i int) func() {
	p := n.c.Nodes[i].Cmd.Process
	p.Signal(syscall.SIGSTOP)
	return func() { p.Signal(syscall.SIGCONT) }
}

func (n *nemesis) isolate(i int) func() {
	return n.weather(e2e.Condition{Cut: true}, e2e.Between(n.name(i)))
}

func (n *nemesis) weather(is e2e.Condition, chosen func(from, to string) bool) func() {
	n.net.Set(is, chosen)
	return n.net.Heal
}

// fillDisk leaves the last node not a byte of its disk. It may end by that, as it should when it cannot write its log.
func (n *nemesis) fillDisk() func() {
	if n.disk == "" {
		return nil
	}
	ballast := filepath.Join(n.disk, "ballast")
	f, err := os.Create(ballast)
	if err != nil {
		n.c.T.Error(err)
		return nil
	}
	defer f.Close()
	for piece := make([]byte, 1<<20); len(piece) > 0; {
		if _, err := f.Write(piece); err != nil {
			piece = piece[:len(piece)/2]
		}
	}
	return func() {
		os.Remove(ballast)
		last := len(n.c.Nodes) - 1
		time.Sleep(100 * time.Millisecond) // a node that is on its way out is out
		if !n.c.Nodes[last].Running() {
			n.c.Start(last)
		}
	}
}

// do does one fault and waits until every node decides again.
func (n *nemesis) do(f fault) {
	end := f.strike(n)
	if end == nil {
		return
	}
	time.Sleep(f.lasts())
	end()
	n.done[f.name]++
	for i := range n.c.Nodes {
		n.recovered(i, f.name)
	}
}

// recovered waits until node i decides. The disk may end a node later than its ballast went.
func (n *nemesis) recovered(i int, after string) {
	n.c.T.Helper()
	e2e.Eventually(n.c.T, e2e.ReadyWithin, func() error {
		if node := n.c.Nodes[i]; !node.Running() {
			if after != "no disk space" {
				n.c.T.Fatalf("after %q %s has ended with code %d\n%s", after, node.Name, node.Cmd.ProcessState.ExitCode(), node.Tail())
			}
			n.c.Start(i)
		}
		return n.c.Ready(i)
	})
}

// smallDisk mounts a file system of its own size at dir, or returns false where that is not allowed.
func smallDisk(t *testing.T, dir string, mib int) bool {
	if os.Geteuid() != 0 || os.MkdirAll(dir, node.ModeDir) != nil {
		return false
	}
	if out, err := exec.Command("mount", "-t", "tmpfs", "-o", fmt.Sprintf("size=%dm", mib), "tmpfs", dir).CombinedOutput(); err != nil {
		t.Logf("no small disk: %s", out)
		return false
	}
	t.Cleanup(func() {
		if out, err := exec.Command("umount", dir).CombinedOutput(); err != nil {
			t.Errorf("umount %s: %s", dir, out)
		}
	})
	return true
}

// Whatever goes wrong: while clients call, nodes are killed, stopped, cut off from
// one another in one or both directions, slowed, and left without disk space.
// Then every acknowledged event is in every ledger once, no other is, the balances
// of all nodes say so, nothing is in doubt, and the rest is spendable to exactly the limit.
func TestNothingIsLostOrOverspentWhateverGoesWrong(t *testing.T) {
	e2e.NotShort(t)
	const (
		clients = 12
		team    = "team"
		ttl     = 10 * time.Second // of a hold; one whose answer a fault swallowed ends by expiring
		diskMiB = 512
	)
	t.Parallel()
	limit := suite.Size[int64](450, 2_400)
	most := limit * 2 / 3 // granted while things go wrong: so many events may come after their holds expired, and still fit
	trouble := suite.Size(8*time.Second, 24*time.Second)
	if e2e.Long() {
		trouble = 5 * time.Minute
	}
	pause := suite.Size(400*time.Millisecond, 40*time.Millisecond) + trouble/500
	n := &nemesis{net: e2e.NewPeerNet(t), done: map[string]int{}}
	n.c = e2e.StartCluster(t, 3, func(node *e2e.Node) {
		n.net.Before(node)
		if node.Name == "node-3" && smallDisk(t, node.Dir, diskMiB) {
			n.disk = node.Dir
		}
	})
	c := n.c
	c.MakeTeam(team, limit)
	l := &e2e.Load{C: c, Team: team, Limit: limit}
	l.Pick = l.AnyNode

	finishing, giveUp := e2e.Within(t, trouble+time.Minute)
	defer giveUp()
	began, seen := time.Now(), func() int64 { return 0 }
	l.During(finishing, e2e.Callers{Number: clients, Most: most, TTL: ttl, Pause: pause}, func(calling context.Context) {
		seen = watchBooks(c, calling, team, limit)
		todo := append(slices.Clone(faults), longStop)
		rand.Shuffle(len(todo), func(i, j int) { todo[i], todo[j] = todo[j], todo[i] })
		for len(todo) > 0 && time.Since(began) < trouble {
			n.do(todo[0])
			todo = todo[1:]
		}
		for time.Since(began) < trouble {
			n.do(faults[rand.IntN(len(faults))])
		}
	})
	for _, name := range slices.Sorted(maps.Keys(n.done)) {
		t.Logf("%3d × %s", n.done[name], name)
	}
	if n.disk == "" {
		t.Log("  0 × no disk space: this user may not mount a small one")
	}
	t.Logf("%v in %v; the books were read %d times from outside", l, time.Since(began).Round(time.Second), seen())
	l.CloseBooks(finishing, clients, ttl)
}

// watchBooks reads balances from any node until ctx ends, whatever it says of
// its freshness: at no moment may more be used than the limit. It returns how to learn how often that was seen.
func watchBooks(c *e2e.Cluster, ctx context.Context, team string, limit int64) (seen func() int64) {
	var reads atomic.Int64
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			b, err := c.Balance(rand.IntN(len(c.Nodes)), team)
			if err == nil {
				reads.Add(1)
				if b.Used > limit || b.Used+b.InDoubt > limit {
					c.T.Errorf("a node shows %d used and %d in doubt of %d", b.Used, b.InDoubt, limit)
				}
			}
			time.Sleep(suite.Size(150*time.Millisecond, 50*time.Millisecond))
		}
	}()
	return func() int64 { <-done; return reads.Load() }
}
