package schema

import "github.com/bursar-dev/bursar/fsm/lease"

// Part is one node's contribution to a Reconcile log entry. It carries the node's usage events, the leases that the
// node returns or asks for, and the reservations that the node wants replicated.
type Part struct {
	Node lease.NodeNum `msgpack:"n"`
	// Boot identifies the run of the node's process that sent the part. If the node has restarted since, the part's
	// requests about leases and reservations are ignored. The part's events still count, unless Fenced is set.
	Boot uint64 `msgpack:"b"`
	// ReleaseFloor tells the cluster that the node has seen all its Release messages with Seq < ReleaseFloor applied.
	ReleaseFloor uint64    `msgpack:"f"`
	Events       []Event   `msgpack:"e,omitempty"`
	Releases     []Release `msgpack:"r,omitempty"`
	Asks         []Ask     `msgpack:"a,omitempty"`
	// Exits appear only in the log entries of old releases. Each Exit ends one node's exclusive lease on a budget.
	Exits []Exit `msgpack:"x,omitempty"`
	Holds []Hold `msgpack:"h,omitempty"`

	// Fenced is true if some of the events are not on the sending node's disk. The events then count only if the node
	// has not restarted since, because a restarted node would not know how much of its leases they have spent.
	Fenced bool `msgpack:"-"`
}

// Empty reports whether a node's Part has no events and no requests, and so serves only as the node's heartbeat.
func (p *Part) Empty() bool {
	return len(p.Events)+len(p.Releases)+len(p.Asks)+len(p.Exits)+len(p.Holds) == 0
}

// Release is a node's message that returns some of the node's lease on a budget, or ends a reservation. A repeated
// Release counts only once, because the node, the run of its process (Part.Boot) and Seq identify the message.
type Release struct {
	Seq    uint64          `msgpack:"s"`
	Budget lease.BudgetKey `msgpack:"b"`
	Amount int64           `msgpack:"a"`
	// Final reports that the sender has replicated all its reservations on the budget. A budget that has just changed
	// to a hard limit waits for this report from every live node; see fsm/lease/awaited.go.
	Final bool `msgpack:"f,omitempty"`
	// Gen repeats Budget.Round, which numbers the times that a budget has waited for all nodes to replicate their
	// reservations. A node's report (Final) is ignored if it answers an earlier wait.
	Gen uint32 `msgpack:"g,omitempty"`

	// Ends is the ID of the reservation to end. A node may end its own reservations, and any replicated reservation.
	Ends string `msgpack:"e,omitempty"`
	// Account is the account that owns the reservation to end.
	Account string `msgpack:"c,omitempty"`

	// Expired is the reservation's expiry time as the sender knew it, if the sender ends the reservation because that
	// time has passed. A reservation that has since been extended stays live. With 0, the reservation ends regardless.
	Expired int64 `msgpack:"x,omitempty"`
	// Lapses is true if the expired reservation is to be charged. The reservation then does not end yet: it is marked
	// as Lapsed, and keeps its amounts until the charge is settled.
	Lapses bool `msgpack:"l,omitempty"`
}

// Ask is a node's request for a larger lease on a budget. lease.Budget.Ask decides the request.
type Ask struct {
	Budget lease.BudgetKey `msgpack:"b"`
	// NeedMin is the smallest amount that would admit one waiting call, or 0 if no call waits.
	NeedMin int64 `msgpack:"m,omitempty"`
	// NeedSum is the amount that would admit all waiting calls.
	NeedSum int64 `msgpack:"s,omitempty"`
	// Want is the amount that the node would like to have for later calls.
	Want int64 `msgpack:"w,omitempty"`
}

// Keep is the amount of one budget that is set aside for live reservations.
type Keep struct {
	Budget lease.BudgetKey `msgpack:"b"`
	Amount int64           `msgpack:"a"`
}

// Exit is a message that appears only in old Raft logs. In those releases, one node could lease all that remained of a
// nearly spent budget. That node sent an Exit to let the other nodes have leases again.
type Exit struct {
	Budget lease.BudgetKey `msgpack:"b"`
	Gen    uint32          `msgpack:"g"`
}
