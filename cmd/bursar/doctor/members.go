package doctor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cluster"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/sorting"
)

const setReplaceAfter = "Set replace-after: 1m on every node"

// checkOneCluster fails if the nodes belong to several clusters.
func checkOneCluster(c Check, nodes []*nodeState) {
	ids := distinct(nodes, "bursar_cluster_info", "cluster")
	if len(ids) < 2 {
		return
	}
	var groups []string
	for _, id := range ids {
		var names []string
		for _, n := range nodes {
			if n.label("bursar_cluster_info", "cluster") == id {
				names = append(names, n.name())
			}
		}
		groups = append(groups, fmt.Sprintf("%s has %s", id, strings.Join(names, ", ")))
	}
	c.Fail("The nodes belong to different clusters: "+strings.Join(groups, "; ")+".",
		"Find the node that started a new, empty cluster. Stop that node, and clear its data directory. In its configuration, set `bootstrap-expect` to 0, and set `join` to the other nodes' gossip addresses. Then start the node again.")
}

// replaces reports whether every node that was asked replaces dead nodes.
func replaces(nodes []*nodeState) bool {
	return !slices.ContainsFunc(nodes, func(n *nodeState) bool {
		after, _ := n.gauge("bursar_replace_after_seconds")
		return after == 0 && n.id() != "" // one that waits for its place has no metrics yet
	})
}

// checkMembers judges each node's status, and the quorum.
func checkMembers(r *Report, state client.Cluster, nodes []*nodeState) {
	voters, live := 0, 0
	var unseen []string
	for _, m := range state.Members {
		answers := slices.ContainsFunc(nodes, func(n *nodeState) bool { return n.id() == m.ID })
		if missing := entriesMissing(state, m, answers); missing > 0 {
			r.Check("nodes", m.ID).Warn(fmt.Sprintf("The node is running, but is %d updates behind the rest of the cluster.", missing),
				"Wait for the node to catch up. If it stays this far behind, check that it can reach the leader node, and that its network and disk are fast enough.")
		} else {
			checkMember(r.Check("nodes", m.ID), m, replaces(nodes))
		}
		checkLeases(r.Check("nodes", m.ID), m, replaces(nodes), schema.Version(state.Version))
		if m.Status == "live" && !answers {
			unseen = append(unseen, m.ID)
		}
		if m.Voter && m.Status != "removed" {
			if voters++; m.Status == "live" {
				live++
			}
		}
	}
	if len(unseen) > 0 {
		r.Check("nodes", strings.Join(unseen, ", ")).Skip("Some nodes are missing from --admin. Their readiness, certificates, disk and master key are not checked.", "Name every node in --admin, separated by commas.")
	}
	checkLosses(r, state.Lost)
	checkQuorum(r, state.Leader, voters, live)
	if voters > 1 {
		checkHealing(r, nodes)
	}
}

const (
	// heardLately is how long ago a node that runs was heard at most. Its heartbeats may share a slow link with the log.
	heardLately = 5 * time.Second
	// lagOfLive is more entries than a node that serves lacks, between two of its heartbeats.
	lagOfLive = 5_000
)

// entriesMissing returns how far a node is behind that runs and cannot serve yet, and otherwise 0. answers: it has answered doctor.
func entriesMissing(state client.Cluster, m client.ClusterNode, answers bool) uint64 {
	var now time.Time // by the clock of the node that has answered, which always hears itself
	for _, o := range state.Members {
		if o.LastHeard != nil && o.LastHeard.After(now) {
			now = *o.LastHeard
		}
	}
	wasHeard := m.LastHeard != nil && now.Sub(*m.LastHeard) < heardLately
	runs := answers || wasHeard
	missing := state.Commit - min(state.Commit, m.Applied)
	isOut := m.Status == "dead" || m.Status == "drained"
	keepsUp := !isOut && missing < lagOfLive
	if !runs || m.Status == "removed" || keepsUp {
		return 0
	}
	return missing
}

func checkMember(c Check, m client.ClusterNode, replaces bool) {
	switch {
	case m.Status == "dead" && !m.Voter:
		c.Fail("The node is down, and is not a voting member of the cluster.", fmt.Sprintf("Start the node again, or run `%s`.", input.Command("cluster remove %s", m.ID)))
	case m.Status == "dead" && replaces:
		c.Fail("The node is down.", "Start the node again. If its disk is lost, start a new node with an empty data directory, and the cluster will replace the old node automatically.")
	case m.Status == "dead":
		c.Fail("The node is down.", fmt.Sprintf("Start the node again. If its disk is lost, run `%s`, and start a node with an empty data directory.", input.Command("cluster remove %s", m.ID)))
	case m.Status == "drained":
		c.Warn("The node has been stopped.", fmt.Sprintf("Start the node again, or run `%s`.", input.Command("cluster remove %s", m.ID)))
	case m.Removing:
		c.OK("The node will be removed once its calls in progress have ended.")
	case m.Status == "live" && !m.Voter:
		c.Warn("The node is not a voting member of the cluster yet.", "Wait for this node to catch up with the cluster. If a different node is down, restart that one, or replace or remove it.")
	case len(m.InDoubt) > 0 && replaces:
		c.OK("This node was removed while it had part of some budgets reserved. Bursar will release the reserved amounts automatically.")
	case len(m.InDoubtLasting) > 0:
		c.Warn("The removed node had reserved credits, or part of a budget that never resets. Those amounts cannot be spent.", setReplaceAfter+", which releases those amounts.")
	case len(m.InDoubt) > 0:
		c.OK("The removed node had reserved part of some budgets. Those amounts cannot be spent until each budget resets.")
	}
}

