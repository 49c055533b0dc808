package signin

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// failures gathers failed sign-ins for the audit trail. There is at most one entry a second, so nobody
// who guesses fills the log.
type failures struct {
	mu      sync.Mutex
	counts  map[people.Failure]int64 // by a Failure without its Count
	unknown int64                    // at emails that nobody has, and of more people than an entry names
	planned bool
}

// Bounds of an entry of failures.
const (
	FailuresEvery    = time.Second
	maxFailuresNamed = 50
)

// failed counts a failed sign-in. person is empty for an email that nobody has.
func (h *Handlers) failed(person, ip string) {
	f := &h.failures
	f.mu.Lock()
	defer f.mu.Unlock()
	at := people.Failure{Person: person, IP: ip}
	if _, ok := f.counts[at]; person == "" || !ok && len(f.counts) >= maxFailuresNamed {
		f.unknown++
	} else {
		if f.counts == nil {
			f.counts = map[people.Failure]int64{}
		}
		f.counts[at]++
	}
	if !f.planned {
		f.planned = true
		time.AfterFunc(FailuresEvery, h.writeFailures)
	}
}

func (h *Handlers) writeFailures() {
	f := &h.failures
	f.mu.Lock()
	c := people.CountFailures{Unknown: f.unknown}
	for at, n := range f.counts {
		at.Count = n
		c.Failures = append(c.Failures, at)
	}
	f.counts, f.unknown, f.planned = nil, 0, false
	f.mu.Unlock()
	sorting.By(c.Failures, func(a, b people.Failure) int { return cmp.Or(cmp.Compare(a.Person, b.Person), cmp.Compare(a.IP, b.IP)) })
	ctx, cancel := context.WithTimeout(context.Background(), api.WriteWait)
	defer cancel()
	if _, err := h.Cluster().Propose(ctx, schema.Actor{Type: "node", ID: h.NodeName()}, people.Body(c)); err != nil {
		h.Log().Warn("failed sign-ins are not in the audit trail", "count", c.Unknown+int64(len(c.Failures)), "error", err)
	}
}
