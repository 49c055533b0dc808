package bench

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/internal/pause"
)

// Comparison measures a Bursar cluster and what people use in its place in one
// run: closed loops over the same connections, callers and chains, one after the
// other in every round, each round in the reverse order of the one before. What
// else happens on the machine meets all of them; a ratio is taken within a round.
//
// Redis runs one Lua script for each call, and PostgreSQL one transaction. Reservations expire; no event settles them.
// Bursar charges ten budgets where the others charge five. --old FILE adds another build of Bursar to the same rounds.
type Comparison struct {
	Load   *Load   // Bursar: endpoints, token, account and Ladder
	Old    *Load   // a cluster of another build, likewise; may be nil
	Floor  string  // base URL of a handler that answers every check alike, with Bursar's token
	Stores []Store // empty: Bursar against the floor alone

	Rounds      int
	Each        time.Duration // of one measurement
	Connections int
	Batch       int // events in one recording

	Progress func(round int, contender string)
}

// Limits of a comparison.
const (
	maxRounds      = 100
	maxConnections = 512
	compareWarmUp  = 300 * time.Millisecond // before each measurement
	compareRest    = 2 * time.Second        // so that what one has put off does not slow the next
	compareHoldMS  = 1_000                  // reservations end by themselves: nothing settles them
)

// Validate names the flag that is wrong.
func (c *Comparison) Validate() error {
	switch {
	case c.Rounds < 2 || c.Rounds > maxRounds:
		return fmt.Errorf("--rounds %d: want 2 to %d, so that there is a spread", c.Rounds, maxRounds)
	case c.Each < 100*time.Millisecond || c.Each > maxDuration:
		return fmt.Errorf("--each %s: want 100ms to %s", c.Each, maxDuration)
	case c.Connections < 1 || c.Connections > maxConnections:
		return fmt.Errorf("--connections %d: want 1 to %d", c.Connections, maxConnections)
	case c.Batch < 1 || c.Batch > maxBatch:
		return fmt.Errorf("--batch %d: want 1 to %d events", c.Batch, maxBatch)
	}
	return c.Load.Ladder.Validate()
}

// contender is one thing that is measured.
type contender struct {
	name    string
	bursar  bool
	lingers bool // it goes on working afterwards: reservations expire, and the store compacts
	record  bool // it records batches; else it decides calls
	do      func(ctx context.Context, w *loadWorker, i int) error
	next    atomic.Int64 // numbers calls over all rounds, so that no event id comes twice
}

// Run measures everybody in every round.
func (c *Comparison) Run(ctx context.Context) (*CompareReport, error) {
	clusters := []*compared{{name: "Bursar", load: c.Load}}
	if c.Old != nil {
		clusters = append(clusters, &compared{name: oldPrefix + "Bursar", load: c.Old})
	}
	all, err := c.contenders(ctx, clusters)
	if err != nil {
		return nil, err
	}
	workers := make([]loadWorker, c.Connections)
	for w := range workers {
		seed := uint64(w)
		workers[w] = loadWorker{
			rng:  rand.New(rand.NewPCG(^c.Load.Seed, seed)),
			pick: newPicker(SkewUniform, c.Load.Ladder.Entities, time.Second, c.Load.Seed, seed),
		}
	}
	rep := &CompareReport{
		Rounds: c.Rounds, Each: c.Each, Connections: c.Connections, Batch: c.Batch, Nodes: len(c.Load.Endpoints),
		Entities: c.Load.Ladder.Entities, Depth: c.Load.Ladder.Depth,
	}
	for _, t := range all {
		rep.Contenders = append(rep.Contenders, Contender{Name: t.name, Bursar: t.bursar, Records: t.record})
	}
	for round := range c.Rounds {
		order := make([]int, len(all))
		for i := range order {
			order[i] = i
		}
		if round%2 == 1 {
			slices.Reverse(order)
		}
		for _, i := range order {
			if c.Progress != nil {
				c.Progress(round+1, all[i].name)
			}
			m, err := c.measure(ctx, all[i], workers)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", all[i].name, err)
			}
			rep.Contenders[i].Measured = append(rep.Contenders[i].Measured, m)
			if all[i].lingers && !pause.For(ctx, min(c.Each, compareRest)) {
				return nil, ctx.Err()
			}
		}
	}
	for _, cluster := range clusters {
		books, err := cluster.books(ctx)
		if err != nil {
			return nil, err
		}
		rep.Books = append(rep.Books, books)
	}
	return rep, nil
}

