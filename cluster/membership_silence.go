package cluster

import (
	"errors"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/pause"
)

// With Config.ReplaceAfter, the leader frees the leases of a node that stays silent; see fsm.FreeLeases.
//
// The hazard: any answer of a leader lets a node grant from its leases again, even while the log calls it dead. So the
// time of its death proves nothing, and two rules hold:
//
//   - The leader has itself watched the silence for the whole wait, by its monotonic clock. An earlier leader may have
//     answered the node until this one's election, and for its leader lease after that, which the wait's slack covers.
//   - From its decision until the entry is committed, the leader does not answer the node. The next answer then names a
//     commit index that includes the entry, and the node decides nothing before it has applied that index.

// maxWatchGap is the longest time between two looks that still counts as watching. During a longer pause of the leader, a
// node may have tried in vain to reach it.
const maxWatchGap = 2 * time.Second

// silenceWatch measures for how long a leader has been running without a pause.
type silenceWatch struct {
	since, lastLook time.Time
}

// look returns for how long the watch has been unbroken.
func (w *silenceWatch) look(now time.Time) time.Duration {
	if now.Sub(w.lastLook) > maxWatchGap {
		w.since = now
	}
	w.lastLook = now
	return now.Sub(w.since)
}

// watchSilences frees the leases of dead and removed nodes, each once its wait is over.
func (l *leadership) watchSilences() {
	if !l.replaces() {
		return
	}
	var watch silenceWatch
	for pause.ForTick(l.ctx, leaderTick) {
		now := time.Now()
		t := l.n.nodes.Load()
		wait := time.Duration(t.settings.FreeingWaitMS()) * time.Millisecond
		if watch.look(now) < wait {
			continue
		}
		for i := range t.nodes {
			m := &t.nodes[i]
			isSelf := m.RemovedAt == 0 && m.Name == l.n.cfg.Name
			isDue := l.n.cfg.Wall(now) >= t.settings.FreesAt(m)
			if isSelf || !isDue || !l.boots.fence(m.Num, now.Add(-wait)) {
				continue
			}
			l.freeLeases(m)
			// An entry over many budgets takes long, which is no pause.
			watch.lastLook = time.Now()
		}
	}
}

// freeLeases frees the leases of a fenced node. It lifts the fence only when the log has decided, because an entry with an
// unknown outcome may still be committed.
func (l *leadership) freeLeases(m *schema.Node) {
	for {
		err := l.proposeDuty(l.ctx, fsm.FreeLeases{Node: m.Num})
		if err == nil {
			l.n.log.Info("a silent node's leases are released", "peer", m.Name)
		}
		if _, isRejected := errors.AsType[*schema.Error](err); err == nil || isRejected {
			l.boots.unfence(m.Num)
			return
		}
		if !pause.For(l.ctx, leaderTick) {
			return
		}
	}
}
