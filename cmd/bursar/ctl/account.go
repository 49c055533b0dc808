package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/apply"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/message"
)

type accountCmd struct {
	Create   accountCreateCmd   `cmd:"" help:"Create an account."`
	Rename   accountRenameCmd   `cmd:"" help:"Rename an account."`
	List     accountListCmd     `cmd:"" help:"List accounts."`
	Summary  accountSummaryCmd  `cmd:"" help:"List accounts with this month's spend, balance and utilization; search and sort them."`
	Get      accountGetCmd      `cmd:"" help:"Show an account."`
	SignIn   accountSignInCmd   `cmd:"" help:"Set an account's sign-in requirement: SSO or 2FA."`
	Set      accountSetCmd      `cmd:"" help:"Change an account's gateway settings, support message or pseudonyms."`
	Freeze   accountFreezeCmd   `cmd:"" help:"Freeze an account, so that all its calls are refused. Usage is still recorded."`
	Unfreeze accountUnfreezeCmd `cmd:"" help:"Unfreeze an account."`

	Export    apply.ExportCommand `cmd:"" help:"Write an account's ledger, statements, audit trail and configuration into a directory."`
	Delete    accountDeleteCmd    `cmd:"" help:"Delete an account, which you must freeze first. Its data is permanently removed after a grace period."`
	Undelete  accountUndeleteCmd  `cmd:"" help:"Cancel a deletion whose purge has not begun."`
	Deletions accountDeletionsCmd `cmd:"" help:"List deleted accounts and the progress of their purge."`
}

var accountColumns = []cli.Column[client.Account]{
	{Title: "ACCOUNT", Cell: func(a client.Account) string { return a.ID }},
	{Title: "NAME", Cell: func(a client.Account) string { return a.Name }},
	{Title: "TIME ZONE", Cell: func(a client.Account) string { return a.Timezone }},
	{Title: "SIGN-IN", Cell: func(a client.Account) string {
		if a.SignIn == nil {
			return "any"
		}
		return a.SignIn.Require
	}},
	{Title: "FROZEN", Cell: func(a client.Account) string { return cli.YesNo(a.Frozen) }},
	{Title: "CREATED", Cell: func(a client.Account) string { return cli.FormatTime(a.CreatedAt) }},
}

type accountCreateCmd struct {
	Account  string `arg:"" help:"ID of the account."`
	Name     string `arg:"" optional:"" help:"Display name. Default: the ID."`
	Timezone string `help:"IANA time zone for usage totals, such as Europe/Berlin. It cannot be changed once the account's ledger has its first entry." placeholder:"ZONE"`

	Pseudonymize []string `env:"-" help:"Whose names to replace with pseudonyms in the ledger and the audit trail. Pseudonyms let you erase a person's name later. Use --pseudonymize=none to store real names. Default: member,end_user." placeholder:"SUBJECT"`
	cli.AdminFlags
}

// Run looks first, because the API would rename an existing account.
func (c *accountCreateCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		switch _, err := s.Account(ctx, c.Account); {
		case err == nil:
			return message.New("The account %s already exists. To rename it, use bursar account rename.", c.Account)
		case !errors.Is(err, client.ErrNotFound):
			return err
		}
		return cli.Table(s, accountColumns).One(s.PutAccount(ctx, client.Account{
			ID: c.Account, Name: cmp.Or(c.Name, c.Account), Timezone: c.Timezone, Pseudonymize: pseudonymized(c.Pseudonymize),
		}))
	})
}

type accountRenameCmd struct {
	Account string `arg:"" help:"ID of the account."`
	Name    string `arg:"" help:"Display name."`
	cli.AdminFlags
}

// Run looks first, because the API would create a missing account.
func (c *accountRenameCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		if _, err := s.Account(ctx, c.Account); err != nil {
			return err
		}
		return cli.Table(s, accountColumns).One(s.PutAccount(ctx, client.Account{ID: c.Account, Name: c.Name}))
	})
}

type accountListCmd struct{ cli.AdminFlags }

func (c *accountListCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		return cli.Table(s, accountColumns).All(s.Accounts(ctx))
	})
}

// accountArg is a command about one account.
type accountArg struct {
	Account string `arg:"" help:"ID of the account."`
	cli.AdminFlags
}

func (c *accountArg) do(ctx context.Context, k *kong.Context, call func(*client.Admin, context.Context, string) (client.Account, error)) error {
	return c.With(k, func(s *cli.Conn) error {
		return cli.Table(s, accountColumns).One(call(s.Admin, ctx, c.Account))
	})
}

