package ctl

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/message"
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

func defaultColumns(ctx context.Context, s *Conn) []column[client.Default] {
	budgetText := func(b client.Budget) string {
		return withModels(fmt.Sprintf("%s=%s/%s", b.Capability, formatLimit(b.Limit, s.decimals(ctx, b.Capability).Decimals), b.Cadence.Period()), b.Models)
	}
	return []column[client.Default]{
		{title: "DEFAULT", cell: func(d client.Default) string { return d.ID }},
		{title: "EACH", cell: func(d client.Default) string { return d.Type + d.Subject }},
		{title: "UNDER", cell: func(d client.Default) string { return d.Under }},
		{title: "BUDGETS", cell: func(d client.Default) string {
			texts := mapped(d.Budgets, budgetText)
			for _, l := range d.TeamLimits {
				b := client.Budget{Capability: l.Capability, Limit: l.Limit, Cadence: l.Cadence, Models: l.Models}
				texts = append(texts, "("+l.Entity+": "+budgetText(b)+")")
			}
			return strings.Join(texts, " ")
		}},
		{title: "VALUES", cell: func(d client.Default) string {
			if d.Values == nil {
				return ""
			}
			return strconv.Itoa(*d.Values) + " of " + strconv.Itoa(d.Max)
		}},
		lowBalanceColumn(ctx, s, func(d client.Default) []client.Budget { return d.Budgets }),
	}
}

// lowBalanceColumn shows the balances at which the budgets of a default or a policy send an alert.
func lowBalanceColumn[T any](ctx context.Context, s *Conn, budgetsOf func(T) []client.Budget) column[T] {
	return column[T]{title: "LOW BALANCE", optional: true, cell: func(row T) string {
		var texts []string
		for _, b := range budgetsOf(row) {
			if b.LowBalance != 0 {
				texts = append(texts, b.Capability+"="+s.cellAmount(ctx, b.Capability, b.LowBalance))
			}
		}
		return strings.Join(texts, " ")
	}}
}

// withModels adds to a budget's text the models that it is for, as --budget takes them.
func withModels(text string, models []string) string {
	if len(models) == 0 {
		return text
	}
	return text + "@" + strings.Join(models, ",")
}

// withSubject adds to an entity the value of a subject that a budget is for.
func withSubject(entity, subject string) string { return strings.TrimSpace(entity + " " + subject) }

// defaultEntry is a default in a file. Its further keys are options for all of its budgets.
type defaultEntry struct {
	client.Default
	Timezone        string `json:"timezone"`
	Soft            bool   `json:"soft"`
	AlertThresholds []int  `json:"alert_thresholds"`
	LowBalance      string `json:"low_balance"`
}

// budgets returns the default's budgets with those options.
func (d *defaultEntry) budgets(ctx context.Context, s *Conn) ([]client.Budget, error) {
	budgets, options := slices.Clone(d.Budgets), budgetOptions{Timezone: d.Timezone, Soft: d.Soft, AlertThresholds: d.AlertThresholds, LowBalance: d.LowBalance}
	return budgets, options.applyTo(ctx, s, budgets)
}

func (d *defaultEntry) apply(ctx context.Context, s *Conn, account string) (_ client.Default, err error) {
	x := d.Default
	if x.Budgets, err = d.budgets(ctx, s); err != nil {
		return x, err
	}
	return s.putDefault(ctx, account, x)
}

// putDefault writes a default, whose budgets keep their time zones and anchors: in another, everybody would get a new budget.
// Like the exceptions of members, its team limits stay unless it lists them.
func (s *Conn) putDefault(ctx context.Context, account string, d client.Default) (client.Default, error) {
	var was client.Default
	keepsTeams := d.Subject == "member" && d.TeamLimits == nil
	isListed := s.listed.find(d.ID) != nil
	needsZone := slices.ContainsFunc(d.Budgets, func(b client.Budget) bool { return b.Cadence.Timezone == "" })
	hasAnchor := slices.ContainsFunc(d.Budgets, func(b client.Budget) bool { return b.Cadence.Anchor != nil })
	var err error
	if keepsTeams || needsZone || hasAnchor {
		was, err = listedOr(ctx, s, account, d.ID, s.Default)
		if err != nil && !isHidden(err) {
			return was, message.New("The default budget's time zone and team limits could not be read: %w", err)
		}
	}
	if keepsTeams {
		d.TeamLimits = slices.Clone(was.TeamLimits)
	}
	if !needsZone {
		for i, b := range d.Budgets {
			if anchor := b.Cadence.Anchor; anchor != nil {
				d.Budgets[i].Cadence.Anchor = new(s.readAnchor(ctx, account, *anchor, b.Cadence.Timezone, cadencesLike(b, was.Budgets)))
			}
		}
		was.Budgets = nil
	} else {
		if errors.Is(err, client.ErrForbidden) { // as it is for a new one, if the caller reads only some places
			_, err = first(s.Defaults(ctx, account), 1)
		}
		if err != nil && !errors.Is(err, client.ErrNotFound) {
			return was, message.New("No time zone was given, and the default budget's time zone could not be read: %w", err)
		}
	}
	s.inheritCadences(ctx, account, d.Budgets, was.Budgets)
	for i, l := range d.TeamLimits { // so that a dry run finds the stored ones
		like := cadencesLike(client.Budget{Capability: l.Capability, Cadence: l.Cadence, Models: l.Models}, d.Budgets)
		if len(like) == 1 {
			d.TeamLimits[i].Cadence = like[0]
		}
	}
	if s.skipsListed(ctx, &d) {
		return d, nil
	}
	if keepsTeams && isListed { // it is read again, since the write must not undo a team limit that is newer than the list
		d.TeamLimits = nil
		return s.putDefault(ctx, account, d)
	}
	return s.PutDefault(ctx, account, d)
}

