package ctl

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math/big"
	"strconv"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
)

type pricesCmd struct {
	List     pricesListCmd     `cmd:"" help:"List the models, what a million tokens cost, and where each price is from."`
	Show     pricesShowCmd     `cmd:"" help:"Show all prices of a model."`
	Set      pricesSetCmd      `cmd:"" help:"Override the prices of a model."`
	Unset    pricesUnsetCmd    `cmd:"" help:"Remove a model's price override."`
	Import   pricesImportCmd   `cmd:"" help:"Import prices from a JSON file in LiteLLM's format. By default, previously imported models that are not in the file keep their prices."`
	Discount pricesDiscountCmd `cmd:"" help:"Set a percentage discount on the list prices of one vendor, such as anthropic, or list the discounts."`
	Refresh  pricesRefreshCmd  `cmd:"" help:"Turn on daily price updates, or show their source."`
	Versions pricesVersionsCmd `cmd:"" help:"List the versions of the imported prices, newest first."`
}

type pricesImportCmd struct {
	File        string     `arg:"" help:"JSON file of prices, in the format of LiteLLM's model_prices_and_context_window.json. Give - to read standard input."`
	Replace     bool       `help:"Remove imported models that are not in the file, and report how many lose their price."`
	EffectiveAt cli.Moment `help:"Apply the prices to usage from this time on. Default: now." placeholder:"TIME"`
	cli.AdminFlags
}

var storedPricesColumns = []cli.Column[client.StoredPrices]{
	{Title: "VERSION", Number: true, Cell: func(p client.StoredPrices) string { return versionText(p.Version) }},
	{Title: "EFFECTIVE", Cell: func(p client.StoredPrices) string { return effective(p.EffectiveAt) }},
	{Title: "MODELS", Number: true, Cell: func(p client.StoredPrices) string { return strconv.Itoa(p.Models) }},
	{Title: "NOT CHARGED", Cell: func(p client.StoredPrices) string {
		fields := make([]string, len(p.Ignored))
		for i, f := range p.Ignored {
			fields[i] = f.Field
		}
		return strings.Join(fields, ",")
	}},
}

func versionText(n *uint64) string {
	if n == nil {
		return ""
	}
	return strconv.FormatUint(*n, 10)
}

// effective says from when on a version counts.
func effective(at *time.Time) string {
	if at == nil {
		return "always"
	}
	return at.UTC().Format(time.RFC3339)
}

func (c *pricesImportCmd) Run(ctx context.Context, k *kong.Context) error {
	data, err := readPriceMap(c.File)
	if err != nil {
		return cli.InFile(c.File, err)
	}
	return c.With(k, func(s *cli.Conn) error {
		if !c.Replace {
			stored, err := s.MergePrices(ctx, data, c.EffectiveAt.Time)
			warnOfMissingPrices(s, stored.WithoutPrice)
			return cli.Table(s, storedPricesColumns).One(stored, err)
		}
		stored, err := s.PutPrices(ctx, data, c.EffectiveAt.Time)
		warnOfMissingPrices(s, stored.WithoutPrice)
		if err = cli.Table(s, storedPricesColumns).One(stored, err); err != nil || s.Format == cli.OutputJSON {
			return err
		}
		_, err = fmt.Fprintf(s.Out, "Of the models that were removed, %d now have no price, and %d still get a price from another entry in the price book.\n", stored.Unpriced, stored.Dropped-stored.Unpriced)
		return err
	})
}

func warnOfMissingPrices(s *cli.Conn, models []string) {
	const most = 20
	if len(models) == 0 {
		return
	}
	names := strings.Join(cli.Mapped(models[:min(len(models), most)], cli.Visible), ", ")
	if len(models) > most {
		names += " and more"
	}
	fmt.Fprintf(s.Warnings, "warning: the file has no price for %s. The file overrides the built-in prices, so these models now have no price. Gateways will refuse them "+
		"under a hard dollar budget. Add input_cost_per_token and output_cost_per_token to each entry, in dollars per token.\n", names)
}

