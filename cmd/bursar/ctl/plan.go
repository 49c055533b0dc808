package ctl

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/message"
)

// allowanceFlags make a policy a plan.
type allowanceFlags struct {
	Allowance         string        `names:"allowance.capability allowance.amount allowance.cadence.every allowance.cadence.count" help:"Credits included with each seat, such as credits=1000/month. This turns the policy into a subscription plan. To put a customer on the plan, use bursar entity plan." placeholder:"METRIC=AMOUNT/PERIOD"`
	RollOver          string        `names:"allowance.roll_over" help:"Maximum unused credits per seat that roll over to the next period." placeholder:"AMOUNT"`
	Price             cli.PriceFlag `names:"allowance.price" help:"What a seat costs in each period, in the account's invoice currency." placeholder:"PRICE"`
	OveragePrice      cli.PriceFlag `names:"allowance.overage_price" help:"Price of each credit that a customer uses beyond the plan's included credits (overage)." placeholder:"PRICE"`
	AllowanceTimezone string        `names:"allowance.cadence.timezone" help:"IANA time zone in which customers' billing periods start and end. Default: UTC." placeholder:"ZONE"`
}

// read returns the allowance that the flags describe, or nil.
func (f *allowanceFlags) read(ctx context.Context, s *cli.Conn, of policyRef) (a *client.PlanAllowance, err error) {
	switch {
	case *f == allowanceFlags{}:
		return nil, nil
	case f.Allowance != "":
		a, err = s.ParseAllowance(ctx, f.Allowance, "--allowance")
	case s.Changes.Keeps():
		var stored client.Policy
		if stored, err = s.Policy(ctx, of.Account, of.ID); errors.Is(err, client.ErrNotFound) {
			err = nil
		}
		a = stored.Allowance
	}
	if err != nil {
		return nil, fmt.Errorf("--allowance %w", err)
	}
	if a == nil {
		return nil, cli.UsageError{Err: message.New("--roll-over, --allowance-timezone, --price and --overage-price work only on a plan with included credits. Add --allowance, such as --allowance credits=1000/month.")}
	}
	a.Price, a.OveragePrice = json.Number(f.Price), json.Number(f.OveragePrice)
	a.Cadence.Timezone = f.AllowanceTimezone
	a.RollOver, err = s.FlagAmount(ctx, a.Capability, "--roll-over", f.RollOver)
	return a, err
}

// periodEnd is the value of --at that stands for the end of the present period.
const periodEnd = "period-end"

type entityPlanCmd struct {
	Account          string        `arg:"" help:"ID of the account."`
	Entity           string        `arg:"" help:"ID of the customer."`
	Plan             *string       `arg:"" optional:"" help:"ID of the plan to put the customer on. A plan is a policy created with --allowance. To see the customer's current plan, omit this argument and all flags."`
	Cancel           bool          `names:"plan" help:"Cancel the plan, so that its allowance no longer renews. Remaining credits last until the period ends, and credit packs are kept."`
	Quantity         *int64        `names:"quantity" help:"Number of seats. Default: 1." placeholder:"N"`
	Anchor           string        `names:"anchor" help:"Date that sets the customer's billing cycle. For example, 2027-01-15 starts monthly periods on the 15th. Changing this date ends the current period and starts a full new one. Default: the existing cycle is kept, and a first plan's cycle starts now." placeholder:"TIME"`
	ExtendTo         cli.Moment    `names:"extend_to" help:"Extend the current billing period to this time, for example to lengthen a trial. The customer gets no extra credits. A plan change scheduled before this time is postponed." placeholder:"TIME"`
	Then             *string       `names:"then" xor:"then" help:"Plan to switch the customer to later. The switch happens at the end of the billing period, unless you set a time with --at." placeholder:"PLAN"`
	ThenCancel       bool          `names:"then" xor:"then" help:"Schedule a cancellation at the time in --at."`
	NoThen           bool          `names:"then" xor:"then" help:"Cancel the plan change or cancellation that is scheduled for this customer."`
	ThenQuantity     int64         `names:"then" help:"Number of seats after the scheduled plan change. Default: 1, or the value of --quantity if the customer has no active plan yet." placeholder:"N"`
	ThenOverageLimit string        `names:"then" help:"Overage limit after the scheduled change. Default: unchanged, or 0 if the new plan has no overage price." placeholder:"AMOUNT"`
	At               string        `names:"then" help:"When the scheduled change happens: a time, or period-end (the default)." placeholder:"TIME"`
	Paused           bool          `negatable:"" help:"Pause the plan. While it is paused, the plan does not renew, and the customer cannot use its included credits or run up overage. They can still spend credit packs."`
	OverageLimit     string        `names:"overage_limit" help:"Maximum credits that the customer may use beyond their balance in each billing period." placeholder:"AMOUNT"`
	Price            cli.PriceFlag `help:"Price per seat for this customer, instead of the plan's price." placeholder:"PRICE"`
	Used             string        `names:"used" help:"When you give a customer their first plan, count this many credits as already used in the current period." placeholder:"AMOUNT"`
	AsOf             cli.Moment    `names:"as_of" help:"Time at which this change happened in your billing system. If Bursar has already applied a more recent change, it ignores this one." placeholder:"TIME"`
	cli.AdminFlags
	cli.ChangeFlags[client.EntityPlan]
}

