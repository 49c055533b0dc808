package cluster

import (
	"errors"
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/cluster/peer"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// This program does not run beside a program below schema.OldestServingVersion. It does open the data of such a
// program, and then decides no call until the version is raised. Until then it still elects a leader and changes
// the membership, because the version cannot rise before a lost node is removed.

// legacyPeerProtocol is the peer.Hello.Reads of the first release, which would misread what this one sends.
const legacyPeerProtocol = 3

// oldestPeer returns the lowest cluster version that another node's program may have. Tests stand in for older
// programs by lowering Tuning.Version, and those accept each other.
func (n *Node) oldestPeer() schema.Version {
	return min(schema.OldestServingVersion, n.cfg.Tuning.Version)
}

// serves reports whether the cluster's version is high enough for more than elections and changes of membership.
func (n *Node) serves() bool { return n.machine.Version() >= n.oldestPeer() }

// checkRollingUpgrade returns an error if this node has found a running node of a release that is too old for a rolling
// upgrade, which CheckPeers could not reach. In a cluster whose version is high enough, such a node is a stray, and is itself refused when it asks to join.
func (n *Node) checkRollingUpgrade(found []*introduction) error {
	if n.machine.Version() >= schema.OldestServingVersion {
		return nil
	}
	for _, other := range found {
		isTooOld := other.Version < n.oldestPeer()
		wasRemoved := n.nodes.Load().wasRemoved(other.Name)
		if isTooOld && !wasRemoved {
			return tooOldPeerError(other.Name)
		}
	}
	return nil
}

// ErrPeerTooOld is wrapped by the error of a node that cannot start, because a member runs too old a release.
var ErrPeerTooOld = errors.New("this node starts again with its old binary")

// tooOldPeerError is that error.
func tooOldPeerError(name string) error {
	return fmt.Errorf("%w. To upgrade without a stop, roll all nodes to 0.12.0 first; %w", rollingUpgradeError(name), ErrPeerTooOld)
}

// rollingUpgradeError says that a node runs a release that is too old for a rolling upgrade, and what to do.
func rollingUpgradeError(name string) error {
	return fmt.Errorf("node %q runs a release before 0.12.0, which cannot run beside this one: "+
		"stop all nodes, then start all of them with the new release (see docs/upgrading.md)", name)
}

// explainOldVersion logs which nodes keep the cluster below the version at which it decides calls.
func (l *leadership) explainOldVersion() {
	version := l.n.machine.Version()
	if version >= l.n.oldestPeer() {
		return
	}
	missing := slices.DeleteFunc(l.n.members(), func(name string) bool {
		return l.n.commonVersion(l.ctx, []string{name}, true) >= l.n.oldestPeer()
	})
	if len(missing) > 0 && l.ctx.Err() == nil && l.n.oldVersion.say() {
		l.n.log.Error("no calls are decided until every node runs this release: start the missing nodes with it, "+
			"or remove those that are lost with `bursar cluster remove NODE`", "missing", missing, "cluster_version", version)
	}
}

// awaitsUpgrade reports whether a node runs and follows the log, in a cluster whose version is too low for it to begin
// its boot. The state may still call such a node dead, because only a node that has booted reports that it is back.
func (l *leadership) awaitsUpgrade(name string) bool {
	return !l.n.serves() && l.caughtUp(name)
}

// isDead reports whether a member was declared dead, and does not merely await the upgrade.
func (l *leadership) isDead(m *schema.Node) bool {
	return m.Dead && m.RemovedAt == 0 && m.Name != l.n.cfg.Name && !l.awaitsUpgrade(m.Name)
}

// checkProtocol returns why this node cannot talk to another, or nil.
func (n *Node) checkProtocol(name string, protocol uint8) error {
	if protocol != legacyPeerProtocol {
		return nil
	}
	err := fmt.Errorf("%w: node %q runs the first release (d183be8), which cannot run beside a later one: "+
		"stop all nodes, then start all of them with the new version (see docs/upgrading.md)", peer.ErrHello, name)
	if n.legacyMet.say() {
		n.log.Error("this upgrade needs one stop of all nodes", "error", err)
	}
	return err
}