type defaultSetCmd struct {
	Account  string        `arg:"" help:"ID of the account."`
	ID       string        `arg:"" help:"ID of the default budget."`
	Type     string        `names:"type subject" xor:"each" help:"Apply to each entity of this type, such as team. Use key for each API key."`
	Subject  string        `names:"type subject" xor:"each" help:"Who gets a separate budget: member, end_user or session. You can also name a tag, to give each value of that tag its own budget." placeholder:"NAME"`
	Under    string        `help:"Apply only below this entity, such as a team." placeholder:"ENTITY"`
	Budget   []string      `names:"budgets" sep:"none" needed:"" help:"A budget, such as usd=20/day or usd=5/day@claude-opus-*; repeatable." placeholder:"METRIC=LIMIT/PERIOD"`
	Options  budgetOptions `embed:"" envprefix:"BURSAR_"`
	Max      int           `help:"Maximum number of end users, sessions or tag values that this default budget can cover. Default: 100,000." placeholder:"N"`
	IdleDays int           `help:"Delete the budgets of an end user, session or tag value after this many days without spend. Default: 35." placeholder:"N"`

	ApprovalLimit map[string]string `names:"approval_limits" help:"Maximum amount that team leads can add to a budget in each period, such as usd=50. Requires --type or --subject=member. Repeatable." placeholder:"METRIC=AMOUNT"`

	CustomerManaged bool  `negatable:"" help:"Let customers change this default budget on the Bursar pages that you embed in your product. They can also set individual limits that are higher than the default."`
	Backfill        *bool `negatable:"" env:"-" help:"Make each new budget count the usage from earlier in the current period. Default: on. To turn it off, give --no-backfill when you create the default budget."`
	AdminFlags
	changeFlags[client.Default]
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
	return c.With(k, func(s *Conn) (err error) {
		d := copyFlags(k, client.Default{ID: c.ID, Type: c.Type, Subject: c.Subject, ApprovalLimits: map[string]int64{}})
		if d.Budgets, err = s.budgetsWith(ctx, c.Budget, &c.Options); err != nil {
			return err
		}
		for capability, text := range c.ApprovalLimit {
			if d.ApprovalLimits[capability], err = s.flagAmount(ctx, capability, "--approval-limit", text); err != nil {
				return err
			}
		}
		return table(s, defaultColumns(ctx, s)).one(s.putDefault(ctx, c.Account, d))
	})
}

type defaultListCmd struct {
	Account string `arg:"" help:"ID of the account."`
	AdminFlags
}

func (c *defaultListCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *Conn) error { return table(s, defaultColumns(ctx, s)).all(s.Defaults(ctx, c.Account)) })
}

type defaultArgs struct {
	Account string `arg:"" help:"ID of the account."`
	ID      string `arg:"" help:"ID of the default budget."`
}

type defaultGetCmd struct {
	defaultArgs
	AdminFlags
}

func (c *defaultGetCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *Conn) error { return table(s, defaultColumns(ctx, s)).one(s.Default(ctx, c.Account, c.ID)) })
}

type defaultDeleteCmd struct {
	defaultArgs
	Yes bool `short:"y" env:"-" help:"Do not ask for confirmation."`
	AdminFlags
}

func (c *defaultDeleteCmd) Run(ctx context.Context, k *kong.Context) error {
	question := fmt.Sprintf("Delete default budget %s and the budgets that it created?", c.ID)
	return c.withConfirmation(k, c.Yes, question, func(s *Conn) error { return s.DeleteDefault(ctx, c.Account, c.ID) })
}

type defaultValuesCmd struct {
	defaultArgs
	Prefix string `help:"Only end users, sessions or tag values that begin with this text." placeholder:"TEXT"`
	AdminFlags
}

func (c *defaultValuesCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *Conn) error {
		each := func(cell func(balanceRow) string) func(client.SubjectValue) string {
			return func(v client.SubjectValue) string {
				return strings.Join(mapped(v.Balances, func(b client.Balance) string { return cell(balanceRow{b, s.decimals(ctx, b.Capability)}) }), "; ")
			}
		}
		return table(s, []column[client.SubjectValue]{
			{title: "VALUE", cell: func(v client.SubjectValue) string { return v.Value }},
			{title: "LAST SEEN", cell: func(v client.SubjectValue) string { return v.LastSeen.Format(time.DateOnly) }},
			{title: "USED", cell: each(func(r balanceRow) string {
				if r.CreditRemaining != nil {
					return withModels(r.Capability+": "+describeCredits(r.CreditBalance, r.amount), r.Models)
				}
				return withModels(fmt.Sprintf("%s of %s %s/%s", r.amount(r.Used), formatLimit(r.Limit, r.capability.Decimals), r.Capability, r.Cadence.Period()), r.Models)
			})},
			{title: "BUDGET", cell: each(func(r balanceRow) string { return r.Assignment })},
		}).all(s.SubjectValues(ctx, c.Account, c.ID, c.Prefix))
	})
}

type defaultForgetCmd struct {
	defaultArgs
	Value string `arg:"" help:"The end user, session or tag value, such as u-17."`
	Yes   bool   `short:"y" env:"-" help:"Do not ask for confirmation."`
	AdminFlags
}

func (c *defaultForgetCmd) Run(ctx context.Context, k *kong.Context) error {
	question := fmt.Sprintf("Delete the budgets of %q and reset their usage? The next call starts with full budgets.", c.Value)
	return c.withConfirmation(k, c.Yes, question, func(s *Conn) error { return s.ForgetSubjectValue(ctx, c.Account, c.ID, c.Value) })
}
