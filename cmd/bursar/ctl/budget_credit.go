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

type creditCmd struct {
	Grant     creditGrantCmd     `cmd:"" help:"Grant credits to a budget that never resets. They are available on every node immediately."`
	List      creditListCmd      `cmd:"" help:"List a budget's credit grants, newest first."`
	Void      creditVoidCmd      `cmd:"" help:"Cancel a credit grant: remove its unused credits, and stop it from renewing."`
	End       creditEndCmd       `cmd:"" help:"Stop renewing a grant. Its remaining credits last until the end of its current period."`
	Debit     creditDebitCmd     `cmd:"" help:"Take credits back, for example after a chargeback, even if they were already spent. The balance may go below zero."`
	Debits    creditDebitsCmd    `cmd:"" help:"List a budget's debits, newest first."`
	Refund    creditRefundCmd    `cmd:"" help:"Refund the credits that a call used. The call's provider cost remains on record. Repeating the command does not refund the call again."`
	Statement creditStatementCmd `cmd:"" help:"Show a month's credit statement: opening balance, granted, used, expired, voided, debited and closing balance. Add --by to show revenue and margin instead."`
}

// creditRow is a grant, with the capability that says how to write its amounts.
type creditRow struct {
	client.CreditGrant
	capability client.Capability
}

func (r creditRow) amount(n int64) string { return cli.FormatAmount(n, r.capability.Decimals) }

var creditColumns = []cli.Column[creditRow]{
	{Title: "GRANT", Cell: func(r creditRow) string { return r.ID }},
	{Title: "STATUS", Cell: func(r creditRow) string { return r.Status }},
	{Title: "AMOUNT", Number: true, Cell: func(r creditRow) string { return r.amount(r.Amount) }},
	{Title: "USED", Number: true, Cell: func(r creditRow) string { return r.amount(r.Used) }},
	{Title: "EXPIRED", Number: true, Cell: func(r creditRow) string { return r.amount(r.Expired) }},
	{Title: "VOIDED", Number: true, Cell: func(r creditRow) string { return r.amount(r.Voided) }},
	{Title: "DEBITED", Number: true, Cell: func(r creditRow) string { return r.amount(r.Debited) }},
	{Title: "REMAINING", Number: true, Cell: func(r creditRow) string { return r.amount(r.Remaining) }},
	{Title: "UNIT", Cell: func(r creditRow) string { return r.capability.Unit }},
	{Title: "PRIORITY", Number: true, Cell: func(r creditRow) string { return strconv.Itoa(*r.Priority) }},
	{Title: "EXPIRES", Cell: func(r creditRow) string { return resets(cmp.Or(r.EndsAt, r.ExpiresAt)) }},
	{Title: "RENEWS", Cell: func(r creditRow) string { return cli.FormatTime(r.RenewsAt) }},
	{Title: "PRICE", Number: true, Optional: true, Cell: func(r creditRow) string { return string(r.Price) }},
	{Title: "REASON", Cell: func(r creditRow) string { return r.Reason }},
}

func creditTable(s *cli.Conn, c client.Capability) cli.Printer[client.CreditGrant] {
	return cli.TableOf(s, creditColumns, func(g client.CreditGrant) creditRow { return creditRow{g, c} })
}

type creditGrantCmd struct {
	budgetRef
	Amount string `arg:"" help:"Amount of credits to grant, such as 1000 or 25.00."`

	ID       string        `required:"" env:"-" help:"An ID of your choice, such as a payment ID. Repeating the grant with the same ID changes nothing." placeholder:"ID"`
	Priority int           `default:"50" help:"Priority of the grant, from 0 to 100. Grants with a lower number are spent first. In a tie, the grant that expires soonest is spent first, then the oldest."`
	Until    cli.Moment    `xor:"until" help:"When the credits expire; if omitted, never." placeholder:"TIME"`
	For      time.Duration `xor:"until" help:"How long until the credits expire, such as 8760h for a year. Counted from now, or from --as-of if you give it." placeholder:"DURATION"`
	Renews   string        `help:"Renew the grant each period, such as month or 30d: unused credits expire, and the amount is granted again." placeholder:"PERIOD"`
	Anchor   cli.Moment    `help:"With --renews: a date or time on which the grant renews. For example, 2027-01-15 renews a monthly grant on every 15th. Default: the start of each calendar period." placeholder:"TIME"`
	Timezone string        `help:"With --renews: the IANA time zone of the renewals. Default: UTC." placeholder:"ZONE"`
	Price    cli.PriceFlag `help:"What the credits were sold for, in the account's invoice currency. Give 0 for free credits. Default: unknown." placeholder:"PRICE"`
	AsOf     cli.Moment    `env:"-" help:"When the grant was originally made. Use this to re-enter a grant that is missing after you restore a backup." placeholder:"TIME"`
	Reason   string        `help:"Reason, which the customer sees." placeholder:"TEXT"`
	cli.AdminFlags
}

