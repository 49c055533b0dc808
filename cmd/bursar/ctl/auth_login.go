package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/cmd/bursar/login"
	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
)

type loginCmd struct {
	URL         string `arg:"" optional:"" help:"URL of a gateway or the console. Default: the current context's URL."`
	Account     string `env:"-" help:"Account to log in to. The browser opens with this account selected, so you can sign in with its SSO." placeholder:"ID"`
	GatewayOnly bool   `env:"-" help:"Limit the login to AI calls, with no access to the control plane."`
	NoBrowser   bool   `help:"Print the link without opening it."`
}

// Help is shown below the flags' summary.
func (*loginCmd) Help() string {
	return `Signs you in through the browser, with your account's usual sign-in. The login lasts 30 days, and becomes the current context.
The context is named ACCOUNT@HOST, unless you give --context. Afterwards:

  bursar run -- claude    starts an agent that needs no API key
  bursar print-token      prints a token that another program can use for AI calls
  bursar key list         runs as you, like any other command, with no need to give a token or an account
`
}

func (c *loginCmd) Run(ctx context.Context, k *kong.Context) error {
	store, name := login.DefaultStore(), cli.LineOf(k).Context()
	all, err := store.Read()
	if err != nil {
		return err
	}
	if old := all.Contexts[cmp.Or(name, all.Current)]; c.URL == "" && old != nil {
		c.URL, c.Account, name = cmp.Or(old.Gateway, old.Admin), cmp.Or(c.Account, old.Account), cmp.Or(name, all.Current)
		c.GatewayOnly = c.GatewayOnly || old.GatewayOnly
	}
	base, err := login.ParseURL(c.URL)
	if err != nil {
		return cli.UsageError{Err: err}
	}
	if base.Scheme == "http" && !login.IsLoopback(base) {
		fmt.Fprintln(k.Stderr, "bursar: warning: this address is not https, so anybody on the network can read your tokens")
	}
	flow, err := login.Begin(ctx, base, !c.GatewayOnly)
	if err != nil {
		return err
	}
	page := flow.Page
	if c.Account != "" {
		page += "&account=" + url.QueryEscape(c.Account)
	}
	verb := "Open this page"
	if !c.NoBrowser && login.OpenBrowser(page) {
		verb = "Your browser opens this page"
	}
	fmt.Fprintf(k.Stderr, "%s. Approve the login only if the page shows the code %s:\n\n  %s\n\n", verb, cli.Visible(flow.UserCode), cli.Visible(page))
	made, err := flow.Wait(ctx)
	if err != nil {
		return err
	}
	name, made.GatewayOnly = cmp.Or(name, made.Account+"@"+base.Host), c.GatewayOnly
	var replaced *login.Context
	if err := store.Update(ctx, func(all *login.Contexts) error {
		replaced, all.Contexts[name], all.Current = all.Contexts[name], made, name
		return nil
	}); err != nil {
		return errors.Join(err, made.Login.Revoke(ctx))
	}
	if replaced != nil && replaced.Login != nil {
		_ = replaced.Login.Revoke(ctx) // otherwise it expires
	}
	fmt.Fprintf(k.Stdout, "Logged in to %s as %s (context %s). %s\n", cli.Visible(made.Account), cli.Visible(made.Login.Email), cli.Visible(name),
		chargedText(made.Login))
	if variable := cli.TokenVariable(); variable != "" && !c.GatewayOnly {
		fmt.Fprintf(k.Stderr, "note: %s is set, so commands in this terminal use that token. To use this login, add --context %s.\n", variable, cli.Visible(name))
	}
	return nil
}

func chargedText(l *login.Login) string {
	if l.Entity == "" {
		return "None of your roles lets you make AI calls."
	}
	return "AI calls are charged to " + cli.Visible(l.Entity) + "."
}

type logoutCmd struct {
	Force bool `env:"-" help:"Remove the local login even if the cluster is unreachable. The login then stays valid until it expires."`
}

