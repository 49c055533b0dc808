package api

import (
	"errors"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// ErrNotAllSaid: a node that counts as live has not said what it has set aside.
var ErrNotAllSaid = errors.New("a live node did not report its reservations")

// Nodes is what responses say about the cluster's nodes. It stays valid after its view.
type Nodes struct {
	names map[lease.NodeNum]string
	doubt map[lease.NodeNum]bool // dead, stopped or removed, so what they have leased is in doubt
}

// NodesOf reads the nodes of a view.
func NodesOf(v *fsm.View) Nodes {
	m := Nodes{names: map[lease.NodeNum]string{}, doubt: map[lease.NodeNum]bool{}}
	for _, n := range v.Nodes() {
		m.names[n.Num] = n.Name
		m.doubt[n.Num] = InDoubt(n)
	}
	return m
}

// Name returns the name of a node.
func (m Nodes) Name(node lease.NodeNum) string { return m.names[node] }

// InDoubt reports whether what a node has leased is in doubt.
func (m Nodes) InDoubt(node lease.NodeNum) bool { return m.doubt[node] }

// InDoubt reports whether nobody can say how much of its leases a node has spent.
func InDoubt(n *schema.Node) bool { return n.Dead || n.Drained || n.RemovedAt != 0 }
