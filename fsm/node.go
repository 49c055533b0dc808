package fsm

// Settings are what holds for the whole cluster. Init sets them.
type Settings struct {
	ClusterID      string  `msgpack:"c"`
	Shares         int64   `msgpack:"s"`
	MaxStalenessMS int64   `msgpack:"m"`
	Version        Version `msgpack:"v,omitempty"` // see ClusterVersion

	// Set in a cluster that was made from a backup. FirstNode is the number of its first node;
	// lower numbers belong to the cluster that was backed up. DoubtUntil (Unix milliseconds) is
	// when the leases of those nodes are freed; 0: they are free already.
	FirstNode  NodeNum `msgpack:"f,omitempty"`
	DoubtUntil int64   `msgpack:"d,omitempty"`

	TimeWas int64 `msgpack:"t,omitempty"` // the log's time before the latest ResetTime; 0: there was none
	// TimeResets has the number of each ResetTime's audit entry, in decimal and followed by a space: settings are
	// compared with ==. Only at those entries do times fall along the trail.
	TimeResets string `msgpack:"tr,omitempty"`
}

// Node is a node of the cluster, or a former one whose leases may still be in doubt.
type Node struct {
	Num        NodeNum `msgpack:"num"`
	Name       string  `msgpack:"name"`
	Addr       string  `msgpack:"addr"`
	AdmittedAt int64   `msgpack:"admitted_at"` // a boot that ends a drain moves it to the time of that boot
	RemovedAt  int64   `msgpack:"removed_at,omitempty"`
	Boot       uint64  `msgpack:"boot"`
	Dead       bool    `msgpack:"dead,omitempty"`
	Drained    bool    `msgpack:"drained,omitempty"`
}

// BornWith reports whether the node has a birth slice of a period that starts at start. It depends
// on logged times only, so the answer is the same on every replica at any time. A removed node
// keeps its slices of periods that begin within the staleness bound after its removal, because it
// may be cut off and not know yet that it was removed.
func (n *Node) BornWith(start, maxStalenessMS int64) bool {
	if n.Drained || n.AdmittedAt >= start {
		return false
	}
	return n.RemovedAt == 0 || start <= n.RemovedAt+maxStalenessMS
}
