package fsm

import (
	"cmp"
	"fmt"
	"time"

	"github.com/bursar-dev/bursar/fsm/lease"
)

const (
	// LongCall is from what age a gateway's call is a row, and so is charged even if its machine is lost (rule N16).
	LongCall = 20 * time.Second
	// NodeNotice is for how long a lost or silent node is reported. It covers a weekend.
	NodeNotice = 3 * 24 * time.Hour
)

// Loss describes a node that was removed without having handed its events over. The ledger may lack the calls that began at
// it between From and To.
type Loss struct {
	Num       lease.NodeNum `json:"-"`
	Node      string        `json:"node"`
	From      time.Time     `json:"from"`
	To        time.Time     `json:"to"`
	RemovedAt time.Time     `json:"removed_at"`
}

// Gap words what the ledger may lack.
func (l Loss) Gap() string {
	return fmt.Sprintf("the ledger may lack the calls that it served in the %.0f s after %s", l.To.Sub(l.From).Seconds(), l.From.Format(time.RFC3339))
}

// Losses returns the losses that are recent at a time, ascending by the node's number.
func (v *View) Losses(now time.Time) (losses []Loss) {
	for _, n := range v.s.nodes {
		isLost := n.RemovedAt != 0 && n.Boot > 0 && !n.Drained
		if !isLost || now.Sub(time.UnixMilli(n.RemovedAt)) > NodeNotice {
			continue
		}
		deadAt := cmp.Or(n.DeadAt, n.RemovedAt)
		heardAt := min(deadAt, cmp.Or(n.HeardAt, deadAt-v.s.maxStaleness()))
		losses = append(losses, Loss{
			Num:       n.Num,
			Node:      n.Name,
			From:      wholeSecond(heardAt).Add(-LongCall),
			To:        wholeSecond(deadAt + v.s.maxStaleness()), // it may only have been cut off, and have decided until then
			RemovedAt: wholeSecond(n.RemovedAt),
		})
	}
	return losses
}

func wholeSecond(ms int64) time.Time { return time.UnixMilli(ms).UTC().Truncate(time.Second) }
