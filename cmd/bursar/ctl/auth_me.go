package ctl

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/kong"
	"golang.org/x/term"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/cmd/bursar/node"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// meCmd is about what a person signs in with. Only the person may change it, so each command signs in, and
// out again.
type meCmd struct {
	Token    myTokenCmd    `cmd:"" help:"Manage your personal access tokens, which the CLI and other programs use."`
	Session  mySessionCmd  `cmd:"" help:"List or end your browser sessions."`
	Login    myLoginCmd    `cmd:"" help:"List or end the logins that you made from terminals and coding agents."`
	Password myPasswordCmd `cmd:"" help:"Change your password. This signs you out everywhere and revokes your personal tokens."`
	Email    myEmailCmd    `cmd:"" help:"Change your email address. You keep your keys, limits and history."`
	Name     myNameCmd     `cmd:"" help:"Change your name."`
	Codes    myCodesCmd    `cmd:"" help:"Two-factor authentication (2FA) with an authenticator app."`
}

// personFlags say who signs in.
type personFlags struct {
	Email  string   `required:"" env:"BURSAR_EMAIL" help:"Email that you sign in with." placeholder:"EMAIL"`
	Code   string   `env:"-" help:"2FA or recovery code, if 2FA is enabled. Prompted for if omitted." placeholder:"CODE"`
	Admin  []string `help:"Control plane URL of a node; repeatable." env:"BURSAR_ADMIN" default:"http://127.0.0.1:7080" placeholder:"URL"`
	Output string   `short:"o" help:"Output format: table or json." env:"BURSAR_OUTPUT" enum:"table,json" default:"table"`
}

// as signs in, calls do, and signs out.
func (f *personFlags) as(ctx context.Context, k *kong.Context, do func(s *cli.Conn, password string) error) error {
	password, err := askSecret(k, "Password: ")
	if err != nil {
		return err
	}
	in := client.SignIn{Email: f.Email, Password: password, Code: f.Code}
	a, _, err := in.SignIn(ctx, cli.WithScheme(f.Admin))
	if problem, ok := errors.AsType[*client.Problem](err); ok && problem.Code == "second_factor_required" && f.Code == "" {
		if in.Code, err = askSecret(k, "Code: "); err != nil {
			return err
		}
		a, _, err = in.SignIn(ctx, cli.WithScheme(f.Admin))
	}
	if err != nil {
		return cli.Explain(err)
	}
	defer a.Close()
	err = do(&cli.Conn{Admin: a, Out: k.Stdout, Format: f.Output, Warnings: k.Stderr}, password)
	if out := a.SignOut(ctx); err == nil && !errors.Is(out, client.ErrUnauthorized) { // a command may have ended the session
		err = out
	}
	return cli.Explain(err)
}

// answers is standard input for the questions of one command, which read a line each.
var answers = bufio.NewReader(os.Stdin)

// askSecret reads a line that nobody sees. Without a terminal it is the next line of standard input.
func askSecret(k *kong.Context, question string) (string, error) {
	if node.IsTerminal(os.Stdin) {
		fmt.Fprint(k.Stderr, question)
		b, err := term.ReadPassword(int(os.Stdin.Fd()))
		fmt.Fprintln(k.Stderr)
		return string(b), err
	}
	line, err := answers.ReadString('\n')
	if line = strings.TrimRight(line, "\r\n"); line != "" {
		return line, nil
	}
	if err == nil || errors.Is(err, io.EOF) {
		err = cli.UsageError{Err: message.New("Standard input ended before the prompt %q. Give one line for each prompt, or use a terminal.",
			strings.TrimSuffix(question, ": "))}
	}
	return "", err
}

type myTokenCmd struct {
	Create myTokenCreateCmd `cmd:"" help:"Create a token. Its secret is printed only once."`
	List   myTokenListCmd   `cmd:"" help:"List your personal tokens."`
	Delete myTokenDeleteCmd `cmd:"" help:"Revoke a personal token."`
}

