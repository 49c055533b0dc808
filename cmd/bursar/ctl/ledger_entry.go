package ctl

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
)

var entryColumns = []cli.Column[client.ManualEntry]{
	{Title: "ENTRY", Cell: func(x client.ManualEntry) string { return x.ID }},
	{Title: "DATE", Cell: func(x client.ManualEntry) string { return x.Date }},
	{Title: "FOR", Cell: func(x client.ManualEntry) string { return cmp.Or(x.Member, x.Entity) }},
	{Title: "MOVED FROM", Cell: func(x client.ManualEntry) string { return cmp.Or(x.FromMember, x.FromEntity) }},
	{Title: "PROVIDER", Cell: func(x client.ManualEntry) string { return x.Provider }},
	{Title: "AMOUNT", Number: true, Cell: func(x client.ManualEntry) string { return dollars(x.USD) }},
	{Title: "REVERSED", Cell: func(x client.ManualEntry) string { return cli.YesNo(x.Reversed) }},
	{Title: "REASON", Cell: func(x client.ManualEntry) string { return x.Reason }},
}

// signedDollars is a flag whose value may begin with a minus sign, in nano-dollars.
type signedDollars int64

// Decode implements kong.MapperValue.
func (d *signedDollars) Decode(k *kong.DecodeContext) error {
	text, isNegative := strings.CutPrefix(k.Scan.Pop().String(), "-")
	amount, err := cli.ParseAmount(text, usdDecimals)
	if *d = signedDollars(amount); isNegative {
		*d = -*d
	}
	return err
}

type ledgerBookCmd struct {
	Account    string        `arg:"" help:"ID of the account."`
	Amount     signedDollars `required:"" env:"-" help:"Amount in dollars; negative for a refund." placeholder:"USD"`
	Provider   string        `required:"" env:"-" help:"Provider or vendor that billed or refunded the amount." placeholder:"ID"`
	Reason     string        `required:"" env:"-" help:"Reason, recorded on the ledger's lines." placeholder:"TEXT"`
	Entity     string        `aliases:"team" env:"-" help:"Team or other entity to charge. Default: the member's team." placeholder:"ID"`
	Member     string        `env:"-" help:"Member to charge." placeholder:"EMAIL"`
	FromEntity string        `aliases:"from-team" env:"-" help:"Move the amount away from this team or other entity." placeholder:"ID"`
	FromMember string        `env:"-" help:"Move the amount away from this member." placeholder:"EMAIL"`
	Date       string        `env:"-" help:"Date of the entry. Default: today." placeholder:"DATE"`
	ID         string        `env:"-" help:"Idempotency key: an entry with the same ID is booked only once." placeholder:"ID"`
	DryRun     bool          `help:"Show the result without changing anything."`
	cli.AdminFlags
}

func (c *ledgerBookCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		x, err := s.CreateManualEntry(ctx, c.Account, client.ManualEntry{
			ID: c.ID, Entity: c.Entity, Member: c.Member, FromEntity: c.FromEntity, FromMember: c.FromMember,
			Provider: c.Provider, Date: c.Date, USD: int64(c.Amount), Reason: c.Reason, DryRun: c.DryRun,
		})
		warnOfBooking(s, x.Stops, x.Warnings)
		if x.DryRun {
			fmt.Fprintln(s.Warnings, "Dry run: nothing was written.")
		}
		return cli.Table(s, entryColumns).One(x, err)
	})
}

type ledgerEntriesCmd struct {
	Account string `arg:"" help:"ID of the account."`
	cli.AdminFlags
}

func (c *ledgerEntriesCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error { return cli.Table(s, entryColumns).All(s.ManualEntries(ctx, c.Account)) })
}

type ledgerReverseCmd struct {
	Account string `arg:"" help:"ID of the account."`
	Entry   string `arg:"" help:"ID of the manual entry."`
	cli.AdminFlags
}

func (c *ledgerReverseCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		return cli.Table(s, entryColumns).One(s.ReverseManualEntry(ctx, c.Account, c.Entry))
	})
}
