package fsm

import "slices"

// Waiting calls request a little at a time, so approvals would soon fill a budget's MaxRaises places. From Version6
// on, two approved raises then become one. The later one keeps its id, and takes the amount and the end of the earlier.

// mergeApproved returns raises with one place fewer, and the raise that is gone. The last raise is new. ok is false if
// no two can be merged.
func mergeApproved(raises []Raise) (merged []Raise, gone Raise, ok bool) {
	from, into := endingTogether(raises)
	if from < 0 {
		from, into = endingNearest(raises), len(raises)-1
	}
	if from < 0 {
		return nil, gone, false
	}
	merged, gone = slices.Clone(raises), raises[from]
	merged[into].Amount, merged[into].Until = merged[into].Amount+gone.Amount, gone.Until
	return slices.Delete(merged, from, from+1), gone, true
}

// mergeable reports whether two raises can become one. Approvals only add, and direct raises stay as they were made.
func mergeable(a, b *Raise) bool {
	return a.Request != "" && b.Request != "" && a.Amount+b.Amount <= MaxAmount
}

// endingTogether returns the oldest two mergeable raises with the same end, or −1.
func endingTogether(raises []Raise) (earlier, later int) {
	for later := range raises {
		for earlier := range later {
			if raises[earlier].Until == raises[later].Until && mergeable(&raises[earlier], &raises[later]) {
				return earlier, later
			}
		}
	}
	return -1, -1
}

// endingNearest returns the mergeable raise that ends last before the new one, or −1. Requests for a budget that never
// resets all have different ends. The new amount then ends early; nothing lasts longer than was approved.
func endingNearest(raises []Raise) (nearest int) {
	nearest, last := -1, &raises[len(raises)-1]
	for i := range raises {
		g := &raises[i]
		if g.Until < last.Until && mergeable(g, last) && (nearest < 0 || g.Until > raises[nearest].Until) {
			nearest = i
		}
	}
	return nearest
}