var myTokenColumns = []cli.Column[client.PersonalToken]{
	{Title: "TOKEN", Cell: func(t client.PersonalToken) string { return t.ID }},
	{Title: "NAME", Cell: func(t client.PersonalToken) string { return t.Name }},
	{Title: "ACCOUNT", Cell: func(t client.PersonalToken) string { return t.Account }},
	{Title: "MAY", Cell: func(t client.PersonalToken) string {
		const shown = 3
		if more := len(t.Permissions) - shown; more > 0 {
			return fmt.Sprintf("%s and %d more", strings.Join(t.Permissions[:shown], ","), more)
		}
		return strings.Join(t.Permissions, ",")
	}},
	{Title: "EXPIRES", Cell: func(t client.PersonalToken) string {
		if t.ExpiresAt == nil {
			return "never"
		}
		return cli.FormatTime(t.ExpiresAt)
	}},
}

type myTokenCreateCmd struct {
	Name      string        `arg:"" help:"Name that says what the token is for."`
	Account   string        `required:"" help:"Account that the token can access." placeholder:"ID"`
	May       []string      `help:"Permission, such as ledger:read; repeatable. Default: all the permissions that you have." placeholder:"PERMISSION"`
	ExpiresIn time.Duration `help:"How long until the token expires, such as 720h." default:"720h"`
	personFlags
}

func (c *myTokenCreateCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.as(ctx, k, func(s *cli.Conn, _ string) error {
		if len(c.May) == 0 {
			var err error
			if c.May, err = allIMay(ctx, s, c.Account); err != nil {
				return err
			}
		}
		ends := time.Now().Add(c.ExpiresIn).UTC().Truncate(time.Second)
		secret := cli.Column[client.PersonalToken]{Title: "SECRET (shown once)", Cell: func(t client.PersonalToken) string { return t.Token }}
		columns := append([]cli.Column[client.PersonalToken]{secret}, myTokenColumns...)
		return cli.Table(s, columns).One(s.CreatePersonalToken(ctx, client.PersonalToken{
			Name: c.Name, Account: c.Account, Permissions: c.May, ExpiresAt: &ends,
		}))
	})
}

// allIMay lists the permissions that the person has anywhere in an account.
func allIMay(ctx context.Context, s *cli.Conn, account string) (all []string, err error) {
	me, err := s.Me(ctx)
	if err != nil {
		return nil, err
	}
	for _, a := range me.Accounts {
		if a.Account != account {
			continue
		}
		for _, held := range a.Permissions {
			all = append(all, held...)
		}
	}
	sorting.Strings(all)
	return slices.Compact(all), nil
}

type myTokenListCmd struct{ personFlags }

func (c *myTokenListCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.as(ctx, k, func(s *cli.Conn, _ string) error { return cli.Table(s, myTokenColumns).All(s.PersonalTokens(ctx)) })
}

type myTokenDeleteCmd struct {
	ID string `arg:"" help:"ID of the token (tok_…), not its secret."`
	personFlags
}

func (c *myTokenDeleteCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.as(ctx, k, func(s *cli.Conn, _ string) error { return s.DeletePersonalToken(ctx, c.ID) })
}

type mySessionCmd struct {
	List mySessionListCmd `cmd:"" help:"List your browser sessions."`
	End  mySessionEndCmd  `cmd:"" help:"Sign out in one browser, or everywhere."`
}

var mySessionColumns = []cli.Column[client.Session]{
	{Title: "SESSION", Cell: func(x client.Session) string { return x.ID }},
	{Title: "SINCE", Cell: func(x client.Session) string { return cli.FormatTime(&x.CreatedAt) }},
	{Title: "UNTIL", Cell: func(x client.Session) string { return cli.FormatTime(&x.ExpiresAt) }},
	{Title: "BY", Cell: func(x client.Session) string { return strings.Join(x.Factors, ",") }},
	{Title: "FROM", Cell: func(x client.Session) string { return x.IP }},
	{Title: "BROWSER", Cell: func(x client.Session) string { return x.Agent }},
}

type mySessionListCmd struct{ personFlags }

func (c *mySessionListCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.as(ctx, k, func(s *cli.Conn, _ string) error { return cli.Table(s, mySessionColumns).All(s.Sessions(ctx)) })
}

type mySessionEndCmd struct {
	ID string `arg:"" optional:"" help:"ID of the session (ses_…); all if omitted."`
	personFlags
}

