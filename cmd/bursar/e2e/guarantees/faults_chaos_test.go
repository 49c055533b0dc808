package guarantees

import (
	"context"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// Nodes are killed with kill -9, the leader included, while clients call and
// retry elsewhere under the same event id. Nothing is overspent, nothing
// acknowledged is lost or counted twice, and after healing the rest is spendable
// to exactly the limit.
func TestKilledNodesLoseAndDoubleNothing(t *testing.T) {
	t.Parallel()
	const (
		clients = 16
		team    = "team"
		ttl     = 15 * time.Second // longer than a node is down, so no hold expires before its event arrives
	)
	// The small case has a smaller limit and slower callers, who take as long to reach it.
	limit := suite.Size[int64](400, 5_000)
	pause := suite.Size(400*time.Millisecond, 20*time.Millisecond)
	trouble := suite.Size(5*time.Second, 10*time.Second)
	if e2e.Long() {
		trouble = time.Minute
	}
	c := e2e.StartCluster(t, 3, nil)
	c.MakeTeam(team, limit)
	l := &e2e.Load{C: c, Team: team, Limit: limit}
	l.Pick = l.AnyNode

	finishing, giveUp := e2e.Within(t, trouble+time.Minute)
	defer giveUp()
	kills := 0
	l.During(finishing, e2e.Callers{Number: clients, Most: limit / 2, TTL: ttl, Pause: pause}, func(context.Context) {
		for began := time.Now(); kills < 2 || time.Since(began) < trouble; kills++ {
			time.Sleep(2*time.Second + time.Duration(rand.IntN(2000))*time.Millisecond)
			victim := c.Leader()
			if kills%2 == 1 {
				victim = rand.IntN(len(c.Nodes))
			}
			c.Nodes[victim].Kill()
			time.Sleep(time.Duration(rand.IntN(1500)) * time.Millisecond)
			c.Start(victim)
			c.WaitReady(victim)
		}
	})
	t.Logf("%d kills: %v", kills, l)
	l.CloseBooks(finishing, clients, ttl)
}
