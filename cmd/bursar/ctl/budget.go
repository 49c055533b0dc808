package ctl

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/apply"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/message"
)

type assignmentCmd struct {
	Set    assignmentSetCmd    `cmd:"" help:"Create or change a budget."`
	List   assignmentListCmd   `cmd:"" help:"List an account's budgets."`
	Get    assignmentGetCmd    `cmd:"" help:"Show a budget."`
	Delete assignmentDeleteCmd `cmd:"" help:"Delete a budget. The ledger is kept."`

	Overspend overspendCmd `cmd:"" help:"Explain why a budget was overspent in this period. Lists each cause, such as calls that cost more than estimated, with the amount spent over the limit."`
}

// assignmentRow is an assignment, with the capability that says how to write its amounts.
type assignmentRow struct {
	client.Assignment
	capability client.Capability
}

var assignmentColumns = []cli.Column[assignmentRow]{
	{Title: "BUDGET", Cell: func(r assignmentRow) string { return r.ID }},
	{Title: "ENTITY", Cell: func(r assignmentRow) string { return withSubject(r.Entity, r.Subject) }},
	{Title: "METRIC", Cell: func(r assignmentRow) string { return apply.WithModels(r.Capability, r.Models) }},
	{Title: "LIMIT", Number: true, Cell: func(r assignmentRow) string { return cli.FormatLimit(r.Limit, r.capability.Decimals) }},
	{Title: "UNIT", Cell: func(r assignmentRow) string { return r.capability.Unit }},
	{Title: "EVERY", Cell: func(r assignmentRow) string { return describeCadence(r.Cadence) }},
	{Title: "ENFORCEMENT", Cell: func(r assignmentRow) string { return r.Enforcement }},
	{Title: "MODE", Cell: func(r assignmentRow) string {
		switch {
		case r.GuaranteeAllocations == nil:
			return r.Mode
		case *r.GuaranteeAllocations:
			return r.Mode + ", guarantees allocations"
		}
		return r.Mode + ", no guarantee"
	}},
	{Title: "SCOPE", Cell: func(r assignmentRow) string { return strings.Join(r.Scope, ",") }},
	{Title: "ALERTS", Cell: func(r assignmentRow) string { return describeThresholds(r.AlertThresholds) }},
	{Title: "LOW BALANCE", Number: true, Optional: true, Cell: func(r assignmentRow) string {
		if r.LowBalance == 0 {
			return ""
		}
		return cli.FormatAmount(r.LowBalance, r.capability.Decimals)
	}},
	{Title: "POLICY", Cell: func(r assignmentRow) string { return r.Policy }},
	{Title: "DEFAULT", Cell: func(r assignmentRow) string { return r.Default }},
}

// describeCadence writes a cadence on one line.
func describeCadence(c client.Cadence) string {
	s := c.Period()
	if c.Timezone != "" && c.Timezone != "UTC" {
		s += " in " + c.Timezone
	}
	if c.Anchor != nil {
		s += " from " + c.Anchor.In(change.Location(c.Timezone)).Format(time.RFC3339)
	}
	return s
}

// periodFlag is a period such as month or 5h.
type periodFlag string

// String returns the period's unit, which kong compares with the flag's enum. So the usual periods are
// completed, and each of them may have a count.
func (p periodFlag) String() string { return client.ParseCadence(string(p)).Every }

// checkCount says what is wrong with the period's count.
func (p periodFlag) checkCount() (err error) {
	apply.StoredCadence(client.ParseCadence(string(p))).Check(func(field, format string, args ...any) {
		err = message.New("%s: %s", string(p), message.New(format, args...))
	})
	return err
}

func describeThresholds(percent []int) string {
	parts := make([]string, len(percent))
	for i, p := range percent {
		parts[i] = strconv.Itoa(p) + "%"
	}
	return strings.Join(parts, ",")
}

func assignmentTable(ctx context.Context, s *cli.Conn) cli.Printer[client.Assignment] {
	return cli.TableOf(s, assignmentColumns, func(a client.Assignment) assignmentRow {
		return assignmentRow{Assignment: a, capability: s.Decimals(ctx, a.Capability)}
	})
}

type assignmentSetCmd struct {
	Account    string `arg:"" help:"ID of the account."`
	Entity     string `arg:"" help:"Entity that gets the budget."`
	Capability string `arg:"" help:"Metric to limit: usd, tokens, requests, …"`
	Limit      string `names:"limit" arg:"" help:"Amount per period, such as 250.00 or 1_000_000, or unlimited."`

	Every    periodFlag  `names:"-" required:"" enum:"minute,hour,day,week,month,quarter,year,never" help:"How often the budget resets: ${enum}, or a length such as 15m, 5h, 3d, 2w or 6mo." placeholder:"PERIOD"`
	Mode     string      `enum:"cap,allocated" default:"cap" help:"Kind of budget: cap or allocated. A cap is an independent limit. An allocated budget is a share of a parent entity's budget or credits."`
	Scope    []string    `names:"-" help:"Count a call only if it is also charged to every entity listed here. For example, add --scope search to a user's budget to limit that user's spending in the project named search." placeholder:"ENTITY"`
	Models   []string    `names:"-" help:"Count only these models, such as claude-opus-*." placeholder:"PATTERN"`
	Subject  cli.Subject `names:"-" help:"Apply only to one member, end user, session or tag, such as member:ada@example.com." placeholder:"NAME:VALUE"`
	Backfill bool        `negatable:"" help:"Make a new budget count the usage from earlier in the current period. Default: on, unless the budget never resets."`

	GuaranteeAllocations *bool `negatable:"" help:"Keep each share of this budget (created with --mode allocated) for the entity that received it. Other calls can spend only what is not allocated. Default: turned on when you allocate the first share."`

	Options apply.BudgetOptions `embed:"" envprefix:"BURSAR_"`
	cli.AdminFlags
	cli.ChangeFlags[client.Assignment]
}