func (c *creditGrantCmd) Run(ctx context.Context, k *kong.Context) error {
	expires, err := (&endFlags{For: c.For}).time()
	if err != nil {
		return err
	}
	if expires == nil {
		expires = c.Until.OrNil()
	} else if madeAt := c.AsOf.OrNil(); madeAt != nil {
		expires = new(madeAt.Add(c.For))
	}
	g := client.CreditGrant{ID: c.ID, Priority: &c.Priority, ExpiresAt: expires, Reason: c.Reason, Price: json.Number(c.Price)}
	g.AsOf = c.AsOf.OrNil()
	if c.Renews != "" {
		g.Renews = new(client.ParseCadence(c.Renews))
		g.Renews.Timezone, g.Renews.Anchor = c.Timezone, c.Anchor.OrNil()
	} else if c.Timezone != "" || c.Anchor.OrNil() != nil {
		return cli.UsageError{Err: message.New("--anchor and --timezone apply only to a grant that renews. Add --renews, or remove --anchor and --timezone.")}
	}
	return c.With(k, func(s *cli.Conn) error {
		capability, err := c.find(ctx, s, budgetUse{credits: true, adds: true})
		if err != nil {
			return err
		}
		if g.Amount, err = cli.ParseAmount(c.Amount, capability.Decimals); err != nil {
			return cli.UsageError{Err: fmt.Errorf("amount: %w", err)}
		}
		c.Anchor.Time = s.ReadAnchor(ctx, c.Account, c.Anchor.Time, c.Timezone, nil)
		made, err := s.PutCreditGrant(ctx, c.Account, c.Assignment, g)
		if errors.Is(err, client.ErrConflict) && c.For > 0 { // a repeat counts --for from when the grant was made
			if known, unknown := s.CreditGrant(ctx, c.Account, c.Assignment, c.ID); unknown == nil && lasts(&known, c.For) {
				g.ExpiresAt = known.ExpiresAt
				made, err = s.PutCreditGrant(ctx, c.Account, c.Assignment, g)
			}
		}
		if errors.Is(err, client.ErrConflict) && (c.Until.IsDate() || c.Anchor.IsDate()) {
			zone, _ := s.ZoneOf(ctx, c.Account) // readDates has reported its error
			ofUntil, ofAnchor := cli.EarlierReadings(zone), cli.EarlierReadings(zone.Rules.Zone(c.Timezone))
			for i := 0; i < len(ofUntil) && errors.Is(err, client.ErrConflict); i++ {
				c.Until.ReadIn(ofUntil[i])
				c.Anchor.ReadIn(ofAnchor[i])
				made, err = s.PutCreditGrant(ctx, c.Account, c.Assignment, g)
			}
		}
		s.PrintWarnings(made.Warning)
		return creditTable(s, capability).One(made, err)
	})
}

// lasts reports whether a grant was made to last for a time, by a clock that may differ a little from the cluster's.
func lasts(g *client.CreditGrant, d time.Duration) bool {
	return g.ExpiresAt != nil && (g.ExpiresAt.Sub(*g.CreatedAt)-d).Abs() <= time.Minute
}

type creditListCmd struct {
	budgetRef
	cli.AdminFlags
}

func (c *creditListCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		capability, err := c.find(ctx, s, budgetUse{credits: true})
		if err != nil {
			return err
		}
		return creditTable(s, capability).All(s.CreditGrants(ctx, c.Account, c.Assignment))
	})
}

type creditVoidCmd struct {
	budgetRef
	Grant string `arg:"" help:"ID of the grant."`
	Yes   bool   `short:"y" env:"-" help:"Do not ask for confirmation."`
	cli.AdminFlags
}

func (c *creditVoidCmd) Run(ctx context.Context, k *kong.Context) error {
	question := fmt.Sprintf("Void what remains of grant %s?", c.Grant)
	return c.WithConfirmation(k, c.Yes, question, func(s *cli.Conn) error {
		capability, err := c.find(ctx, s, budgetUse{credits: true})
		if err != nil {
			return err
		}
		if err := s.VoidCreditGrant(ctx, c.Account, c.Assignment, c.Grant); err != nil {
			return err
		}
		return creditTable(s, capability).One(s.CreditGrant(ctx, c.Account, c.Assignment, c.Grant))
	})
}

