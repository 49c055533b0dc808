package doctor

import (
	"fmt"
	"math"
	"time"
)

// overdueCheck is a day, in which all copies are checked, and time for the check itself.
const overdueCheck = 36 * time.Hour

// checkLedger reports how the node's sealed lines are.
func (n *nodeState) checkLedger(r *Report) {
	segments, known := n.gauge("bursar_ledger_segments")
	if !known {
		return
	}
	is := func(metric string) float64 { v, _ := n.gauge("bursar_ledger_" + metric); return v }
	switch c := r.Check("ledger", n.name()); {
	case is("archive_failing") > 0:
		c.Fail("Old ledger lines are not being archived, because the archive cannot be written.", "Find the error in the node's log. Check --archive and its credentials, and that the archive belongs to this cluster. Under systemd, an archive directory must be listed in ReadWritePaths.")
	case is("sealing_failing") > 0:
		c.Fail("Old ledger lines are not being moved into the ledger's segment files.", "Find the cause in the node's log. Most often, a majority of the nodes lacks disk space, or a segment file is lost.")
	case math.IsNaN(segments):
		c.Warn("The ledger cannot be checked yet, because the node has not finished counting the ledger's files.", "Wait until the node is ready.")
	case is("segments_missing") > 0:
		c.Warn(fmt.Sprintf("The node lacks %.0f of the ledger's %.0f segment files.", is("segments_missing"), segments), "Wait for the node to fetch the files automatically. If they stay missing, look up their names in the node's log.")
	case is("segments_unarchived") > 1: // one is usual, for a moment after it was sealed
		c.Warn(fmt.Sprintf("%.0f of the ledger's %.0f segment files are not in the archive yet.", is("segments_unarchived"), segments), "Wait for the leader to upload the files. If this lasts, check that every node has the same --archive.")
	default:
		c.OK(fmt.Sprintf("None of the ledger's segment files is missing (%.0f in all).", segments))
	}
}

// slowScrub is more than the scrub of a small state takes.
const slowScrub = time.Minute

// checkScrub reports erased or purged data that is still on the node's disk.
func (n *nodeState) checkScrub(r *Report) {
	seconds, _ := n.gauge("bursar_scrub_pending_seconds")
	if age := time.Duration(seconds) * time.Second; age >= slowScrub {
		r.Check("scrub", n.name()).Warn(fmt.Sprintf("Data that was erased or purged %v ago is still on this node's disk.", age),
			"In a large cluster, removing the data takes longer. If this warning persists, search the node's log for \"deleted data is still\".")
	}
}

// checkCopies reports whether the cluster has enough verified copies of its segments, by the worst that a node says.
func checkCopies(c Check, nodes []*nodeState, now time.Time) {
	var segments, short, unavailable float64
	checked, known := math.Inf(1), false
	for _, n := range nodes {
		is := func(metric string) float64 { v, _ := n.gauge("bursar_ledger_segments" + metric); return v }
		if v, ok := n.gauge("bursar_ledger_segments_short"); ok && !math.IsNaN(v) {
			segments, short, unavailable = max(segments, is("")), max(short, v), max(unavailable, is("_unavailable"))
			checked, known = min(checked, is("_checked_timestamp_seconds")), true // NaN wins
		}
	}
	when := "The time of the last full check is unknown."
	age := now.Sub(time.Unix(int64(checked), 0))
	if known && !math.IsNaN(checked) {
		when = fmt.Sprintf("All files were checked in the last %v.", max(age, 0).Truncate(time.Minute)+time.Minute)
	}
	found := fmt.Sprintf("There are too few copies of %.0f of the ledger's %s. %s", short, count(int(segments), "segment file"), when)
	if short == 0 {
		found = fmt.Sprintf("Every segment file of the ledger has enough copies (%.0f in all). %s", segments, when)
	}
	switch {
	case !known:
		c.Warn("The nodes do not report whether the ledger's segment files have enough copies.", "Wait until the nodes are ready. Nodes that run release 0.4.0 do not report this.")
	case unavailable > 0:
		c.Fail(fmt.Sprintf("%s No intact copy can be reached for %.0f of the files.", found, unavailable), "Start the nodes that are down. If that is not possible, find the missing files in the nodes' logs, and recover them from a backup.")
	case short > 0:
		c.Warn(found, "Wait for the nodes to make the missing copies. Until then, do not replace a disk or delete the old archive.")
	case math.IsNaN(checked):
		c.Warn(found, "Wait for the nodes to check their files, which they do after each start. If this warning persists, check that every node responds, and look for archive errors in the leader's log.")
	case age > overdueCheck:
		c.Warn(found, "Look for archive errors in the leader's log.")
	default:
		c.OK(found)
	}
}
