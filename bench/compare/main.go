package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/alecthomas/kong"
	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/bench"
	"github.com/bursar-dev/bursar/bench/sandbox"
	"github.com/bursar-dev/bursar/client"
)

// cli is the command line: to compare, and what the comparison starts itself.
type cli struct {
	Compare compareCmd `cmd:"" default:"withargs" help:"Measure Bursar against a bare HTTP handler, Redis and PostgreSQL in one run."`
	Events  eventsCmd  `cmd:"" help:"Measure the CPU time of an event or a whole call against replicated Redis, or latencies at a fixed rate."`
	Floor   floorCmd   `cmd:"" hidden:"" help:"Answer every check alike."`
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop)
	var c cli
	k := kong.Parse(&c, kong.Name("compare"), kong.UsageOnError(), kong.BindTo(ctx, (*context.Context)(nil)),
		kong.Description("Measures Bursar, and what people use in its place, one after the other."))
	k.FatalIfErrorf(k.Run())
}

// compareCmd compares.
type compareCmd struct {
	Endpoint []string `help:"Data plane base URLs of a cluster of yours. Default: nodes started for this run." sep:"," placeholder:"URL"`
	Admin    []string `help:"Control plane base URLs of that cluster." sep:"," placeholder:"URL"`
	Token    string   `help:"Access token of that cluster." env:"BURSAR_TOKEN" placeholder:"bt_…"`
	Bursar   string   `help:"Program whose nodes are started. Default: this checkout's, built for the run." type:"existingfile" placeholder:"FILE"`
	Old      string   `help:"Another build of Bursar, whose nodes are measured in the same rounds." type:"existingfile" placeholder:"FILE"`
	Nodes    int      `help:"Nodes to start when no --endpoint is given." default:"1"`
	Redis    []string `help:"Addresses of Redis servers. Default: two are started if redis-server is installed, with appendfsync always and everysec." sep:"," placeholder:"redis://HOST:PORT"`
	Postgres string   `help:"Address of a PostgreSQL server, where a schema is made and removed. Default: one is started if it is installed." placeholder:"URL"`

	Rounds      int           `help:"How often everybody is measured; the order is turned around each time." default:"5"`
	Each        time.Duration `help:"How long one measurement takes." default:"2s"`
	Connections int           `help:"Connections, each waiting for its answer." default:"32"`
	Entities    int           `help:"How many entities make calls." default:"1000"`
	Depth       int           `help:"Levels of the tree, the account's root being the first." default:"5"`
	Batch       int           `help:"Events in one recording." default:"100"`
	Output      string        `short:"o" help:"text or json." enum:"text,json" default:"text"`
}

// Help implements kong's HelpProvider.
func (*compareCmd) Help() string {
	return `Measures Bursar, a bare HTTP handler that decides nothing (the floor), Redis with a check-and-charge in Lua, and PostgreSQL
with conditional updates in a transaction, over the same chains, one after the other in alternating order, and gives
Bursar's ratio to each with its spread. Servers are started on loopback, with their state in temporary directories
that are removed; what is not installed is named and left out. It exits with 1 unless Bursar's ledger and budgets equal the load.`
}

// Run starts what is needed, measures, and stops it.
func (c *compareCmd) Run(ctx context.Context, k *kong.Context) (err error) {
	comparison := &bench.Comparison{
		Load: &bench.Load{
			Account: "bench-" + strings.ToLower(ulid.Make().String()), Ladder: bench.Ladder{Entities: c.Entities, Depth: c.Depth}, Seed: 1,
		},
		Rounds: c.Rounds, Each: c.Each, Connections: c.Connections, Batch: c.Batch,
		Progress: func(round int, name string) { fmt.Fprintf(k.Stderr, "round %d of %d: %s\n", round, c.Rounds, name) },
	}
	if err := comparison.Validate(); err != nil {
		return err
	}
	var started servers
	defer func() { err = errors.Join(err, started.close()) }()
	closeClients, err := c.target(ctx, k.Stderr, &started, comparison.Load)
	if err != nil {
		return err
	}
	defer closeClients()
	if c.Old != "" {
		comparison.Old = new(*comparison.Load)
		closeOld, err := (&compareCmd{Bursar: c.Old, Nodes: c.Nodes}).target(ctx, k.Stderr, &started, comparison.Old)
		if err != nil {
			return fmt.Errorf("--old: %w", err)
		}
		defer closeOld()
	}
	floor, err := startFloor(ctx, comparison.Load.Token)
	if err != nil {
		return fmt.Errorf("starting the floor: %w", err)
	}
	started = append(started, floor)
	comparison.Floor = floor.URL
	fmt.Fprintln(k.Stderr, "starting Redis and PostgreSQL")
	missing, err := c.stores(ctx, &started, comparison)
	if err != nil {
		return err
	}
	rep, err := comparison.Run(ctx)
	for _, s := range comparison.Stores {
		err = errors.Join(err, s.Close())
	}
	if err != nil {
		return err
	}
	rep.Missing = missing
	if err := write(k.Stdout, c.Output, rep); err != nil || rep.Holds() {
		return err
	}
	return errors.New("the books do not equal the load")
}

func write(w io.Writer, format string, rep interface{ WriteText(io.Writer) error }) error {
	if format == "json" {
		e := json.NewEncoder(w)
		e.SetIndent("", "  ")
		return e.Encode(rep)
	}
	return rep.WriteText(w)
}

// servers are what this run has started; the last one ends first.
type servers []io.Closer

