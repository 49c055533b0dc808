package schema

import "github.com/bursar-dev/bursar/fsm/lease"

// Part is what one node sends: events to settle, slices to give back, reservations to
// hold, slices that it needs.
type Part struct {
	Node         lease.NodeNum `msgpack:"n"`
	Boot         uint64        `msgpack:"b"` // the node's boot; releases, holds and asks of an earlier one are ignored, and events only if Fenced
	ReleaseFloor uint64        `msgpack:"f"` // the node knows that every release with a lower sequence has been applied
	Events       []Event       `msgpack:"e,omitempty"`
	Releases     []Release     `msgpack:"r,omitempty"`
	Asks         []Ask         `msgpack:"a,omitempty"`
	Exits        []Exit        `msgpack:"x,omitempty"` // only older programs send these
	Holds        []Hold        `msgpack:"h,omitempty"`

	// Fenced says that some of the events are not on their node's disk. A later boot would not know what they have
	// drawn on its leases, so they count only in this one.
	Fenced bool `msgpack:"-"`
}

// Empty reports whether the part is only a heartbeat.
func (p *Part) Empty() bool {
	return len(p.Events)+len(p.Releases)+len(p.Asks)+len(p.Exits)+len(p.Holds) == 0
}

// Release gives a slice back, or ends a reservation. It counts once, by (Node, Boot, Seq).
type Release struct {
	Seq    uint64          `msgpack:"s"`
	Budget lease.BudgetKey `msgpack:"b"`
	Amount int64           `msgpack:"a"`
	Final  bool            `msgpack:"f,omitempty"` // the sender holds nothing of the budget outside rows; see lease/awaited.go
	Gen    uint32          `msgpack:"g,omitempty"` // the budget's Round

	Ends    string `msgpack:"e,omitempty"` // a reservation of the sender, or any row
	Account string `msgpack:"c,omitempty"` // of that reservation

	Expired int64 `msgpack:"x,omitempty"` // the expiry that has passed; a row with a later one lives on. 0: it ends in any case
	Lapses  bool  `msgpack:"l,omitempty"` // it has an event on expiry, so its row is only marked as Lapsed
}

// Ask requests a slice. Budget.ask explains the numbers.
type Ask struct {
	Budget  lease.BudgetKey `msgpack:"b"`
	NeedMin int64           `msgpack:"m,omitempty"`
	NeedSum int64           `msgpack:"s,omitempty"`
	Want    int64           `msgpack:"w,omitempty"`
}

// Keep is an amount that live reservations hold of a budget.
type Keep struct {
	Budget lease.BudgetKey `msgpack:"b"`
	Amount int64           `msgpack:"a"`
}

// Exit ends the consolidation of a budget whose holder is the node.
type Exit struct {
	Budget lease.BudgetKey `msgpack:"b"`
	Gen    uint32          `msgpack:"g"`
}
