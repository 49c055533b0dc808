package ctl

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/message"
)

// keyID returns the value of a --key that takes an id. The secret in BURSAR_KEY is not meant for it: as a
// filter it would match nothing, and be sent in a URL.
func keyID(flag string) string {
	if cli.IsOwnSecret(flag) {
		return ""
	}
	return flag
}

// holderFlags reach a gateway with an API key.
type holderFlags struct {
	GatewayURL string `help:"Address of the gateway." env:"BURSAR_GATEWAY_URL" default:"http://127.0.0.1:7060" placeholder:"URL"`
	KeyFile    string `help:"File that holds your API key. Default: the key in BURSAR_KEY, or else your login." env:"BURSAR_KEY_FILE" placeholder:"FILE"`

	login *cli.NamedContext // that open has used; nil: a key
}

// gateway returns the gateway's address without /v1, which people paste along with it.
func (f *holderFlags) gateway() string {
	return strings.TrimSuffix(strings.TrimRight(cli.WithScheme([]string{f.GatewayURL})[0], "/"), "/v1")
}

// open returns a client of the gateway, and the key's secret.
func (f *holderFlags) open(ctx context.Context, k *kong.Context) (h *client.Holder, secret string, err error) {
	line := cli.LineOf(k)
	switch secret = strings.TrimSpace(os.Getenv(cli.EnvKey)); {
	case !line.Has("key-file") && (line.Has("context") || secret == "" && f.KeyFile == ""):
		if secret, err = f.useLogin(ctx, line); err != nil {
			return nil, "", err
		}
	case f.KeyFile != "":
		if secret, err = cli.ReadSecret("--key-file", f.KeyFile); err != nil {
			return nil, "", cli.UsageError{Err: err}
		}
	}
	if _, ok := access.KeyDigest([]byte(secret)); !ok { // anything else may be another service's secret, and is not sent
		return nil, "", cli.UsageError{Err: message.New("No valid API key was given. Set BURSAR_KEY to a whole key (bk_…), give --key-file, or run bursar login URL.")}
	}
	if h, err = client.NewHolder([]string{f.gateway()}, secret); err != nil {
		return nil, "", cli.UsageError{Err: fmt.Errorf("--gateway-url: %w", err)}
	}
	return h, secret, nil
}

const defaultGateway = "http://127.0.0.1:7060"

// useLogin returns the token of the context's login and takes its gateway. It returns "" if there is no login.
func (f *holderFlags) useLogin(ctx context.Context, line *cli.CommandLine) (string, error) {
	c, err := line.Chosen()
	if c == nil || c.Login == nil {
		return "", err
	}
	known := (&holderFlags{GatewayURL: c.Gateway}).gateway()
	given := line.Has("gateway-url") || !line.Has("context") && (f.GatewayURL != defaultGateway || os.Getenv("BURSAR_GATEWAY_URL") != "")
	switch {
	case c.Gateway == "":
		return "", cli.UsageError{Err: message.New("The gateway's address is unknown. To set it, run: %s",
			input.Command("context set %s --gateway-url URL", c.Name))}
	case given && f.gateway() != known:
		return "", cli.UsageError{Err: message.New("You are logged in to the gateway %[1]s, but this command is set to use %[2]s. Log in to %[2]s, or remove --gateway-url and BURSAR_GATEWAY_URL to use your current login.", known, f.gateway())}
	}
	f.GatewayURL, f.login = c.Gateway, c
	return c.GatewayToken(ctx)
}

// explain says which gateway did not respond.
func (f *holderFlags) explain(err error) error {
	if errors.Is(err, client.ErrUnavailable) {
		return message.New("The gateway at %s is unavailable: %w\nIf that is the wrong address, set --gateway-url or BURSAR_GATEWAY_URL.", f.gateway(), err)
	}
	return f.login.Explain(err)
}

// keyHolderFlags are holderFlags of a command that prints.
type keyHolderFlags struct {
	holderFlags
	Output string `short:"o" help:"Output format: table or json." env:"BURSAR_OUTPUT" enum:"table,json" default:"table"`
}

func (f *keyHolderFlags) with(k *kong.Context, do func(s *cli.Conn, h *client.Holder) error) error {
	h, _, err := f.open(context.Background(), k)
	if err != nil {
		return err
	}
	defer h.Close()
	return f.explain(do(&cli.Conn{Out: k.Stdout, Format: f.Output, Warnings: k.Stderr}, h))
}

// allowanceRow is a budget, with the capability that says how to write its amounts.
type allowanceRow struct {
	client.Allowance
	capability client.Capability
}

// shown writes an amount that shared budgets do not have.
func (r allowanceRow) shown(n *int64) string {
	if r.Of == client.OfShared || r.CreditRemaining != nil { // those of credits are sums since the first grant
		return ""
	}
	return cli.FormatLimit(n, r.capability.Decimals)
}

var allowanceColumns = []cli.Column[allowanceRow]{
	{Title: "BUDGET", Cell: func(r allowanceRow) string { return r.Name }},
	{Title: "SCOPE", Cell: func(r allowanceRow) string { return r.Of }},
	{Title: "METRIC", Cell: func(r allowanceRow) string { return r.Capability }},
	{Title: "MODELS", Cell: func(r allowanceRow) string { return strings.Join(r.Models, ",") }},
	{Title: "LIMIT", Number: true, Cell: func(r allowanceRow) string { return r.shown(r.Limit) }},
	{Title: "USED", Number: true, Cell: func(r allowanceRow) string { return r.shown(r.Used) }},
	{Title: "REMAINING", Number: true, Cell: func(r allowanceRow) string { return cli.FormatLimit(r.Remaining, r.capability.Decimals) }},
	{Title: "RESETS", Cell: func(r allowanceRow) string { return outlook(r.ResetsAt, r.CreditBalance, r.capability) }},
	{Title: "ID", Cell: func(r allowanceRow) string { return r.Assignment }},
}