func (c *logoutCmd) Run(ctx context.Context, k *kong.Context) error {
	at, err := cli.LineOf(k).Chosen()
	if err != nil {
		return err
	}
	if at == nil || at.Login == nil {
		return cli.ErrNoLogin
	}
	if err := at.Login.Revoke(ctx); err != nil && !c.Force {
		return message.New("The cluster could not end your login: %w\nRetry, or add --force to log out on this machine only.", err)
	}
	if err := login.DefaultStore().Update(ctx, func(all *login.Contexts) error {
		if c := all.Contexts[at.Name]; c != nil {
			c.Login, c.LoggedOut = nil, true
		}
		return nil
	}); err != nil {
		return err
	}
	_, err = fmt.Fprintf(k.Stdout, "Logged out of %s.\n", cli.Visible(at.Name))
	return err
}

type printTokenCmd struct {
	Control bool `env:"-" help:"Print your admin API (control plane) token instead of your token for AI calls. Never give the admin API token to an agent." xor:"token"`
	OfRun   bool `env:"-" help:"In a program started by bursar run, print that run's temporary API key instead of your token." xor:"token"`
}

// Help is shown below the flags' summary.
func (*printTokenCmd) Help() string {
	return `The token is valid for AI calls for up to an hour, and is refreshed when 15 minutes are left. The command never opens a browser.
To have a coding agent fetch the token itself, add this to the agent's settings:

  Claude Code   "apiKeyHelper": "bursar print-token"
  Codex         auth = { command = "bursar", args = ["print-token"] }
`
}

func (c *printTokenCmd) Run(ctx context.Context, k *kong.Context) error {
	if c.OfRun {
		return printKeyOfRun(k.Stdout)
	}
	at, err := cli.LineOf(k).Chosen()
	if err != nil {
		return err
	}
	token := at.GatewayToken
	if c.Control {
		token = at.ControlToken
	}
	secret, err := token(ctx)
	if err == nil {
		_, err = fmt.Fprintln(k.Stdout, secret)
	}
	return err
}

type whoamiCmd struct{ cli.AdminFlags }

func (c *whoamiCmd) Run(ctx context.Context, k *kong.Context) error {
	at, err := cli.LineOf(k).ContextFor(c.Admin, &c.TokenFlags)
	if err != nil {
		return err
	}
	var rows [][2]string
	if at != nil {
		rows = append(rows, [2]string{"Context", at.Name}, [2]string{"Gateway", at.Gateway})
	}
	if at != nil && at.Login != nil {
		rows = append(rows, [2]string{"Charged to", at.Login.Entity})
		if at.Login.ControlToken == "" && c.Output != cli.OutputJSON {
			return whoamiAtGateway(ctx, k, at, rows)
		}
	}
	return c.With(k, func(s *cli.Conn) error {
		me, err := s.Me(ctx)
		switch {
		case err != nil:
			return err
		case s.Format == cli.OutputJSON:
			return cli.WriteJSON(s.Out, me)
		}
		return writeFacts(k, slices.Concat(callerFacts(me), [][2]string{{"Control plane", s.FirstEndpoint}}, rows))
	})
}

// whoamiAtGateway describes a login that does not open the control plane, once the gateway has accepted it.
func whoamiAtGateway(ctx context.Context, k *kong.Context, at *cli.NamedContext, rows [][2]string) error {
	token, err := at.GatewayToken(ctx)
	if err != nil {
		return err
	}
	h, err := client.NewHolder([]string{at.Gateway}, token)
	if err != nil {
		return err
	}
	defer h.Close()
	if _, err := h.Balance(ctx); err != nil {
		return at.Explain(err)
	}
	return writeFacts(k, append([][2]string{{"User", at.Login.Email}, {"Account", at.Account}}, rows...))
}

