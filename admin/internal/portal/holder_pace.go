package portal

import (
	"cmp"
	"maps"
	"net/http"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Each child key leaves audit entries and two rows on disk, and a holder needs no budget to make one. So a
// node makes a family's worth at once, and after that one in each childInterval.
const (
	ChildBurst    = access.MaxChildren
	childInterval = time.Second
)

// childPace limits how fast holders make child keys on this node. All keys of a member count together, because
// a member can make more keys.
type childPace struct {
	mu     sync.Mutex
	rested map[schema.EntityID]time.Time // when a holder has the whole burst again
	pruned time.Time
}

// take counts one child of a key, or refuses it.
func (c *childPace) take(parent *access.Key, now time.Time) error {
	holder := schema.EntityID{Account: parent.Account, ID: cmp.Or(parent.Member, parent.TopID())}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.rested == nil {
		c.rested = map[schema.EntityID]time.Time{}
	}
	if now.Sub(c.pruned) > time.Minute {
		maps.DeleteFunc(c.rested, func(_ schema.EntityID, at time.Time) bool { return at.Before(now) })
		c.pruned = now
	}
	owed := max(0, c.rested[holder].Sub(now)) + childInterval
	if wait := owed - ChildBurst*childInterval; wait > 0 {
		p := api.NewProblem(http.StatusTooManyRequests, api.CodeOverloaded, "This key is creating child keys too fast. It can create %d in a burst, and then one per second. Retry in a moment, or reuse an existing child key.", ChildBurst)
		return p.WithRetryAfter(wait)
	}
	c.rested[holder] = now.Add(owed)
	return nil
}
