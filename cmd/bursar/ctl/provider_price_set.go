package ctl

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/price"
)

type pricesSetCmd struct {
	Model       string            `arg:"" help:"Model, as NAME or PROVIDER/NAME; * matches any text."`
	In          string            `aliases:"input" help:"USD for a million input tokens." placeholder:"USD"`
	Out         string            `help:"USD for a million output tokens." placeholder:"USD"`
	Cached      string            `help:"USD for a million tokens read from a cache." placeholder:"USD"`
	CacheWrite  string            `help:"USD for a million tokens written to a cache." placeholder:"USD"`
	Price       map[string]string `help:"Any other key of a price map, in USD for one unit, such as output_cost_per_image=0.04; repeatable." placeholder:"KEY=USD"`
	Fact        map[string]string `help:"A fact that translation between APIs needs, such as max_output_tokens=8192 or supports_reasoning=true; repeatable." placeholder:"KEY=VALUE"`
	AliasOf     string            `help:"Use the prices of this model instead." placeholder:"MODEL"`
	Keep        bool              `help:"Keep the model's current prices where no flag sets another. For a discount, see bursar prices discount."`
	EffectiveAt moment            `help:"Time of the first event it prices; now if omitted, and always for a model that never had a price." placeholder:"TIME"`
	AdminFlags
}

var overrideColumns = []column[client.PriceOverride]{
	{title: "MODEL", cell: func(o client.PriceOverride) string { return o.Model }},
	{title: "REVISION", number: true, cell: func(o client.PriceOverride) string { return strconv.FormatUint(o.Revision, 10) }},
	{title: "EFFECTIVE", cell: func(o client.PriceOverride) string { return effective(o.EffectiveAt) }},
	{title: "PRICES", cell: func(o client.PriceOverride) string { return overrideText(o.Prices) }},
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
	for _, key := range slices.Sorted(maps.Keys(entry)) {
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
		return UsageError{err}
	}
	return c.With(k, func(s *Conn) error {
		entry := map[string]any{}
		if c.Keep {
			book, err := s.Prices(ctx, client.PricesFilter{Model: c.Model})
			if err != nil {
				return err
			}
			if _, entry, err = onlyModel(book); err != nil {
				return err
			}
			delete(entry, "aliases")
			unschedule(entry, given)
			if c.In+c.Out+c.Cached != "" { // or the list's prices would replace these for most of the week
				delete(entry, "off_peak_pricing")
			}
		}
		for key, value := range given {
			setKey(entry, key, value)
		}
		body, err := json.Marshal(entry)
		if err != nil {
			return err
		}
		return table(s, overrideColumns).one(s.PutPriceOverride(ctx, c.Model, body, c.EffectiveAt.Time))
	})
}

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
			errs = append(errs, fmt.Errorf("%s %q %w", flag, text, err))
		}
		given[key] = json.Number(d.String())
	}
	for _, f := range []struct{ flag, key, text string }{
		{"--in", "input_cost_per_token", c.In}, {"--out", "output_cost_per_token", c.Out},
		{"--cached", "cache_read_input_token_cost", c.Cached}, {"--cache-write", "cache_creation_input_token_cost", c.CacheWrite},
	} {
		if f.text != "" {
			read(f.flag, f.key, f.text, "e-6")
		}
	}
	for _, key := range slices.Sorted(maps.Keys(c.Price)) {
		if _, ok := price.ParseField(key); !ok {
			errs = append(errs, fmt.Errorf("--price %q is not a known key; bursar prices show MODEL lists those of a model", key))
		}
		read("--price "+key, key, c.Price[key], "")
	}
	switch {
	case c.AliasOf != "" && (len(given) > 0 || c.Keep):
		errs = append(errs, errors.New("--alias-of takes all prices of the other model: leave out the other flags"))
	case c.AliasOf != "":
		given["alias_of"] = c.AliasOf
	case len(given) == 0 && len(c.Fact) > 0 && !c.Keep:
		errs = append(errs, errors.New("--fact alone would leave the model without a price: add --keep, or --in and --out"))
	case len(given)+len(c.Fact) == 0:
		errs = append(errs, errors.New("no price is given: add --in and --out, in USD for a million tokens"))
	}
	for _, key := range slices.Sorted(maps.Keys(c.Fact)) {
		if value := c.Fact[key]; price.IsFact(key, value) && json.Valid([]byte(value)) {
			given[key] = json.RawMessage(value)
		} else {
			errs = append(errs, fmt.Errorf("--fact %q is not known: give max_output_tokens a number, or a key such as supports_reasoning true or false", key+"="+value))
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
	Model string `arg:"" help:"Model, as its override names it."`
	AdminFlags
}

func (c *pricesUnsetCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *Conn) error { return s.DeletePriceOverride(ctx, c.Model) })
}
