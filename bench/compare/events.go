package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/bench"
	"github.com/bursar-dev/bursar/bench/sandbox"
)

// eventsCmd measures what an event or a whole call costs.
type eventsCmd struct {
	Bursar    string        `help:"Program whose nodes are started. Default: this checkout's, built for the run." type:"existingfile" placeholder:"FILE"`
	Old       []string      `help:"Other builds of Bursar, whose nodes are measured in the same rounds." type:"existingfile" placeholder:"FILE"`
	NoRedis   bool          `help:"Leave out Redis, even if it is installed."`
	Workloads []string      `help:"Any of events, calls, single and plans. Default: all, or single with --rate." placeholder:"NAME"`
	Rounds    int           `help:"How often everybody is measured; the order is turned around each time." default:"3"`
	Each      time.Duration `help:"How long one system is called in one round." default:"5s"`
	WarmUp    time.Duration `help:"How long each system is called before the first round." default:"1s"`
	NoSealing bool          `help:"Do not wait for sealing, and report only the CPU time before it."`
	Rate      []int         `help:"Make single calls at these rates a second, and report latencies in place of CPU time. Nothing is sealed." placeholder:"N"`
	Profiles  string        `help:"Write each node's CPU profile of one more round to this directory." type:"path" placeholder:"DIR"`

	Batch       int    `help:"Calls in one request. Default: the workload's." placeholder:"N"`
	Connections int    `help:"Connections, each waiting for its response. Default: the workload's, or 256 with --rate." placeholder:"N"`
	Entities    int    `help:"How many entities or end users make calls." default:"1000"`
	Depth       int    `help:"Levels of the tree, the account's root being the first. The workload plans always has three." default:"5"`
	Output      string `short:"o" help:"text or json." enum:"text,json" default:"text"`
}

// Help implements kong's HelpProvider.
func (*eventsCmd) Help() string {
	return `Reserves and settles calls on three nodes of Bursar, and in Redis 7.2 or later with two replicas, if that is installed.
It reports the CPU time of all servers for one call, before and through sealing, and the ratios between the systems.
It exits with 1 unless every system has counted each event once. Linux only.

  events   events without reservations, in batches of 100 on 6 connections
  calls    16 reservations and then their 16 events, on 6 connections
  single   one reservation and then its event, on 32 connections
  plans    as calls, with plans, credits, a default for each end user and random IDs`
}

// openConnections is how many calls may be under way at a fixed rate.
const openConnections = 256

// Run measures each workload on servers of its own.
func (c *eventsCmd) Run(ctx context.Context, k *kong.Context) (err error) {
	costs, err := c.measurements(k.Stderr)
	if err != nil {
		return err
	}
	var built servers
	defer func() { err = errors.Join(err, built.close()) }()
	program, err := programOrBuild(ctx, c.Bursar, k.Stderr, &built)
	if err != nil {
		return err
	}
	var report bench.CallReport
	for _, cost := range costs {
		if err := c.measure(ctx, cost, append([]string{program}, c.Old...), &report); err != nil {
			return fmt.Errorf("%s: %w", cost.Workload.Name, err)
		}
	}
	return write(k.Stdout, c.Output, &report)
}

// measurements returns a valid CallCost for each workload at each rate.
func (c *eventsCmd) measurements(progress io.Writer) (costs []*bench.CallCost, err error) {
	workloads, err := c.workloads()
	if err != nil {
		return nil, err
	}
	rates := c.Rate
	if len(rates) == 0 {
		rates = []int{0}
	} else if c.Batch != 0 || slices.Contains(rates, 0) {
		return nil, errors.New("--rate makes single calls: give rates above 0, and leave out --batch")
	}
	for _, workload := range workloads {
		workload.Ladder = bench.Ladder{Entities: c.Entities, Depth: c.Depth}
		if len(c.Rate) > 0 {
			workload.Batch = 1
			workload.Connections = openConnections
		}
		workload.Batch = cmp.Or(c.Batch, workload.Batch)
		workload.Connections = cmp.Or(c.Connections, workload.Connections)
		for _, rate := range rates {
			cost := &bench.CallCost{
				Workload: workload, Rounds: c.Rounds, Each: c.Each, WarmUp: c.WarmUp, Rate: rate,
				Sealing: !c.NoSealing && rate == 0, Profiles: c.Profiles,
				Say: func(format string, args ...any) { fmt.Fprintf(progress, format+"\n", args...) },
			}
			if err := cost.Validate(); err != nil {
				return nil, err
			}
			costs = append(costs, cost)
		}
	}
	return costs, nil
}

func (c *eventsCmd) workloads() (chosen []bench.CallWorkload, _ error) {
	all, names := bench.CallWorkloads(), c.Workloads
	if len(names) == 0 {
		if len(c.Rate) == 0 {
			return all, nil
		}
		names = []string{"single"}
	}
	for _, name := range names {
		i := slices.IndexFunc(all, func(w bench.CallWorkload) bool { return w.Name == name })
		if i < 0 {
			return nil, fmt.Errorf("--workloads %q: want events, calls, single or plans", name)
		}
		chosen = append(chosen, all[i])
	}
	return chosen, nil
}

// measure starts every system, adds one workload to the report, and stops them.
func (c *eventsCmd) measure(ctx context.Context, cost *bench.CallCost, programs []string, report *bench.CallReport) (err error) {
	var started servers
	defer func() { err = errors.Join(err, started.close()) }()
	var systems []*bench.CostedSystem
	for i, program := range programs {
		system, err := startCostedCluster(ctx, &started, program, cost)
		if err != nil {
			return fmt.Errorf("%s: %w", program, err)
		}
		system.Name = buildName(i)
		systems = append(systems, system)
	}
	if !c.NoRedis {
		switch system, err := startCostedRedis(ctx, &started, cost.Workload.Budgets()); {
		case errors.Is(err, errNotInstalled):
			report.Missing = err.Error()
		case err != nil:
			return fmt.Errorf("starting Redis, which --no-redis leaves out: %w", err)
		default:
			systems = append(systems, system)
		}
	}
	costs, err := cost.Run(ctx, systems)
	if err == nil {
		report.Workloads = append(report.Workloads, costs)
	}
	return err
}

// buildName names --bursar, and then each --old.
func buildName(i int) string {
	switch i {
	case 0:
		return "Bursar"
	case 1:
		return "old Bursar"
	}
	return fmt.Sprint("old Bursar ", i)
}

func startCostedCluster(
	ctx context.Context, started *servers, program string, cost *bench.CallCost,
) (*bench.CostedSystem, error) {
	start := sandbox.StartNodes
	if cost.Profiles != "" {
		start = sandbox.StartProfiledNodes
	}
	var flags []string
	if cost.Sealing {
		flags = []string{"--seal-after", cost.SealAfter().String()}
	}
	nodes, err := start(ctx, program, 1+replicas, flags...)
	if err != nil {
		return nil, err
	}
	*started = append(*started, killed{nodes})
	cluster, err := bench.OpenCallCluster(ctx, nodes, cost.Workload)
	if err != nil {
		return nil, err
	}
	*started = append(*started, cluster)
	system := &bench.CostedSystem{Server: cluster}
	for _, node := range nodes.Nodes {
		system.PIDs = append(system.PIDs, node.PID())
	}
	return system, nil
}

// killed is a cluster that closing kills, so that a run does not wait for nodes to drain.
type killed struct{ *sandbox.Cluster }

// Close implements io.Closer.
func (c killed) Close() error {
	for _, node := range c.Nodes {
		node.Kill()
	}
	return c.Cluster.Close()
}
