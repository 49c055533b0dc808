package ledger

import (
	"context"
	"fmt"
	"testing"

	"github.com/bursar-dev/bursar/fsm"
)

func TestSubjectsAreRankedExactlyInBoundedMemory(t *testing.T) {
	const values = 1000
	source := func(q fsm.UsageQuery) (rows []fsm.UsageRow, next string, err error) {
		for i := range 2 * values { // each value in two buckets
			if value := fmt.Sprint("u-", i%values); q.Subject == "" || q.Subject == "end_user:"+value {
				rows = append(rows, fsm.UsageRow{Subject: value, Events: 1, Usage: []fsm.Quantity{{Capability: "usd", Amount: int64(i)}}})
			}
		}
		return rows, "", nil
	}
	for _, held := range []int{values, values / 2, values / 5, values / 20} {
		r := &ranking{source: source, in: &TopUsageInput{Capability: "usd"}, by: fsm.BySubject("end_user"), spans: make([]UsageSpan, 1), groups: groupSums{}}
		n, err := r.sumLeadingSubjects(context.Background(), 2, held)
		if held*maxSubjectsParts < values {
			if err == nil {
				t.Errorf("%d values are ranked with room for %d", values, held)
			}
			continue
		}
		if err != nil || n != values || len(r.groups) != 2 || r.groups[groupID{id: "u-999"}].Usage["usd"] != 999+1999 || r.groups[groupID{id: "u-998"}].Events != 2 {
			t.Errorf("with room for %d: %d values, %v, %v", held, n, r.groups, err)
		}
	}
}
