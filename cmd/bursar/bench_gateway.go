package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/bench"
	"github.com/bursar-dev/bursar/bench/sandbox"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/client/gateway/demo"
	"github.com/bursar-dev/bursar/cmd/bursar/ctl"
	"github.com/bursar-dev/bursar/cmd/bursar/node"
)

// benchGatewayCmd is `bursar bench gateway`.
type benchGatewayCmd struct {
	Streams []int         `help:"Concurrent streams; one measurement for each number." default:"1,64,512"`
	Each    time.Duration `help:"Duration of one measurement of each side." default:"10s"`
	Rounds  int           `help:"Number of rounds." default:"2"`
	Idle    int           `help:"Idle streams to open, to measure the memory of each. Each needs two file descriptors in two processes (ulimit -n)." default:"1000"`
	textOutput
}

// Help implements kong's HelpProvider.
func (*benchGatewayCmd) Help() string {
	return `Starts a node, a gateway and a mock provider on loopback, and sends the same streams to the provider directly and
through the gateway, in turns. The overhead includes a check, a reservation and a ledger line for each call.
Everything that was started is removed at the end.`
}

// Run starts everything, measures, and removes it.
func (c *benchGatewayCmd) Run(ctx context.Context, k *kong.Context) (err error) {
	started := servers{}
	defer func() { err = errors.Join(err, started.close()) }()
	live := ctl.NewBenchProgress(k.Stderr)
	defer live.Done()
	target, err := started.startNodes(ctx, 1, live)
	if err != nil {
		return err
	}
	company, err := startCompany()
	if err != nil {
		return err
	}
	defer company.Close()
	key, err := benchKey(ctx, target)
	if err != nil {
		return err
	}
	live.Step("starting a gateway")
	gate, err := startBenchGateway(ctx, target, "http://"+company.Addr)
	if err != nil {
		return err
	}
	started = append(started, gate)
	g := &bench.Gateway{
		Direct: "http://" + company.Addr, Through: gate.URL, Key: key, Process: gate.PID(), Streams: c.Streams, Each: c.Each, Rounds: c.Rounds, Idle: c.Idle,
		Say: func(format string, args ...any) { live.Step(format, args...) },
	}
	rep, err := g.Run(ctx)
	live.Done()
	if err != nil {
		return fmt.Errorf("bench gateway: %w", err)
	}
	return c.write(k.Stdout, rep)
}

// startCompany serves an AI company on a port of its own.
func startCompany() (*http.Server, error) {
	addr, err := sandbox.FreeAddr()
	if err != nil {
		return nil, err
	}
	port, err := node.Listen("the mock provider's port", addr)
	if err != nil {
		return nil, err
	}
	s := &http.Server{Addr: addr, Handler: demo.New(demo.Options{Orders: true, Forget: true})}
	go s.Serve(port) // until it is closed
	return s, nil
}

// benchKey makes an account with a budget and an API key.
func benchKey(ctx context.Context, t *benchTarget) (secret string, err error) {
	data, admin, err := t.connect("")
	if err != nil {
		return "", err
	}
	defer data.Close()
	defer admin.Close()
	if _, err := admin.PutAccount(ctx, client.Account{ID: t.Account, Name: "Benchmark"}); err != nil {
		return "", err
	}
	limit := int64(1e15)
	k, err := admin.CreateKey(ctx, t.Account, client.Key{Name: "bench", Entity: t.Account, Budgets: []client.Budget{{Capability: "tokens", Limit: &limit, Cadence: client.Cadence{Every: "month"}}}})
	return k.Secret, err
}

// startBenchGateway starts this program as a gateway that knows only the company.
func startBenchGateway(ctx context.Context, t *benchTarget, company string) (*sandbox.Server, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	return sandbox.StartProgram(ctx, "/healthz", func(dir, addr string) *exec.Cmd {
		providers := filepath.Join(dir, "providers.yaml")
		text := fmt.Sprintf("providers: [{id: company, kind: openai, base_url: %q}]\n", company+"/v1")
		_ = os.WriteFile(providers, []byte(text), node.ModePrivate) // without it the gateway does not start, and says so
		cmd := exec.Command(self, "gateway", "--gateway-addr", addr, "--providers", providers, "--outbound-allow", "127.0.0.0/8",
			"--data-dir", filepath.Join(dir, "data"), "--log-level", "warn", "--endpoint", t.Endpoint[0])
		cmd.Env = append(os.Environ(), "BURSAR_TOKEN="+t.Token)
		return cmd
	})
}
