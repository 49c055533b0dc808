package ctl

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/apply"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
)

type defaultCmd struct {
	Set    defaultSetCmd    `cmd:"" help:"Create or change a default budget, which automatically gives each member, key, team, end user, session or tag value a separate budget."`
	Team   defaultTeamCmd   `cmd:"" help:"Override a default budget's limit for each member of one team."`
	List   defaultListCmd   `cmd:"" help:"List an account's default budgets."`
	Get    defaultGetCmd    `cmd:"" help:"Show a default budget."`
	Delete defaultDeleteCmd `cmd:"" help:"Delete a default budget and all budgets that were created from it automatically. Budgets that you set yourself and usage records are kept."`
	Values defaultValuesCmd `cmd:"" help:"List the end users, sessions or tag values that a default budget covers, with their usage."`
	Admit  defaultAdmitCmd  `cmd:"" help:"Apply a default budget to an end user who has not made a call yet, so that you can grant them credits in advance. This also works for a session or tag value."`
	Forget defaultForgetCmd `cmd:"" help:"Remove one end user, session or tag value from a default budget. This deletes their budgets, including any limits that you set just for them."`

	Simulate defaultSimulateCmd `cmd:"" help:"Help choose a limit: show the median and 95th percentile of past usage, and who would have reached a proposed limit."`
}

func defaultColumns(ctx context.Context, s *cli.Conn) []cli.Column[client.Default] {
	budgetText := func(b client.Budget) string {
		return apply.WithModels(fmt.Sprintf("%s=%s/%s", b.Capability, cli.FormatLimit(b.Limit, s.Decimals(ctx, b.Capability).Decimals), b.Cadence.Period()),
			b.Models)
	}
	return []cli.Column[client.Default]{
		{Title: "DEFAULT", Cell: func(d client.Default) string { return d.ID }},
		{Title: "EACH", Cell: func(d client.Default) string { return d.Type + d.Subject }},
		{Title: "UNDER", Cell: func(d client.Default) string { return d.Under }},
		{Title: "BUDGETS", Cell: func(d client.Default) string {
			texts := cli.Mapped(d.Budgets, budgetText)
			for _, l := range d.TeamLimits {
				b := client.Budget{Capability: l.Capability, Limit: l.Limit, Cadence: l.Cadence, Models: l.Models}
				texts = append(texts, "("+l.Entity+": "+budgetText(b)+")")
			}
			return strings.Join(texts, " ")
		}},
		{Title: "VALUES", Cell: func(d client.Default) string {
			if d.Values == nil {
				return ""
			}
			return strconv.Itoa(*d.Values) + " of " + strconv.Itoa(d.Max)
		}},
		lowBalanceColumn(ctx, s, func(d client.Default) []client.Budget { return d.Budgets }),
	}
}

// lowBalanceColumn shows the balances at which the budgets of a default or a policy send an alert.
func lowBalanceColumn[T any](ctx context.Context, s *cli.Conn, budgetsOf func(T) []client.Budget) cli.Column[T] {
	return cli.Column[T]{Title: "LOW BALANCE", Optional: true, Cell: func(row T) string {
		var texts []string
		for _, b := range budgetsOf(row) {
			if b.LowBalance != 0 {
				texts = append(texts, b.Capability+"="+cellAmount(ctx, s, b.Capability, b.LowBalance))
			}
		}
		return strings.Join(texts, " ")
	}}
}

// withSubject adds to an entity the value of a subject that a budget is for.
func withSubject(entity, subject string) string { return strings.TrimSpace(entity + " " + subject) }

type defaultSetCmd struct {
	Account  string              `arg:"" help:"ID of the account."`
	ID       string              `arg:"" help:"ID of the default budget."`
	Type     string              `names:"type subject" xor:"each" help:"Apply to each entity of this type, such as team. Use key for each API key."`
	Subject  string              `names:"type subject" xor:"each" help:"Who gets a separate budget: member, end_user or session. You can also name a tag, to give each value of that tag its own budget." placeholder:"NAME"`
	Under    string              `help:"Apply only below this entity, such as a team." placeholder:"ENTITY"`
	Budget   []string            `names:"budgets" sep:"none" needed:"" help:"A budget, such as usd=20/day or usd=5/day@claude-opus-*; repeatable." placeholder:"METRIC=LIMIT/PERIOD"`
	Options  apply.BudgetOptions `embed:"" envprefix:"BURSAR_"`
	Max      int                 `help:"Maximum number of end users, sessions or tag values that this default budget can cover. Default: 100,000." placeholder:"N"`
	IdleDays int                 `help:"Delete the budgets of an end user, session or tag value after this many days without spend. Default: 35." placeholder:"N"`

	ApprovalLimit map[string]string `names:"approval_limits" help:"Maximum amount that team leads can add to a budget in each period, such as usd=50. Requires --type or --subject=member. Repeatable." placeholder:"METRIC=AMOUNT"`

	CustomerManaged bool  `negatable:"" help:"Let customers change this default budget on the Bursar pages that you embed in your product. They can also set individual limits that are higher than the default."`
	Backfill        *bool `negatable:"" env:"-" help:"Make each new budget count the usage from earlier in the current period. Default: on. To turn it off, give --no-backfill when you create the default budget."`
	cli.AdminFlags
	cli.ChangeFlags[client.Default]
}