func (s servers) close() (err error) {
	for _, v := range slices.Backward(s) {
		err = errors.Join(err, v.Close())
	}
	return err
}

// target lets the load go to the user's cluster, or to one that it starts.
func (c *compareCmd) target(ctx context.Context, progress io.Writer, started *servers, load *bench.Load) (closeClients func(), err error) {
	endpoints, admins := c.Endpoint, c.Admin
	load.Token = c.Token
	switch {
	case len(endpoints) == 0:
		cluster, err := c.startCluster(ctx, progress, started)
		if err != nil {
			return nil, err
		}
		endpoints, admins, load.Token = cluster.Endpoints, cluster.Admins, cluster.Token
	case len(admins) == 0:
		return nil, errors.New("--admin is missing: an account is made for the run in the cluster of --endpoint")
	case c.Token == "":
		return nil, errors.New("no access token: set BURSAR_TOKEN")
	}
	data, err := client.New(client.Options{Endpoints: endpoints, Token: load.Token})
	if err != nil {
		return nil, fmt.Errorf("--endpoint: %w", err)
	}
	admin, err := client.NewAdmin(admins, load.Token)
	if err != nil {
		data.Close()
		return nil, fmt.Errorf("--admin: %w", err)
	}
	load.Endpoints, load.Data, load.Admin = endpoints, data, admin
	return func() { data.Close(); admin.Close() }, nil
}

// startCluster starts nodes of --bursar, or of the program that it builds.
func (c *compareCmd) startCluster(ctx context.Context, progress io.Writer, started *servers) (*sandbox.Cluster, error) {
	program, err := programOrBuild(ctx, c.Bursar, progress, started)
	if err != nil {
		return nil, err
	}
	fmt.Fprintf(progress, "starting nodes of Bursar: %d\n", c.Nodes)
	cluster, err := sandbox.StartNodes(ctx, program, c.Nodes)
	if err != nil {
		return nil, err
	}
	*started = append(*started, cluster)
	return cluster, nil
}

// programOrBuild returns the program that was named, or else builds this checkout's.
func programOrBuild(ctx context.Context, named string, progress io.Writer, started *servers) (string, error) {
	if named != "" {
		return named, nil
	}
	dir, err := os.MkdirTemp("", "bursar-bench-*")
	if err != nil {
		return "", err
	}
	*started = append(*started, removed(dir))
	fmt.Fprintln(progress, "building bursar")
	program := filepath.Join(dir, "bursar")
	if out, err := exec.CommandContext(ctx, "go", "build", "-o", program, "github.com/bursar-dev/bursar/cmd/bursar").CombinedOutput(); err != nil {
		return "", fmt.Errorf("building bursar (run this inside the checkout, or name a program with --bursar): %w\n%s", err, out)
	}
	return program, nil
}

// removed is a directory that closing removes.
type removed string

// Close implements io.Closer.
func (dir removed) Close() error { return os.RemoveAll(string(dir)) }

// startFloor runs the bare handler as a process of its own, as every other contender is one.
func startFloor(ctx context.Context, token string) (*sandbox.Server, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	return sandbox.StartProgram(ctx, "/", func(_, addr string) *exec.Cmd {
		cmd := exec.Command(self, "floor", addr)
		cmd.Env = append(os.Environ(), "BURSAR_TOKEN="+token)
		return cmd
	})
}

// stores connects to Redis and PostgreSQL, or starts them. missing has a sentence for each that is
// not installed.
func (c *compareCmd) stores(ctx context.Context, started *servers, to *bench.Comparison) (missing []string, err error) {
	name := "bursar_bench_" + strings.ToLower(ulid.Make().String())
	keep := func(s *sandbox.Server, err error) (string, error) {
		if errors.Is(err, errNotInstalled) {
			missing = append(missing, err.Error())
			return "", nil
		}
		if err != nil {
			return "", err
		}
		*started = append(*started, s)
		return s.URL, nil
	}
	redis := c.Redis
	if len(redis) == 0 {
		for _, fsync := range []string{"always", "everysec"} {
			url, err := keep(startRedis(ctx, fsync))
			if err != nil {
				return nil, fmt.Errorf("starting Redis: %w", err)
			}
			if url == "" {
				break // one sentence is enough
			}
			redis = append(redis, url)
		}
	}
	for _, url := range redis {
		r, err := openRedis(ctx, url, name+":", c.Connections)
		if err != nil {
			return nil, fmt.Errorf("--redis: %w", err)
		}
		to.Stores = append(to.Stores, r)
	}
	postgres := c.Postgres
	if postgres == "" {
		if postgres, err = keep(startPostgres(ctx, c.Connections)); err != nil {
			return nil, fmt.Errorf("starting PostgreSQL: %w", err)
		}
	}
	if postgres != "" {
		p, err := openPostgres(ctx, postgres, name, c.Connections)
		if err != nil {
			return nil, fmt.Errorf("--postgres: %w", err)
		}
		to.Stores = append(to.Stores, p)
	}
	return missing, nil
}

// floorCmd is what startFloor runs.
type floorCmd struct {
	Addr  string `arg:"" help:"Loopback address to listen on."`
	Token string `env:"BURSAR_TOKEN" required:""`
}

// Run answers until ctx ends.
func (c *floorCmd) Run(ctx context.Context) error {
	l, err := net.Listen("tcp", c.Addr)
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { l.Close() })()
	if err := bench.ServeFloor(l, c.Token); ctx.Err() == nil {
		return err
	}
	return nil
}