func (c *mySessionEndCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.as(ctx, k, func(s *cli.Conn, _ string) error { return s.EndSession(ctx, c.ID) })
}

type myEmailCmd struct {
	To      string `xor:"step" required:"" env:"-" help:"Your new email address. A confirmation link is sent to it." placeholder:"EMAIL"`
	Confirm string `xor:"step" required:"" env:"-" help:"The confirmation link from the email, to finish without a browser." placeholder:"LINK"`
	personFlags
}

func (c *myEmailCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.as(ctx, k, func(s *cli.Conn, _ string) error {
		if c.Confirm != "" {
			return s.ConfirmMyEmail(ctx, c.Confirm[strings.LastIndex(c.Confirm, "=")+1:])
		}
		err := s.ChangeMyEmail(ctx, c.To)
		if err == nil {
			fmt.Fprintf(k.Stderr, "A confirmation link was sent to %s. Open it within an hour, or pass it to --confirm.\n", cli.Visible(c.To))
		}
		return err
	})
}

type myNameCmd struct {
	Name string `arg:"" help:"Your new name."`
	personFlags
}

func (c *myNameCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.as(ctx, k, func(s *cli.Conn, _ string) error { return s.ChangeMyName(ctx, c.Name) })
}

type myPasswordCmd struct{ personFlags }

func (c *myPasswordCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.as(ctx, k, func(s *cli.Conn, old string) error {
		next, err := askSecret(k, "New password: ")
		if err != nil {
			return err
		}
		if again, err := askSecret(k, "Repeat it: "); err != nil || again != next {
			return errors.Join(err, message.New("The passwords do not match. Nothing was changed."))
		}
		return s.SetPassword(ctx, client.NewPassword{Old: old, New: next})
	})
}

type myCodesCmd struct {
	On  myCodesOnCmd  `cmd:"" help:"Enable 2FA, or replace your authenticator app: prints the secret for an authenticator app, asks for a code from the app, and prints recovery codes."`
	Off myCodesOffCmd `cmd:"" help:"Disable 2FA."`
}

type myCodesOnCmd struct{ personFlags }

func (c *myCodesOnCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.as(ctx, k, func(s *cli.Conn, password string) error {
		offer, err := s.OfferTOTP(ctx)
		if err != nil {
			return err
		}
		fmt.Fprintf(k.Stderr, "Add this to your authenticator app:\n\n  %s\n  %s\n\n", offer.Secret, offer.URI)
		code, err := askSecret(k, "Code shown in the app: ")
		if err != nil {
			return err
		}
		codes, err := s.ConfirmTOTP(ctx, code)
		if problem, ok := errors.AsType[*client.Problem](err); ok && problem.Reason == string(people.LacksFreshSignIn) {
			codes, err = c.confirmAfresh(ctx, password, code)
		}
		if err != nil {
			return err
		}
		fmt.Fprintln(k.Stderr, "2FA is enabled. Keep these recovery codes; each signs you in once without the app:")
		_, err = fmt.Fprintln(k.Stdout, strings.Join(codes.RecoveryCodes, "\n"))
		return err
	})
}

// confirmAfresh confirms the first code in a new session, for somebody who has taken some minutes to install an app.
func (c *myCodesOnCmd) confirmAfresh(ctx context.Context, password, code string) (client.RecoveryCodes, error) {
	a, _, err := client.SignIn{Email: c.Email, Password: password}.SignIn(ctx, cli.WithScheme(c.Admin))
	if err != nil {
		return client.RecoveryCodes{}, err
	}
	defer a.Close()
	codes, err := a.ConfirmTOTP(ctx, code)
	_ = a.SignOut(ctx) // the recovery codes must be shown in any case, and the session expires
	return codes, err
}

type myCodesOffCmd struct{ personFlags }

func (c *myCodesOffCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.as(ctx, k, func(s *cli.Conn, _ string) error {
		code, err := askSecret(k, "Wait for a new 2FA code in your app and enter it, or enter a recovery code: ")
		if err != nil {
			return err
		}
		return s.DropTOTP(ctx, code)
	})
}