// Help is shown below the flags' summary.
func (*entityPlanCmd) Help() string {
	return "The number of seats and the overage limit stay the same unless you change them, and a paused plan stays paused. Switching to another plan cancels any scheduled change, and removes any custom price set with --price."
}

func (c *entityPlanCmd) Run(ctx context.Context, k *kong.Context) error {
	namesPlan := c.Plan != nil || c.Cancel
	onlyShows := !namesPlan && !cli.AsksForChange(k)
	switch {
	case c.Plan != nil && c.Cancel:
		return cli.UsageError{Err: message.New("You gave both a plan ID and --cancel. To cancel now, remove the plan ID. To cancel at the end of the billing period, use --then-cancel instead of --cancel.")}
	case !namesPlan && cli.Replaces(k):
		return cli.UsageError{Err: message.New("You used --replace without a plan ID. Add the plan ID after the customer ID, or add --cancel to end the customer's plan.")}
	}
	return c.With(k, func(s *cli.Conn) error {
		stored, err := s.EntityPlan(ctx, c.Account, c.Entity)
		if err != nil || onlyShows {
			return cli.Table(s, planColumns(ctx, s)).One(stored, err)
		}
		// With nothing but the present plan, the command may be meant to end a pause or a cancellation.
		onlyRepeatsPlan := c.Plan != nil && *c.Plan == stored.Plan && !cli.AsksForChange(k) && !c.Keep
		mayUndo := stored.Paused || stored.Then != nil
		if onlyRepeatsPlan && mayUndo {
			const format = "%s is already on this plan, so nothing was changed.\nThe plan is paused, or has a scheduled change or cancellation. To keep the customer on this plan and make it active, run:\n  %s"
			return cli.UsageError{Err: message.New(format, cli.Visible(c.Entity), cli.CommandWith(k, "--no-paused", "--no-then"))}
		}
		if namesPlan {
			s.Changes.Edit.Named = append(s.Changes.Edit.Named, c.replacedFields(&stored)...)
		}
		want := cli.CopyFlags(k, client.EntityPlan{Plan: cli.TextOf(c.Plan), AsOf: c.AsOf.OrNil(), ExtendTo: c.ExtendTo.OrNil()})
		if !namesPlan {
			want.Plan = stored.Plan
		}
		if err := c.complete(ctx, s, &want, &stored); err != nil {
			return err
		}
		stored, err = s.PutEntityPlan(ctx, c.Account, c.Entity, want)
		s.PrintWarnings(stored.Warnings...)
		return cli.Table(s, planColumns(ctx, s)).One(stored, err)
	})
}

