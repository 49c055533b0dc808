package ctl

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/apply"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/internal/message"
)

type memberCmd struct {
	Invite  memberInviteCmd  `cmd:"" help:"Invite a member, or add roles to an existing one."`
	Import  memberImportCmd  `cmd:"" help:"Invite and move members so that they match a spreadsheet."`
	List    memberListCmd    `cmd:"" help:"List an account's members."`
	Spend   memberSpendCmd   `cmd:"" help:"List members with their spend today and this month, their limit and their last call."`
	Roles   memberRolesCmd   `cmd:"" help:"Change a member's roles."`
	Move    memberMoveCmd    `cmd:"" help:"Move a member to another team or project. Their personal keys and logins move with them."`
	Team    memberTeamCmd    `cmd:"" help:"List a team's members, and any of their keys that are charged to other teams."`
	Home    memberHomeCmd    `cmd:"" help:"Show your own budgets and spend."`
	Explain memberExplainCmd `cmd:"" help:"Explain whether a member has a permission on an entity, and why."`
	Suspend memberSuspendCmd `cmd:"" help:"Suspend a member, so that their personal API keys stop working on every node. Their roles are kept. If you manage only some of their roles, they are suspended only there."`
	Resume  memberResumeCmd  `cmd:"" help:"Reinstate a suspended member, so that their personal API keys work again."`
	EndDate memberEndDateCmd `cmd:"" help:"Set or clear the date on which a member is suspended."`
	SignOut memberSignOutCmd `cmd:"" help:"Sign a member out of this account in the console, terminals and coding agents. Their personal access tokens also stop working for this account."`

	RevokeKeys memberRevokeKeysCmd `cmd:"" help:"Sign a member out, and revoke all their personal keys and access tokens. Use this if a laptop is stolen, for example. The person remains a member. If you manage only some of their roles, only their keys there are revoked."`

	Reset  memberResetCmd  `cmd:"" help:"Reset a person's password and 2FA. Only cluster operators can run this command."`
	Remove memberRemoveCmd `cmd:"" help:"Remove a member and all their access, including their personal API keys, on every node."`
}

var memberColumns = []cli.Column[client.Member]{
	{Title: "MEMBER", Cell: func(m client.Member) string { return m.ID }},
	{Title: "EMAIL", Cell: func(m client.Member) string { return m.Email }},
	{Title: "NAME", Cell: func(m client.Member) string { return m.Name }},
	{Title: "STATUS", Cell: func(m client.Member) string {
		if m.Invitation != nil && m.Invitation.NotMailed {
			return m.Status + " (not mailed)"
		}
		if m.Status == string(people.Active) && len(m.SuspendedIn) > 0 {
			return "suspended in " + strings.Join(m.SuspendedIn, ", ")
		}
		return m.Status
	}},
	{Title: "ROLES", Cell: func(m client.Member) string { return heldText(m.Roles) }},
	{Title: "UNTIL", Cell: func(m client.Member) string {
		if m.EndsAt == nil {
			return ""
		}
		return cli.FormatTime(m.EndsAt)
	}},
}

var invitationColumn = cli.Column[client.Member]{Title: "INVITATION (shown once)", Cell: func(m client.Member) string {
	switch {
	case m.Invitation == nil:
		return "none needed"
	case m.Invitation.Link == "" && m.Invitation.NotMailed:
		return "being mailed"
	case m.Invitation.Link == "":
		return "sent by mail"
	}
	return m.Invitation.Link
}}

func heldText(roles []client.HeldRole) string {
	var held []string
	for _, h := range roles {
		text := h.Role + " at " + h.Entity
		if h.EndsAt != nil {
			text += " until " + cli.FormatTime(h.EndsAt)
		}
		held = append(held, text)
	}
	return strings.Join(held, ", ")
}

// roleFlags are roles as a person writes them.
type roleFlags struct {
	Role []string `names:"roles" sep:"none" help:"A role and the entity it applies to, such as project_admin=chatbot; repeatable. Without an entity, it applies to the whole account." placeholder:"ROLE=ENTITY"`
}

func (f *roleFlags) held(account string) (roles []client.HeldRole) {
	for _, text := range f.Role {
		role, entity, named := strings.Cut(text, "=")
		if !named {
			entity = account
		}
		roles = append(roles, client.HeldRole{Role: role, Entity: entity})
	}
	return roles
}

type memberInviteCmd struct {
	Account string     `arg:"" help:"ID of the account."`
	Email   string     `arg:"" help:"Email address to invite."`
	Name    string     `help:"Name of the person to invite." placeholder:"NAME"`
	EndsAt  cli.Moment `env:"-" help:"When the access that you are granting expires. If the person is already a member, their other roles are not affected. A date means the start of that day in the account's time zone." placeholder:"TIME"`
	roleFlags
	cli.AdminFlags
}

