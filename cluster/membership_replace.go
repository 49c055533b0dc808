package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/syncmap"
)

// With Config.ReplaceAfter, a new node takes the place of one that has been dead for that long.
//
// The invariant: a replacement is a removal and a join, and neither skips a guard. So a wrong guess, as of a node that is
// only cut off, costs that node its place and nothing else. A new node replaces at most one, and gets no vote while it may
// still have to: three live voters of four would survive no further failure, which three of three do.

const (
	// replaceRest is the pause after a replacement that a guard has refused. The guard of the history reads files.
	replaceRest = 10 * time.Second
	// namesakeWaits is how long after its last request a node with a dead one's name counts as waiting.
	namesakeWaits = 2 * time.Second
)

// replacing is a leader's state of replacements.
type replacing struct {
	namesakes syncmap.Map // a member's number → time.Time: when a node without state last asked to join under its name
	restUntil time.Time   // only watchMembership uses it
	said      repeated
}

// replaces reports whether this leader replaces dead nodes.
func (l *leadership) replaces() bool { return l.n.cfg.ReplaceAfter > 0 }

// isLost reports whether a member has been dead for long enough to be replaced.
func (l *leadership) isLost(m *schema.Node) bool {
	now := time.Now()
	silence := l.boots.silence(m.Num, now)
	if !m.Dead || m.RemovedAt != 0 || m.Removing || silence < l.n.cfg.DeadAfter || m.Name == l.n.cfg.Name {
		return false
	}
	deadFor := silence
	if m.DeadAt != 0 { // earlier leaders have counted, too
		deadFor = time.Duration(l.n.cfg.Wall(now)-m.DeadAt) * time.Millisecond
	}
	return deadFor >= l.n.cfg.ReplaceAfter
}

// awaitPlace answers a node that has a member's name and no state. It asks again until that member is replaced.
func (l *leadership) awaitPlace(m *schema.Node) error {
	syncmap.Of(&l.replacing.namesakes).Store(m.Num, time.Now())
	return fmt.Errorf("node %q is in this cluster, and its data directory is empty: it takes the old node's place once the old node has been down for %v", m.Name, l.n.cfg.ReplaceAfter)
}

// hasNamesake reports whether a new node waits for the place of a member, under its name.
func (l *leadership) hasNamesake(m *schema.Node) bool {
	asked, _ := syncmap.Of(&l.replacing.namesakes).Load(m.Num)
	at, ok := asked.(time.Time)
	return ok && time.Since(at) < namesakeWaits
}

// mayHaveToReplace reports whether a node without a vote waits for one because another node does not answer.
func (l *leadership) mayHaveToReplace(m *schema.Node) bool {
	if !l.replaces() || m.Replaces != 0 {
		return false
	}
	voters := l.n.voters()
	for _, other := range l.n.nodes.Load().nodes {
		if other.Num == m.Num || other.RemovedAt != 0 || other.Removing || other.Name == l.n.cfg.Name {
			continue
		}
		// A dead node may have lost its vote to a replacement that was interrupted, and a lost voter may not be dead yet.
		isSilentVoter := !other.Dead && slices.Contains(voters, other.Name) && !l.caughtUp(other.Name)
		if other.Dead || isSilentVoter {
			if l.replacing.said.say() {
				l.n.log.Info("a new node gets its vote once another is back, or has been dead for long enough to be replaced", "peer", m.Name, "other", other.Name)
			}
			return true
		}
	}
	return false
}

// replaceLost removes one lost node whose replacement is there.
func (l *leadership) replaceLost() {
	if !l.replaces() || time.Now().Before(l.replacing.restUntil) {
		return
	}
	lost, successor := l.nextReplacement()
	if lost == "" || l.isBack(lost) || l.lockMembership(l.ctx) != nil {
		return
	}
	defer l.unlockMembership()
	err := l.takeOut(l.ctx, &removeRequest{Actor: l.n.actor(), Name: lost, replacedBy: successor})
	if err == nil {
		l.n.log.Warn("a dead node is replaced", "peer", lost, "by", successor)
		return
	}
	l.replacing.restUntil = time.Now().Add(replaceRest)
	if l.ctx.Err() == nil && l.replacing.said.say() {
		l.n.log.Error("a dead node cannot be replaced yet", "peer", lost, "by", successor, "error", err)
	}
}

// isBack reports whether a dead node runs with its state again. It counts as dead until it has caught up.
func (l *leadership) isBack(name string) bool {
	ctx, cancel := context.WithTimeout(l.ctx, probeTimeout)
	defer cancel()
	i, err := l.n.probe(ctx, l.n.target(name))
	return err == nil && !i.Fresh
}

// nextReplacement returns the names of a lost node and of its replacement, or nothing.
func (l *leadership) nextReplacement() (lost, successor string) {
	t, voters := l.n.nodes.Load(), l.n.voters()
	var candidates []*schema.Node
	dead := 0
	for i := range t.nodes {
		m := &t.nodes[i]
		if !l.isDead(m) {
			continue
		}
		dead++
		if l.isLost(m) {
			candidates = append(candidates, m)
		}
	}
	if len(candidates) == 0 {
		return "", ""
	}
	if dead > 1 && t.settings.ClusterVersion().Old(replay.RemovalsAreAtOnce) { // the state cannot say that a node has replaced one
		return "", ""
	}
	for _, m := range candidates {
		if l.hasNamesake(m) {
			return m.Name, m.Name
		}
	}
	// Voters go first, and of them the one that has been dead longest.
	rank := func(m *schema.Node) int64 {
		if slices.Contains(voters, m.Name) {
			return m.DeadAt
		}
		return schema.Forever
	}
	first := slices.MinFunc(candidates, func(a, b *schema.Node) int { return cmp.Compare(rank(a), rank(b)) })
	for _, s := range l.n.configuration().Servers {
		m := t.named(string(s.ID))
		isSpare := s.Suffrage == raft.Nonvoter && m != nil && !l.isDead(m) && !m.Removing && m.Replaces == 0
		if isSpare && l.isFitToVote(m.Name) {
			return first.Name, m.Name
		}
	}
	return "", ""
}
