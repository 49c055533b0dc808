package upgrade

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// Release 0.7.0 never finishes an entry that needs a period which ends with a leap year, in a zone with summer time.
// loopingNodes has three of its data directories, killed in that loop, restarted into it, and killed again:
//
//	go test ./cmd/bursar/e2e/upgrade -run TestAClusterThatWasLeftLooping -looping /path/to/bursar
var loopingProgram = flag.String("looping", "", "the binary of 0.7.0, to record the cluster that it leaves looping")

const (
	loopingNodes  = "testdata/looping/nodes.tar.gz"
	loopingEvents = 20
	loopingLimit  = 50
)

// loopingBudget has the period from 2026 to 2028, in which the recording was made.
var loopingBudget = client.Assignment{
	Entity: e2e.Account, Capability: "tokens", Limit: new(int64(36)), Scope: []string{}, AlertThresholds: []int{},
	Cadence: client.Cadence{Every: "month", Count: 36, Timezone: "Europe/Berlin", Anchor: new(time.Date(2025, 12, 31, 23, 0, 0, 0, time.UTC))},
}

func TestAClusterThatWasLeftLoopingComesBackWhole(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	if *loopingProgram != "" {
		recordLooping(t)
	}
	c := goldenCluster(t)
	unpack(t, loopingNodes, c.Dir)
	for i := range c.Nodes {
		c.Start(i)
	}
	load := &e2e.Load{C: c, Team: goldenTeam, Limit: loopingLimit}
	load.Pick = load.AnyNode
	for i := range loopingEvents {
		load.Acked = append(load.Acked, fmt.Sprint("evt-", i))
	}
	load.Settled.Store(loopingEvents)
	for i, n := range c.Nodes {
		c.WaitReady(i)
		var budgets client.List[client.Assignment]
		err := c.Get(i, "/v1/accounts/"+e2e.Account+"/assignments?capability=tokens", &budgets)
		if err != nil || len(budgets.Items) != 1 || budgets.Items[0].Cadence.Count != loopingBudget.Cadence.Count {
			t.Errorf("%s lacks the budget of the entry that looped: %+v, %v", n.Name, budgets.Items, err)
		}
	}
	c.MustBursar(0, "ledger", "verify")
	c.MustBursar(0, "audit", "verify")
	ctx, cancel := e2e.Within(t, e2e.ReadyWithin)
	defer cancel()
	load.CloseBooks(ctx, len(c.Nodes), 0)
	replicasAgree(c)
}

func recordLooping(t *testing.T) {
	c := goldenCluster(t)
	for i, n := range c.Nodes {
		n.Program = *loopingProgram
		c.Start(i)
	}
	for i := range c.Nodes {
		c.WaitReady(i)
	}
	c.MakeTeam(goldenTeam, loopingLimit)
	load := &e2e.Load{C: c, Team: goldenTeam, Limit: loopingLimit}
	load.Pick = load.AnyNode
	for i := range loopingEvents {
		reservation, _ := load.Reserve(t.Context(), time.Minute, false)
		load.Ingest(t.Context(), fmt.Sprint("evt-", i), reservation)
	}
	load.Faults()
	hangs := func(n *e2e.Node, method, path string, body any) error {
		status, _, err := c.Do(t.Context(), method, "http://"+n.Admin+path, body)
		if !errors.Is(err, context.DeadlineExceeded) {
			return fmt.Errorf("%s does not loop: %d, %v", n.Name, status, err)
		}
		return nil
	}
	killInLoop := func() {
		for _, n := range c.Nodes {
			e2e.Eventually(t, e2e.ReadyWithin, func() error { return hangs(n, http.MethodGet, "/healthz", nil) })
		}
		for _, n := range c.Nodes {
			n.Kill()
		}
	}
	if err := hangs(c.Nodes[0], http.MethodPut, "/v1/accounts/"+e2e.Account+"/assignments", client.Assignments{Assignments: []client.Assignment{loopingBudget}}); err != nil {
		t.Fatal(err)
	}
	killInLoop()
	for i := range c.Nodes {
		c.Start(i)
	}
	killInLoop()
	packGolden(t, c.Dir, loopingNodes)
}
