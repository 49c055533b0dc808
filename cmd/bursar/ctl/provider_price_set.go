package ctl

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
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

type pricesSetCmd struct {
	Model       string            `arg:"" help:"Model, as NAME or PROVIDER/NAME; * matches any text."`
	In          string            `aliases:"input" help:"USD for a million input tokens." placeholder:"USD"`
	Out         string            `help:"USD for a million output tokens." placeholder:"USD"`
	Cached      string            `help:"USD for a million tokens read from a cache." placeholder:"USD"`
	CacheWrite  string            `help:"USD for a million tokens written to a cache." placeholder:"USD"`
	Price       map[string]string `help:"Set any other price, in USD per unit, such as output_cost_per_image=0.04; repeatable. Use the field names of LiteLLM's price map." placeholder:"KEY=USD"`
	Fact        map[string]string `help:"Set a limit or feature of the model, such as max_output_tokens=8192 or supports_reasoning=true; repeatable. The gateway uses these to translate calls between APIs." placeholder:"KEY=VALUE"`
	AliasOf     string            `help:"Use the prices of this model instead." placeholder:"MODEL"`
	EffectiveAt cli.Moment        `help:"Apply the prices to usage from this time on. By default, they apply from now on, and also to past usage if the model has never had a price." placeholder:"TIME"`
	cli.AdminFlags
	cli.ChangeFlags[struct{}]
}

// Help is shown below the flags' summary.
func (*pricesSetCmd) Help() string {
	return "Prices that you do not give are unchanged. To discount all of a model's prices, see bursar prices discount."
}

var overrideColumns = []cli.Column[client.PriceOverride]{
	{Title: "MODEL", Cell: func(o client.PriceOverride) string { return o.Model }},
	{Title: "REVISION", Number: true, Cell: func(o client.PriceOverride) string { return strconv.FormatUint(o.Revision, 10) }},
	{Title: "EFFECTIVE", Cell: func(o client.PriceOverride) string { return effective(o.EffectiveAt) }},
	{Title: "PRICES", Cell: func(o client.PriceOverride) string { return overrideText(o.Prices) }},
}

// tokenPrices are the keys of a price map that have flags, which take the price of a million tokens.
var tokenPrices = map[string]string{
	"input_cost_per_token": "input", "output_cost_per_token": "output", "cache_read_input_token_cost": "cached", "cache_creation_input_token_cost": "cache write",
}

// overrideText writes an entry of a price map in the units of the flags.
func overrideText(prices json.RawMessage) string {
	var entry map[string]json.RawMessage
	if json.Unmarshal(prices, &entry) != nil {
		return string(prices)
	}
	var tokens, others []string
	for _, key := range sorting.Keys(entry) {
		if name, ok := tokenPrices[key]; ok {
			tokens = append(tokens, name+" "+perMillion(json.Number(entry[key])))
		} else {
			others = append(others, key+"="+strings.Trim(string(entry[key]), `"`))
		}
	}
	if len(tokens) > 0 {
		others = slices.Insert(others, 0, strings.Join(tokens, ", ")+" (USD per million tokens)")
	}
	return strings.Join(others, "; ")
}

func (c *pricesSetCmd) Run(ctx context.Context, k *kong.Context) error {
	given, err := c.prices()
	if err != nil {
		return cli.UsageError{Err: err}
	}
	return c.With(k, func(s *cli.Conn) error {
		entry := map[string]any{}
		if !cli.Replaces(k) && c.AliasOf == "" {
			if entry, err = c.keptPrices(ctx, s, given); err != nil {
				return err
			}
		}
		if len(entry) == 0 && len(given) == len(c.Fact) && c.AliasOf == "" {
			return cli.UsageError{Err: message.New("The model would have no price. Add --in and --out, in dollars per million tokens.")}
		}
		for key, value := range given {
			setKey(entry, key, value)
		}
		body, err := json.Marshal(entry)
		if err != nil {
			return err
		}
		return cli.Table(s, overrideColumns).One(s.PutPriceOverride(ctx, c.Model, body, c.EffectiveAt.Time))
	})
}

// keptPrices returns the model's current entry, without what --remove names and what would replace the given prices.
func (c *pricesSetCmd) keptPrices(ctx context.Context, s *cli.Conn, given map[string]any) (entry map[string]any, err error) {
	entry = map[string]any{}
	book, err := s.Prices(ctx, client.PricesFilter{Model: c.Model})
	if err == nil {
		_, entry, err = onlyModel(book)
	}
	if err != nil && !errors.Is(err, client.ErrNotFound) {
		return nil, err
	}
	delete(entry, "aliases")
	unschedule(entry, given)
	if c.In+c.Out+c.Cached != "" { // or the list's prices would replace these for most of the week
		delete(entry, "off_peak_pricing")
	}
	for _, text := range c.Remove {
		name, key, hasKey := strings.Cut(text, "=")
		takesKey := name == "price" || name == "fact"
		if !hasKey || !takesKey {
			key = cmp.Or(keysOfFlags[text], text)
		}
		if !deleteKey(entry, key) {
			return nil, cli.UsageError{Err: message.New("--remove %s matches none of the model's prices. Write it like --remove cached or --remove price=output_cost_per_image. To see the model's prices, run bursar prices show MODEL.", text)}
		}
		unschedule(entry, map[string]any{key: nil})
	}
	return entry, nil
}

