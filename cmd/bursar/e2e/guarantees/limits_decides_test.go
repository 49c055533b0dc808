package guarantees

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// A healthy cluster decides: 64 callers begin as soon as the account is made and go on until
// nothing is left. None of them is told that the cluster cannot know, and exactly the limit is admitted.
//
// The machine may be busy. So callers wait as long as they may, and a round in which a node loses its leader
// is not one of a healthy cluster. How soon they are decided is for the enforcer's TestEveryCallerIsDecidedSoon.
// The long form is for a quiet machine: it has the default wait, and excuses no 503.
func TestHealthyClusterDecides(t *testing.T) {
	const clients = 64
	rounds := suite.Size(1, 3)
	if e2e.Long() {
		rounds = 20
	}
	c := e2e.StartCluster(t, 3, nil)
	healthy, disturbed := 0, 0 // rounds
	for _, limit := range []int64{10, 100, suite.Size[int64](300, 1000)} {
		t.Run(fmt.Sprint(limit), func(t *testing.T) {
			var waits []time.Duration
			for round := range rounds {
				account := fmt.Sprintf("new-%d-%d", limit, round)
				c.In(t).MakeTeamIn(account, "team", limit)
				l := &e2e.Load{C: c.In(t), Account: account, Team: "team", Limit: limit, WaitMS: patience()}
				l.Pick = l.AnyNode
				ctx, cancel := e2e.Within(t, time.Minute)
				l.Spend(ctx, clients, 0)
				cancel()
				l.Faults()
				switch n := l.Unavailable.Load(); {
				case n == 0:
					healthy++
				case l.Leaderless.Load() > 0 && !e2e.Long():
					disturbed++
					t.Logf("round %d: %d checks met a node without a leader", round, l.Leaderless.Load())
				default:
					t.Errorf("%d of %d checks were answered 503, the last with %s", n, len(l.Waits), *l.LastUnavailable.Load())
				}
				if got := l.Allowed.Load(); got != limit || l.Settled.Load() != limit {
					t.Errorf("admitted %d, settled %d, want %d of each (%v)", got, l.Settled.Load(), limit, l)
				}
				waits = append(waits, l.Waits...)
			}
			t.Log(quantiles(waits))
		})
	}
	if healthy == 0 && disturbed > 0 {
		t.Errorf("a node lost its leader in each of %d rounds", disturbed)
	}
	t.Run("all at once", func(t *testing.T) { spendAllAtOnce(c.In(t), 100*rounds, 100) })
	c.StopAll()
}

func patience() *int64 {
	if e2e.Long() {
		return nil
	}
	return new(enforcer.MaxWait.Milliseconds())
}

// spendAllAtOnce has one caller after the other ask for the whole budget of an entity.
func spendAllAtOnce(c *e2e.Cluster, callers int, limit int64) {
	c.T.Helper()
	const account = "whole"
	c.MakeTeamIn(account, "team", 1_000_000_000)
	const bulk = 100
	for first := 0; first < callers; first += bulk {
		var entities []client.Entity
		var assignments []client.Assignment
		for i := first; i < min(callers, first+bulk); i++ {
			id := fmt.Sprintf("user-%d", i)
			entities = append(entities, client.Entity{ID: id, Type: "user"})
			assignments = append(assignments, client.Assignment{
				Entity: id, Capability: "requests", Limit: &limit, Cadence: client.Cadence{Every: "never"},
				Enforcement: "hard", Scope: []string{}, AlertThresholds: []int{},
			})
		}
		c.Put(0, "/v1/accounts/"+account+"/entities", client.Entities{Entities: entities})
		c.Put(0, "/v1/accounts/"+account+"/assignments", client.Assignments{Assignments: assignments})
	}
	var waits []time.Duration
	for i := range callers {
		began := time.Now()
		var answer client.CheckResponse
		request := client.CheckRequest{
			Account: account, Entities: []string{fmt.Sprintf("user-%d", i)}, Usage: client.Usage{"requests": limit}, ReserveTTLMS: 60_000,
			WaitMS: patience(),
		}
		err := c.Call(http.MethodPost, "http://"+c.Nodes[rand.IntN(len(c.Nodes))].HTTP+"/v1/check", request, &answer)
		if err != nil && strings.Contains(err.Error(), enforcer.NoLeader) && !e2e.Long() {
			c.T.Logf("call %d: %v", i, err)
			time.Sleep(100 * time.Millisecond) // or all the others would meet the same silence
			continue
		}
		waits = append(waits, time.Since(began))
		if err != nil || !answer.Allowed {
			c.T.Errorf("call %d for all of %d: %+v %v", i, limit, answer, err)
		}
	}
	if len(waits) < callers/2 {
		c.T.Fatalf("only %d of %d calls met a node with a leader", len(waits), callers)
	}
	c.T.Log(quantiles(waits))
}

// quantiles says how long answers took.
func quantiles(waits []time.Duration) string {
	slices.Sort(waits)
	at := func(q float64) time.Duration {
		return waits[int(q*float64(len(waits)-1))].Round(10 * time.Microsecond)
	}
	return fmt.Sprintf("%d answers: p50 %v, p99 %v, longest %v", len(waits), at(0.5), at(0.99), at(1))
}
