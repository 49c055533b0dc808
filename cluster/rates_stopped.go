package cluster

import (
	"context"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/enforcer/rate"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// returnWindow returns how long a node may take to report the permits of ended calls, once it can report again. A node
// that is back needs up to four round trips: its boot is committed, it hears of that, a report is under way, and the next leaves.
func (n *Node) returnWindow() time.Duration { return 500*time.Millisecond + 4*n.RoundTrip() }

// stops returns the nodes whose permits the log knows (rule R12), if a report is about permits. Their rows are as new as
// any settlement that was answered before the report.
func (l *leadership) stops(ctx context.Context, r *rate.Report) ([]rate.Stop, error) {
	hasPermits := slices.ContainsFunc(r.Items, func(it rate.Item) bool { return it.Limit.Permits() })
	if !hasPermits || !slices.ContainsFunc(l.n.nodes.Load().nodes, l.isAway) {
		return nil, nil
	}
	if err := l.n.machine.WaitApplied(ctx, l.n.raft.CommitIndex()); err != nil {
		return nil, err
	}
	var stops []rate.Stop
	l.n.machine.View(func(v *fsm.View) {
		for _, m := range v.Nodes() {
			if m.PermitsInRows && l.isAway(*m) {
				stops = append(stops, rate.Stop{Node: m.Num, IsBack: !m.Drained, Held: l.permitsOf(m.Num)})
			}
		}
	})
	return stops, nil
}

// isAway reports whether a node is stopping, has stopped, or has just come back.
func (l *leadership) isAway(m schema.Node) bool {
	isBack := m.PermitsInRows && l.n.cfg.Wall(time.Now())-m.AdmittedAt < l.n.returnWindow().Milliseconds()
	return m.Leaving || m.Drained || isBack
}

// permitsOf returns what counts the permits in a node's rows. It reads them once, and only if it is called.
func (l *leadership) permitsOf(node lease.NodeNum) func(rate.Key) int64 {
	var held map[rate.Key]int64
	return func(key rate.Key) int64 {
		if held != nil {
			return held[key]
		}
		held = map[rate.Key]int64{}
		now := l.n.cfg.Wall(time.Now())
		l.n.machine.View(func(v *fsm.View) {
			for row := range v.Reservations() {
				if row.Node != node || row.Lapsed || row.Expires <= now {
					continue
				}
				for keys := row.Permits; len(keys) >= len(key); keys = keys[len(key):] {
					held[rate.Key([]byte(keys))]++
				}
			}
		})
		return held[key]
	}
}
