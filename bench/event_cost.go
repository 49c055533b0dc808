package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"text/tabwriter"
	"time"

	"github.com/oklog/ulid/v2"
	"golang.org/x/sync/errgroup"

	"github.com/bursar-dev/bursar/internal/pause"
)

// EventCost measures the CPU time that all servers of a system spend on one acknowledged event. Unlike a rate, that
// does not depend on how many processors a system can use. Every system records the same number of events in each
// round, in alternating order. A cluster of Bursar is measured until it has sealed them.
//
// Redis runs one Lua script for each event, with AOF always. With replicas, each request ends with WAITAOF 1 1, so two
// of three servers have synced it, as in Bursar. Bursar's nodes seal every two seconds, and their idle time counts too.
// Not counted are the processes that Redis forks to rewrite its AOF, and forgetting IDs in either system.
type EventCost struct {
	Systems     []CostedSystem // the first is a cluster, and is compared with the others
	Rounds      int
	Events      int // of one measurement in batches; single events are a quarter as many
	Batch       int
	Connections int

	Progress func(round int, name string)
}

// CostedSystem is a cluster of Bursar or a Store, with its processes.
type CostedSystem struct {
	Name  string
	Load  *Load // endpoints, token, account and Ladder; nil: it is a Store
	Store Store
	PIDs  []int
}

// EventCostReport is the result of an EventCost.
type EventCostReport struct {
	Rounds      int       `json:"rounds"`
	Connections int       `json:"connections"`
	Costs       []CPUCost `json:"costs"` // by batch size, and then in the order of the systems
}

// CPUCost is what an event costs one system at one batch size.
type CPUCost struct {
	Name   string    `json:"name"`
	Batch  int       `json:"batch"`
	Micros []float64 `json:"cpu_us"` // for each round
}

const (
	maxCostedEvents = 10_000_000
	costRest        = 500 * time.Millisecond // counted after each measurement, for what a system has put off
	sealPoll        = 250 * time.Millisecond
	sealPatience    = 2 * time.Minute
)

// Validate names the flag that is wrong.
func (c *EventCost) Validate() error {
	if err := (&Comparison{Load: c.Systems[0].Load, Rounds: c.Rounds, Each: time.Second, Connections: c.Connections, Batch: c.Batch}).Validate(); err != nil {
		return err
	}
	if least := max(10, c.Batch); c.Events < least || c.Events > maxCostedEvents {
		return fmt.Errorf("--events %d: want %d to %d", c.Events, least, maxCostedEvents)
	}
	return nil
}

// costed is a system during a run.
type costed struct {
	CostedSystem
	cluster  *compared // nil: it is a Store
	sender   *sender
	recorded int // events
}

// Run measures every system in every round. It fails unless each has counted exactly the events that it was sent.
func (c *EventCost) Run(ctx context.Context) (*EventCostReport, error) {
	systems, err := c.setUp(ctx)
	if err != nil {
		return nil, err
	}
	rep := &EventCostReport{Rounds: c.Rounds, Connections: c.Connections}
	for _, batch := range slices.Compact([]int{c.Batch, 1}) {
		costs := make([]CPUCost, len(systems))
		for round := range c.Rounds {
			for i := range systems {
				if round%2 == 1 {
					i = len(systems) - 1 - i
				}
				s := systems[i]
				c.Progress(round+1, fmt.Sprintf("%s, batches of %d", s.Name, batch))
				micros, err := c.measure(ctx, s, batch)
				if err != nil {
					return nil, fmt.Errorf("%s: %w", s.Name, err)
				}
				costs[i] = CPUCost{s.Name, batch, append(costs[i].Micros, micros)}
			}
		}
		rep.Costs = append(rep.Costs, costs...)
	}
	for _, s := range systems {
		if err := s.checkBooks(ctx, c.Systems[0].Load.Account); err != nil {
			return nil, fmt.Errorf("%s: %w", s.Name, err)
		}
	}
	return rep, nil
}

func (c *EventCost) setUp(ctx context.Context) (systems []*costed, err error) {
	first := c.Systems[0].Load
	for _, system := range c.Systems {
		s := &costed{CostedSystem: system}
		if l := s.Load; l == nil {
			err = s.Store.Setup(ctx, StoreBudgets{Chains: first.Ladder.chains(first.Account), Limit: ladderLimit})
		} else {
			l.InFlight, s.cluster = c.Connections, &compared{name: s.Name, load: l}
			var callers []string
			if callers, err = l.callers(ctx); err == nil {
				s.sender, err = newSender(l, callers)
			}
		}
		if err == nil {
			_, err = c.record(ctx, s, c.Batch, max(1, c.Events/10/c.Batch)) // a warm-up
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", s.Name, err)
		}
		systems = append(systems, s)
	}
	return systems, nil
}