// keysOfFlags has the key of a price map for each flag that takes the price of a million tokens.
var keysOfFlags = map[string]string{
	"in": "input_cost_per_token", "out": "output_cost_per_token",
	"cached": "cache_read_input_token_cost", "cache-write": "cache_creation_input_token_cost",
}

// deleteKey removes what setKey sets, and reports whether the entry had it.
func deleteKey(entry map[string]any, key string) bool {
	if outer, inner, isNested := strings.Cut(key, "."); isNested {
		entry, _ = entry[outer].(map[string]any)
		key = inner
	}
	_, had := entry[key]
	delete(entry, key)
	return had
}

// retirementKey has the day on which a model is retired in a price map.
const retirementKey = "deprecation_date"

// scheduleKey has a model's announced changes in a price map.
const scheduleKey = "scheduled_pricing"

// announcedChanges returns the items of an entry's schedule.
func announcedChanges(entry map[string]any) (changes []map[string]any) {
	list, _ := entry[scheduleKey].([]any)
	for _, item := range list {
		if change, ok := item.(map[string]any); ok {
			changes = append(changes, change)
		}
	}
	return changes
}

// unschedule takes the operator's own prices out of an entry's announced changes, which would replace them.
func unschedule(entry, own map[string]any) {
	for _, change := range announcedChanges(entry) {
		for key := range own {
			outer, inner, _ := strings.Cut(key, ".")
			nested, _ := change[outer].(map[string]any)
			delete(nested, inner)
			delete(change, key)
		}
	}
}

// prices returns what the flags give, by key of the price map.
func (c *pricesSetCmd) prices() (map[string]any, error) {
	given := map[string]any{}
	var errs []error
	read := func(flag, key, text, exponent string) {
		d, err := price.ParseDecimal(text)
		if err == nil {
			d, err = price.ParseDecimal(d.String() + exponent)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("%s %q: %w", flag, text, err))
		}
		given[key] = json.Number(d.String())
	}
	for _, f := range []struct{ flag, text string }{{"in", c.In}, {"out", c.Out}, {"cached", c.Cached}, {"cache-write", c.CacheWrite}} {
		if f.text != "" {
			read("--"+f.flag, keysOfFlags[f.flag], f.text, "e-6")
		}
	}
	for _, key := range sorting.Keys(c.Price) {
		if _, ok := price.ParseField(key); !ok {
			errs = append(errs, message.New("--price %q is not a known kind of price. To see a model's prices, run bursar prices show MODEL.", key))
		}
		read("--price "+key, key, c.Price[key], "")
	}
	switch {
	case c.AliasOf != "" && len(given)+len(c.Remove) > 0:
		errs = append(errs, message.New("--alias-of uses all of the other model's prices, so you cannot also set or remove prices. Leave out either --alias-of or the other price flags."))
	case c.AliasOf != "":
		given["alias_of"] = c.AliasOf
	case len(given)+len(c.Fact)+len(c.Remove) == 0:
		errs = append(errs, message.New("No price was given. Add --in and --out, in dollars per million tokens."))
	}
	for _, key := range sorting.Keys(c.Fact) {
		switch value := c.Fact[key]; {
		case key == retirementKey:
			if _, err := time.Parse(time.DateOnly, value); err != nil {
				errs = append(errs, message.New("--fact %q is not a date. Write it like deprecation_date=2027-06-30.", key+"="+value))
			}
			given[key] = value
		case price.IsFact(key, value) && json.Valid([]byte(value)):
			given[key] = json.RawMessage(value)
		default:
			errs = append(errs, message.New("--fact %q is not valid. Write it like max_output_tokens=8192 or supports_reasoning=true.", key+"="+value))
		}
	}
	return given, errors.Join(errs...)
}

// setKey sets a key of an entry. A point separates an object from its key.
func setKey(entry map[string]any, key string, value any) {
	outer, inner, nested := strings.Cut(key, ".")
	if !nested {
		entry[key] = value
		return
	}
	object, ok := entry[outer].(map[string]any)
	if !ok {
		object = map[string]any{}
		entry[outer] = object
	}
	object[inner] = value
}

type pricesUnsetCmd struct {
	Model string `arg:"" help:"Name of the model, exactly as it was given to bursar prices set."`
	cli.AdminFlags
}

func (c *pricesUnsetCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error { return s.DeletePriceOverride(ctx, c.Model) })
}
