package admin

import (
	"errors"

	"github.com/bursar-dev/bursar/fsm"
)

// errNotAllSaid: a node that counts as live has not said what it has set aside.
var errNotAllSaid = errors.New("a live node did not report its reservations")

// members is what responses say about the cluster's nodes. It stays valid after its view.
type members struct {
	names map[fsm.NodeNum]string
	doubt map[fsm.NodeNum]bool // dead, stopped or removed, so what they have leased is in doubt
}

// membersOf reads the nodes of a view.
func membersOf(v *fsm.View) members {
	m := members{names: map[fsm.NodeNum]string{}, doubt: map[fsm.NodeNum]bool{}}
	for _, n := range v.Nodes() {
		m.names[n.Num] = n.Name
		m.doubt[n.Num] = inDoubt(n)
	}
	return m
}

// Name returns the name of a node.
func (m members) Name(node fsm.NodeNum) string { return m.names[node] }

// InDoubt reports whether what a node has leased is in doubt.
func (m members) InDoubt(node fsm.NodeNum) bool { return m.doubt[node] }

// inDoubt reports whether nobody can say how much of its leases a node has spent.
func inDoubt(n *fsm.Node) bool { return n.Dead || n.Drained || n.RemovedAt != 0 }
