package ctl

import (
	"context"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
)

type statementBuyerCmd struct {
	Account string   `arg:"" help:"ID of the account."`
	Entity  string   `arg:"" help:"ID of the org, or of another entity that is billed."`
	Name    string   `help:"Legal name." env:"-" xor:"name"`
	Address []string `list:"whole" help:"A line of the address; repeatable." sep:"none" placeholder:"LINE" env:"-" xor:"address"`
	TaxID   string   `help:"Tax number." placeholder:"ID" env:"-" xor:"tax"`
	Contact string   `help:"An email address, a telephone number or a department." env:"-" xor:"contact"`
	Clear   bool     `names:"name address tax_id contact" help:"Remove this entity's billing details, so that its statements use the account's billing details again." env:"-" xor:"name,address,tax,contact"`
	AdminFlags
	changeFlags[client.Party]
}

// Help implements kong's HelpProvider.
func (*statementBuyerCmd) Help() string {
	return "Without flags, this command shows the current billing details. Changes do not affect finalized statements."
}

var buyerColumns = []column[client.Party]{
	{title: "NAME", cell: func(p client.Party) string { return p.Name }},
	{title: "ADDRESS", cell: func(p client.Party) string { return strings.Join(p.Address, ", ") }},
	{title: "TAX ID", cell: func(p client.Party) string { return p.TaxID }},
	{title: "CONTACT", cell: func(p client.Party) string { return p.Contact }},
}

func (c *statementBuyerCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *Conn) error {
		if !asksForChange(k) {
			return table(s, buyerColumns).one(s.Buyer(ctx, c.Account, c.Entity))
		}
		return table(s, buyerColumns).one(s.PutBuyer(ctx, c.Account, c.Entity, client.Party{Name: c.Name, Address: c.Address, TaxID: c.TaxID, Contact: c.Contact}))
	})
}
