package statement

import (
	"fmt"

	"github.com/bursar-dev/bursar/client"
)

// writtenOff returns a sentence for each range of lost lines that a statement lacks. Every format has them.
func writtenOff(s *client.Statement) (notes []string) {
	for _, w := range s.WrittenOff {
		notes = append(notes, fmt.Sprintf("Ledger lines %d to %d were lost and written off, and are not included.", w.FromSeq, w.ThroughSeq))
	}
	return notes
}

// UnpricedNote returns the sentence that says how many calls a statement lacks the cost of, or "".
func UnpricedNote(s *client.Statement) string {
	switch {
	case s.Unpriced == nil:
		return ""
	case s.Unpriced.Calls == 1:
		return "1 call had no price, and its cost is not included."
	}
	return whole(s.Unpriced.Calls) + " calls had no price, and their cost is not included."
}