// Help is shown below the flags' summary.
func (*defaultSetCmd) Help() string {
	return `To give every member $20 a day:

  bursar default set acme everybody --subject member --budget usd=20/day

To make an exception for one member, give them a budget with the same metric, period and models:

  bursar budget set acme acme usd 100 --every day --subject member:ada@example.com
`
}

func (c *defaultSetCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) (err error) {
		d := cli.CopyFlags(k, client.Default{ID: c.ID, Type: c.Type, Subject: c.Subject, ApprovalLimits: map[string]int64{}})
		if d.Budgets, err = budgetsWith(ctx, s, c.Budget, &c.Options); err != nil {
			return err
		}
		for capability, text := range c.ApprovalLimit {
			if d.ApprovalLimits[capability], err = s.FlagAmount(ctx, capability, "--approval-limit", text); err != nil {
				return err
			}
		}
		return cli.Table(s, defaultColumns(ctx, s)).One(apply.PutDefault(ctx, s, c.Account, d))
	})
}

type defaultListCmd struct {
	Account string `arg:"" help:"ID of the account."`
	cli.AdminFlags
}

func (c *defaultListCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error { return cli.Table(s, defaultColumns(ctx, s)).All(s.Defaults(ctx, c.Account)) })
}

type defaultArgs struct {
	Account string `arg:"" help:"ID of the account."`
	ID      string `arg:"" help:"ID of the default budget."`
}

type defaultGetCmd struct {
	defaultArgs
	cli.AdminFlags
}

func (c *defaultGetCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		return cli.Table(s, defaultColumns(ctx, s)).One(s.Default(ctx, c.Account, c.ID))
	})
}

type defaultDeleteCmd struct {
	defaultArgs
	Yes bool `short:"y" env:"-" help:"Do not ask for confirmation."`
	cli.AdminFlags
}

func (c *defaultDeleteCmd) Run(ctx context.Context, k *kong.Context) error {
	question := fmt.Sprintf("Delete default budget %s and the budgets that it created?", c.ID)
	return c.WithConfirmation(k, c.Yes, question, func(s *cli.Conn) error { return s.DeleteDefault(ctx, c.Account, c.ID) })
}

type defaultValuesCmd struct {
	defaultArgs
	Customer string `env:"-" help:"Only the values within this customer." placeholder:"ID"`
	Prefix   string `help:"Only end users, sessions or tag values that begin with this text." placeholder:"TEXT"`
	cli.AdminFlags
}

func (c *defaultValuesCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		each := func(cell func(balanceRow) string) func(client.SubjectValue) string {
			return func(v client.SubjectValue) string {
				return strings.Join(cli.Mapped(v.Balances, func(b client.Balance) string { return cell(balanceRow{b, s.Decimals(ctx, b.Capability)}) }), "; ")
			}
		}
		return cli.Table(s, []cli.Column[client.SubjectValue]{
			{Title: "VALUE", Cell: func(v client.SubjectValue) string { return v.Value }},
			{Title: "LAST SEEN", Cell: func(v client.SubjectValue) string { return v.LastSeen.Format(time.DateOnly) }},
			{Title: "USED", Cell: each(func(r balanceRow) string {
				if r.CreditRemaining != nil {
					return apply.WithModels(r.Capability+": "+describeCredits(r.CreditBalance, r.amount), r.Models)
				}
				return apply.WithModels(fmt.Sprintf("%s of %s %s/%s", r.amount(r.Used), cli.FormatLimit(r.Limit, r.capability.Decimals), r.Capability,
					r.Cadence.Period()), r.Models)
			})},
			{Title: "BUDGET", Cell: each(func(r balanceRow) string { return r.Assignment })},
			{Title: "CUSTOMER", Cell: func(v client.SubjectValue) string { return v.Customer }},
		}).All(s.SubjectValuesWithin(ctx, c.Account, c.ID, c.Customer, c.Prefix))
	})
}

type defaultForgetCmd struct {
	defaultArgs
	Value    string `arg:"" help:"The end user, session or tag value, such as u-17."`
	Customer string `env:"-" help:"The customer within which to forget the value, if several have it." placeholder:"ID"`
	Yes      bool   `short:"y" env:"-" help:"Do not ask for confirmation."`
	cli.AdminFlags
}

func (c *defaultForgetCmd) Run(ctx context.Context, k *kong.Context) error {
	question := fmt.Sprintf("Delete the budgets of %q and reset their usage? The next call starts with full budgets.", c.Value)
	return c.WithConfirmation(k, c.Yes, question, func(s *cli.Conn) error {
		return s.ForgetSubjectValueWithin(ctx, c.Account, c.ID, c.Customer, c.Value)
	})
}
