package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/bursar-dev/bursar/cluster/peer"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// The hazard: two clusters, each sure to be the only one. Raft prevents that once every node agrees
// on the first configuration, but cannot help before. So a cluster is formed only by nodes that
// have no raft state and have all seen exactly each other. Each founding node promises itself,
// durably and only once, to the one node that writes the first configuration. A node that has given
// its promise never counts for another founder. So no two first configurations have a node in
// common, and a node outside of them can only join.

// joinPatience is how long a node looks for a cluster to join, if it may form one alone but there
// may be other nodes. Those call a missing node every second.
const joinPatience = 5 * time.Second

// founder is one server of the first configuration.
type founder struct {
	Name string `msgpack:"n"`
	Addr string `msgpack:"a"`
}

// formRequest asks for a promise.
type formRequest struct {
	Servers []founder `msgpack:"s"`
}

// tryForm forms a cluster with the fresh nodes in found, if it is this node's turn. asked is the
// number of addresses that were tried.
func (n *Node) tryForm(found []*introduction, asked int) {
	mates := n.mates(found)
	names := []string{n.cfg.Name}
	for _, m := range mates {
		names = append(names, m.Name)
	}
	sorting.Strings(names)
	n.join.mu.Lock()
	n.join.sees = names
	n.join.mu.Unlock()
	if mates == nil && len(found) > 0 || !n.mayForm(names, found, asked) {
		return
	}
	for _, m := range mates {
		if !slices.Equal(m.Sees, names) {
			return
		}
	}
	if turn := n.whoseTurn(names, mates); turn != n.cfg.Name {
		if !slices.Contains(names, turn) && n.join.say() {
			n.log.Warn("a founding node was promised to a node that is not here; if that one is gone permanently, remove "+identityFile+" of those that say so and start them again", "founder", turn)
		}
		return
	}
	if err := n.form(mates); err != nil {
		n.log.Warn("still forming the cluster", "error", err)
	}
}

// mates returns the found nodes if all of them are as fresh as this one, and nil otherwise: an
// existing cluster is joined, not rivalled.
func (n *Node) mates(found []*introduction) []*introduction {
	for _, i := range found {
		if !i.Fresh || i.Cluster != "" {
			return nil
		}
		if i.Expect != n.cfg.BootstrapExpect {
			if n.join.say() {
				n.log.Error("nodes disagree on --bootstrap-expect: give every node the same value", "here", n.cfg.BootstrapExpect, "peer", i.Name, "there", i.Expect)
			}
			return nil
		}
	}
	return found
}

// mayForm reports whether enough nodes were found.
func (n *Node) mayForm(names []string, found []*introduction, asked int) bool {
	expect := n.cfg.BootstrapExpect
	if expect <= 0 || len(names) < expect {
		if n.join.say() {
			attrs, _ := n.reachability()
			n.log.With("found", names, "expected", expect).Info("waiting for nodes to form a cluster with, or for one to join", attrs...)
		}
		return false
	}
	knowsOfNone := asked == 0 && !n.cfg.AwaitsCallers
	if knowsOfNone || len(found) > 0 {
		return true
	}
	// One node is enough, but there may be others. Give them time to appear.
	return time.Since(n.join.began) > joinPatience
}

// yieldToFormerCluster stops the node for good if it has founded a second cluster after losing its disk. An empty disk
// looks like a first start, so only a call of the former cluster tells, which comes every second. A cluster that has an
// account or another node is in use, and a forgotten node of its predecessor must not stop it.
func (n *Node) yieldToFormerCluster(caller peer.Hello) {
	isCalledAsMember := caller.Want == n.cfg.Name && !caller.Fresh
	if !isCalledAsMember || !n.isLoneFounder() {
		return
	}
	if accounts, _, err := n.machine.ListAccounts("", 1); err != nil || len(accounts) > 0 {
		return
	}
	err := n.identity.update(func(v *identityFields) { v.YieldedTo = caller.Cluster })
	n.fail(errors.Join(secondClusterError(caller.Cluster), err))
}

// isLoneFounder reports whether this node has begun a cluster by itself, which no other node has joined.
func (n *Node) isLoneFounder() bool {
	hasFounded := n.cfg.BootstrapExpect == 1 && n.identity.get().Promised == n.cfg.Name
	return hasFounded && len(n.nodes.Load().nodes) <= 1 && len(n.configuration().Servers) <= 1
}

func secondClusterError(former string) error {
	return message.New("This node began a new cluster on an empty disk, but it is a member of the running cluster %s. "+
		"Empty its data directory, and start it with --bootstrap-expect 0 and --join. If you want a new cluster, stop the old one's nodes first.", former)
}

// whoseTurn returns the node that founds the cluster: one that has a promise already, or the one
// with the lowest name.
func (n *Node) whoseTurn(names []string, mates []*introduction) string {
	if p := n.identity.get().Promised; p != "" {
		return p
	}
	for _, m := range mates {
		if m.Promised != "" {
			return m.Promised
		}
	}
	return names[0]
}

// form collects the promises and writes the first configuration.
func (n *Node) form(mates []*introduction) error {
	req := formRequest{Servers: []founder{{n.cfg.Name, n.port.Advertise}}}
	for _, m := range mates {
		req.Servers = append(req.Servers, founder{m.Name, m.Addr})
	}
	if err := n.identity.update(func(v *identityFields) { v.Promised = n.cfg.Name }); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(n.ctx, probeTimeout)
	defer cancel()
	errs := make([]error, len(mates))
	var wg sync.WaitGroup
	for i, m := range mates {
		wg.Go(func() { errs[i] = n.rpc.Call(ctx, peer.Target{Name: m.Name, Addr: m.Addr}, methodForm, &req, nil) })
	}
	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		return err
	}
	var c raft.Configuration
	for _, s := range req.Servers {
		n.dir.set(s.Name, s.Addr)
		c.Servers = append(c.Servers, raft.Server{Suffrage: raft.Voter, ID: raft.ServerID(s.Name), Address: raft.ServerAddress(s.Addr)})
	}
	n.log.Info("forming a cluster", "servers", len(c.Servers))
	n.starts() // the founder may have waited for the others
	return n.await(func() raft.Future { return n.raft.BootstrapCluster(c) })
}

// promise answers a founder. nil means that this node belongs to that founder's cluster from now
// on, and to no other.
func (n *Node) promise(from peer.Caller, r *formRequest) error {
	var names []string
	for _, s := range r.Servers {
		names = append(names, s.Name)
	}
	sorting.Strings(names)
	switch {
	case !n.fresh():
		return errors.New("this node has raft state")
	case !slices.Equal(names, n.join.seen()):
		return fmt.Errorf("this node sees %v, the founder %v", n.join.seen(), names)
	}
	var other string
	err := n.identity.update(func(v *identityFields) {
		if v.Promised != "" && v.Promised != from.Name {
			other = v.Promised
			return
		}
		v.Promised = from.Name
	})
	if other != "" {
		return fmt.Errorf("this node has promised itself to %q; if that node is gone permanently, remove %s and start again", other, identityFile)
	}
	if err == nil {
		for _, s := range r.Servers {
			n.dir.set(s.Name, s.Addr)
		}
	}
	return err
}