type accountSignInCmd struct {
	Account string `arg:"" help:"ID of the account."`
	Require string `required:"" enum:"oidc,second-factor,nothing" help:"How members must sign in. 'oidc' requires SSO. 'second-factor' accepts any of 2FA, a passkey or SSO. 'nothing' removes the requirement." placeholder:"HOW"`
	Yes     bool   `short:"y" env:"-" help:"Do not ask for confirmation at a terminal, even if the requirement locks members out."`
	cli.AdminFlags
}

func (c *accountSignInCmd) Run(ctx context.Context, k *kong.Context) error {
	require := map[string]string{"oidc": "oidc", "second-factor": "second_factor", "nothing": ""}[c.Require]
	return c.With(k, func(s *cli.Conn) error {
		if changes := s.Changes; changes.Terminal && !c.Yes && changes.Asking == nil {
			changes.Confirm = func() error {
				stopsNobody := len(changes.Asking) == 0
				return cli.Confirm(k, stopsNobody, "Save this requirement? Anyone whose sign-in does not meet it will be signed out.")
			}
		}
		return cli.Table(s, accountColumns).One(s.RequireSignIn(ctx, c.Account, require))
	})
}

type accountSetCmd struct {
	Account        string `arg:"" help:"ID of the account."`
	DetectSubjects *bool  `negatable:"" env:"-" help:"Identify each call's end user from the request body. For coding agents, also read the session from the headers. This is on for new accounts."`

	EndUserHeader *string `env:"-" help:"Request header that names the end user (end_user), such as X-OpenWebUI-User-Email; '' for none." placeholder:"HEADER"`
	MemberHeader  *string `env:"-" help:"Request header that names the member who makes a call, as an alternative to the Bursar-Member header; '' for none." placeholder:"HEADER"`

	HelpText *string `env:"-" help:"One line that tells people where to get help. It is added to refusals and shown on the console's Home page; '' for none." placeholder:"TEXT"`
	HelpURL  *string `env:"-" help:"Link to a support page, shown after the text of --help-text; '' for none." placeholder:"URL"`

	RefuseUnknownEntities *bool `negatable:"" env:"-" help:"Refuse a budget check if none of the teams, customers or other entities that it names exists, as with a misspelled ID. By default, such a check is allowed with a warning. Checks made with an API key are not affected."`

	Pseudonymize []string `list:"adds" env:"-" help:"Whose names to replace with pseudonyms in the ledger and the audit trail from now on, as in --pseudonymize=member,end_user. Pseudonyms let you erase a person's name later. Use --pseudonymize=none to store real names." placeholder:"SUBJECT"`
	cli.AdminFlags
	cli.ChangeFlags[client.Account]
}

func (c *accountSetCmd) Run(ctx context.Context, k *kong.Context) error {
	if !cli.AsksForChange(k) {
		return cli.UsageError{Err: message.New("There is nothing to change. Give --detect-subjects, --no-detect-subjects, --end-user-header, --member-header, --help-text, --help-url, --refuse-unknown-entities or --pseudonymize.")}
	}
	return c.With(k, func(s *cli.Conn) error {
		stored, err := s.Account(ctx, c.Account)
		if err != nil {
			return err
		}
		columns := append(slices.Clone(accountColumns), cli.Column[client.Account]{Title: "DETECT SUBJECTS", Cell: func(a client.Account) string {
			return cli.YesNo(a.DetectSubjects == nil || *a.DetectSubjects)
		}}, pseudonymsColumn)
		if c.EndUserHeader != nil || c.MemberHeader != nil {
			columns = append(columns,
				cli.Column[client.Account]{Title: "END USER HEADER", Cell: func(a client.Account) string { return orDash(a.EndUserHeader) }},
				cli.Column[client.Account]{Title: "MEMBER HEADER", Cell: func(a client.Account) string { return orDash(a.MemberHeader) }})
		}
		if c.HelpText != nil || c.HelpURL != nil {
			columns = append(columns,
				cli.Column[client.Account]{Title: "HELP TEXT", Cell: func(a client.Account) string { return orDash(a.HelpText) }},
				cli.Column[client.Account]{Title: "HELP URL", Cell: func(a client.Account) string { return orDash(a.HelpURL) }})
		}
		if c.RefuseUnknownEntities != nil {
			columns = append(columns, cli.Column[client.Account]{
				Title: "REFUSE UNKNOWN ENTITIES", Cell: func(a client.Account) string { return cli.YesNo(a.RefuseUnknownEntities != nil) },
			})
		}
		return cli.Table(s, columns).One(s.PutAccount(ctx, client.Account{
			ID: c.Account, Name: stored.Name, DetectSubjects: c.DetectSubjects, Pseudonymize: pseudonymized(c.Pseudonymize), EndUserHeader: c.EndUserHeader, MemberHeader: c.MemberHeader,
			HelpText: c.HelpText, HelpURL: c.HelpURL, RefuseUnknownEntities: c.RefuseUnknownEntities,
		}))
	})
}

