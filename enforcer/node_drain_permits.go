package enforcer

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/internal/pause"
)

// The hazard: only a reservation's node returns its permits. After that node has stopped, its callers would settle elsewhere and
// still be refused.
//
// So the last entry of a stop writes the permits into the rows, and the leader counts those in place of the node's word.
//
// Invariant: the entry claims that only if every reservation with a permit is a row that it lists.

// maxDrainPermits bounds the rows that a stop lists. With more, their permits come back on expiry or with the node.
const maxDrainPermits = 20_000

// listPermits adds the permits of this node's reservations to its last entry. The node admits nothing any more.
func (e *Enforcer) listPermits(c *fsm.DrainNode) {
	var rows []fsm.RowPermits
	areAllRows, now := true, e.now()
	e.table.each(func(_ *tableShard, r *reservation) {
		var keys []byte
		for _, t := range r.ties {
			if t.Permit && !t.Returned {
				keys = append(keys, t.Key[:]...)
			}
		}
		if len(keys) > 0 && r.live(now) {
			areAllRows = areAllRows && r.logged
			rows = append(rows, fsm.RowPermits{Reservation: r.id.String(), Keys: string(keys)})
		}
	})
	if !areAllRows || len(rows) > maxDrainPermits {
		e.log.Warn("running calls keep their concurrency slots until they expire, or this node is back", "calls", len(rows))
		return
	}
	slices.SortFunc(rows, func(a, b fsm.RowPermits) int { return cmp.Compare(a.Reservation, b.Reservation) })
	c.PermitsInRows, c.Permits = true, rows
}

// stoppingOrigins returns the nodes that are stopping or have stopped, and whose permits these events may free. This node is
// one of them until its next boot.
func (e *Enforcer) stoppingOrigins(items []*IngestItem) (nodes []lease.NodeNum) {
	stopping := e.roster.Load().stopping
	if len(stopping) == 0 {
		return nil
	}
	for _, it := range items {
		id, named := namedReservation(it.Event)
		if named && slices.Contains(stopping, id.Node) && !slices.Contains(nodes, id.Node) && e.mayHoldPermits(id) {
			nodes = append(nodes, id.Node)
		}
	}
	return nodes
}

// mayHoldPermits reports whether a reservation is a row with permits, or may become that.
func (e *Enforcer) mayHoldPermits(id hold.ID) bool {
	row := e.row(id)
	if row == nil {
		return false
	}
	return row.Permits != "" || slices.Contains(e.roster.Load().Live, id.Node)
}

// onlyOriginKnows reports whether another node's reservation is no row, or has permits that its node has taken back. That node
// is still declared dead for a moment after its boot.
func (e *Enforcer) onlyOriginKnows(id hold.ID) bool {
	row := e.row(id)
	if row == nil {
		return true
	}
	return row.Permits != "" && !slices.Contains(e.roster.Load().stopping, id.Node)
}

// awaitStopped waits for the last entry of nodes that are stopping and no longer answer, so that the caller's next call finds its
// permit free (rule R11).
func (e *Enforcer) awaitStopped(ctx context.Context, nodes ...lease.NodeNum) {
	until := time.Now().Add(afar(e.peers, handBackWait))
	for _, node := range nodes {
		for r := e.roster.Load(); slices.Contains(r.stopping, node) && slices.Contains(r.Live, node); r = e.roster.Load() {
			if time.Now().After(until) || !pause.For(ctx, drainPoll) {
				return
			}
		}
	}
}
