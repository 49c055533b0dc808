package ctl

import (
	"context"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
)

type statementBuyerCmd struct {
	Account string   `arg:"" help:"ID of the account."`
	Entity  string   `arg:"" help:"ID of the org, or of another entity that is billed."`
	Name    string   `help:"Legal name." env:"-" xor:"name"`
	Address []string `list:"whole" help:"A line of the address; repeatable." sep:"none" placeholder:"LINE" env:"-" xor:"address"`
	TaxID   string   `help:"Tax number." placeholder:"ID" env:"-" xor:"tax"`
	Contact string   `help:"An email address, a telephone number or a department." env:"-" xor:"contact"`
	Clear   bool     `names:"name address tax_id contact" help:"Remove this entity's billing details, so that its statements use the account's billing details again." env:"-" xor:"name,address,tax,contact"`
	cli.AdminFlags
	cli.ChangeFlags[client.Party]
}

// Help implements kong's HelpProvider.
func (*statementBuyerCmd) Help() string {
	return "Without flags, this command shows the current billing details. Changes do not affect finalized statements."
}

var buyerColumns = []cli.Column[client.Party]{
	{Title: "NAME", Cell: func(p client.Party) string { return p.Name }},
	{Title: "ADDRESS", Cell: func(p client.Party) string { return strings.Join(p.Address, ", ") }},
	{Title: "TAX ID", Cell: func(p client.Party) string { return p.TaxID }},
	{Title: "CONTACT", Cell: func(p client.Party) string { return p.Contact }},
}

func (c *statementBuyerCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		if !cli.AsksForChange(k) {
			return cli.Table(s, buyerColumns).One(s.Buyer(ctx, c.Account, c.Entity))
		}
		return cli.Table(s, buyerColumns).One(s.PutBuyer(ctx, c.Account, c.Entity, client.Party{
			Name: c.Name, Address: c.Address, TaxID: c.TaxID, Contact: c.Contact,
		}))
	})
}
