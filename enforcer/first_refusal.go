package enforcer

import (
	"context"
	"sync"

	"github.com/bursar-dev/bursar/fsm"
)

// Bounds of firstRefusals. A refusal that finds no place is reported with a later one.
const (
	maxRefusalsQueued     = 256
	maxRefusalsRemembered = 4096
)

// firstRefusals has the log raise an alert when a budget first refuses a call at a limit. No check waits for that.
type firstRefusals struct {
	queue chan fsm.NoteRefusal

	mu   sync.Mutex
	seen map[fsm.NoteRefusal]bool // queued or reported; it only spares work, because the log ignores a repeat
}

// note takes in a refused check.
func (f *firstRefusals) note(c *Call, d *Decision) {
	by := &d.Denied
	if by.Assignment == nil || by.Assignment.Num == 0 {
		return
	}
	if len(c.OnExpiry) > 0 && d.Requested <= by.Limit-by.Used { // a gateway waits for the other calls, and asks again
		return
	}
	x := fsm.NoteRefusal{Budget: fsm.BudgetKey{Assignment: by.Assignment.Num, Start: by.Start}, Limit: by.Limit}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.seen[x] {
		return
	}
	select {
	case f.queue <- x:
		if f.seen == nil || len(f.seen) >= maxRefusalsRemembered {
			f.seen = map[fsm.NoteRefusal]bool{}
		}
		f.seen[x] = true
	default:
	}
}

// reportFirstRefusals runs until ctx ends.
func (e *Enforcer) reportFirstRefusals(ctx context.Context) {
	f := &e.firstRefusals
	for {
		select {
		case <-ctx.Done():
			return
		case x := <-f.queue:
			news := false
			e.m.View(func(v *fsm.View) { news = v.RefusalIsNews(x) })
			if news && e.Propose(ctx, x) != nil {
				f.mu.Lock()
				delete(f.seen, x)
				f.mu.Unlock()
			}
		}
	}
}
