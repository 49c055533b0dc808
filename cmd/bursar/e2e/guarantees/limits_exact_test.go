package guarantees

import (
	"fmt"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// The first promise and the second at once, over three real processes: exactly
// the limit is admitted, and nobody is refused while there is room.
func TestHardLimitAdmitsExactlyTheLimit(t *testing.T) {
	t.Parallel()
	const clients = 64
	limits := suite.Size([]int64{10, 100}, []int64{10, 100, 1000})
	if e2e.Long() {
		limits = append(limits, 100_000)
	}
	c := e2e.StartCluster(t, 3, nil)
	run := 0
	for _, traffic := range []struct {
		name      string
		pick      func(*e2e.Load) func() int
		releasing float64
	}{
		{"even", func(l *e2e.Load) func() int { return l.AnyNode }, 0},
		{"95 percent on one node", func(l *e2e.Load) func() int { return l.MostlyFirst }, 0},
		{"half released", func(l *e2e.Load) func() int { return l.AnyNode }, 0.5},
	} {
		for _, limit := range limits {
			run++
			t.Run(fmt.Sprintf("%s/%d", traffic.name, limit), func(t *testing.T) {
				team := fmt.Sprintf("team-%d", run)
				c.In(t).MakeTeam(team, limit)
				l := &e2e.Load{C: c.In(t), Team: team, Limit: limit}
				l.Pick = traffic.pick(l)
				ctx, cancel := e2e.Within(t, time.Minute+time.Duration(limit)*5*time.Millisecond)
				defer cancel()
				began := time.Now()
				l.Spend(ctx, clients, traffic.releasing)
				t.Logf("%v in %v", l, time.Since(began).Round(time.Millisecond))
				l.Faults()
				if got := l.Allowed.Load() - l.Released.Load(); got != limit || l.Settled.Load() != limit {
					t.Errorf("admitted %d, settled %d, want %d of each (%v)", got, l.Settled.Load(), limit, l)
				}
				l.C.Settles(team, limit, 20*time.Second)
			})
		}
	}
	c.StopAll()
}
