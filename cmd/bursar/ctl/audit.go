package ctl

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/fsm"
)

type auditCmd struct {
	List       auditListCmd       `cmd:"" default:"1" help:"List who changed what, newest first."`
	Export     auditExportCmd     `cmd:"" help:"Export the audit trail to a file, oldest entry first."`
	Checkpoint auditCheckpointCmd `cmd:"" help:"Print a signed checkpoint, with which you can later prove that an account's audit trail was not altered. Store it outside the cluster."`
	Key        auditKeyCmd        `cmd:"" help:"Print the public key that verifies the audit trail's signed checkpoints."`
	Verify     auditVerifyCmd     `cmd:"" help:"Verify that no audit entry was changed or removed."`
}

var auditColumns = []cli.Column[client.AuditEntry]{
	{Title: "SEQ", Number: true, Cell: func(e client.AuditEntry) string { return strconv.FormatUint(e.Seq, 10) }},
	{Title: "AT", Cell: func(e client.AuditEntry) string { return e.At.UTC().Format(time.RFC3339) }},
	{Title: "ACTOR", Cell: actorName},
	{Title: "ACTION", Cell: func(e client.AuditEntry) string { return e.Action }},
	{Title: "ACCOUNT", Cell: func(e client.AuditEntry) string { return cli.TextOf(e.Account) }},
	{Title: "TARGET", Cell: func(e client.AuditEntry) string { return e.Target }},
	{Title: "OUTCOME", Cell: outcome},
	{Title: "IP", Cell: func(e client.AuditEntry) string { return e.IP }},
}

// actorName returns who has made a change. An embedded view's own name is only the id of its token.
func actorName(e client.AuditEntry) string {
	if e.Actor.Type == fsm.ActorEmbed {
		return cmp.Or(e.Names[e.Actor.Name], "A user of an embedded view")
	}
	return cmp.Or(e.Names[e.Actor.Name], e.Actor.Name, e.Actor.ID)
}

// outcome says why something was refused, and how often.
func outcome(e client.AuditEntry) string {
	text := e.Outcome
	if e.Reason != "" {
		text += ": " + e.Reason
	}
	if e.Count > 1 {
		text += fmt.Sprintf(" (%d times)", e.Count)
	}
	return text
}

type auditListCmd struct {
	Account string `help:"Only for this account."`
	Action  string `help:"Show only this action, such as budget.put, or all actions on one kind of object, such as entity."`
	Actor   string `help:"Only actions by this token, member, key, provider or node." placeholder:"ID"`
	Target  string `help:"Only actions on the object with this ID. With --account, a member's email also works." placeholder:"ID"`
	Outcome string `help:"Only this outcome: ok or refused." enum:"ok,refused," default:""`
	rangeFlags
	cli.AdminFlags
}

// rangeFlags choose a part of a long list.
type rangeFlags struct {
	From  cli.Moment `help:"Only at or after this time." placeholder:"TIME"`
	To    cli.Moment `help:"Only before this time." placeholder:"TIME"`
	Limit int        `help:"Maximum rows; 0 for all." default:"100" placeholder:"N"`
}

func (c *auditListCmd) Run(ctx context.Context, k *kong.Context) error {
	action := c.Action
	if rest, ok := strings.CutPrefix(action, "budget"); ok { // the trail has the API's name
		action = "assignment" + rest
	}
	if action != "" && !strings.Contains(action, ".") { // the API takes a prefix only with its dot
		action += "."
	}
	return c.With(k, func(s *cli.Conn) error {
		for _, name := range []*string{&c.Actor, &c.Target} {
			if err := c.findMember(ctx, s, name); err != nil {
				return err
			}
		}
		return cli.Table(s, auditColumns).UpTo(s.Audit(ctx, client.AuditFilter{
			Account: c.Account, Action: action, Actor: c.Actor, Target: c.Target, Outcome: c.Outcome, From: c.From.Time, To: c.To.Time,
		}), c.Limit)
	})
}

// findMember replaces a member's email with the id that the trail has.
func (c *auditListCmd) findMember(ctx context.Context, s *cli.Conn, name *string) error {
	if !strings.Contains(*name, "@") {
		return nil
	}
	if c.Account != "" {
		members, err := client.Collect(s.Members(ctx, c.Account))
		if err != nil && !cli.IsHidden(err) {
			return err
		}
		for _, m := range members {
			if strings.EqualFold(m.Email, *name) {
				*name = m.ID
				return nil
			}
		}
	}
	fmt.Fprintf(s.Warnings, "warning: %s was not found as a member, so the results may be incomplete. For a current member, give their account with --account. For a former member, use their ID instead of their email.\n", cli.Visible(*name))
	return nil
}
