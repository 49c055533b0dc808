//lint:file-ignore U1000 msgpack reads the fields called _msgpack

package rate

import "github.com/bursar-dev/bursar/fsm/lease"

// Report is what a node tells the leader. A node has one report on its way at a time.
type Report struct {
	_msgpack struct{} `msgpack:",as_array"`

	Node    lease.NodeNum
	Process uint64 // the node's process
	Term    uint64 // of the leader that knows the node's pools; another leader answers with its own term
	Seq     uint64 // rises with each report of a process
	// Whole says that after this report the leader knows everything that the node has.
	Whole  bool
	Items  []Item
	Copies []Copy // copies of buckets, from an earlier leader
}

// Item is a node's account of one bucket. Used, Back and Unused are totals since the pool was made (R3).
type Item struct {
	_msgpack struct{} `msgpack:",as_array"`

	Key    Key
	Limit  Limit
	First  bool  // the leader of this term has not answered an item of this pool yet
	Got    int64 // what the node has received
	Used   int64
	Back   int64 // given back
	Unused int64 // used by an estimate that was too high
	Need   int64 // what calls wait for
	Ahead  int64 // what the node would like to have beyond that
	Life   int64 // permits: milliseconds that the longest reservation may live
}

// Answer is the leader's answer to a report. Without Items it only says what the term is.
type Answer struct {
	_msgpack struct{} `msgpack:",as_array"`

	Term  uint64
	Seq   uint64 // the report's
	Items []Grant
	// Copies are copies of buckets for the node to keep. Before the leader's own node gets tokens,
	// another node must have the copy; see Node.Keep.
	Copies []Copy
}

// Grant answers an item, in the order of the report.
type Grant struct {
	_msgpack struct{} `msgpack:",as_array"`

	Got   int64 // total that the node has received, with this grant
	Level int64 // what is left in the bucket; below zero: its debt
	Part  int64 // milliseconds since the latest token came back
	Known bool  // false while the leader waits for other nodes' first reports, and Level may be too high (R5)
	Life  int64 // permits: the Item.Life that the leader has noted
}
