package sandbox

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// MaxNodes is the most nodes that Nodes starts.
const MaxNodes = 5

// Cluster is a cluster of Bursar that was started here. Node i answers at Endpoints[i] and Admins[i].
type Cluster struct {
	Nodes     []*Server
	Endpoints []string // of the data planes
	Admins    []string // of the control planes
	Gateways  []string // of the gateways, after InitNodes
	Profilers []string // of pprof, after StartProfiledNodes
	Token     string   // the root token

	bursar        string
	gossip, flags []string
	settings      string // the directory that `bursar init` has written; empty: none
	joined        int
	roundTrip     time.Duration
	isProfiled    bool
}

// Join starts one more node, and returns it once it decides calls, with its name and the URL of its control plane.
// The caller closes it.
func (c *Cluster) Join(ctx context.Context) (node *Server, name, admin string, err error) {
	gossip, err := FreeAddr()
	if err != nil {
		return nil, "", "", err
	}
	c.joined++
	name = c.nodeName(len(c.gossip) + c.joined - 1)
	node, admin, err = c.startNode(ctx, name, gossip)
	return node, name, "http://" + admin, err
}

func (c *Cluster) nodeName(i int) string {
	if c.settings != "" { // as in the certificates
		return "node-" + strconv.Itoa(i+1)
	}
	return "bench-" + strconv.Itoa(i+1)
}

// Close stops the nodes and removes what they have stored.
func (c *Cluster) Close() (err error) {
	for _, one := range slices.Backward(c.Nodes) {
		err = errors.Join(err, one.Close())
	}
	return err
}

// StartNodes starts a cluster of the program bursar, all nodes at once: they form a cluster when all
// have met. After an error nothing is left. Each node gets flags, too.
func StartNodes(ctx context.Context, bursar string, nodes int, flags ...string) (*Cluster, error) {
	return StartFarNodes(ctx, bursar, nodes, 0, flags...)
}

// StartFarNodes is StartNodes with a time added to each round trip between two nodes. Gossip is not delayed.
func StartFarNodes(ctx context.Context, bursar string, nodes int, roundTrip time.Duration, flags ...string) (*Cluster, error) {
	c := &Cluster{bursar: bursar, flags: flags, roundTrip: roundTrip}
	return c.start(ctx, nodes)
}

// StartProfiledNodes is StartNodes with pprof on each node.
func StartProfiledNodes(ctx context.Context, bursar string, nodes int, flags ...string) (*Cluster, error) {
	c := &Cluster{bursar: bursar, flags: flags, isProfiled: true}
	return c.start(ctx, nodes)
}

// InitNodes is StartNodes with the settings that `bursar init` writes to dir: TLS between the nodes, a master key, and a
// gateway in each node. Only ports, data directories and the log level differ. No node can Join. The caller removes dir.
func InitNodes(ctx context.Context, bursar, dir string, nodes int, flags ...string) (*Cluster, error) {
	if out, err := exec.CommandContext(ctx, bursar, "init", "--dir", dir, "--nodes", strconv.Itoa(nodes)).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("%s init: %w: %s", bursar, err, out)
	}
	c := &Cluster{bursar: bursar, flags: flags, settings: dir}
	return c.start(ctx, nodes)
}

func (c *Cluster) start(ctx context.Context, nodes int) (*Cluster, error) {
	if nodes < 1 || nodes > MaxNodes {
		return nil, fmt.Errorf("%d nodes: want 1 to %d", nodes, MaxNodes)
	}
	gossip := make([]string, nodes)
	for i := range gossip {
		addr, err := FreeAddr()
		if err != nil {
			return nil, err
		}
		gossip[i] = addr
	}
	type result struct {
		server *Server
		admin  string
		err    error
	}
	c.Token, c.gossip = "bt_"+rand.Text(), gossip
	results := make(chan result)
	for i := range gossip {
		go func() {
			server, admin, err := c.startNode(ctx, c.nodeName(i), gossip[i])
			results <- result{server, admin, err}
		}()
	}
	var failed error
	for range gossip {
		r := <-results
		if r.err != nil {
			failed = errors.Join(failed, fmt.Errorf("starting a node: %w", r.err))
			continue
		}
		c.Nodes, c.Endpoints, c.Admins = append(c.Nodes, r.server), append(c.Endpoints, r.server.URL), append(c.Admins, "http://"+r.admin)
		if c.settings != "" {
			c.Gateways = append(c.Gateways, "http://"+r.server.gateway)
		}
		if c.isProfiled {
			c.Profilers = append(c.Profilers, "http://"+r.server.profiler)
		}
	}
	if failed != nil {
		return nil, errors.Join(failed, c.Close())
	}
	return c, nil
}

// startNode starts one node and returns where its control plane listens.
func (c *Cluster) startNode(ctx context.Context, name, gossip string) (*Server, string, error) {
	var more [2]string
	for j := range more {
		addr, err := FreeAddr()
		if err != nil {
			return nil, "", err
		}
		more[j] = addr
	}
	var gateway string
	settings := []string{"--insecure-peers"}
	if c.settings != "" {
		var err error
		if gateway, err = FreeAddr(); err != nil {
			return nil, "", err
		}
		settings = []string{"--config", filepath.Join(c.settings, name+".yaml"), "--gateway-addr", gateway}
	}
	var profiler string
	if c.isProfiled {
		var err error
		if profiler, err = FreeAddr(); err != nil {
			return nil, "", err
		}
		settings = append(settings, "--pprof-addr", profiler)
	}
	var link net.Listener
	if c.roundTrip > 0 {
		var err error
		if link, err = startLink(more[1], c.roundTrip); err != nil {
			return nil, "", err
		}
	}
	server, err := StartProgram(ctx, "/readyz", func(dir, addr string) *exec.Cmd {
		cmd := exec.Command(c.bursar, "serve", "--node-id", name, "--data-dir", filepath.Join(dir, "data"), "--log-level", "warn",
			"--http-addr", addr, "--admin-addr", more[0], "--peer-addr", more[1], "--gossip-addr", gossip,
			"--join", strings.Join(c.gossip, ","), "--bootstrap-expect", strconv.Itoa(len(c.gossip)))
		cmd.Args = slices.Concat(cmd.Args, settings, c.flags)
		if link != nil {
			cmd.Args = append(cmd.Args, "--peer-advertise-addr", link.Addr().String())
		}
		cmd.Env = append(os.Environ(), "BURSAR_ROOT_TOKEN="+c.Token)
		return cmd
	})
	if err == nil {
		server.link, server.gateway = link, gateway
		server.profiler = profiler
	} else if link != nil {
		link.Close()
	}
	return server, more[0], err
}