// replacedFields returns what does not stay once a plan is named: a pending change would undo another plan or a
// cancellation, and a price was agreed for one plan.
func (c *entityPlanCmd) replacedFields(stored *client.EntityPlan) []string {
	last := cmp.Or(stored.Plan, cmp.Or(stored.Period, &client.PlanPeriod{}).Plan)
	switch {
	case c.Cancel:
		return []string{"plan", "then"}
	case *c.Plan != last:
		return []string{"plan", "then", "price"}
	}
	return []string{"plan"}
}

// amendedChange returns the pending change if the flags alter only its time, seats or overage limit. It is nil if they
// describe a new one.
func (c *entityPlanCmd) amendedChange(stored *client.EntityPlan, keepsPlan bool) *client.PlanChange {
	namesNext := c.Then != nil || c.ThenCancel || c.NoThen
	if !keepsPlan || namesNext || stored.Then == nil {
		return nil
	}
	if isCancellation := stored.Then.Plan == ""; isCancellation && c.ThenQuantity != 0 {
		return nil
	}
	return stored.Then
}

// complete reads the flags that depend on the plan: amounts are in its metric, and dates in its time zone.
func (c *entityPlanCmd) complete(ctx context.Context, s *cli.Conn, want, stored *client.EntityPlan) (err error) {
	terms := client.PlanAllowance{Capability: stored.Capability, Cadence: *cmp.Or(stored.Cadence, &client.Cadence{})}
	if id := cmp.Or(want.Plan, cli.TextOf(c.Then)); id != "" {
		if p, err := s.Policy(ctx, c.Account, id); err == nil && p.Allowance != nil { // otherwise the write says what is wrong
			terms = *p.Allowance
		}
	}
	if terms.Capability == "" && c.OverageLimit+c.Used != "" {
		return cli.UsageError{Err: message.New("To use --overage-limit or --used, choose a plan that includes credits and that you have permission to view. To see the plans, run `bursar policy list`.")}
	}
	if want.OverageLimit, err = s.FlagAmount(ctx, terms.Capability, "--overage-limit", c.OverageLimit); err != nil {
		return err
	}
	optional := func(flag, text string) (*int64, error) {
		if text == "" {
			return nil, nil
		}
		n, err := s.FlagAmount(ctx, terms.Capability, flag, text)
		return &n, err
	}
	if want.Used, err = optional("--used", c.Used); err != nil {
		return err
	}
	if c.Quantity != nil {
		if want.Quantity = *c.Quantity; want.Quantity < 1 {
			return cli.UsageError{Err: message.New("--quantity must be at least 1, not %d. To end the plan, use --cancel.", want.Quantity)}
		}
	}
	readTime := func(flag, text string) (*time.Time, error) {
		t, err := cli.ParseTime(text)
		if err != nil {
			return nil, cli.UsageError{Err: fmt.Errorf("%s: %w", flag, err)}
		}
		return new(s.ReadAnchor(ctx, c.Account, t, terms.Cadence.Timezone, nil)), nil
	}
	if c.Anchor != "" {
		if want.Anchor, err = readTime("--anchor", c.Anchor); err != nil {
			return err
		}
	}
	var changesAt *time.Time
	pending := c.amendedChange(stored, s.Changes.Keeps() && want.Plan == stored.Plan)
	switch hasChange := c.Then != nil || c.ThenCancel || c.ThenQuantity != 0; {
	case !hasChange && c.At+c.ThenOverageLimit == "":
		return nil
	case pending != nil && c.At == "":
		changesAt = &pending.At
	case !hasChange && pending == nil:
		return cli.UsageError{Err: message.New("--at and --then-overage-limit apply to a scheduled change. Add --then, --then-quantity or --then-cancel.")}
	case cmp.Or(c.At, periodEnd) != periodEnd:
		if changesAt, err = readTime("--at", c.At); err != nil {
			return err
		}
	case stored.Period == nil || want.Anchor != nil:
		return cli.UsageError{Err: message.New("Add --at with a date or time for the scheduled change. You are setting a first plan or a new --anchor, so the end of the billing period is not known yet.")}
	default:
		changesAt = &stored.Period.End
	}
	want.Then = &client.PlanChange{At: *changesAt}
	if want.Then.OverageLimit, err = optional("--then-overage-limit", c.ThenOverageLimit); err != nil {
		return err
	}
	if pending != nil {
		want.Then.Plan = pending.Plan
		want.Then.Quantity = cmp.Or(c.ThenQuantity, pending.Quantity)
		want.Then.OverageLimit = cmp.Or(want.Then.OverageLimit, pending.OverageLimit)
		return nil
	}
	if !c.ThenCancel {
		want.Then.Plan, want.Then.Quantity = *cmp.Or(c.Then, &want.Plan), c.ThenQuantity
	}
	if startsLater := want.Plan == ""; startsLater {
		want.Then.Quantity = cmp.Or(c.ThenQuantity, want.Quantity)
	}
	return nil
}

