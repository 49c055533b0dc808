package bench

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/bursar-dev/bursar/internal/pause"
)

// CallCost measures the CPU time that all servers of a system spend on one call: its reservation, and then its event.
// Unlike a rate, that does not depend on how many processors a system can use. The systems take turns, and each round
// reverses their order. With a Rate, it measures latencies instead. README.md has the method.
type CallCost struct {
	Workload CallWorkload
	Rounds   int
	Each     time.Duration // how long a system is called in one round
	WarmUp   time.Duration
	Rate     int    // calls a second, in an open loop; 0: a closed loop
	Sealing  bool   // the nodes were started with SealAfter, and each round goes on until they have sealed its lines
	Profiles string // the directory for the nodes' CPU profiles of one more round; empty: none

	Say func(format string, args ...any)
}

// CostedCall is one call of a CallCost.
type CostedCall struct {
	ID          string // of its event
	Caller      int    // index in StoreBudgets.Chains
	Used        int64
	Reservation string // empty: it has none
}

// CallServer is Bursar, or something that does like work. It is safe for concurrent use.
type CallServer interface {
	// Reserve reserves CostedReserve for each call in one round trip, and sets its Reservation. A refusal is an error.
	Reserve(ctx context.Context, connection int, calls []CostedCall) error
	// Settle records the calls' events in one round trip. It returns once two of three servers have synced them.
	Settle(ctx context.Context, connection int, calls []CostedCall) error
	// Tally returns what the system has counted.
	Tally(ctx context.Context) (Tally, error)
}

// Tally is the length of a ledger, and what the two budgets of the root have used. Calls use random amounts, so a
// lost event and a doubled one are unlikely to cancel out.
type Tally struct{ Lines, Requests, Amount int64 }

// CostedSystem is a CallServer with its processes.
type CostedSystem struct {
	Name   string
	Server CallServer
	PIDs   []int

	events, amount atomic.Int64 // that it has acknowledged
}

const (
	costRest      = 300 * time.Millisecond // counted after the calls and after sealing, for what a system has put off
	sealMargin    = time.Second
	tallyTries    = 25
	tallyPause    = 200 * time.Millisecond
	visitBatch    = 16
	visitRequests = 32 // under way at once
	costedNodes   = 3
)

// SealAfter is the nodes' --seal-after with which sealing begins just after the CPU time before sealing was read.
func (c *CallCost) SealAfter() time.Duration { return c.Each + costRest + sealMargin }

// Validate names the flag that is wrong.
func (c *CallCost) Validate() error {
	switch {
	case c.Rounds < 1 || c.Rounds > maxRounds:
		return fmt.Errorf("--rounds %d: want 1 to %d", c.Rounds, maxRounds)
	case c.Each < time.Second || c.Each > maxDuration:
		return fmt.Errorf("--each %s: want 1s to %s", c.Each, maxDuration)
	case c.WarmUp < 0 || c.WarmUp > maxDuration:
		return fmt.Errorf("--warm-up %s: want 0s to %s", c.WarmUp, maxDuration)
	case c.Rate < 0 || c.Rate > maxRate:
		return fmt.Errorf("--rate %d: want 1 to %d calls a second", c.Rate, maxRate)
	case c.Rate > 0 && !c.Workload.Reserves:
		return fmt.Errorf("--rate times checks, and the workload %s has none: choose single or plans", c.Workload.Name)
	}
	return c.Workload.Validate()
}

// Run measures every system in every round. It fails unless each has counted exactly the events that it acknowledged.
func (c *CallCost) Run(ctx context.Context, systems []*CostedSystem) (*CallCosts, error) {
	costs := &CallCosts{Workload: c.Workload, Rate: c.Rate}
	timings := make([]*callTimings, len(systems))
	for i, s := range systems {
		c.Say("%s: warming up %s", c.Workload.Name, s.Name)
		if err := c.warmUp(ctx, s); err != nil {
			return nil, fmt.Errorf("%s: %w", s.Name, err)
		}
		timings[i] = newCallTimings()
		costs.Systems = append(costs.Systems, SystemCost{Name: s.Name})
	}
	for round := range c.Rounds {
		for i := range systems {
			if round%2 == 1 {
				i = len(systems) - 1 - i
			}
			c.Say("%s: round %d of %d: %s", c.Workload.Name, round+1, c.Rounds, systems[i].Name)
			if err := c.measure(ctx, systems[i], timings[i], &costs.Systems[i]); err != nil {
				return nil, fmt.Errorf("%s: %w", systems[i].Name, err)
			}
		}
	}
	for i, s := range systems {
		costs.Systems[i].Check = timings[i].check.Quantiles()
		costs.Systems[i].Settlement = timings[i].settlement.Quantiles()
		if err := errors.Join(c.profile(ctx, s), s.verify(ctx)); err != nil {
			return nil, fmt.Errorf("%s: %w", s.Name, err)
		}
	}
	return costs, nil
}

