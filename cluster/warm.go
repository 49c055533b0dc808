package cluster

import (
	"time"

	"github.com/bursar-dev/bursar/cluster/peer"
	"github.com/bursar-dev/bursar/internal/pause"
)

// warmEvery is how often a node looks whether it has the connections that checks need.
const warmEvery = time.Second

// keepWarm keeps a connection to every other node in the lane that checks wait for. Most checks need
// no other node, so minutes may pass until one does. Without this, that one would wait for a dial and
// two handshakes, and with it all that come at the same moment.
func (n *Node) keepWarm() {
	for {
		select {
		case <-pause.Tick(warmEvery):
		case <-n.ctx.Done():
			return
		}
		t := n.nodes.Load()
		for i := range t.nodes {
			if m := &t.nodes[i]; m.RemovedAt == 0 && m.Name != n.cfg.Name {
				n.rpc.Warm(n.target(m.Name), peer.ForLeases)
			}
		}
	}
}
