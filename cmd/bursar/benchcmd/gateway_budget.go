package benchcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/bench"
	"github.com/bursar-dev/bursar/bench/sandbox"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/cmd/bursar/cmdline"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/pause"
)

// benchBudgetFlags are the flags of `bursar bench gateway` for what a small budget buys.
type benchBudgetFlags struct {
	Budget []string `help:"Test how well a budget of $1 is enforced, and skip the other measurements. Name the cases to run, or give all. 'burst' sends 200 calls of 1,000 tokens each, and 'no-limit' sends the same calls without max_tokens. 'generous' sends 200 calls of 200 tokens each, with max_tokens 16000. 'streams' and 'generous-streams' are the streamed versions of 'burst' and 'generous'. 'slow' sends streams that begin after 6 seconds. 'kill' kills a node while 20 callers are making calls." enum:"burst,streams,no-limit,generous,generous-streams,slow,kill,all" placeholder:"CASE"`
	Strict bool     `help:"Run the --budget test with strict enforcement, which limits each call's output tokens to what the remaining budget can pay for."`
}

// budgetCases returns the chosen cases, and for another gateway the key of each.
func (c *benchGatewayCmd) budgetCases() (cases, keys []string, err error) {
	isKill := func(name string) bool { return name == bench.KillCase }
	cases = c.Budget
	if slices.Contains(cases, "all") {
		cases = slices.DeleteFunc(bench.BudgetCases(), func(name string) bool { return isKill(name) && c.Other != "" })
	}
	if c.Other == "" {
		return cases, nil, nil
	}
	keys = strings.Split(c.OtherKey, ",")
	switch {
	case slices.ContainsFunc(cases, isKill):
		return nil, nil, message.New("--budget kill works only with Bursar's own gateway. To test the gateway at --other, remove kill from --budget.")
	case c.Strict:
		return nil, nil, message.New("--strict works only with Bursar's own gateway. To test the gateway at --other, remove --strict.")
	case len(keys) != len(cases) || slices.Contains(keys, ""):
		return nil, nil, message.New("--other-key needs one API key for each --budget case, %d in all. Create new keys on the other gateway with a budget of $1 each, and list them separated by commas.", len(cases))
	}
	return cases, keys, nil
}

// runBudget runs the cases against the other gateway, or else against three new nodes.
func (c *benchGatewayCmd) runBudget(ctx context.Context, k *kong.Context) (*bench.BudgetReport, error) {
	cases, keys, err := c.budgetCases()
	if err != nil {
		return nil, cli.UsageError{Err: err}
	}
	test := &bench.Budget{Provider: new(bench.BudgetProvider), Model: bench.BudgetModel}
	mock, err := serveMock(c.MockAddr, test.Provider)
	if err != nil {
		return nil, err
	}
	defer mock.Close()
	live := cli.NewBenchProgress(k.Stderr)
	defer live.Done()
	run := func(i int) (bench.BudgetRow, error) { return test.Run(ctx, cases[i], keys[i]) }
	if c.Other != "" {
		test.Gateways, test.Model = []string{c.Other}, cmp.Or(c.OtherModel, test.Model)
	} else {
		live.Step("starting %s of Bursar", cmdline.NodesOf(bench.AgentNodes))
		own, err := c.startBudgetCluster(ctx, test, "http://"+mock.Addr+"/v1")
		if err != nil {
			return nil, err
		}
		defer own.close()
		run = func(i int) (bench.BudgetRow, error) { return own.run(ctx, fmt.Sprint("case-", i), cases[i], c.Strict) }
	}
	report := new(bench.BudgetReport)
	for i, name := range cases {
		live.Step("running the case %s", name)
		row, err := run(i)
		if err != nil {
			return nil, fmt.Errorf("bench gateway: %s: %w", name, err)
		}
		report.Budget = append(report.Budget, row)
	}
	return report, nil
}

// budgetCluster is a cluster that was started for the budget cases.
type budgetCluster struct {
	*sandbox.Cluster
	test  *bench.Budget
	admin *client.Admin
	dir   string
}

func (c *benchGatewayCmd) startBudgetCluster(ctx context.Context, test *bench.Budget, providerURL string) (*budgetCluster, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	own := &budgetCluster{test: test}
	if own.dir, err = os.MkdirTemp("", "bursar-bench-*"); err != nil {
		return nil, err
	}
	if own.Cluster, err = sandbox.InitNodes(ctx, cmp.Or(c.Agents.Bursar, self), own.dir, bench.AgentNodes); err != nil {
		return nil, errors.Join(err, os.RemoveAll(own.dir))
	}
	test.Gateways = own.Gateways
	test.Restart = func(ctx context.Context) error {
		own.Nodes[0].Kill()
		return own.Nodes[0].Start(ctx)
	}
	if own.admin, err = client.NewAdmin(own.Admins, own.Token); err == nil {
		provider := client.Provider{ID: "openai", Kind: "openai", BaseURL: providerURL, Credential: "mock"}
		_, err = own.admin.PutProvider(ctx, "", provider)
	}
	if err != nil {
		own.close()
		return nil, err
	}
	return own, nil
}

func (c *budgetCluster) close() {
	if c.admin != nil {
		c.admin.Close()
	}
	for _, n := range c.Nodes {
		n.Kill() // nothing is kept, so none needs to drain
	}
	_ = errors.Join(c.Close(), os.RemoveAll(c.dir)) // the results stand
}

// run runs a case in a new account, of whose calls the gateways have learned nothing.
func (c *budgetCluster) run(ctx context.Context, account, name string, isStrict bool) (row bench.BudgetRow, err error) {
	if _, err := c.admin.PutAccount(ctx, client.Account{ID: account, Name: "Benchmark"}); err != nil {
		return row, err
	}
	dollar := client.Budget{Capability: "usd", Limit: new(int64(bench.CaseBudget)), Cadence: client.Cadence{Every: "never"}}
	key := client.Key{Name: "bench", Entity: account, Budgets: []client.Budget{dollar}}
	if isStrict {
		key.Policies = []string{"strict"}
		if _, err := c.admin.PutPolicy(ctx, account, client.Policy{ID: "strict", Strict: true}); err != nil {
			return row, err
		}
	}
	if key, err = c.admin.CreateKey(ctx, account, key); err != nil {
		return row, err
	}
	if row, err = c.test.Run(ctx, name, key.Secret); err != nil {
		return row, err
	}
	row.LedgerUSD, err = c.settledSpend(ctx, account)
	return row, err
}

// settledSpend adds up an account's ledger once nothing is reserved. The calls of a killed node are charged only when
// their reservations expire.
func (c *budgetCluster) settledSpend(ctx context.Context, account string) (*int64, error) {
	const patience, poll = 3 * time.Minute, time.Second
	isOpen := func(b client.Balance) bool { return b.Reserved > 0 }
	for until := time.Now().Add(patience); pause.For(ctx, poll) && time.Now().Before(until); {
		balances, err := client.Collect(c.admin.Balances(ctx, account, client.AssignmentFilter{}))
		if err != nil {
			return nil, err
		}
		if !slices.ContainsFunc(balances, isOpen) {
			break
		}
	}
	lines, err := client.Collect(c.admin.Ledger(ctx, account, client.LedgerFilter{}))
	var sum int64
	for _, l := range lines {
		sum += l.Usage["usd"]
	}
	return &sum, err
}