func readPriceMap(path string) (json.RawMessage, error) {
	data, err := cli.ReadInput(path, price.MaxMapBytes)
	if err != nil {
		return nil, err
	}
	return price.Document(data)
}

// versionFlag chooses a version.
type versionFlag struct {
	Version uint64 `help:"Only this version of the imported prices. Default: the current prices from all sources." placeholder:"N"`
}

type pricesListCmd struct {
	Search []string `arg:"" optional:"" help:"Only models whose name or provider has these words."`
	Source string   `help:"Only prices from this source: override, imported or builtin." placeholder:"LAYER"`
	versionFlag
	cli.AdminFlags
}

// modelRow is a model with its most common prices.
type modelRow struct {
	Name     string      `json:"-"`
	Source   string      `json:"-"`
	AliasOf  string      `json:"alias_of"`
	Provider string      `json:"litellm_provider"`
	Input    json.Number `json:"input_cost_per_token"`
	Cached   json.Number `json:"cache_read_input_token_cost"`
	Output   json.Number `json:"output_cost_per_token"`
}

var modelColumns = []cli.Column[modelRow]{
	{Title: "MODEL", Cell: func(r modelRow) string { return r.Name }},
	{Title: "PROVIDER", Cell: func(r modelRow) string { return r.Provider }},
	{Title: "INPUT", Number: true, Cell: func(r modelRow) string { return perMillion(r.Input) }},
	{Title: "CACHED", Number: true, Cell: func(r modelRow) string { return perMillion(r.Cached) }},
	{Title: "OUTPUT", Number: true, Cell: func(r modelRow) string { return perMillion(r.Output) }},
	{Title: "SOURCE", Cell: func(r modelRow) string {
		if r.AliasOf != "" {
			return r.Source + ", as " + r.AliasOf
		}
		return r.Source
	}},
}

// perMillion writes the price of a million units in USD, exactly.
func perMillion(usd json.Number) string {
	n, ok := new(big.Rat).SetString(usd.String())
	if !ok {
		return ""
	}
	const digits = 30 // as many as a price may have
	return strings.TrimSuffix(strings.TrimRight(n.Mul(n, big.NewRat(1_000_000, 1)).FloatString(digits), "0"), ".")
}

func (c *pricesListCmd) Run(ctx context.Context, k *kong.Context) error {
	if c.Version != 0 && (len(c.Search) > 0 || c.Source != "") {
		return cli.UsageError{Err: message.New("--version lists all models of a version. Leave out the search text and --source.")}
	}
	return c.With(k, func(s *cli.Conn) error {
		book, err := s.Prices(ctx, client.PricesFilter{Version: c.Version})
		if err != nil {
			return err
		}
		items, err := c.models(ctx, s, book)
		if err != nil {
			return err
		}
		if s.Format == cli.OutputJSON {
			return cli.WriteJSON(s.Out, struct {
				client.PriceBook
				Items []client.ModelPrice `json:"items"`
			}{book, append([]client.ModelPrice{}, items...)})
		}
		rows := make([]modelRow, len(items))
		for i, m := range items {
			rows[i] = modelRow{Name: m.Model, Source: m.Source}
			if err := json.Unmarshal(m.Prices, &rows[i]); err != nil {
				return err
			}
		}
		return cli.Table(s, modelColumns).List(rows, nil)
	})
}

// models returns what the flags select: the models of book, or those of all layers.
func (c *pricesListCmd) models(ctx context.Context, s *cli.Conn, book client.PriceBook) (items []client.ModelPrice, err error) {
	if c.Version == 0 {
		return client.Collect(s.ModelPrices(ctx, client.ModelPriceFilter{Search: strings.Join(c.Search, " "), Source: c.Source}))
	}
	var models map[string]json.RawMessage
	err = json.Unmarshal(book.Prices.Prices, &models)
	for _, name := range sorting.Keys(models) {
		items = append(items, client.ModelPrice{Model: name, Source: client.SourceImported, Hides: []string{}, Prices: models[name]})
	}
	return items, err
}

type pricesShowCmd struct {
	Model string `arg:"" help:"Name of the model, as you would write it in an API call."`
	versionFlag
	cli.AdminFlags
}