// measure returns the microseconds of CPU time for each event of one measurement.
func (c *EventCost) measure(ctx context.Context, s *costed, batch int) (float64, error) {
	requests := c.Events / batch
	if batch == 1 {
		requests /= 4
	}
	before := s.cpu()
	events, err := c.record(ctx, s, batch, requests)
	if err != nil {
		return 0, err
	}
	if s.cpu() == 0 {
		return 0, errors.New("the CPU time of a process can be read on Linux only")
	}
	return float64((s.cpu() - before).Microseconds()) / float64(events), nil
}

func (s *costed) cpu() (sum time.Duration) {
	for _, pid := range s.PIDs {
		sum += processCPU(pid)
	}
	return sum
}

// record sends a number of requests, and waits until the system is done with their events.
func (c *EventCost) record(ctx context.Context, s *costed, batch, requests int) (events int, err error) {
	sized, run := &Comparison{Batch: batch}, ulid.Make().String()
	send := sized.recordTo(s.Store, run)
	if s.cluster != nil {
		ingest := sized.ingest(s.sender, run, s.cluster)
		send = func(ctx context.Context, w *loadWorker, i int) error {
			_ = ingest(ctx, w, i) // it retries; checkBooks finds a batch that was not taken in the end
			return ctx.Err()
		}
	}
	var next atomic.Int64
	callers, sending := errgroup.WithContext(ctx)
	for w := range uint64(c.Connections) {
		worker := &loadWorker{pick: newPicker(SkewUniform, c.Systems[0].Load.Ladder.Entities, time.Second, uint64(s.recorded), w)}
		callers.Go(func() (err error) {
			for i := int(next.Add(1)); i <= requests && err == nil; i = int(next.Add(1)) {
				err = send(sending, worker, i)
			}
			return err
		})
	}
	s.recorded += requests * batch
	if err = callers.Wait(); err == nil && s.cluster != nil {
		err = s.cluster.awaitSealed(ctx)
	}
	if err == nil && !pause.For(ctx, costRest) {
		err = ctx.Err()
	}
	return requests * batch, err
}

// awaitSealed waits until every accepted event is in a segment.
func (c *compared) awaitSealed(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, sealPatience)
	defer cancel()
	for pause.For(ctx, sealPoll) {
		for segment, err := range c.load.Admin.LedgerSegments(ctx, c.load.Account) {
			if err != nil {
				return err
			}
			if int64(segment.Through) >= c.accepted.Load() {
				return nil
			}
		}
	}
	return fmt.Errorf("waiting for the ledger to be sealed: %w", ctx.Err())
}

// checkBooks fails unless the system has counted every event once. root is the root of the tree.
func (s *costed) checkBooks(ctx context.Context, root string) error {
	tokens := int64(s.recorded) * (loadCallTokens / 2)
	if s.cluster == nil {
		used, err := s.Store.Used(ctx, root)
		if err == nil && used != tokens {
			err = fmt.Errorf("it was sent %d tokens and has counted %d", tokens, used)
		}
		return err
	}
	b, err := s.cluster.books(ctx)
	if err == nil && (!b.Holds() || b.Sent.Tokens != tokens) {
		err = fmt.Errorf("it was sent %d tokens and accepted %d; its ledger has %d, and the root's budget %d", tokens, b.Sent.Tokens, b.Ledger.Tokens, b.Budgets.Tokens)
	}
	return err
}

// WriteText writes each system's median, and the first system's ratio to it within the rounds.
func (r *EventCostReport) WriteText(w io.Writer) error {
	fmt.Fprintf(w, "CPU time of all servers for one acknowledged event; %d connections, %d rounds in alternating order\n", r.Connections, r.Rounds)
	tw := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	var first CPUCost
	for _, c := range r.Costs {
		if c.Batch != first.Batch {
			first = c
			fmt.Fprintf(tw, "\nbatches of %d\tµs\t%s ÷ it: median (least–most)\n%s\t%.1f\t\n", c.Batch, c.Name, c.Name, median(c.Micros))
			continue
		}
		ratios := make([]float64, len(c.Micros))
		for i := range ratios {
			ratios[i] = first.Micros[i] / c.Micros[i]
		}
		fmt.Fprintf(tw, "%s\t%.1f\t%.2f (%.2f–%.2f)\n", c.Name, median(c.Micros), median(ratios), slices.Min(ratios), slices.Max(ratios))
	}
	fmt.Fprint(tw, "\nBursar's time includes sealing. Every system has counted each event once.\n")
	return tw.Flush()
}
