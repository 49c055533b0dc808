package cluster

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/syncmap"
)

// Invariant: every node in the cluster runs a program that has the cluster version.
//
//   - The leader raises the version only after every node has answered that it has the new one.
//   - That answer stays true: a program has marked its data directory before it listens, and older
//     programs refuse the directory from then on (fsm/store_format.go).
//   - A node with another directory has to join, and is refused if its program is too old. The leader
//     lets no node join between asking and raising.

// peerProtocol is this program's peer.Hello.Reads.
const peerProtocol = 1

const (
	// versionPoll is how often a leader looks whether the cluster version can be raised.
	versionPoll = 200 * time.Millisecond
	// askEvery is after how many polls it asks all nodes again. It may have been away when one of them
	// started with a new program.
	askEvery = 25
)

// versions has the latest cluster version that each other node's program has, as far as it has said.
// Nodes introduce themselves to each other at every start.
type versions struct{ m syncmap.Map }

func (v *versions) record(i *introduction) { syncmap.Of(&v.m).Store(i.Name, i.Version) }

// of returns the version of a node, or 0 if it is unknown.
func (v *versions) of(name string) schema.Version {
	known, _ := syncmap.Of(&v.m).Load(name)
	version, _ := known.(schema.Version)
	return version
}

func (n *Node) versionOf(name string) schema.Version {
	if name == n.cfg.Name {
		return n.cfg.Tuning.Version
	}
	return n.versions.of(name)
}

// commonVersion returns the highest cluster version that all of the nodes have, or 0 if one does not
// answer. It asks those whose version is unknown; with again, all.
func (n *Node) commonVersion(ctx context.Context, names []string, again bool) schema.Version {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	has := make([]schema.Version, len(names))
	var wg sync.WaitGroup
	for k, name := range names {
		if has[k] = n.versionOf(name); name == n.cfg.Name || has[k] != 0 && !again {
			continue
		}
		wg.Go(func() {
			has[k] = 0
			if i, err := n.probe(ctx, n.target(name)); err == nil {
				has[k] = i.Version
			}
		})
	}
	wg.Wait()
	common := schema.LatestVersion
	for _, v := range has {
		common = min(common, v)
	}
	return common
}

// members returns the names of all nodes that get the log, or will when they are back.
func (n *Node) members() (names []string) {
	t := n.nodes.Load()
	for _, m := range t.nodes {
		if m.RemovedAt == 0 {
			names = append(names, m.Name)
		}
	}
	for _, s := range n.configuration().Servers {
		if t.named(string(s.ID)) == nil {
			names = append(names, string(s.ID))
		}
	}
	return names
}

// watchVersion raises the cluster version as soon as every node has a higher one.
func (l *leadership) watchVersion() {
	tick := time.NewTicker(versionPoll)
	defer tick.Stop()
	for poll := 1; l.n.machine.Version() < l.n.cfg.Tuning.Version; poll++ {
		select {
		case <-tick.C:
		case <-l.ctx.Done():
			return
		}
		if l.n.commonVersion(l.ctx, l.n.members(), poll%askEvery == 0) > l.n.machine.Version() {
			l.upgrade()
		} else if poll%askEvery == 0 {
			l.explainOldVersion()
		}
	}
}

// upgradeAtOnce raises the cluster version before the leader serves, if all nodes have just said that
// they have a higher one. That is so when a single node, or a whole cluster, starts with a new program.
func (l *leadership) upgradeAtOnce() error {
	for _, name := range l.n.members() {
		if l.n.versionOf(name) <= l.n.machine.Version() {
			return nil
		}
	}
	l.upgrade()
	return nil
}

// upgrade makes one attempt to raise the cluster version.
func (l *leadership) upgrade() {
	if l.lockMembership(l.ctx) != nil {
		return
	}
	defer l.unlockMembership()
	from, to := l.n.machine.Version(), l.n.commonVersion(l.ctx, l.n.members(), true)
	if to <= from {
		return
	}
	if _, err := l.commit(l.ctx, &fsm.Command{ID: newCommandID(), Actor: l.n.actor(), Body: fsm.Upgrade{To: to}}); err != nil {
		l.n.log.Warn("the cluster version is not raised yet", "error", err)
		return
	}
	l.n.log.Info("every node is upgraded: the cluster version is raised", "from", from, "to", to)
}

// checkVersion returns why a node whose program has a version cannot be in the cluster, or nil.
func checkVersion(name string, has, cluster schema.Version) error {
	if has < cluster {
		return fmt.Errorf("node %q runs a program with cluster version %d, and the cluster is at version %d: start the version of Bursar that the other nodes run", name, has, cluster)
	}
	return nil
}
