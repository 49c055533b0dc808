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
		c.Fail("the archive cannot be written, so old ledger lines are not moved to it", "check --archive and its credentials, and that the archive belongs to this cluster; under systemd, an archive directory must be listed in ReadWritePaths; the node's log has the error")
	case is("sealing_failing") > 0:
		c.Fail("old ledger lines are not being sealed into segment files", "the node's log says why; most often a majority of the nodes lacks disk space, or a segment is lost")
	case math.IsNaN(segments):
		c.Warn("the node has not counted its ledger segments yet", "wait until it is ready")
	case is("segments_missing") > 0:
		c.Warn(fmt.Sprintf("it lacks %.0f of %.0f ledger segments", is("segments_missing"), segments), "a new node fetches them by itself; if this lasts, its log names the files")
	case is("segments_unarchived") > 1: // one is usual, for a moment after it was sealed
		c.Warn(fmt.Sprintf("%.0f of %.0f segments are not in the archive yet", is("segments_unarchived"), segments), "the leader uploads them; if this lasts, check that every node has the same --archive")
	default:
		c.OK(fmt.Sprintf("%.0f segments, none missing", segments))
	}
}

// slowScrub is more than the scrub of a small state takes.
const slowScrub = time.Minute

// checkScrub reports erased or purged data that is still on the node's disk.
func (n *nodeState) checkScrub(r *Report) {
	seconds, _ := n.gauge("bursar_scrub_pending_seconds")
	if age := time.Duration(seconds) * time.Second; age >= slowScrub {
		r.Check("scrub", n.name()).Warn(fmt.Sprintf("data that was erased or purged %v ago is still on its disk", age),
			"removing it takes longer if the cluster stores much data; if this lasts, search the node's log for \"deleted data is still\"")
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
	when := "the time of the last full check is unknown"
	age := now.Sub(time.Unix(int64(checked), 0))
	if known && !math.IsNaN(checked) {
		when = fmt.Sprintf("all were checked in the last %v", max(age, 0).Truncate(time.Minute)+time.Minute)
	}
	found := fmt.Sprintf("%.0f of %s under-replicated; %s", short, count(int(segments), "segment"), when)
	switch {
	case !known:
		c.Warn("it is unknown how many segments are under-replicated", "wait until the nodes are ready; nodes that run release 0.4.0 do not report this")
	case unavailable > 0:
		c.Fail(fmt.Sprintf("%s; %.0f have no intact copy that can be reached", found, unavailable), "start the nodes that are down; if that is not possible, find the missing files in the nodes' logs, and recover them from a backup")
	case short > 0:
		c.Warn(found, "the nodes repair them automatically; until then, do not replace a disk or delete the old archive")
	case math.IsNaN(checked):
		c.Warn(found, "wait, since a node checks its files after each start; if this lasts, look for a node that does not respond, or for archive errors in the leader's log")
	case age > overdueCheck:
		c.Warn(found, "look for archive errors in the leader's log")
	default:
		c.OK(found)
	}
}
