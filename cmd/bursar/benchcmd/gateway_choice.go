package benchcmd

import (
	"context"
	"errors"
	"io"
	"slices"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/bench"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
)

// The groups of the flags of `bursar bench gateway`, one for each benchmark.
const (
	agentsGroup  = "A company's agents:"
	oneNodeGroup = "One node:"
)

// chosen returns which benchmarks the flags ask for.
func (c *benchGatewayCmd) chosen(k *kong.Context) (agents, oneNode bool) {
	agents = slices.ContainsFunc(k.Path, func(p *kong.Path) bool {
		isTyped := p.Flag != nil && !p.Resolved // a rate in a file or the environment may be meant for bench load
		return isTyped && p.Flag.Group != nil && p.Flag.Group.Key == agentsGroup
	})
	oneNode = cli.GivenInGroup(k, oneNodeGroup)
	if agents || oneNode {
		return agents, oneNode
	}
	return true, c.Output == "json" // programs count on the fields of one node
}

// Run runs the chosen benchmarks. It writes what was measured also if a ledger is wrong.
func (c *benchGatewayCmd) Run(ctx context.Context, k *kong.Context) (err error) {
	if len(c.Budget) > 0 {
		report, err := c.runBudget(ctx, k)
		if err != nil {
			return err
		}
		return c.write(k.Stdout, report)
	}
	agents, oneNode := c.chosen(k)
	var reports gatewayReports
	if agents {
		if err := c.Agents.validate(); err != nil {
			return cli.UsageError{Err: err}
		}
		reports.AgentsReport, err = c.runAgents(ctx, k)
	}
	if oneNode && err == nil {
		reports.GatewayReport, err = c.runOneNode(ctx, k)
	}
	if err != nil && ctx.Err() != nil { // what failed then is no fault
		err = errors.New("bench gateway: interrupted")
	}
	if reports == (gatewayReports{}) {
		return err
	}
	return errors.Join(err, c.write(k.Stdout, reports))
}

// gatewayReports has the report of each benchmark that has run. In JSON they are one object.
type gatewayReports struct {
	*bench.AgentsReport
	*bench.GatewayReport
}

// WriteText writes one report after the other.
func (r gatewayReports) WriteText(w io.Writer) error {
	switch {
	case r.GatewayReport == nil:
		return r.AgentsReport.WriteText(w)
	case r.AgentsReport == nil:
		return r.GatewayReport.WriteText(w)
	}
	if err := r.AgentsReport.WriteText(w); err != nil {
		return err
	}
	if _, err := io.WriteString(w, "\n"); err != nil {
		return err
	}
	return r.GatewayReport.WriteText(w)
}
