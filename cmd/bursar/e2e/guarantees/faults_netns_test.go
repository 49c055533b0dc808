package guarantees

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// hostNet gives each node of a Cluster a host of its own: a network namespace with one
// interface for its peers and one for its callers. What does not get through here is
// lost without a word, as behind a dead switch: no connection is closed, none is refused.
type hostNet struct {
	t  *testing.T
	id int // of its names and of its addresses, 10.id.0.0/16
}

// unplugged is the address of no interface.
const unplugged = "02:00:00:00:00:01"

// ranInOwnNetwork runs the test again in a process with a new network namespace, and returns false in that process.
// The machine's interfaces must not change: Chromium, in another package's test, then fails its requests.
func ranInOwnNetwork(t *testing.T) bool {
	const inside = "BURSAR_TEST_OWN_NETWORK"
	if os.Getenv(inside) != "" {
		return false
	}
	if out, err := exec.Command("unshare", "--net", "ip", "link").CombinedOutput(); err != nil {
		t.Skipf("needs root, unshare and ip, for network namespaces: %v: %s", err, out)
	}
	e2e.Program(t) // built here, where modules can be downloaded
	cmd := exec.CommandContext(t.Context(), "unshare", "--net", os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$")
	if deadline, ok := t.Deadline(); ok {
		cmd.Args = append(cmd.Args, fmt.Sprint("-test.timeout=", time.Until(deadline)*9/10))
	}
	cmd.Env, cmd.SysProcAttr = append(os.Environ(), inside+"=1"), e2e.DieWithParent()
	out, err := cmd.CombinedOutput()
	switch t.Logf("%s", out); {
	case err != nil:
		t.Error(err)
	case !strings.Contains(string(out), "--- PASS: "+t.Name()):
		t.SkipNow()
	}
	return true
}

// newHostNet makes the two switches, or skips the test where that is not allowed.
func newHostNet(t *testing.T) *hostNet {
	h := &hostNet{t, 100 + rand.IntN(100)}
	h.ip("link set lo up")
	for net, name := range []string{"peers", "callers"} {
		if out, err := exec.Command("ip", "link", "add", h.name(name), "type", "bridge").CombinedOutput(); err != nil {
			t.Skipf("no network of its own: %s", out)
		}
		t.Cleanup(func() { h.ip("link del %s", h.name(name)) })
		h.ip("addr add %s/24 dev %s", h.addr(net, 254), h.name(name))
		h.ip("link set %s up", h.name(name))
	}
	return h
}

// name is what something is called on this machine: at most 15 bytes.
func (h *hostNet) name(of string) string { return fmt.Sprintf("bsr%d%s", h.id, of) }

// addr is a host's address in one of the two networks.
func (h *hostNet) addr(net, host int) string { return fmt.Sprintf("10.%d.%d.%d", h.id, net, host) }

// ip runs the ip command.
func (h *hostNet) ip(format string, args ...any) {
	h.t.Helper()
	command := fmt.Sprintf(format, args...)
	if out, err := exec.Command("ip", strings.Fields(command)...).CombinedOutput(); err != nil {
		h.t.Fatalf("ip %s: %v: %s", command, err, out)
	}
}

// host makes the node's namespace and has it run there.
func (h *hostNet) host(node *e2e.Node, number int) {
	ns := h.name(node.Name)
	h.ip("netns add %s", ns)
	h.t.Cleanup(func() { h.ip("netns del %s", ns) })
	h.ip("-n %s link set lo up", ns)
	for net, bridge := range []string{"peers", "callers"} {
		cable := h.cable(net, number)
		h.ip("link add %s type veth peer name eth%d netns %s", cable, net, ns)
		h.ip("-n %s addr add %s/24 dev eth%d", ns, h.addr(net, number), net)
		h.ip("-n %s link set eth%d up", ns, net)
		h.ip("link set %s master %s up", cable, h.name(bridge))
	}
	node.Within = []string{"ip", "netns", "exec", ns}
	for net, addrs := range [][]*string{{&node.Peer, &node.Gossip}, {&node.HTTP, &node.Admin}} {
		for i, addr := range addrs {
			*addr = fmt.Sprintf("%s:%d", h.addr(net, number), 7000+i)
		}
	}
}

// cable is the end of a host's cable that is in the switch.
func (h *hostNet) cable(net, number int) string { return h.name(fmt.Sprintf("-%d-%d", net, number)) }

// pull takes hosts' cables out of the peers' switch; the end puts them back.
func (h *hostNet) pull(numbers ...int) (end func()) {
	for _, n := range numbers {
		h.ip("link set %s nomaster", h.cable(0, n))
	}
	return func() {
		for _, n := range numbers {
			h.ip("link set %s master %s", h.cable(0, n), h.name("peers"))
		}
	}
}

// mute loses what one host sends to others, and nothing that they send.
func (h *hostNet) mute(nodes []*e2e.Node, number int) (end func()) {
	ns := h.name(nodes[number-1].Name)
	for i := range nodes {
		if i+1 != number {
			h.ip("-n %s neigh replace %s lladdr %s dev eth0 nud permanent", ns, h.addr(0, i+1), unplugged)
		}
	}
	return func() {
		for i := range nodes {
			if i+1 != number {
				h.ip("-n %s neigh del %s dev eth0", ns, h.addr(0, i+1))
			}
		}
	}
}

// Three nodes on three hosts, with certificates, while their cables are pulled and packets are
// lost in one direction, for moments and for longer than a node may decide alone.
func TestPulledCablesLoseAndDoubleNothing(t *testing.T) {
	e2e.NotShort(t)
	const (
		clients = 12
		team    = "team"
		ttl     = 10 * time.Second
	)
	t.Parallel()
	if ranInOwnNetwork(t) {
		return
	}
	h := newHostNet(t)
	certs := t.TempDir()
	e2e.MakeCerts(t, certs, false, "node-1", "node-2", "node-3")
	number := 0
	c := e2e.StartCluster(t, 3, func(node *e2e.Node) {
		number++
		node.UseTLS(certs)
		h.host(node, number)
	})
	// The small case has fewer faults, a smaller limit and slower callers.
	limit := suite.Size[int64](300, 2_400)
	pause := suite.Size(300*time.Millisecond, 100*time.Millisecond)
	c.MakeTeam(team, limit)
	l := &e2e.Load{C: c, Team: team, Limit: limit}
	l.Pick = l.AnyNode

	rounds := 1
	if e2e.Long() {
		rounds = 8
	}
	faults := []struct {
		name  string
		lasts time.Duration
		begin func() (end func())
	}{
		{"the leader's cable pulled", 3 * deadAfter, func() func() { return h.pull(c.Leader() + 1) }},
		{"nobody hears the leader", 3 * deadAfter, func() func() { return h.mute(c.Nodes, c.Leader()+1) }},
		{"a cable pulled for a moment", 300 * time.Millisecond, func() func() { return h.pull(1 + rand.IntN(3)) }},
		{"nobody hears a node", 2 * deadAfter, func() func() { return h.mute(c.Nodes, 1+rand.IntN(3)) }},
		{"every cable pulled", 2 * deadAfter, func() func() { return h.pull(1, 2, 3) }},
		{"a cable pulled for longer than the staleness bound", stalenessFor + 2*time.Second, func() func() { return h.pull(1 + rand.IntN(3)) }},
	}
	finishing, giveUp := e2e.Within(t, time.Duration(rounds)*2*time.Minute+2*time.Minute)
	defer giveUp()
	l.During(finishing, e2e.Callers{Number: clients, Most: limit * 2 / 3, TTL: ttl, Pause: pause}, func(context.Context) {
		for range rounds {
			for _, f := range suite.Size(faults[:2], faults) {
				end := f.begin()
				time.Sleep(f.lasts)
				end()
				for i := range c.Nodes {
					c.WaitReady(i)
				}
				t.Logf("%s: %v", f.name, l)
			}
		}
	})
	l.CloseBooks(finishing, clients, ttl)
}