// priceRow is one field of a model.
type priceRow struct{ field, value string }

var priceColumns = []cli.Column[priceRow]{
	{Title: "FIELD", Cell: func(r priceRow) string { return r.field }},
	{Title: "USD PER UNIT", Cell: func(r priceRow) string { return r.value }},
}

func (c *pricesShowCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		book, err := s.Prices(ctx, client.PricesFilter{Version: c.Version, Model: c.Model})
		if err != nil {
			return err
		}
		if s.Format == cli.OutputJSON {
			return cli.WriteJSON(s.Out, book)
		}
		rows, err := priceRows(book)
		return cli.Table(s, priceColumns).List(rows, err)
	})
}

// onlyModel returns the one model of an answer, with its numbers as they are written.
func onlyModel(book client.PriceBook) (name string, fields map[string]any, err error) {
	d := json.NewDecoder(bytes.NewReader(book.Prices.Prices))
	d.UseNumber()
	var models map[string]map[string]any
	if err := d.Decode(&models); err != nil {
		return "", nil, err
	}
	for name, fields := range models {
		return name, fields, nil
	}
	return "", nil, message.New("The model's prices cannot be shown, because the server returned none. To see which models have prices, run bursar prices list.")
}

// priceRows lists the one model of an answer: where it stands, then its prices.
func priceRows(book client.PriceBook) ([]priceRow, error) {
	name, fields, err := onlyModel(book)
	source := cmp.Or(book.Source, client.SourceImported) // the response for one imported version names none
	rows := []priceRow{{"source", source}}
	if source == client.SourceImported {
		rows = append(rows, priceRow{"version", versionText(book.Version)})
	}
	rows = append(rows, priceRow{"model", name})
	if d := book.Discount; d != nil {
		rows = append(rows, priceRow{"discount", d.Percent + "% off the prices below, for " + d.Name})
	}
	changes := announcedChanges(fields)
	delete(fields, scheduleKey)
	rows = append(rows, fieldRows(fields)...)
	for _, change := range changes {
		from := fmt.Sprint(" from ", change["effective_at"])
		delete(change, "effective_at")
		for _, row := range fieldRows(change) {
			rows = append(rows, priceRow{row.field + from, row.value})
		}
	}
	return rows, err
}

// fieldRows lists the fields of a model, or of an announced change.
func fieldRows(fields map[string]any) (rows []priceRow) {
	for _, field := range sorting.Keys(fields) {
		if fields[field] == nil {
			rows = append(rows, priceRow{field, "none"})
			continue
		}
		if nested, ok := fields[field].(map[string]any); ok {
			for _, inner := range sorting.Keys(nested) {
				value, _ := json.Marshal(nested[inner]) // it was read from JSON
				rows = append(rows, priceRow{field + "." + inner, string(value)})
			}
			continue
		}
		value := fmt.Sprint(fields[field])
		if price.IsFact(field, value) || field == retirementKey {
			value = "(not a price) " + value
		}
		rows = append(rows, priceRow{field, value})
	}
	return rows
}

type pricesVersionsCmd struct{ cli.AdminFlags }

var priceVersionColumns = []cli.Column[client.PriceVersion]{
	{Title: "VERSION", Number: true, Cell: func(v client.PriceVersion) string { return strconv.FormatUint(v.Version, 10) }},
	{Title: "EFFECTIVE", Cell: func(v client.PriceVersion) string { return effective(v.EffectiveAt) }},
	{Title: "IMPORTED", Cell: func(v client.PriceVersion) string { return v.CreatedAt.UTC().Format(time.RFC3339) }},
	{Title: "MODELS", Number: true, Cell: func(v client.PriceVersion) string { return strconv.Itoa(v.Models) }},
	{Title: "DIGEST", Cell: func(v client.PriceVersion) string { return v.Digest[:min(len(v.Digest), 12)] }},
}

func (c *pricesVersionsCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		book, err := s.Prices(ctx, client.PricesFilter{})
		return cli.Table(s, priceVersionColumns).List(book.Versions, err)
	})
}
