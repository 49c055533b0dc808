package doctor

import "fmt"

// checkLedger reports how the node's sealed lines are. A node of an earlier release has none.
func (n *nodeState) checkLedger(r *Report) {
	segments, known := n.gauge("bursar_ledger_segments")
	if !known {
		return
	}
	is := func(metric string) float64 { v, _ := n.gauge("bursar_ledger_" + metric); return v }
	switch c := r.Check("ledger", n.name()); {
	case is("archive_failing") > 0:
		c.Fail("the archive cannot be written, so sealing waits", "check --archive, its credentials, and that it is this cluster's own; the node's log has the error")
	case is("sealing_failing") > 0:
		c.Fail("lines are not being sealed", "the node's log says why; most often a majority of the nodes lacks disk space, or a segment is lost")
	case is("segments_missing") > 0:
		c.Warn(fmt.Sprintf("it lacks %.0f of %.0f segments", is("segments_missing"), segments), "a new node fetches them by itself; if this lasts, its log names the files")
	case is("segments_unarchived") > 1: // one is usual, for a moment after it was sealed
		c.Warn(fmt.Sprintf("%.0f of %.0f segments are not in the archive yet", is("segments_unarchived"), segments), "the leader uploads them; if this lasts, compare the nodes' --archive")
	default:
		c.OK(fmt.Sprintf("%.0f segments, none missing", segments))
	}
}