func (c *assignmentSetCmd) Run(ctx context.Context, k *kong.Context) error {
	if err := c.Every.checkCount(); err != nil {
		return cli.UsageError{Err: fmt.Errorf("--every %w", err)}
	}
	return c.With(k, func(s *cli.Conn) error {
		capability, err := s.CapabilityByID(ctx, c.Capability)
		if err != nil {
			return err
		}
		limit, err := cli.ParseLimit(c.Limit, capability.Decimals)
		if err != nil {
			return cli.UsageError{Err: fmt.Errorf("limit: %w", err)}
		}
		s.WarnOfThousands("limit", c.Limit, capability.Decimals)
		terms := []client.Budget{{Capability: c.Capability, Limit: limit, Cadence: client.ParseCadence(string(c.Every))}}
		if err := c.Options.ApplyTo(ctx, s, terms); err != nil {
			return err
		}
		one := []client.Assignment{c.assignment(k, terms[0])}
		if err := apply.ResolveBudgets(ctx, s, c.Account, one); err != nil {
			return err
		}
		put := one[0]
		if strings.HasPrefix(put.Subject, "member:") && !cli.IsGiven(k, "alert-thresholds") {
			put.AlertThresholds = thresholdsOfDefault(ctx, s, c.Account, put)
		}
		return assignmentTable(ctx, s).List(s.PutAssignments(ctx, c.Account, []client.Assignment{put}))
	})
}

// thresholdsOfDefault returns the alert thresholds of the default budget that a member's own replaces, so that an
// exception warns like the rule. A caller who may not read defaults gets none.
func thresholdsOfDefault(ctx context.Context, s *cli.Conn, account string, own client.Assignment) []int {
	for d, err := range s.Defaults(ctx, account) {
		if err != nil {
			break
		}
		isAtPlace := d.Under == own.Entity || d.Under == "" && own.Entity == account
		if d.Subject != "member" || !isAtPlace {
			continue
		}
		for _, b := range d.Budgets {
			if b.Capability == own.Capability && b.Cadence.Period() == own.Cadence.Period() {
				return b.AlertThresholds
			}
		}
	}
	return nil
}

func (c *assignmentSetCmd) assignment(k *kong.Context, b client.Budget) client.Assignment {
	return cli.CopyFlags(k, client.Assignment{
		Entity: c.Entity, Subject: string(c.Subject), Scope: c.Scope, Models: c.Models, NoBackfill: cli.IsGiven(k, "backfill") && !c.Backfill,
		Capability: b.Capability, Limit: b.Limit, Cadence: b.Cadence, Enforcement: b.Enforcement, AlertThresholds: b.AlertThresholds, CarryOver: b.CarryOver, LowBalance: b.LowBalance,
	})
}

type assignmentListCmd struct {
	Account string `arg:"" help:"ID of the account."`
	assignmentFilterFlags
	cli.AdminFlags
}

type assignmentFilterFlags struct {
	Entity     string      `help:"Only for this entity."`
	Capability string      `aliases:"metric" help:"Only for this metric."`
	Subject    cli.Subject `help:"Only for this member, end user, session or tag, such as end_user:u-17." placeholder:"NAME:VALUE"`
}

func (f assignmentFilterFlags) filter() client.AssignmentFilter {
	return client.AssignmentFilter{Entity: f.Entity, Capability: f.Capability, Subject: string(f.Subject)}
}

func (c *assignmentListCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		return assignmentTable(ctx, s).All(s.Assignments(ctx, c.Account, c.filter()))
	})
}

type assignmentGetCmd struct {
	Account    string `arg:"" help:"ID of the account."`
	Assignment string `arg:"" help:"ID of the budget."`
	cli.AdminFlags
}

func (c *assignmentGetCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		return assignmentTable(ctx, s).One(s.Assignment(ctx, c.Account, c.Assignment))
	})
}

type assignmentDeleteCmd struct {
	Account    string `arg:"" help:"ID of the account."`
	Assignment string `arg:"" help:"ID of the budget."`
	Yes        bool   `short:"y" env:"-" help:"Do not ask for confirmation."`
	cli.AdminFlags
}

func (c *assignmentDeleteCmd) Run(ctx context.Context, k *kong.Context) error {
	question := fmt.Sprintf("Delete budget %s and its usage count?", c.Assignment)
	return c.WithConfirmation(k, c.Yes, question, func(s *cli.Conn) error { return s.DeleteAssignment(ctx, c.Account, c.Assignment) })
}
