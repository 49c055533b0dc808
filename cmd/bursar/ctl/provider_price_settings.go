package ctl

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/preset"
)

type pricesDiscountCmd struct {
	Name    string `arg:"" optional:"" name:"seller" help:"The vendor whose prices are discounted, such as anthropic, or some of its models, such as 'bedrock/claude-opus-*'. Omit it to list the discounts."`
	Percent string `arg:"" optional:"" help:"Discount in percent, such as 12.5. Give 0 to remove the discount."`
	cli.AdminFlags
}

var discountColumns = []cli.Column[client.PriceDiscount]{
	{Title: "SELLER", Cell: func(d client.PriceDiscount) string { return d.Name }},
	{Title: "PERCENT OFF", Number: true, Cell: func(d client.PriceDiscount) string { return d.Percent }},
	{Title: "MODELS", Number: true, Cell: func(d client.PriceDiscount) string { return strconv.Itoa(d.Models) }},
}

func (c *pricesDiscountCmd) Run(ctx context.Context, k *kong.Context) error {
	percent := strings.TrimSuffix(c.Percent, "%")
	if c.Name != "" && percent == "" {
		return cli.UsageError{Err: message.New("The percentage is missing. Give it after the name, as in: bursar prices discount anthropic 10")}
	}
	return c.With(k, func(s *cli.Conn) error {
		switch percent {
		case "":
			layers, err := s.PriceLayers(ctx)
			return cli.Table(s, discountColumns).List(*cmp.Or(layers.Discounts, &[]client.PriceDiscount{}), err)
		case "0":
			return s.DeletePriceDiscount(ctx, c.Name)
		}
		return cli.Table(s, discountColumns).One(s.PutPriceDiscount(ctx, client.PriceDiscount{Name: c.Name, Percent: percent}))
	})
}

type pricesRefreshCmd struct {
	Public bool   `xor:"source" env:"-" help:"Refresh from LiteLLM's public price map on GitHub."`
	From   string `xor:"source" env:"-" help:"Refresh from the price map at this URL." placeholder:"URL"`
	Off    bool   `xor:"source,now,take" env:"-" help:"Stop the refresh. The prices stay as they are."`

	Now      bool   `xor:"now" env:"-" help:"Refresh the prices now. If the daily refresh is off, this also turns it on, with the public price map as its source."`
	TakeOver string `xor:"take" env:"-" help:"Refresh now, and let this and later refreshes overwrite imported prices. Give 'all' to include the prices that you imported yourself. Give 'unknown' to include only older imports, for which Bursar did not record who imported them." placeholder:"WHICH"`
	cli.AdminFlags
}

var refreshColumns = []cli.Column[client.PriceRefresh]{
	{Title: "DAILY REFRESH", Cell: func(r client.PriceRefresh) string { return cli.YesNo(r.URL != "") }},
	{Title: "FROM", Cell: func(r client.PriceRefresh) string { return r.URL }},
}

// Help is shown below the flags' summary.
func (*pricesRefreshCmd) Help() string {
	return "Run this command without flags to see the current setting. When you turn on the daily refresh, the first refresh starts immediately. Each refresh appears in the audit trail as prices.refresh."
}

func (c *pricesRefreshCmd) Run(ctx context.Context, k *kong.Context) error {
	if c.Public {
		c.From = preset.PublicPriceMap
	}
	return c.With(k, func(s *cli.Conn) error {
		layers, err := s.PriceLayers(ctx)
		if err != nil {
			return err
		}
		if c.Now || c.TakeOver != "" {
			c.From = cmp.Or(c.From, layers.RefreshURL, preset.PublicPriceMap)
		}
		if c.From == "" && !c.Off {
			return cli.Table(s, refreshColumns).One(client.PriceRefresh{URL: layers.RefreshURL}, nil)
		}
		set, err := s.PutPriceRefresh(ctx, client.PriceRefresh{URL: c.From, Now: c.Now, TakeOver: c.TakeOver})
		if err == nil && !c.Off && c.TakeOver == "" && layers.OwnImports > 0 {
			fmt.Fprintf(k.Stderr, "note: The refresh does not update the prices that you imported (%s). To overwrite them too, use --take-over all.\n",
				cli.Count(layers.OwnImports, "model"))
		}
		return cli.Table(s, refreshColumns).One(set, err)
	})
}