func callerFacts(me client.Me) (rows [][2]string) {
	if p := me.Person; p != nil {
		rows = append(rows, [2]string{"User", p.Email})
	}
	if t := me.Token; t != nil {
		rows = append(rows, [2]string{"Token", fmt.Sprintf("%s (%s), role %s", t.Name, t.ID, t.Role)})
		if len(t.Permissions) > 0 {
			rows = append(rows, [2]string{"May", strings.Join(t.Permissions, ", ")})
		}
		if len(me.Accounts) == 0 {
			rows = append(rows, [2]string{"Account", "all"})
		}
	}
	for _, a := range me.Accounts {
		roles := cli.Mapped(a.Roles, func(r client.HeldRole) string { return r.Role + " of " + r.Entity })
		rows = append(rows, [2]string{"Account", a.Account})
		if len(roles) > 0 {
			rows = append(rows, [2]string{"Roles", strings.Join(roles, ", ")})
		}
	}
	return rows
}

func writeFacts(k *kong.Context, rows [][2]string) (err error) {
	for _, row := range rows {
		_, err = fmt.Fprintf(k.Stdout, "%-15s%s\n", row[0]+":", cli.Visible(row[1]))
	}
	return err
}

type myLoginCmd struct {
	List myLoginListCmd `cmd:"" help:"List the programs that are logged in as you."`
	End  myLoginEndCmd  `cmd:"" help:"Log out a program that is logged in as you. Any keys created through that login are revoked."`
}

var loginColumns = []cli.Column[client.Login]{
	{Title: "LOGIN", Cell: func(l client.Login) string { return l.ID }},
	{Title: "CLIENT", Cell: func(l client.Login) string { return l.Client }},
	{Title: "FROM", Cell: func(l client.Login) string { return l.IP }},
	{Title: "CHARGED TO", Cell: func(l client.Login) string { return l.Entity }},
	{Title: "CONTROL PLANE", Cell: func(l client.Login) string { return cli.YesNo(l.Control) }},
	{Title: "REFRESHED", Cell: func(l client.Login) string { return cli.FormatTime(&l.RefreshedAt) }},
	{Title: "EXPIRES", Cell: func(l client.Login) string { return cli.FormatTime(&l.ExpiresAt) }},
	{Title: "THIS ONE", Cell: func(l client.Login) string { return cli.YesNo(l.Current) }},
}

type myLoginListCmd struct{ cli.AdminFlags }

func (c *myLoginListCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error { return cli.Table(s, loginColumns).All(s.Logins(ctx)) })
}

type myLoginEndCmd struct {
	ID string `arg:"" name:"login" help:"ID of the login (login_…)."`
	cli.AdminFlags
}

func (c *myLoginEndCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error { return s.DeleteLogin(ctx, c.ID) })
}

type contextCmd struct {
	List   contextListCmd   `cmd:"" help:"List your contexts (saved cluster connections)."`
	Use    contextUseCmd    `cmd:"" help:"Switch to a context (a saved cluster connection) for all later commands."`
	Set    contextSetCmd    `cmd:"" help:"Create or change a context (a saved cluster connection) that uses an access token. For a browser login, use bursar login."`
	Delete contextDeleteCmd `cmd:"" help:"Delete a context (a saved cluster connection), and log out of it."`
}

// contextRow is a context without its tokens.
type contextRow struct {
	Name      string `json:"name"`
	Current   bool   `json:"current"`
	Admin     string `json:"admin"`
	Gateway   string `json:"gateway,omitempty"`
	Account   string `json:"account,omitempty"`
	User      string `json:"user,omitempty"`
	TokenFile string `json:"token_file,omitempty"`
}

var contextColumns = []cli.Column[contextRow]{
	{Title: "CONTEXT", Cell: func(c contextRow) string { return c.Name }},
	{Title: "CURRENT", Cell: func(c contextRow) string { return cli.YesNo(c.Current) }},
	{Title: "ACCOUNT", Cell: func(c contextRow) string { return c.Account }},
	{Title: "CONTROL PLANE", Cell: func(c contextRow) string { return c.Admin }},
	{Title: "CREDENTIAL", Cell: func(c contextRow) string { return cmp.Or(c.User, c.TokenFile) }},
}