type accountGetCmd struct{ accountArg }

func (c *accountGetCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.do(ctx, k, (*client.Admin).Account)
}

type accountFreezeCmd struct{ accountArg }

func (c *accountFreezeCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.do(ctx, k, (*client.Admin).FreezeAccount)
}

type accountUnfreezeCmd struct{ accountArg }

func (c *accountUnfreezeCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.do(ctx, k, (*client.Admin).UnfreezeAccount)
}

type accountDeleteCmd struct {
	Account  string `arg:"" help:"ID of the account, which must be frozen."`
	PurgeNow bool   `env:"-" help:"Purge the account's data now, without a grace period. This works only for an account that is less than a day old."`
	Yes      bool   `short:"y" env:"-" help:"Do not ask for confirmation."`
	cli.AdminFlags
}

func (c *accountDeleteCmd) Run(ctx context.Context, k *kong.Context) error {
	when := "after the grace period"
	if c.PurgeNow {
		when = "now"
	}
	if err := cli.Confirm(k, c.Yes, fmt.Sprintf("Delete account %s, and purge its ledger, statements, budgets and keys %s?", c.Account, when)); err != nil {
		return err
	}
	return c.With(k, func(s *cli.Conn) error {
		columns := append(slices.Clone(accountColumns), cli.Column[client.Account]{
			Title: "PURGE AT", Cell: func(a client.Account) string { return cli.FormatTime(a.PurgeAt) },
		})
		return cli.Table(s, columns).One(s.DeleteAccount(ctx, c.Account, c.PurgeNow))
	})
}

type accountUndeleteCmd struct{ accountArg }

func (c *accountUndeleteCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.do(ctx, k, (*client.Admin).UndeleteAccount)
}

var deletionColumns = []cli.Column[client.Deletion]{
	{Title: "ACCOUNT", Cell: func(d client.Deletion) string { return d.Account }},
	{Title: "STATUS", Cell: func(d client.Deletion) string { return d.Status }},
	{Title: "DELETED", Cell: func(d client.Deletion) string { return cli.FormatTime(&d.DeletedAt) }},
	{Title: "PURGE AT", Cell: func(d client.Deletion) string { return cli.FormatTime(&d.PurgeAt) }},
	{Title: "WAITING FOR", Cell: func(d client.Deletion) string {
		waiting := slices.Clone(d.PendingNodes)
		if d.PendingArchive {
			waiting = append(waiting, "the archive")
		}
		return strings.Join(waiting, ", ")
	}},
}

type accountDeletionsCmd struct {
	Account string `arg:"" optional:"" help:"Only this account."`
	cli.AdminFlags
}

func (c *accountDeletionsCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		if c.Account != "" {
			return cli.Table(s, deletionColumns).One(s.Deletion(ctx, c.Account))
		}
		return cli.Table(s, deletionColumns).All(s.Deletions(ctx))
	})
}

var scrubColumns = []cli.Column[client.NodeScrub]{
	{Title: "NODE", Cell: func(n client.NodeScrub) string { return n.ID }},
	{Title: "PENDING", Cell: func(n client.NodeScrub) string { return cli.YesNo(n.Pending) }},
	{Title: "THROUGH INDEX", Number: true, Cell: func(n client.NodeScrub) string { return strconv.FormatUint(n.ThroughIndex, 10) }},
	{Title: "FINISHED", Cell: func(n client.NodeScrub) string { return cli.FormatTime(n.FinishedAt) }},
}

type clusterScrubCmd struct{ cli.AdminFlags }

func (c *clusterScrubCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		scrub, err := s.Scrub(ctx)
		switch {
		case err != nil:
			return err
		case s.Format == cli.OutputJSON:
			return cli.WriteJSON(s.Out, scrub)
		case scrub.RequestedIndex == 0:
			_, err = fmt.Fprintln(s.Out, "The nodes have nothing to wipe from their disks. Nobody has erased personal data or purged an account yet.")
			return err
		}
		fmt.Fprintf(s.Out, "The most recent request to erase personal data or purge an account was at %s (Raft log index %d).\n\n",
			cli.FormatTime(scrub.RequestedAt), scrub.RequestedIndex)
		return cli.Table(s, scrubColumns).List(scrub.Nodes, nil)
	})
}
