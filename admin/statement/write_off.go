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
