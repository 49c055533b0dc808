package clients

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// tokensUnderLoad is what each event of such a scenario uses.
const tokensUnderLoad = 3

// killUnderLoad has every client repeat its steps, and kills the leader once all are at it. A call may
// find the cluster unavailable then, but each client must get through two more whole rounds on the other
// nodes, and empty its recorder there. Only then is the node started again.
func killUnderLoad(c *e2e.Cluster, runs []*run) {
	var loaded, done sync.WaitGroup
	var killed atomic.Bool
	leader := c.Leader()
	for _, r := range runs {
		loaded.Add(1)
		done.Go(func() {
			atIt := sync.OnceFunc(loaded.Done)
			defer atIt()
			r.err = r.withClient(func() error { return r.repeat(atIt, &killed) })
			r.Used = tokensUnderLoad * int64(len(r.ids))
		})
	}
	loaded.Wait()
	c.Nodes[leader].Kill()
	killed.Store(true)
	done.Wait()
	c.Start(leader)
	c.WaitReady(leader)
	for _, r := range runs {
		c.T.Logf("%s: %d events", r.driver.name, len(r.ids))
	}
}

func (r *run) repeat(atIt func(), killed *atomic.Bool) error {
	deadline := time.Now().Add(2 * e2e.ReadyWithin)
	for whole := 0; whole < 2; {
		if time.Now().After(deadline) {
			return fmt.Errorf("only %d rounds without an unavailable call after the kill", whole)
		}
		counts := killed.Load()
		for _, s := range r.Steps {
			got, err := r.do(s)
			if err != nil {
				return err
			}
			if got.Outcomes["ok"]+got.Outcomes["unavailable"] != s.Times || len(got.IDs) != got.Outcomes["ok"] {
				return fmt.Errorf("%s: %v, with %d events", s.Do, got.Outcomes, len(got.IDs))
			}
			counts = counts && got.Outcomes["ok"] == s.Times
		}
		if counts {
			whole++
		}
		atIt()
	}
	return nil
}

// loseQuorum kills the leader and another node once every client is open, and starts them again when all have done
// their steps. Each client must then send what it has queued by itself.
func loseQuorum(c *e2e.Cluster, runs []*run) {
	var opened, stepped, done sync.WaitGroup
	lost, back := make(chan struct{}), make(chan struct{})
	for _, r := range runs {
		opened.Add(1)
		stepped.Add(1)
		done.Go(func() {
			isOpen, hasStepped := sync.OnceFunc(opened.Done), sync.OnceFunc(stepped.Done)
			defer isOpen()
			defer hasStepped()
			r.err = r.withClient(func() error {
				isOpen()
				<-lost
				err := r.steps()
				hasStepped()
				<-back
				r.Used = tokensUnderLoad * int64(len(r.ids))
				return errors.Join(err, r.expect(step{Do: "await"}))
			})
		})
	}
	opened.Wait()
	leader := c.Leader()
	down := []int{leader, (leader + 1) % len(c.Nodes)}
	for _, node := range down {
		c.Nodes[node].Kill()
	}
	close(lost)
	stepped.Wait()
	for _, node := range down {
		c.Start(node)
	}
	for node := range c.Nodes {
		c.WaitReady(node)
	}
	close(back)
	done.Wait()
}