// warmUp has every caller make one call at every node, so that budgets and leases exist. Then it sends the workload.
func (c *CallCost) warmUp(ctx context.Context, s *CostedSystem) error {
	unused := newCallTimings()
	visits, visiting := errgroup.WithContext(ctx)
	visits.SetLimit(visitRequests)
	for node := range costedNodes {
		calls := c.newCalls(c.Workload.Ladder.Entities)
		for caller := range calls {
			calls[caller].Caller = caller
		}
		for some := range slices.Chunk(calls, visitBatch) {
			visits.Go(func() error { return c.call(visiting, s, node, some, time.Now(), unused) })
		}
	}
	if err := visits.Wait(); err != nil {
		return err
	}
	if err := c.load(ctx, s, c.WarmUp, unused); err != nil {
		return err
	}
	return c.awaitSealing(ctx, s)
}

// measure adds one round to a system's cost.
func (c *CallCost) measure(ctx context.Context, s *CostedSystem, timings *callTimings, cost *SystemCost) error {
	earlier := s.events.Load()
	cpu := s.cpu()
	began := time.Now()
	if err := c.load(ctx, s, c.Each, timings); err != nil {
		return err
	}
	calls := float64(s.events.Load() - earlier)
	cost.PerSecond = append(cost.PerSecond, calls/time.Since(began).Seconds())
	if !pause.For(ctx, costRest) {
		return ctx.Err()
	}
	beforeSealing := s.cpu() - cpu
	if beforeSealing == 0 && c.Rate == 0 {
		return errors.New("the CPU time of a process can be read on Linux only")
	}
	cost.BeforeSealing = append(cost.BeforeSealing, float64(beforeSealing.Microseconds())/calls)
	if !c.Sealing {
		return nil
	}
	err := c.awaitSealing(ctx, s)
	cost.ThroughSealing = append(cost.ThroughSealing, float64((s.cpu()-cpu).Microseconds())/calls)
	return err
}

func (c *CallCost) awaitSealing(ctx context.Context, s *CostedSystem) error {
	cluster, isBursar := s.Server.(*CallCluster)
	if !c.Sealing || !isBursar {
		return nil
	}
	if err := cluster.awaitSealed(ctx, s.events.Load(), c.SealAfter()); err != nil {
		return err
	}
	pause.For(ctx, costRest)
	return ctx.Err()
}

// load sends the workload for a time. It ends at the first error.
func (c *CallCost) load(ctx context.Context, s *CostedSystem, last time.Duration, timings *callTimings) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	send := func(connection, _ int, start time.Time) {
		if err := c.call(ctx, s, connection, c.newCalls(c.Workload.Batch), start, timings); err != nil {
			fail(err)
		}
	}
	// Either loop returns only the context's error.
	if c.Rate == 0 {
		_ = closedLoop(ctx, c.Workload.Connections, last, send)
	} else {
		offset := func(i int) time.Duration { return time.Duration(i) * time.Second / time.Duration(c.Rate) }
		_, _ = openLoop(ctx, int(float64(c.Rate)*last.Seconds()), c.Workload.Connections, pace, offset, send)
	}
	return context.Cause(ctx)
}

func (c *CallCost) newCalls(n int) []CostedCall {
	calls := make([]CostedCall, n)
	for i := range calls {
		calls[i].ID = c.Workload.newEventID()
		calls[i].Caller = rand.IntN(c.Workload.Ladder.Entities)
		calls[i].Used = 1 + rand.Int64N(CostedReserve)
	}
	return calls
}

// callTimings has the latencies of the two requests of a call.
type callTimings struct{ check, settlement *Latency }

func newCallTimings() *callTimings { return &callTimings{NewLatency(), NewLatency()} }

// call reserves and then settles. The check's latency counts from start, when the call was due.
func (c *CallCost) call(
	ctx context.Context, s *CostedSystem, connection int, calls []CostedCall, start time.Time, timings *callTimings,
) error {
	if c.Workload.Reserves {
		if err := s.Server.Reserve(ctx, connection, calls); err != nil {
			return fmt.Errorf("reserving: %w", err)
		}
		timings.check.Record(time.Since(start))
	}
	settling := time.Now()
	if err := s.Server.Settle(ctx, connection, calls); err != nil {
		return fmt.Errorf("settling: %w", err)
	}
	timings.settlement.Record(time.Since(settling))
	for _, call := range calls {
		s.events.Add(1)
		s.amount.Add(call.Used)
	}
	return nil
}

func (s *CostedSystem) cpu() (sum time.Duration) {
	for _, pid := range s.PIDs {
		sum += processCPU(pid)
	}
	return sum
}

// verify fails unless the system has counted every event once. It asks again, since the server that responds may be behind.
func (s *CostedSystem) verify(ctx context.Context) error {
	sent := Tally{Lines: s.events.Load(), Requests: s.events.Load(), Amount: s.amount.Load()}
	for try := 1; ; try++ {
		counted, err := s.Server.Tally(ctx)
		if err != nil || counted == sent {
			return err
		}
		if try == tallyTries || !pause.For(ctx, tallyPause) {
			return fmt.Errorf("it has acknowledged %+v, and has counted %+v", sent, counted)
		}
	}
}