type contextListCmd struct {
	Output string `short:"o" help:"Output format: table or json." env:"BURSAR_OUTPUT" enum:"table,json" default:"table"`
}

func (c *contextListCmd) Run(k *kong.Context) error {
	all, err := login.DefaultStore().Read()
	if err != nil {
		return err
	}
	return cli.Table(&cli.Conn{Out: k.Stdout, Format: c.Output}, contextColumns).List(cli.Mapped(sorting.Keys(all.Contexts),
		func(name string) contextRow {
			x := all.Contexts[name]
			return contextRow{name, name == all.Current, x.Admin, x.Gateway, x.Account, cmp.Or(x.Login, &login.Login{}).Email, x.TokenFile}
		}), nil)
}

type contextUseCmd struct {
	Name string `arg:"" name:"context" help:"Name of the context."`
}

func (c *contextUseCmd) Run(ctx context.Context) error {
	return login.DefaultStore().Update(ctx, func(all *login.Contexts) error {
		if all.Current = c.Name; all.Contexts[c.Name] == nil {
			return cli.NoContext(c.Name)
		}
		return nil
	})
}

type contextSetCmd struct {
	Name       string  `arg:"" name:"context" help:"Name of the context. The first context you create becomes the current one."`
	Admin      string  `env:"-" help:"Control plane URL; required for a new context." placeholder:"URL"`
	GatewayURL string  `env:"-" help:"Address of the gateway." placeholder:"URL"`
	Account    *string `env:"-" help:"Default account for commands." placeholder:"ID"`
	TokenFile  string  `env:"-" type:"path" help:"File that holds the access token. Default: each command reads BURSAR_TOKEN." placeholder:"FILE"`
}

func (c *contextSetCmd) Run(ctx context.Context) error {
	return login.DefaultStore().Update(ctx, func(all *login.Contexts) error {
		x := cmp.Or(all.Contexts[c.Name], &login.Context{})
		switch {
		case x.Login != nil && (c.Admin != "" || c.TokenFile != "" || c.Account != nil):
			return cli.UsageError{Err: message.New("You cannot change the cluster, account or token of the context %s, because it was created by bursar login. To use other values, create a context with another name.", c.Name)}
		case c.Name == "" || x.Admin == "" && c.Admin == "":
			return cli.UsageError{Err: message.New("A new context needs a name and the cluster's address (--admin URL).")}
		case c.Admin != "":
			x.Admin = cli.WithScheme([]string{c.Admin})[0]
		}
		x.Gateway, x.TokenFile, x.Account = cmp.Or(c.GatewayURL, x.Gateway), cmp.Or(c.TokenFile, x.TokenFile), *cmp.Or(c.Account, &x.Account)
		x.LoggedOut = x.LoggedOut && c.TokenFile == ""
		all.Contexts[c.Name], all.Current = x, cmp.Or(all.Current, c.Name)
		return nil
	})
}

type contextDeleteCmd struct {
	Name string `arg:"" name:"context" help:"Name of the context."`
}

func (c *contextDeleteCmd) Run(ctx context.Context) error {
	return login.DefaultStore().Update(ctx, func(all *login.Contexts) error {
		x := all.Contexts[c.Name]
		if x == nil {
			return cli.NoContext(c.Name)
		}
		if x.Login != nil {
			if err := x.Login.Revoke(ctx); err != nil {
				return message.New("The context's login could not be ended: %w\nThe context was not deleted. Retry, or first log out on this machine only, with: %s", err, input.Command("logout --force --context %s", c.Name))
			}
		}
		if delete(all.Contexts, c.Name); all.Current == c.Name {
			all.Current = ""
		}
		return nil
	})
}
