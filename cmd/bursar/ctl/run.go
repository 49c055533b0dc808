package ctl

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/cmd/bursar/node"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/pause"
)

const (
	// settleWait is how long a run waits for calls that outlive its command. It is less than
	// access.ChildGrace, after which the key cannot be read.
	settleWait = 30 * time.Second
	settlePoll = 100 * time.Millisecond

	// As in a shell.
	exitCannotRun = 126
	exitNotFound  = 127
	exitSignal    = 128 // plus the signal's number
)

type runCmd struct {
	Budget string        `help:"Spending limit for the run, in dollars. Default: only your key's budgets apply." env:"-" placeholder:"USD"`
	Name   string        `help:"Name of the temporary API key that is created for this run. Default: the command's name." env:"-"`
	TTL    time.Duration `help:"Maximum lifetime of the run's temporary API key, at most 720h." default:"24h" env:"-" placeholder:"DURATION"`
	MCP    []string      `name:"mcp" help:"ID of an MCP server on the gateway to connect Claude Code, Codex or opencode to; repeatable. Its tool calls count against the run's budget." env:"-" placeholder:"SERVER"`
	holderFlags
	Command []string `arg:"" passthrough:"partial" help:"The command and its arguments, after --."`
}

// child returns the key to make. Without a limit its budget only counts.
func (c *runCmd) child() (client.ChildKey, error) {
	budget := client.Budget{Capability: schema.CapUSD, Cadence: client.Cadence{Every: string(schema.EveryNever)}}
	if c.Budget != "" {
		limit, err := cli.ParseAmount(c.Budget, usdDecimals)
		if err != nil {
			return client.ChildKey{}, cli.UsageError{Err: fmt.Errorf("--budget: %w", err)}
		}
		budget.Limit = &limit
	}
	name := c.Name
	if name == "" {
		name = "run " + cli.Visible(filepath.Base(c.Command[0]))
	}
	return client.ChildKey{Name: name, Budgets: []client.Budget{budget}, TTL: c.TTL.Milliseconds()}, checkChildTTL(c.TTL)
}

func (c *runCmd) Run(ctx context.Context, k *kong.Context) error {
	if c.Command[0] == "--" {
		c.Command = c.Command[1:]
	}
	if len(c.Command) == 0 {
		return cli.UsageError{Err: message.New("The command to run is missing. Give it after --, as in: bursar run --budget 5 -- claude")}
	}
	if err := checkMCPServers(c.MCP, c.Command[0]); err != nil {
		return cli.UsageError{Err: err}
	}
	command, settings, err := cutClaudeSettings(c.Command)
	if err != nil {
		return cli.UsageError{Err: err}
	}
	want, err := c.child()
	if err != nil {
		return err
	}
	h, parent, err := c.open(ctx, k)
	if err != nil {
		return err
	}
	defer h.Close()
	if _, err := exec.LookPath(c.Command[0]); err != nil {
		return cannotRun(k, err)
	}
	signals := make(chan os.Signal, 8)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT)
	defer signal.Stop(signals)
	key, err := h.CreateChild(ctx, want)
	if err != nil {
		return c.explain(err)
	}
	to := runTarget{gateway: c.gateway(), key: key.Secret, servers: c.MCP, settings: settings}
	if programName(c.Command[0]) == "opencode" {
		to.models = opencodeModels(ctx, to, k.Stderr)
	}
	args, env := pointAt(to, command, withoutSecrets(append(os.Environ(), variablesOf(settings)...), parent))
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Env, cmd.Stdin, cmd.Stdout, cmd.Stderr = env, os.Stdin, k.Stdout, k.Stderr

	// The cost is read when the key ends, which may be before the command does.
	ctx, giveUp := context.WithCancel(context.WithoutCancel(ctx))
	defer giveUp()
	ended, report := make(chan struct{}), make(chan string, 1)
	go func() {
		select {
		case <-ended:
		case <-time.After(key.ExpiresAt.Sub(*key.CreatedAt)):
		}
		h := h
		if c.login != nil { // its token may have expired meanwhile
			if fresh, _, err := c.open(ctx, k); err == nil {
				defer fresh.Close()
				h = fresh
			}
		}
		report <- finish(ctx, h, key)
	}()
	if err = cmd.Start(); err == nil {
		running, stop := context.WithCancel(ctx)
		if own, err := client.NewHolder([]string{c.gateway()}, key.Secret); err == nil { // a login's token may expire first
			defer own.Close()
			go reportApprovals(running, own, k.Stderr)
		}
		err = wait(cmd, signals)
		stop()
	} else {
		err = cannotRun(k, err)
	}
	close(ended)
	for {
		select {
		case <-signals:
			giveUp()
		case text := <-report:
			fmt.Fprintln(k.Stderr, "bursar: "+text)
			return err
		}
	}
}

