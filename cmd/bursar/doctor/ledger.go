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
		c.Fail("Old usage records are not being archived, because this node cannot write to the archive.", "Look for the error in the node's log. Check that --archive points to this cluster's own archive, and that the credentials are valid. If the archive is a directory and you use systemd, add the directory to ReadWritePaths.")
	case is("sealing_failing") > 0:
		c.Fail("Bursar is failing to move older usage records into the ledger's long-term storage files.", "Look for the cause in the node's log. Usually, either most nodes are low on disk space, or a ledger file has been lost.")
	case math.IsNaN(segments):
		c.Warn("The ledger cannot be checked yet, because the node has not finished counting the ledger's files.", "Wait until the node is ready.")
	case is("segments_missing") > 0:
		c.Warn(fmt.Sprintf("This node is missing %.0f of the %.0f files that store older usage records.", is("segments_missing"), segments), "Wait for the node to download the files automatically. If they are still missing later, search the node's log for \"lacks ledger segments\" to see why.")
	case is("segments_unarchived") > 1: // one is usual, for a moment after it was sealed
		c.Warn(fmt.Sprintf("%.0f of the %.0f files that store older usage records have not been archived yet.", is("segments_unarchived"), segments), "Wait for the leader to upload the files. If this lasts, check that every node has the same --archive.")
	default:
		c.OK(fmt.Sprintf("No ledger files are missing (total files: %.0f).", segments))
	}
}

// slowScrub is more than the scrub of a small state takes.
const slowScrub = time.Minute

// checkScrub reports erased or purged data that is still on the node's disk.
func (n *nodeState) checkScrub(r *Report) {
	seconds, _ := n.gauge("bursar_scrub_pending_seconds")
	if age := time.Duration(seconds) * time.Second; age >= slowScrub {
		r.Check("scrub", n.name()).Warn(fmt.Sprintf("Data that was erased or purged %v ago is still on this node's disk.", age),
			"Wait for the removal to finish, which takes longer in a large cluster. If this warning persists, search the node's log for \"deleted data is still\" to see why.")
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
	when := "It is not known when all the files were last checked."
	age := now.Sub(time.Unix(int64(checked), 0))
	if known && !math.IsNaN(checked) {
		when = fmt.Sprintf("All files were checked in the last %v.", max(age, 0).Truncate(time.Minute)+time.Minute)
	}
	found := fmt.Sprintf("Too few nodes have a verified copy of %.0f of the ledger's files, and the archive has none (total files: %.0f). %s", short, segments, when)
	if short == 0 {
		found = fmt.Sprintf("Every ledger file has a verified copy in the archive or on a majority of the nodes (total files: %.0f). %s", segments, when)
	}
	switch {
	case !known:
		c.Warn("Bursar could not check that the ledger's files have enough copies, because no node has reported on them.", "Wait until the nodes are ready, then run `bursar doctor` again. If the nodes run release 0.4.0, upgrade them first.")
	case unavailable > 0:
		c.Fail(fmt.Sprintf("%s For %.0f of the files, neither the archive nor any running node has an undamaged copy.", found, unavailable), "Start any nodes that are down. If you cannot, look in the nodes' logs for the names of the missing files, and recover those files from a backup.")
	case short > 0:
		c.Warn(found, "Wait for the nodes to make the missing copies. Until then, do not replace any node's disk. If you have switched to a new archive, keep the old one too.")
	case math.IsNaN(checked):
		c.Warn(found, "Wait for the nodes to check their files, which they do after each start. If this warning persists, check that every node responds, and look for archive errors in the leader's log.")
	case age > overdueCheck:
		c.Warn(found, "Look for archive errors in the leader's log.")
	default:
		c.OK(found)
	}
}
