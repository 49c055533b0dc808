package api

import (
	"strconv"

	"github.com/bursar-dev/bursar/client"
)

// PageMax is the most items in one page of a list. The tags of every Limit parameter have the same
// number.
const PageMax = 1000

// ListOf converts a page of the store for the wire. next is the cursor, and empty at the end.
func ListOf[D, W any](items []D, next string, wire func(*D) W) client.List[W] {
	out := client.List[W]{Items: make([]W, len(items)), Next: OrNull(next)}
	for i := range items {
		out.Items[i] = wire(&items[i])
	}
	return out
}

// SeqCursor returns the cursor of a list that is ordered by a sequence number. SeqAfter reads it.
func SeqCursor(next uint64) string {
	if next == 0 {
		return ""
	}
	return strconv.FormatUint(next, 10)
}

// SeqAfter reads a cursor of SeqCursor. The empty one is 0.
func SeqAfter(after string) (uint64, error) {
	if after == "" {
		return 0, nil
	}
	n, err := strconv.ParseUint(after, 10, 64)
	if err != nil || n == 0 {
		return 0, BadCursor()
	}
	return n, nil
}