func cannotRun(k *kong.Context, err error) error {
	fmt.Fprintf(k.Stderr, "bursar: error: %v\n", err)
	if errors.Is(err, exec.ErrNotFound) || errors.Is(err, fs.ErrNotExist) {
		return cli.ExitStatus(exitNotFound)
	}
	return cli.ExitStatus(exitCannotRun)
}

// wait passes signals on until the command ends, and returns its ExitStatus unless that is 0.
func wait(cmd *exec.Cmd, signals <-chan os.Signal) error {
	done := make(chan error, 1)
	go func() { done <- cmd.Wait() }()
	for {
		select {
		case s := <-signals:
			// A terminal sends these to the command itself, and many take a second one for "quit at once".
			if typed := s == os.Interrupt || s == syscall.SIGQUIT; !typed || !node.IsTerminal(os.Stdin) {
				_ = cmd.Process.Signal(s) // it may just have ended
			}
		case err := <-done:
			exit, ok := errors.AsType[*exec.ExitError](err)
			if !ok {
				return err
			}
			if status, ok := exit.Sys().(syscall.WaitStatus); ok && status.Signaled() {
				return cli.ExitStatus(exitSignal + int(status.Signal()))
			}
			return cli.ExitStatus(exit.ExitCode())
		}
	}
}

// finish revokes a run's key and says what the run has cost. The end of ctx stops only the wait for calls
// that are still running.
func finish(ctx context.Context, h *client.Holder, key client.ChildKey) string {
	revoke, cancel := context.WithTimeout(context.WithoutCancel(ctx), settleWait)
	defer cancel()
	note := ""
	if err := h.RevokeChild(revoke, key.ID); err != nil && !errors.Is(err, client.ErrUnauthorized) {
		note = fmt.Sprintf("\nbursar: this run's temporary API key could not be revoked, so it stays valid until %s. Cause: %v",
			cli.FormatTime(key.ExpiresAt), err)
	}
	ctx, cancel = context.WithTimeout(ctx, settleWait)
	defer cancel()
	spent, exact, err := settled(ctx, h, key.ID)
	if spent == nil {
		return fmt.Sprintf("the cost of this run could not be retrieved. To see what its calls cost, run %s. Cause: %v%s", input.Command("ledger list ACCOUNT --key %s", key.ID), err, note)
	}
	text := dollars(*spent.Used)
	if spent.Limit != nil {
		text += " of " + dollars(*spent.Limit)
	}
	if !exact {
		return fmt.Sprintf("this run cost %s so far, with %s reserved for calls that have not ended (key %s)%s", text, dollars(*spent.Reserved), key.ID, note)
	}
	return fmt.Sprintf("this run cost %s (key %s)%s", text, key.ID, note)
}

// settled reads a revoked key's dollar budget until it is final. One reading without reservations is not
// enough: a call may settle after its used is read and before its reserved is.
func settled(ctx context.Context, h *client.Holder, id string) (last *client.Allowance, exact bool, err error) {
	for {
		k, err := h.Child(ctx, id)
		if err != nil {
			return last, false, err
		}
		before := last
		for i, b := range k.Balance {
			if b.Of == client.OfKey && b.Capability == schema.CapUSD {
				last = &k.Balance[i]
			}
		}
		switch {
		case last == nil:
			return nil, false, errors.New("its budget was deleted")
		case before != nil && *before.Reserved == 0 && *last.Reserved == 0:
			return last, true, nil
		case *last.Reserved > 0 && !pause.For(ctx, settlePoll):
			return last, false, nil
		}
	}
}

func dollars(nanos int64) string { return client.FormatAmount(schema.CapUSD, nanos, usdDecimals) }

const approvalsPoll = 5 * time.Second

// reportApprovals says who is being asked when a run's calls wait for approval, until ctx ends. The agent itself
// shows only that a response is slow.
func reportApprovals(ctx context.Context, h *client.Holder, out io.Writer) {
	reported := map[string]bool{}
	for pause.For(ctx, approvalsPoll) {
		pending, err := h.PendingRequests(ctx)
		if err != nil { // the next look tries again, and the run does not depend on it
			continue
		}
		for _, r := range pending {
			if !reported[r.ID] {
				reported[r.ID] = true
				fmt.Fprintf(out, "\r\nbursar: %s\r\n", waitingFor(&r)) // the agent may have put the terminal into raw mode
			}
		}
	}
}

func waitingFor(r *client.PendingRequest) string {
	who := "an administrator"
	if len(r.Approvers) > 0 {
		who = strings.Join(r.Approvers[:min(len(r.Approvers), 3)], " or ")
	}
	call := "a call needs"
	if r.Call != nil {
		call += " " + client.FormatAmount(r.Capability, r.Call.Amount, r.Decimals) + ","
	}
	return cli.Visible(fmt.Sprintf("%s more than the budget of %s has left. Waiting for %s to approve %s more.", call, r.BudgetName, who,
		client.FormatAmount(r.Capability, r.Amount, r.Decimals)))
}