func (c *memberInviteCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		m, err := s.InviteMember(ctx, c.Account, client.Member{Email: c.Email, Name: c.Name, Roles: c.held(c.Account), EndsAt: c.EndsAt.OrNil()})
		s.Absolute(m.Invitation)
		s.PrintWarnings(m.Warnings...)
		if m.Invitation != nil && m.Invitation.ReplacesLink {
			s.PrintWarnings(m.Email + " was already invited. Their earlier link no longer works, so they need the new one.")
		}
		return cli.Table(s, append([]cli.Column[client.Member]{invitationColumn}, memberColumns...)).One(m, err)
	})
}

type memberListCmd struct {
	Account string `arg:"" help:"ID of the account."`
	cli.AdminFlags
}

func (c *memberListCmd) Run(ctx context.Context, k *kong.Context) error {
	columns := slices.Concat(memberColumns, []cli.Column[client.Member]{
		{Title: "LAST SIGN-IN", Optional: true, Cell: func(m client.Member) string { return cli.FormatTime(m.LastSignInAt) }},
		{Title: "2FA", Optional: true, Cell: func(m client.Member) string { return m.SecondFactor }},
	})
	return c.With(k, func(s *cli.Conn) error { return cli.Table(s, columns).All(s.Members(ctx, c.Account)) })
}

// memberRef names a member in a command.
type memberRef struct {
	Account string `arg:"" help:"ID of the account."`
	Member  string `arg:"" help:"ID of the member (mem_…), or the email."`

	mayGiveRights bool // the command must not take a former address, which may mean a newcomer
}

// id returns the member's id. People know each other by their emails.
func (r *memberRef) id(ctx context.Context, s *cli.Conn) (string, error) {
	if !strings.Contains(r.Member, "@") {
		return r.Member, nil
	}
	for m, err := range s.Members(ctx, r.Account) {
		if err != nil {
			return "", err
		}
		if !slices.Contains(apply.AddressesOf(&m), strings.ToLower(r.Member)) {
			continue
		}
		if r.mayGiveRights && !strings.EqualFold(m.Email, r.Member) {
			return "", fmt.Errorf("%s %s", r.Member, people.FormerAddressAdvice)
		}
		return m.ID, nil
	}
	return "", message.New("%[2]s is not a member of account %[1]s, or you do not have permission to see them. Check the email address with `bursar member list`.", r.Account, r.Member)
}

// change runs one change of the member that a command names, and prints the member.
func (r *memberRef) change(ctx context.Context, f *cli.AdminFlags, k *kong.Context, do func(s *cli.Conn, id string) (client.Member, error)) error {
	return f.With(k, func(s *cli.Conn) error {
		id, err := r.id(ctx, s)
		if err != nil {
			return err
		}
		return cli.Table(s, memberColumns).One(do(s, id))
	})
}

type memberRolesCmd struct {
	memberRef
	roleFlags
	None bool `names:"roles" help:"Remove all roles."`
	cli.AdminFlags
	cli.ChangeFlags[client.MemberRoles]
}

func (c *memberRolesCmd) Run(ctx context.Context, k *kong.Context) error {
	c.mayGiveRights = true
	isContradictory := c.None && len(c.Role) > 0
	if isContradictory || !cli.AsksForChange(k) {
		return cli.UsageError{Err: message.New("Use either --role to give the member roles, or --none to remove all their roles. To remove a single role, use --remove, as in --remove role=project_admin=chatbot.")}
	}
	return c.change(ctx, &c.AdminFlags, k, func(s *cli.Conn, id string) (client.Member, error) {
		m, err := s.PutMemberRoles(ctx, c.Account, id, c.held(c.Account))
		s.PrintWarnings(m.Warnings...)
		return m, err
	})
}

type memberExplainCmd struct {
	memberRef
	Action string `arg:"" help:"A permission, such as key:write or ledger:read."`
	Entity string `arg:"" help:"Entity to check the permission on."`
	cli.AdminFlags
}

func (c *memberExplainCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		id, err := c.id(ctx, s)
		if err != nil {
			return err
		}
		return cli.Table(s, explanationColumns).One(s.Explain(ctx, c.Account, client.Question{Member: id, Action: c.Action, Entity: c.Entity}))
	})
}

type memberSuspendCmd struct {
	memberRef
	cli.AdminFlags
}