// measure runs one contender once.
func (c *Comparison) measure(ctx context.Context, t *contender, workers []loadWorker) (Measurement, error) {
	var (
		failed  atomic.Int64
		example atomic.Pointer[error]
		latency = NewLatency()
	)
	loop := func(last time.Duration) error {
		return closedLoop(ctx, len(workers), last, func(w, _ int, start time.Time) {
			if err := t.do(ctx, &workers[w], int(t.next.Add(1))); err != nil {
				failed.Add(1)
				example.Store(&err)
			}
			latency.Record(time.Since(start))
		})
	}
	if err := loop(compareWarmUp); err != nil {
		return Measurement{}, err
	}
	latency.take()
	failed.Store(0)
	usage, start := startUsage(), time.Now()
	if err := loop(c.Each); err != nil {
		return Measurement{}, err
	}
	q, elapsed := latency.Quantiles(), time.Since(start)
	m := Measurement{Latency: q, Errors: failed.Load(), PerSecond: float64(q.Count-failed.Load()) / elapsed.Seconds(), Generator: usage.stop(Lateness{}, 0).CPU}
	if t.record {
		m.PerSecond *= float64(c.Batch)
	}
	if m.Errors > 0 {
		m.LastError = (*example.Load()).Error()
	}
	if m.Errors > 0 && m.Errors == q.Count { // a machine that stands still makes no call at all
		return m, errors.Join(errors.New("no call succeeded"), *example.Load())
	}
	return m, nil
}

// contenders sets everybody up.
func (c *Comparison) contenders(ctx context.Context, clusters []*compared) ([]*contender, error) {
	var deciding, recording []*contender
	var floor *contender
	run := ulid.Make().String()
	for _, cluster := range clusters {
		l := cluster.load
		l.InFlight = c.Connections
		callers, err := l.callers(ctx)
		if err != nil {
			return nil, err
		}
		bursar, err := newSender(l, callers)
		if err != nil {
			return nil, err
		}
		bursar.holdMS = compareHoldMS
		deciding = append(deciding,
			&contender{name: cluster.name + " check", bursar: true, do: decide(bursar, KindCheck)},
			&contender{name: cluster.name + " check + reserve", bursar: true, lingers: true, do: decide(bursar, KindReserve)})
		recording = append(recording, &contender{name: cluster.name + " ingest, quorum", bursar: true, lingers: true, record: true, do: c.ingest(bursar, run, cluster)})
		if l == c.Load {
			if floor, err = c.floor(callers); err != nil {
				return nil, err
			}
		}
	}
	deciding = append(deciding, floor)
	tree := StoreBudgets{Chains: c.Load.Ladder.chains(c.Load.Account), Limit: ladderLimit}
	for _, s := range c.Stores {
		if err := s.Setup(ctx, tree); err != nil {
			return nil, fmt.Errorf("%s: %w", s.Name(), err)
		}
		deciding = append(deciding, &contender{name: s.Name(), do: charge(s)})
		recording = append(recording, &contender{name: s.Name(), record: true, do: c.recordTo(s, run)})
	}
	return append(deciding, recording...), nil
}

func (c *Comparison) floor(callers []string) (*contender, error) {
	bare := *c.Load
	bare.Endpoints = []string{c.Floor}
	s, err := newSender(&bare, callers)
	return &contender{name: "bare fasthttp handler (the floor)", do: decide(s, KindCheck)}, err
}

// ingest sends a batch again if it has no answer, since the books can be compared only with a load that is known.
func (c *Comparison) ingest(s *sender, run string, to *compared) func(context.Context, *loadWorker, int) error {
	return func(_ context.Context, w *loadWorker, i int) error {
		s.ingest(&w.call, run, i*c.Batch, c.Batch, func() int { return w.pick.pick(0) })
		first := s.send(&w.call, KindIngest, i)
		last := first
		for try := 1; try <= maxRetries && last.code != accepted && last.code != rejected; try++ {
			time.Sleep(turnedAwayPause)
			last = s.send(&w.call, KindIngest, i+try)
		}
		to.accepted.Add(int64(last.events))
		return granted(first)
	}
}

func decide(s *sender, kind Kind) func(context.Context, *loadWorker, int) error {
	return func(_ context.Context, w *loadWorker, i int) error {
		w.call.caller = w.pick.pick(0)
		s.check(&w.call, kind == KindReserve)
		return granted(s.send(&w.call, kind, i))
	}
}

func granted(o outcome) error {
	if o.code != "ok" && o.code != accepted {
		return fmt.Errorf("answered %s", o.code)
	}
	return nil
}

func charge(s Store) func(context.Context, *loadWorker, int) error {
	return func(ctx context.Context, w *loadWorker, i int) error {
		ok, err := s.Charge(ctx, StoreEvent{ID: "c" + strconv.Itoa(i), Caller: w.pick.pick(0), Amount: loadCallTokens})
		if err == nil && !ok {
			err = errors.New("refused")
		}
		return err
	}
}

func (c *Comparison) recordTo(s Store, run string) func(context.Context, *loadWorker, int) error {
	return func(ctx context.Context, w *loadWorker, i int) error {
		events := make([]StoreEvent, c.Batch)
		for e := range events {
			events[e] = StoreEvent{ID: run + strconv.Itoa(i*c.Batch+e), Caller: w.pick.pick(0), Amount: loadCallTokens / 2}
		}
		return s.Record(ctx, events)
	}
}
