package bench

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/oklog/ulid/v2"
	"golang.org/x/sync/errgroup"

	"github.com/bursar-dev/bursar/bench/sandbox"
	"github.com/bursar-dev/bursar/client"
)

// Growth fills one account's ledger, and measures at several lengths what must not depend on the length.
//
// It runs three nodes with an archive in a directory. Each event is priced, and charges two budgets for each level.
// With --keep DIR, DuckDB or ClickHouse can compute the same totals from the archive, by the views of `bursar ledger
// sql`.
type Growth struct {
	Lines   []int // ascending
	Ladder  Ladder
	Window  time.Duration // of sealing and of event IDs, on the nodes
	MaxTime time.Duration // after which the ledger is measured at the length that it has; 0: none
	Cluster *sandbox.Cluster
	Admin   *client.Admin
	Data    *client.Client
	Say     func(format string, args ...any)

	began   time.Time
	callers []string
	first   []client.Event // is sent again at each length

	mu           sync.Mutex
	sent, tokens int64
}

const (
	growthAccount  = "growth"
	growthCenter   = "cost_center"
	growthBatch    = 500
	growthSenders  = 3
	growthEndUsers = 1000
	growthPatience = 10 * time.Minute // for the cluster to take a batch, or to finish sealing
)

var growthModels = []string{"gpt-4o", "gpt-4o-mini", "claude-haiku-4-5"}

// Validate names the flag that is wrong.
func (g *Growth) Validate() error {
	if len(g.Lines) == 0 || g.Lines[0] < growthBatch || !slices.IsSorted(g.Lines) {
		return fmt.Errorf("--lines: give ascending numbers of at least %d", growthBatch)
	}
	return g.Ladder.Validate()
}

// Run measures. It fails if a report differs from what was sent.
func (g *Growth) Run(ctx context.Context) (*GrowthReport, error) {
	entities := g.Ladder.entities(growthAccount)
	for i := range entities {
		if e := &entities[i]; e.Type == typeCaller {
			g.callers = append(g.callers, e.ID)
		} else if i%3 == 1 {
			e.Metadata = map[string]string{growthCenter: strconv.Itoa(4700 + i%20)}
		}
	}
	s := setup{account: growthAccount, types: []client.EntityType{{ID: typeGroup}, {ID: typeCaller}}, entities: entities, budgets: g.Ladder.budgets(growthAccount, entities)}
	if err := s.createAccount(ctx, g.Admin); err != nil {
		return nil, err
	}
	r := &GrowthReport{}
	g.began = time.Now()
	for i, lines := range g.Lines {
		if i > 0 && g.timeIsUp() {
			break
		}
		var step GrowthStep
		if err := g.fill(ctx, int64(lines), &step); err != nil {
			return nil, fmt.Errorf("filling the ledger to %d lines: %w", lines, err)
		}
		if err := g.measure(ctx, &step); err != nil {
			return nil, fmt.Errorf("at %d lines: %w", lines, err)
		}
		r.Steps = append(r.Steps, step)
		g.Say("at %d lines: a snapshot of %d bytes, %d bytes of memory, a new node after %v", step.Lines, step.Snapshot, step.Memory, step.Join)
	}
	return r, nil
}

func (g *Growth) timeIsUp() bool { return g.MaxTime > 0 && time.Since(g.began) > g.MaxTime }

// fill sends events as fast as they are taken, and waits until the archive has them all.
func (g *Growth) fill(ctx context.Context, lines int64, step *GrowthStep) error {
	began, before, cpu := time.Now(), g.sent, clusterCPU(g.Cluster)
	senders, sending := errgroup.WithContext(ctx)
	for i := range uint64(growthSenders) {
		dice := rand.New(rand.NewPCG(uint64(lines), i))
		senders.Go(func() error {
			for events := g.batch(dice, lines); events != nil; events = g.batch(dice, lines) {
				if _, err := g.send(sending, events); err != nil {
					return err
				}
			}
			return nil
		})
	}
	sent := make(chan error, 1)
	go func() { sent <- senders.Wait() }()
	for watching := true; watching; {
		select {
		case err := <-sent:
			if watching = false; err != nil {
				return err
			}
		case <-time.After(2 * time.Second):
		}
		g.sample(ctx, step)
	}
	step.Lines, step.PerSecond = g.sent, float64(g.sent-before)/time.Since(began).Seconds()
	err := patiently(ctx, func() error {
		if archived := g.sample(ctx, step); archived < g.sent {
			return fmt.Errorf("only %d lines are archived", archived)
		}
		return nil
	})
	step.CPUPerLine = (clusterCPU(g.Cluster) - cpu) / time.Duration(max(1, g.sent-before))
	return err
}

// batch returns the next events, or nil if there are enough.
func (g *Growth) batch(dice *rand.Rand, lines int64) (events []client.Event) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.first != nil && g.timeIsUp() {
		return nil
	}
	for at := time.Now().Truncate(time.Millisecond); g.sent < lines && len(events) < growthBatch; g.sent++ {
		input := dice.Int64N(9000)
		e := client.Event{
			ID: "evt_" + ulid.Make().String(), Account: growthAccount, Entities: []string{g.callers[dice.IntN(len(g.callers))]}, At: at,
			Model: growthModels[dice.IntN(len(growthModels))], Usage: client.Usage{"requests": 1, "input_tokens": input, "output_tokens": dice.Int64N(900)},
		}
		if dice.IntN(10) == 0 {
			e.Subjects = client.Subjects{"end_user": "u-" + strconv.Itoa(dice.IntN(growthEndUsers))}
		}
		events, g.tokens = append(events, e), g.tokens+input
	}
	if g.first == nil {
		g.first = events
	}
	return events
}

func (g *Growth) send(ctx context.Context, events []client.Event) (r *client.IngestResponse, err error) {
	err = patiently(ctx, func() (err error) {
		r, err = g.Data.Ingest(ctx, events)
		return err
	})
	if err == nil && len(r.Rejected) > 0 {
		err = fmt.Errorf("an event is rejected: %+v", r.Rejected[0])
	}
	return r, err
}

// patiently calls f until it succeeds.
func patiently(ctx context.Context, f func() error) error {
	for end := time.Now().Add(growthPatience); ; {
		err := f()
		if err == nil || time.Now().After(end) {
			return err
		}
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
			return errors.Join(err, ctx.Err())
		}
	}
}

// sample notes the nodes' memory and how far sealing is behind. It returns how many lines are archived.
func (g *Growth) sample(ctx context.Context, step *GrowthStep) (archived int64) {
	for _, n := range g.Cluster.Nodes {
		step.Memory = max(step.Memory, readMemory(n.PID()).Anonymous)
	}
	segments, err := client.Collect(g.Admin.LedgerSegments(ctx, growthAccount))
	if err != nil {
		return 0 // the next sample may succeed
	}
	step.Segments, step.SegmentBytes = len(segments), 0
	for _, s := range segments {
		if step.SegmentBytes += s.Bytes; s.Archived {
			archived = int64(s.Through)
		}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	step.Unsealed = max(step.Unsealed, g.sent-archived)
	g.Say("%d lines sent, %d archived", g.sent, archived)
	return archived
}

// clusterCPU is the processor time that all nodes have used.
func clusterCPU(c *sandbox.Cluster) (sum time.Duration) {
	for _, n := range c.Nodes {
		sum += processCPU(n.PID())
	}
	return sum
}