func (c *memberSuspendCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.change(ctx, &c.AdminFlags, k, func(s *cli.Conn, id string) (client.Member, error) {
		m, err := s.SuspendMember(ctx, c.Account, id)
		if m.PartOnly {
			s.PrintWarnings(m.Email + " is suspended only in the part that you manage. Their other roles and keys keep working.")
		}
		return m, err
	})
}

type memberResumeCmd struct {
	memberRef
	cli.AdminFlags
}

func (c *memberResumeCmd) Run(ctx context.Context, k *kong.Context) error {
	c.mayGiveRights = true
	return c.change(ctx, &c.AdminFlags, k, func(s *cli.Conn, id string) (client.Member, error) { return s.ResumeMember(ctx, c.Account, id) })
}

type memberEndDateCmd struct {
	memberRef
	At    cli.Moment `xor:"end" required:"" env:"-" help:"When to suspend the member. A date means the start of that day in the account's time zone." placeholder:"TIME"`
	Never bool       `xor:"end" required:"" env:"-" help:"Remove the end date."`
	cli.AdminFlags
}

func (c *memberEndDateCmd) Run(ctx context.Context, k *kong.Context) error {
	c.mayGiveRights = true
	return c.change(ctx, &c.AdminFlags, k, func(s *cli.Conn, id string) (client.Member, error) {
		return s.SetMemberEndDate(ctx, c.Account, id, c.At.OrNil())
	})
}

type memberSignOutCmd struct {
	memberRef
	cli.AdminFlags
}

func (c *memberSignOutCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.change(ctx, &c.AdminFlags, k, func(s *cli.Conn, id string) (client.Member, error) { return s.SignOutMember(ctx, c.Account, id) })
}

type memberRevokeKeysCmd struct {
	memberRef
	Yes bool `short:"y" env:"-" help:"Do not ask for confirmation."`
	cli.AdminFlags
}

func (c *memberRevokeKeysCmd) Run(ctx context.Context, k *kong.Context) error {
	question := fmt.Sprintf("Permanently revoke all personal keys and access tokens of %s, and sign them out?", c.Member)
	return c.change(ctx, &c.AdminFlags, k, func(s *cli.Conn, id string) (client.Member, error) {
		if m, err := s.Member(ctx, c.Account, id); err == nil && m.PartOnly {
			question = fmt.Sprintf("Permanently revoke the personal keys of %s in the part that you manage?", c.Member)
			s.PrintWarnings(m.Email + " also has a role that you do not manage. Their other keys and their sessions keep working, unless an owner revokes them.")
		} else {
			s.PrintWarnings(accessTokensOf(ctx, s, id))
		}
		if err := cli.Confirm(k, c.Yes, question); err != nil {
			return client.Member{}, err
		}
		return s.RevokeMemberKeys(ctx, c.Account, id)
	})
}

type memberRemoveCmd struct {
	memberRef
	Yes bool `short:"y" env:"-" help:"Do not ask for confirmation."`
	cli.AdminFlags
}

func (c *memberRemoveCmd) Run(ctx context.Context, k *kong.Context) error {
	question := fmt.Sprintf("Remove %[2]s from %[1]s? This permanently revokes their personal keys and access tokens. If they have roles that you are not allowed to manage, they keep those roles and the related keys.", c.Account, c.Member)
	return c.WithConfirmation(k, c.Yes, question, func(s *cli.Conn) error {
		id, err := c.id(ctx, s)
		if err != nil {
			if s.RemoveMember(ctx, c.Account, c.Member) == nil { // they were removed from lower down, and so are not listed
				return nil
			}
			return err
		}
		return s.RemoveMember(ctx, c.Account, id)
	})
}

type memberResetCmd struct {
	Email string `arg:"" help:"Email that the person signs in with."`
	Yes   bool   `short:"y" env:"-" help:"Do not ask for confirmation."`
	cli.AdminFlags
}

func (c *memberResetCmd) Run(ctx context.Context, k *kong.Context) error {
	if err := cli.Confirm(k, c.Yes, fmt.Sprintf("Reset the password, 2FA, passkeys and tokens of %s?", c.Email)); err != nil {
		return err
	}
	link := cli.Column[client.Invitation]{Title: "LINK (shown once)", Cell: func(i client.Invitation) string {
		if i.Link == "" {
			return "sent by mail"
		}
		return i.Link
	}}
	ends := cli.Column[client.Invitation]{Title: "UNTIL", Cell: func(i client.Invitation) string { return cli.FormatTime(&i.ExpiresAt) }}
	return c.With(k, func(s *cli.Conn) error {
		i, err := s.ResetPerson(ctx, c.Email)
		s.Absolute(&i)
		return cli.Table(s, []cli.Column[client.Invitation]{link, ends}).One(i, err)
	})
}