// cellAmount writes an amount of a capability for a table. It is empty without a capability.
func cellAmount(ctx context.Context, s *cli.Conn, of string, n int64) string {
	capability, err := s.CapabilityByID(ctx, of)
	if err != nil {
		return ""
	}
	return cli.FormatAmount(n, capability.Decimals)
}

// planTermColumns returns the columns for a plan's roll-over and prices. They are empty for any other policy.
func planTermColumns(ctx context.Context, s *cli.Conn) []cli.Column[client.Policy] {
	column := func(title string, cell func(*client.PlanAllowance) string) cli.Column[client.Policy] {
		return cli.Column[client.Policy]{Title: title, Number: true, Optional: true, Cell: func(p client.Policy) string {
			if p.Allowance == nil {
				return ""
			}
			return cell(p.Allowance)
		}}
	}
	return []cli.Column[client.Policy]{
		column("ROLL-OVER", func(a *client.PlanAllowance) string {
			if a.RollOver == 0 {
				return ""
			}
			return cellAmount(ctx, s, a.Capability, a.RollOver)
		}),
		column("PRICE", func(a *client.PlanAllowance) string { return a.Price.String() }),
		column("OVERAGE PRICE", func(a *client.PlanAllowance) string { return a.OveragePrice.String() }),
	}
}

func planColumns(ctx context.Context, s *cli.Conn) []cli.Column[client.EntityPlan] {
	type row = client.EntityPlan
	ofPeriod := func(cell func(*client.PlanPeriod) string) func(row) string {
		return func(p row) string {
			if p.Period == nil {
				return ""
			}
			return cell(p.Period)
		}
	}
	return []cli.Column[row]{
		{Title: "ENTITY", Cell: func(p row) string { return p.Entity }},
		{Title: "PLAN", Cell: func(p row) string { return withSeats(p.Plan, p.Quantity) }},
		{Title: "STATUS", Cell: func(p row) string { return p.Status }},
		{Title: "BALANCE", Number: true, Cell: func(p row) string { return cellAmount(ctx, s, p.Capability, p.Balance) }},
		{Title: "USED", Number: true, Cell: ofPeriod(func(p *client.PlanPeriod) string { return cellAmount(ctx, s, p.Capability, p.Used) })},
		{Title: "OVERAGE LIMIT", Number: true, Cell: func(p row) string { return cellAmount(ctx, s, p.Capability, p.OverageLimit) }},
		{Title: "OWN PRICE", Number: true, Optional: true, Cell: func(p row) string { return string(p.Price) }},
		{Title: "PERIOD ENDS", Cell: ofPeriod(func(p *client.PlanPeriod) string { return cli.FormatTime(&p.End) })},
		{Title: "THEN", Cell: func(p row) string {
			if p.Then == nil {
				return ""
			}
			zone, _ := s.ZoneOf(ctx, s.NamedAccount) // a time says its offset, so UTC is right, too
			return cmp.Or(withSeats(p.Then.Plan, p.Then.Quantity), "cancelled") + " at " + p.Then.At.In(zone.Location()).Format(time.RFC3339)
		}},
	}
}

func withSeats(plan string, quantity int64) string {
	if quantity <= 1 || plan == "" {
		return plan
	}
	return plan + " (" + strconv.FormatInt(quantity, 10) + " seats)"
}
