package benchcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/bench"
	"github.com/bursar-dev/bursar/bench/company"
	"github.com/bursar-dev/bursar/bench/sandbox"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/message"
)

// benchCustomersCmd is `bursar bench customers`.
type benchCustomersCmd struct {
	Customers []int `help:"How many customers to generate. Give several numbers to compare sizes; each size gets its own cluster." default:"2000,20000,200000" sep:","`
	Nodes     int   `help:"Number of nodes in each cluster." default:"3"`
	Events    int   `help:"Number of events in each measurement." default:"100000"`
	textOutput
}

// Help implements kong's HelpProvider.
func (*benchCustomersCmd) Help() string {
	return `Starts a local cluster for each number in --customers, and creates that many customers. Each customer has monthly credits and an
API key. One customer in a thousand is an enterprise with teams and end users.

Reports events per second, CPU time per request, memory use and startup time. Also reports the share of budget checks that a node
answers without contacting another node.

Requires Linux. A run with 200,000 customers takes several minutes and needs 3 GB of memory per node. The nodes and their data
are removed at the end.`
}

// Validate implements kong's hook.
func (c *benchCustomersCmd) Validate() error {
	switch {
	case runtime.GOOS != "linux":
		return errors.New("this benchmark measures CPU time per request, which works only on Linux; run it on a Linux machine")
	case c.Nodes < 1 || c.Nodes > sandbox.MaxNodes:
		return message.New("--nodes %d is out of range. Give 1 to %d.", c.Nodes, sandbox.MaxNodes)
	case c.Events < 1:
		return message.New("--events %d is out of range. Give at least 1.", c.Events)
	}
	for _, n := range c.Customers {
		if n < 1 || n > company.MaxCustomers {
			return message.New("--customers %d is out of range. Give 1 to %d.", n, company.MaxCustomers)
		}
	}
	return nil
}

// Run measures one size after another.
func (c *benchCustomersCmd) Run(ctx context.Context, k *kong.Context) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	live := cli.NewBenchProgress(k.Stderr)
	defer live.Done()
	report := &bench.CustomersReport{Nodes: c.Nodes}
	for _, n := range c.Customers {
		cluster, err := sandbox.StartNodes(ctx, self, c.Nodes)
		if err != nil {
			return err
		}
		row, err := (&bench.Customers{Count: n, Events: c.Events, Cluster: cluster, Say: live.Step}).Run(ctx)
		if err = errors.Join(err, cluster.Close()); err != nil {
			return fmt.Errorf("bench customers, at %d: %w", n, err)
		}
		report.Sizes = append(report.Sizes, row)
	}
	live.Done()
	return c.write(k.Stdout, report)
}
