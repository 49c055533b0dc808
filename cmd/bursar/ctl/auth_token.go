package ctl

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/message"
)

type tokenCmd struct {
	Create  tokenCreateCmd  `cmd:"" help:"Create an access token. Its secret is printed only once."`
	Explain tokenExplainCmd `cmd:"" help:"Explain whether a token has a permission on an entity, and why."`
	List    tokenListCmd    `cmd:"" help:"List access tokens."`
	Delete  tokenDeleteCmd  `cmd:"" help:"Revoke an access token."`
}

var tokenColumns = []cli.Column[client.Token]{
	{Title: "TOKEN", Cell: func(t client.Token) string { return t.ID }},
	{Title: "NAME", Cell: func(t client.Token) string { return t.Name }},
	{Title: "ROLE", Cell: func(t client.Token) string { return t.Role }},
	{Title: "ACCOUNT", Cell: func(t client.Token) string {
		if t.Account == nil {
			return "all"
		}
		return *t.Account
	}},
	{Title: "EXPIRES", Cell: func(t client.Token) string {
		if t.ExpiresAt == nil {
			return "never"
		}
		return cli.FormatTime(t.ExpiresAt)
	}},
	{Title: "CREATED", Cell: func(t client.Token) string { return cli.FormatTime(t.CreatedAt) }},
	{Title: "CREATED BY", Optional: true, Cell: func(t client.Token) string {
		if t.CreatedBy == nil {
			return ""
		}
		return t.CreatedBy.Email
	}},
	{Title: "MAY", Optional: true, Cell: func(t client.Token) string { return strings.Join(t.Permissions, ",") }},
}

var secretColumn = cli.Column[client.Token]{Title: "SECRET (shown once)", Cell: func(t client.Token) string { return t.Token }}

type tokenCreateCmd struct {
	Name        string        `arg:"" help:"Name that says what the token is for."`
	Role        string        `required:"" enum:"root,admin,auditor,service,backend,backup" help:"What the token may do: root (everything), admin (read and change settings), auditor (read-only), service (check budgets and report usage), backend (like service, and manage the customers of one account) or backup (backups only)." placeholder:"ROLE"`
	May         []string      `env:"-" help:"Limit the token to this permission, such as ledger:read; repeatable. Default: all that the role allows." placeholder:"PERMISSION"`
	Account     string        `xor:"scope" help:"Limit the token to this account."`
	AllAccounts bool          `xor:"scope" env:"-" help:"Give the token access to all accounts. If you use bursar login or a saved context, you must give either this flag or --account. A backup token needs neither."`
	ExpiresAt   cli.Moment    `xor:"expiry" help:"Expiry time. Default: never." placeholder:"TIME"`
	ExpiresIn   time.Duration `xor:"expiry" help:"How long the token lasts, such as 720h." placeholder:"DURATION"`
	cli.AdminFlags
}

func (c *tokenCreateCmd) Run(ctx context.Context, k *kong.Context) error {
	expires := c.ExpiresAt.OrNil()
	if c.ExpiresIn < 0 {
		return cli.UsageError{Err: message.New("--expires-in cannot be negative.")}
	}
	if c.ExpiresIn > 0 {
		t := time.Now().Add(c.ExpiresIn).UTC().Truncate(time.Second)
		expires = &t
	}
	if err := c.checkScope(k); err != nil {
		return err
	}
	return c.With(k, func(s *cli.Conn) error {
		columns := append([]cli.Column[client.Token]{secretColumn}, tokenColumns...)
		return cli.Table(s, columns).One(s.CreateToken(ctx, client.Token{Name: c.Name, Role: c.Role, Account: cli.NonEmpty(c.Account), ExpiresAt: expires, Permissions: c.May}))
	})
}

// checkScope refuses to guess in a context, where every other command is about one account. Taking that account would
// silently confine a gateway.
func (c *tokenCreateCmd) checkScope(k *kong.Context) error {
	if c.Account != "" || c.AllAccounts || c.Role == "backup" {
		return nil
	}
	applying, err := cli.LineOf(k).ContextFor(c.Admin, &c.TokenFlags)
	if applying != nil {
		return cli.UsageError{Err: message.New("Choose which accounts the token can access. Give --account ID or --all-accounts.")}
	}
	return err
}

type tokenListCmd struct{ cli.AdminFlags }

func (c *tokenListCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		return cli.Table(s, tokenColumns).All(s.Tokens(ctx))
	})
}

type tokenDeleteCmd struct {
	ID  string `arg:"" name:"id" help:"ID of the token (tok_…), not its secret."`
	Yes bool   `short:"y" env:"-" help:"Do not ask for confirmation."`
	cli.AdminFlags
}

func (c *tokenDeleteCmd) Run(ctx context.Context, k *kong.Context) error {
	if err := cli.Confirm(k, c.Yes, fmt.Sprintf("Revoke token %s?", c.ID)); err != nil {
		return err
	}
	return c.With(k, func(s *cli.Conn) error { return s.DeleteToken(ctx, c.ID) })
}

// accessTokensOf returns a sentence that names the tokens which end with a member's access, or "". A caller who may not list
// tokens can act only on members whose tokens do not work.
func accessTokensOf(ctx context.Context, s *cli.Conn, member string) string {
	var names []string
	for t, err := range s.Tokens(ctx) {
		if err == nil && t.CreatedBy != nil && t.CreatedBy.ID == member && t.Role != "service" && t.Role != "backend" {
			names = append(names, fmt.Sprintf("%q", t.Name))
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "The access tokens that this person created are also revoked. Any backend that uses one of these tokens will stop working: " + strings.Join(names, ", ") + "."
}