func allowanceTable(ctx context.Context, s *cli.Conn) cli.Printer[client.Allowance] {
	return cli.TableOf(s, allowanceColumns, func(x client.Allowance) allowanceRow {
		if x.Decimals > 0 { // a key cannot read capabilities
			return allowanceRow{x, client.Capability{ID: x.Capability, Decimals: x.Decimals}}
		}
		return allowanceRow{x, s.Decimals(ctx, x.Capability)}
	})
}

type keyBalanceCmd struct {
	Line  bool   `help:"Print a one-line summary for a status bar. It shows the dollar budget with the least money left." env:"-"`
	Model string `help:"With --line: consider only the budgets that apply to this model. In a Claude Code status line, this defaults to the current model." env:"-" placeholder:"MODEL"`
	InRun bool   `help:"With --line: also show the cost so far of the current bursar run session. Inside bursar run, this flag is set automatically." env:"BURSAR_IN_RUN"`
	keyHolderFlags
}

func (c *keyBalanceCmd) Run(ctx context.Context, k *kong.Context) error {
	switch {
	case c.Line && cli.LineOf(k).Has("output"):
		return cli.UsageError{Err: message.New("Give --line or --output, not both.")}
	case c.Line:
		return c.printLine(ctx, k)
	case c.Model != "":
		return cli.UsageError{Err: message.New("--model works only with --line.")}
	}
	return c.with(k, func(s *cli.Conn, h *client.Holder) error { return allowanceTable(ctx, s).List(h.Balance(ctx)) })
}

type keyChildCmd struct {
	Create childCreateCmd `cmd:"" help:"Create a child key. Its secret is printed only once."`
	List   childListCmd   `cmd:"" help:"List your key's active child keys."`
	Revoke childRevokeCmd `cmd:"" help:"Revoke a child key and its own children."`
}

var childColumns = []cli.Column[client.ChildKey]{
	{Title: "KEY", Cell: func(k client.ChildKey) string { return k.ID }},
	{Title: "NAME", Cell: func(k client.ChildKey) string { return k.Name }},
	{Title: "PARENT", Cell: func(k client.ChildKey) string { return k.Parent }},
	{Title: "EXPIRES", Cell: func(k client.ChildKey) string { return cli.FormatTime(k.ExpiresAt) }},
}

type childCreateCmd struct {
	Name string        `arg:"" help:"Name of the key."`
	TTL  time.Duration `help:"How long the child key lasts, at most 720h." default:"1h" env:"-" placeholder:"DURATION"`
	budgetFlags
	keyHolderFlags
}

func (c *childCreateCmd) Run(ctx context.Context, k *kong.Context) error {
	if err := checkChildTTL(c.TTL); err != nil {
		return err
	}
	return c.with(k, func(s *cli.Conn, h *client.Holder) error {
		budgets, err := s.ParseBudgets(ctx, c.Budget)
		if err != nil {
			return err
		}
		secret := cli.Column[client.ChildKey]{Title: keySecretColumn.Title, Cell: func(k client.ChildKey) string { return k.Secret }}
		return cli.Table(s, append([]cli.Column[client.ChildKey]{secret}, childColumns...)).One(
			h.CreateChild(ctx, client.ChildKey{Name: c.Name, Budgets: budgets, TTL: c.TTL.Milliseconds()}))
	})
}

func checkChildTTL(ttl time.Duration) error {
	if ttl < access.MinChildTTL || ttl > access.MaxChildTTL {
		return cli.UsageError{Err: message.New("--ttl must be between 1s and 720h, not %v.", ttl)}
	}
	return nil
}

type childListCmd struct{ keyHolderFlags }

func (c *childListCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.with(k, func(s *cli.Conn, h *client.Holder) error { return cli.Table(s, childColumns).List(h.Children(ctx)) })
}

type childRevokeCmd struct {
	ID string `arg:"" name:"key" help:"ID of the child key (key_…), not its secret."`
	keyHolderFlags
}

func (c *childRevokeCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.with(k, func(_ *cli.Conn, h *client.Holder) error { return h.RevokeChild(ctx, c.ID) })
}

type memberHomeCmd struct {
	Account string `arg:"" help:"ID of the account."`
	cli.AdminFlags
}

func (c *memberHomeCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		home, err := s.Home(ctx, c.Account)
		switch {
		case err != nil:
			return err
		case s.Format == cli.OutputJSON:
			return cli.WriteJSON(s.Out, home)
		}
		fmt.Fprintf(s.Out, "%s has spent %s today and %s this month.\n\n", cli.Visible(home.Member.Email), dollars(home.Spend.Today["usd"]),
			dollars(home.Spend.Month["usd"]))
		return allowanceTable(ctx, s).List(allowancesOf(home), nil)
	})
}

// allowancesOf returns a member's budgets, then those of the member's keys.
func allowancesOf(home client.Home) []client.Allowance {
	all := home.Budgets
	for _, k := range home.Keys {
		all = append(all, k.Budgets...)
	}
	return all
}
