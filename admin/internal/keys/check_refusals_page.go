package keys

import (
	"fmt"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/enforcer"
)

// refusalCursor is a place in the list of refusals. Many may have one millisecond, so it counts those.
type refusalCursor struct {
	before int64 // 0: the beginning
	listed int   // of the last millisecond before that time
}

// mostOfOneMoment is more refusals than a cluster makes in a millisecond.
const mostOfOneMoment = 10_000

func (in *listRefusalsInput) cursor() (c refusalCursor, _ error) {
	if in.After == "" {
		if !in.To.IsZero() {
			c.before = max(1, in.To.UnixMilli())
		}
		return c, nil
	}
	_, err := fmt.Sscanf(in.After, "%d.%d", &c.before, &c.listed)
	if err != nil || c.before < 1 || c.listed < 0 || c.listed > mostOfOneMoment {
		return c, api.BadCursor()
	}
	return c, nil
}

// page cuts a page from the refusals before the cursor's time, newest first. next is empty at the end.
func (c refusalCursor) page(all []enforcer.NodeRefusal, limit int) (page []enforcer.NodeRefusal, next string) {
	first := 0
	for first < min(c.listed, len(all)) && all[first].At == c.before-1 {
		first++
	}
	end := first + limit
	if end >= len(all) {
		return all[first:], ""
	}
	last, listed := all[end-1].At, 0
	for listed < end && all[end-1-listed].At == last {
		listed++
	}
	return all[first:end], fmt.Sprintf("%d.%d", last+1, listed)
}