// checkLeases says that calls fail while a dead node holds leases. replaces is true if the nodes run with replace-after.
func checkLeases(c Check, m client.ClusterNode, replaces bool, version schema.Version) {
	if m.Status != "dead" || len(m.InDoubt) == 0 {
		return
	}
	const failing = "The node holds part of some budgets. Calls that need that part fail with status 503"
	const listed = failing + ", and `bursar refusals` lists them as lease_unreachable."
	byHand := fmt.Sprintf("Start the node again, or run `%s`. Spend that only this node knows of can then exceed a limit.",
		input.Command("cluster forfeit %s --free", m.ID))
	switch {
	case version.Old(replay.OnlyRemovalsFreeLeases):
		// Some nodes may still run a release that does not list these calls.
		c.Fail(failing+".", fmt.Sprintf("%s At cluster version %d, waiting does not free the leases of a node that is still a member.", byHand, version))
	case replaces:
		c.Fail(listed, "Start the node again, or wait: Bursar frees its leases 75 seconds after it was declared dead, and then these calls no longer fail.")
	default:
		c.Fail(listed, fmt.Sprintf("%s %s, and Bursar frees such leases by itself.", byHand, setReplaceAfter))
	}
}

// checkLosses names the seconds for which the ledger may lack calls. A verification cannot see what never arrived.
func checkLosses(r *Report, lost []client.LostNode) {
	for _, l := range lost {
		r.Check("nodes", l.Node).Warn("The node was lost, and "+fsm.Loss{From: l.From, To: l.To}.Gap()+".",
			"If you still have the node's disk, start the node once to recover the missing calls. Otherwise, compare that day's spend in Bursar with your providers' bills. This warning clears after three days.")
	}
}

// checkQuorum says how many more nodes may fail.
func checkQuorum(r *Report, leader *string, voters, live int) {
	spare, state := live-(voters/2+1), fmt.Sprintf("Voting nodes that are up: %d of %d.", live, voters)
	if leader == nil || spare < 0 {
		r.Check("quorum", "").Fail("The cluster has lost its quorum. "+state, "Bring a majority of the nodes back up, and check that nodes reach each other's --peer-addr. If a majority is permanently lost, see `bursar salvage --help`.")
		return
	}
	r.Check("quorum", "").OK(fmt.Sprintf("The leader is %s. %s", *leader, state))
	switch c := r.Check("redundancy", ""); {
	case spare == 0:
		c.Warn("If one more node fails, all requests stop.", "Run three or five nodes, each on its own machine.")
	case voters%2 == 0:
		c.Warn(fmt.Sprintf("A cluster of %d voting nodes survives no more failures than a cluster of %d.", voters, voters-1), "Add a node, or remove one.")
	default:
		c.OK("The cluster keeps working if " + cli.Count(spare, "node") + " should fail.")
	}
}

// checkHealing reports the settings with which a lost disk would need a person.
func checkHealing(r *Report, nodes []*nodeState) {
	var manual []string
	for _, n := range nodes {
		if after, told := n.gauge("bursar_replace_after_seconds"); told && after == 0 {
			manual = append(manual, n.name())
		}
		if founds, _ := n.gauge("bursar_may_found_cluster"); founds == 1 {
			r.Check("bootstrap", n.name()).Warn("If this node loses its disk, it may create a new cluster instead of rejoining the existing one.",
				"In its configuration, set bootstrap-expect: 0, and set join to the other nodes' gossip addresses.")
		}
	}
	if len(manual) > 0 {
		r.Check("replacement", strings.Join(manual, ", ")).Warn("Automatic replacement of nodes is off. If a node fails, you must remove it by hand before a new node can replace it.", setReplaceAfter+".")
	}
}

// checkDiskSpeed names the nodes whose disks are slow.
func checkDiskSpeed(r *Report, state client.Cluster, nodes []*nodeState) {
	writes := map[string]time.Duration{}
	for _, m := range state.Members {
		if m.DiskWriteMS != nil && m.Status == "live" {
			writes[m.ID] = time.Duration(*m.DiskWriteMS) * time.Millisecond
		}
	}
	for _, n := range nodes {
		if seconds, told := n.gauge("bursar_disk_write_seconds"); told {
			writes[n.name()] = time.Duration(seconds * float64(time.Second))
		}
	}
	for _, name := range sorting.Keys(writes) {
		if write := writes[name]; write >= cluster.SlowWrite {
			r.Check("disk", name).Warn(fmt.Sprintf("The disk is slow: a durable write takes %v.", write.Round(time.Millisecond)),
				"Check whether the disk that holds --data-dir is faulty, throttled or busy with other work. Also check that the node has enough CPU. If the disk stays slow, replace the node.")
		}
	}
}
