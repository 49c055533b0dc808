package cluster

import (
	"maps"
	"sync"
	"time"
)

const (
	// troubleEndsAfter is how long a line must not have come for its next one to be news. Raft retries within 10 s.
	troubleEndsAfter = time.Minute
	// remindAfter is the pause between two lines about a trouble that lasts.
	remindAfter = time.Hour
)

// repeats tells the lines about a new trouble from those that a library writes at each retry.
type repeats struct {
	mu   sync.Mutex
	seen map[string]trouble
}

type trouble struct{ logged, last time.Time }

// isRepeat notes a line about a subject, and reports whether an earlier one has said the same.
func (r *repeats) isRepeat(subject string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(r.seen, func(_ string, t trouble) bool { return now.Sub(t.last) > troubleEndsAfter })
	t, known := r.seen[subject]
	repeat := known && now.Sub(t.logged) < remindAfter
	if t.last = now; !repeat {
		t.logged = now
	}
	if r.seen == nil {
		r.seen = map[string]trouble{}
	}
	r.seen[subject] = t
	return repeat
}