type creditEndCmd struct {
	budgetRef
	Grant string `arg:"" help:"ID of a grant that renews."`
	Yes   bool   `short:"y" env:"-" help:"Do not ask for confirmation."`
	cli.AdminFlags
}

func (c *creditEndCmd) Run(ctx context.Context, k *kong.Context) error {
	if err := cli.Confirm(k, c.Yes, fmt.Sprintf("End the renewals of grant %s?", c.Grant)); err != nil {
		return err
	}
	return c.With(k, func(s *cli.Conn) error {
		capability, err := c.find(ctx, s, budgetUse{credits: true})
		if err != nil {
			return err
		}
		return creditTable(s, capability).One(s.EndCreditGrant(ctx, c.Account, c.Assignment, c.Grant))
	})
}

func debitTable(s *cli.Conn, c client.Capability) cli.Printer[client.CreditDebit] {
	return cli.Table(s, []cli.Column[client.CreditDebit]{
		{Title: "DEBIT", Cell: func(d client.CreditDebit) string { return d.ID }},
		{Title: "AMOUNT", Number: true, Cell: func(d client.CreditDebit) string { return cli.FormatAmount(d.Amount, c.Decimals) }},
		{Title: "UNIT", Cell: func(client.CreditDebit) string { return c.Unit }},
		{Title: "GRANT", Cell: func(d client.CreditDebit) string { return d.Grant }},
		{Title: "CREATED", Cell: func(d client.CreditDebit) string { return cli.FormatTime(d.CreatedAt) }},
		{Title: "REASON", Cell: func(d client.CreditDebit) string { return d.Reason }},
	})
}

type creditDebitCmd struct {
	budgetRef
	Amount string `arg:"" help:"Amount of credits to take back, such as 1000 or 25.00."`

	ID     string `required:"" env:"-" help:"An ID of your choice, such as a dispute ID. Repeating the debit with the same ID changes nothing." placeholder:"ID"`
	Grant  string `env:"-" help:"ID of the grant to take the credits from first. By default, they are taken from the grants that would be spent last." placeholder:"ID"`
	Reason string `help:"Reason, which the customer sees." placeholder:"TEXT"`
	cli.AdminFlags
}

func (c *creditDebitCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		capability, err := c.find(ctx, s, budgetUse{credits: true})
		if err != nil {
			return err
		}
		d := client.CreditDebit{ID: c.ID, Grant: c.Grant, Reason: c.Reason}
		if d.Amount, err = cli.ParseAmount(c.Amount, capability.Decimals); err != nil {
			return cli.UsageError{Err: fmt.Errorf("amount: %w", err)}
		}
		return debitTable(s, capability).One(s.PutCreditDebit(ctx, c.Account, c.Assignment, d))
	})
}

type creditDebitsCmd struct {
	budgetRef
	cli.AdminFlags
}

func (c *creditDebitsCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		capability, err := c.find(ctx, s, budgetUse{credits: true})
		if err != nil {
			return err
		}
		return debitTable(s, capability).All(s.CreditDebits(ctx, c.Account, c.Assignment))
	})
}

type creditStatementRow struct {
	client.CreditStatement
	capability client.Capability
}

func (r creditStatementRow) amount(n int64) string { return cli.FormatAmount(n, r.capability.Decimals) }

var creditStatementColumns = []cli.Column[creditStatementRow]{
	{Title: "MONTH", Cell: func(r creditStatementRow) string { return r.Month }},
	{Title: "ENTITY", Cell: func(r creditStatementRow) string { return withSubject(r.Entity, r.Subject) }},
	{Title: "OPENING", Number: true, Cell: func(r creditStatementRow) string { return r.amount(r.Opening) }},
	{Title: "GRANTED", Number: true, Cell: func(r creditStatementRow) string { return r.amount(r.Granted) }},
	{Title: "USED", Number: true, Cell: func(r creditStatementRow) string { return r.amount(r.Used) }},
	{Title: "EXPIRED", Number: true, Cell: func(r creditStatementRow) string { return r.amount(r.Expired) }},
	{Title: "VOIDED", Number: true, Cell: func(r creditStatementRow) string { return r.amount(r.Voided) }},
	{Title: "DEBITED", Number: true, Cell: func(r creditStatementRow) string { return r.amount(r.Debited) }},
	{Title: "CLOSING", Number: true, Cell: func(r creditStatementRow) string { return r.amount(r.Closing) }},
	{Title: "UNIT", Cell: func(r creditStatementRow) string { return r.capability.Unit }},
	{Title: "BUDGET", Cell: func(r creditStatementRow) string { return r.Assignment }},
}

