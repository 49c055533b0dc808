package cluster

import (
	"reflect"
	"slices"

	"github.com/bursar-dev/bursar/cluster/peer"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// nodeTable has the nodes of the cluster, copied from the local replica. A published table never
// changes, so hot paths read it without a lock.
type nodeTable struct {
	nodes      []schema.Node // ascending by number, removed ones included
	settings   schema.Settings
	configured bool // settings is valid
}

// readNodes copies the table from the replica.
func readNodes(m *fsm.Machine) *nodeTable {
	t := &nodeTable{}
	m.View(func(v *fsm.View) {
		for _, n := range v.Nodes() {
			t.nodes = append(t.nodes, *n)
		}
		t.settings, t.configured = v.Settings()
	})
	return t
}

func (t *nodeTable) equal(o *nodeTable) bool {
	return t.configured == o.configured && t.settings == o.settings && reflect.DeepEqual(t.nodes, o.nodes)
}

// named returns the node with a name, or nil if there is none or it was removed.
func (t *nodeTable) named(name string) *schema.Node {
	for i := range t.nodes {
		if n := &t.nodes[i]; n.Name == name && n.RemovedAt == 0 {
			return n
		}
	}
	return nil
}

// at returns the name of the node with an address, or "-" if there is none.
func (t *nodeTable) at(addr string) string {
	for i := range t.nodes {
		if n := &t.nodes[i]; n.Addr == addr && n.RemovedAt == 0 {
			return n.Name
		}
	}
	return "-"
}

// node returns the node with a number, removed or not, or nil.
func (t *nodeTable) node(num lease.NodeNum) *schema.Node {
	for i := range t.nodes {
		if t.nodes[i].Num == num {
			return &t.nodes[i]
		}
	}
	return nil
}

// wasRemoved reports whether the node with a name was removed and has not returned.
func (t *nodeTable) wasRemoved(name string) bool {
	return t.named(name) == nil && slices.ContainsFunc(t.nodes, func(n schema.Node) bool { return n.Name == name })
}

// caller returns the number of a calling node, or why its requests are refused.
func (t *nodeTable) caller(from peer.Caller) (lease.NodeNum, error) {
	if n := t.named(from.Name); n != nil {
		return n.Num, nil
	}
	// A replica that is behind may know of a removal, and not yet of the node that has taken the name.
	isSuccessor := from.Number != 0 && t.node(from.Number) == nil
	if t.wasRemoved(from.Name) && !isSuccessor {
		return 0, peer.ErrRemoved
	}
	return 0, peer.ErrUnknownNode
}

// num returns the number of the node with a name, or 0.
func (t *nodeTable) num(name string) lease.NodeNum {
	if n := t.named(name); n != nil {
		return n.Num
	}
	return 0
}

// refreshNodes copies the table from the replica again, and wakes goroutines that wait for a
// change. raft's apply goroutine calls it after every batch.
func (n *Node) refreshNodes() {
	old, now := n.nodes.Load(), readNodes(n.machine)
	if old != nil && old.equal(now) {
		return
	}
	if err := n.recordNumbers(now); err != nil {
		n.fail(err)
	}
	for i := range now.nodes {
		if m := &now.nodes[i]; m.RemovedAt == 0 && m.Name != n.cfg.Name {
			var before *schema.Node
			if old != nil {
				before = old.node(m.Num)
			}
			if before == nil || before.Addr != m.Addr {
				n.dir.set(m.Name, m.Addr)
			}
		}
	}
	n.nodes.Store(now)
	n.nodesMu.Lock()
	close(n.nodesChanged)
	n.nodesChanged = make(chan struct{})
	n.nodesMu.Unlock()
	if now.configured {
		if err := n.identity.update(func(v *identityFields) { v.Cluster = now.settings.ClusterID }); err != nil {
			n.fail(err)
		}
	}
	if n.removedIn(now) {
		n.fail(removedError(false))
	}
	if self := now.node(n.number()); self != nil {
		n.checkBoot(self.Boot)
		if self.Removing {
			n.removalOnce.Do(func() { close(n.removal) })
		}
	}
}

// onNodes returns a channel that is closed when the table changes next.
func (n *Node) onNodes() <-chan struct{} {
	n.nodesMu.Lock()
	defer n.nodesMu.Unlock()
	return n.nodesChanged
}