type creditStatementCmd struct {
	Account string `arg:"" help:"ID of the account."`
	Month   string `arg:"" optional:"" help:"The month, such as 2026-12. Default: this month."`
	By      string `help:"Show revenue, model cost and margin for each group, with losses listed first. Group by customer, plan, grant, feature, model, subject:NAME or metadata:KEY." placeholder:"GROUP"`
	assignmentFilterFlags

	Admin  []string `help:"Control plane URL of a node; repeatable." env:"BURSAR_ADMIN" default:"http://127.0.0.1:7080" placeholder:"URL"`
	Output string   `short:"o" help:"Output format: table, json or csv. CSV includes every row, with amounts in both money and credits. It is grouped by customer unless --by is given." env:"BURSAR_OUTPUT" enum:"table,json,csv" default:"table"`
	cli.TokenFlags
}

func (c *creditStatementCmd) Run(ctx context.Context, k *kong.Context) error {
	f := c.filter()
	inMoney := c.By != "" || c.Output == cli.OutputCSV
	if inMoney && f.Subject != "" {
		return cli.UsageError{Err: message.New("--subject cannot be combined with --by or -o csv. Remove --subject, then look for the end user's row in the full report.")}
	}
	return cli.WithAdmin(c.Admin, &c.TokenFlags, c.Output, k, func(s *cli.Conn) error {
		if inMoney {
			return writeRevenue(ctx, s, c.Account, client.RevenueQuery{Month: c.Month, By: c.By, Entity: f.Entity, Capability: f.Capability})
		}
		row := func(x client.CreditStatement) creditStatementRow {
			return creditStatementRow{x, s.Decimals(ctx, x.Capability)}
		}
		query := client.CreditQuery{Month: c.Month, Entity: f.Entity, Subject: f.Subject, Capability: f.Capability}
		return cli.TableOf(s, creditStatementColumns, row).All(s.CreditStatements(ctx, c.Account, query))
	})
}

type defaultAdmitCmd struct {
	Account  string `arg:"" help:"ID of the account."`
	ID       string `arg:"" help:"ID of the default budget."`
	Value    string `arg:"" help:"The end user, session or tag value, such as u-17."`
	Customer string `env:"-" help:"The customer whose calls name the value. Each customer below the default has its own values." placeholder:"ID"`
	cli.AdminFlags
}

func (c *defaultAdmitCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		value, err := s.PutSubjectValueWithin(ctx, c.Account, c.ID, c.Customer, c.Value)
		columns := append([]cli.Column[balanceRow]{{Title: "BUDGET", Cell: func(r balanceRow) string { return r.Assignment }}}, balanceColumns...)
		row := func(b client.Balance) balanceRow { return balanceRow{b, s.Decimals(ctx, b.Capability)} }
		return cli.TableOf(s, columns, row).List(value.Balances, err)
	})
}

// creditsChecked is what the summary of a verification says of credits.
func creditsChecked(checked client.VerifiedRows) string {
	if checked.Credits == 0 {
		return ""
	}
	return ", credits of " + cli.Count(checked.Credits, "budget")
}

// outlook says when a budget resets. For one with credits, which never does, it says what happens to those.
func outlook(resetsAt *time.Time, b client.CreditBalance, c client.Capability) string {
	if b.CreditRemaining == nil {
		return resets(resetsAt)
	}
	return "credits: " + describeCredits(b, func(n int64) string { return cli.FormatAmount(n, c.Decimals) })
}

// describeCredits says what a budget's credits come to, and what happens to them next.
func describeCredits(b client.CreditBalance, amount func(int64) string) string {
	text := amount(*b.CreditRemaining) + " left"
	if b.Overdraft != nil && *b.Overdraft > 0 {
		text = amount(*b.Overdraft) + " overdrawn"
	}
	if e := b.NextExpiry; e != nil {
		text += fmt.Sprintf("; %s expire at %s", amount(e.Amount), cli.FormatTime(&e.At))
	}
	if e := b.NextRenewal; e != nil {
		text += fmt.Sprintf("; %s will be granted at %s", amount(e.Amount), cli.FormatTime(&e.At))
	}
	return text
}
