package ctl

import (
	"context"
	"strconv"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/apply"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
)

var entityTypeColumns = []cli.Column[client.EntityType]{
	{Title: "TYPE", Cell: func(t client.EntityType) string { return t.ID }},
	{Title: "NAME", Cell: func(t client.EntityType) string { return t.Name }},
	{Title: "PARENTS", Cell: func(t client.EntityType) string {
		if len(t.Parents) == 0 {
			return "any"
		}
		return strings.Join(t.Parents, ",")
	}},
}

type capabilityCmd struct {
	Set  capabilitySetCmd  `cmd:"" help:"Create a metric (what budgets count, such as credits), or change how it is calculated. Its unit and decimals cannot be changed later."`
	List capabilityListCmd `cmd:"" help:"List metrics."`
}

var capabilityColumns = []cli.Column[client.Capability]{
	{Title: "METRIC", Cell: func(c client.Capability) string { return c.ID }},
	{Title: "UNIT", Cell: func(c client.Capability) string { return c.Unit }},
	{Title: "DECIMALS", Number: true, Cell: func(c client.Capability) string { return strconv.Itoa(c.Decimals) }},
	{Title: "BUILT-IN", Cell: func(c client.Capability) string { return cli.YesNo(c.Builtin) }},
	{Title: "PER USD", Cell: func(c client.Capability) string { return ratesText(c.FromCost) }},
	{Title: "FEATURES", Optional: true, Cell: func(c client.Capability) string { return featureRatesText(apply.FeatureRatesOf(c)) }},
}

type capabilitySetCmd struct {
	Capability string `arg:"" help:"ID of the metric."`
	Unit       string `help:"Name of the metric's unit, such as image or second."`
	Decimals   int    `help:"Decimal places that amounts may have." default:"0"`
	rateFlags
	FeatureRate []string `names:"feature_rates" sep:"none" placeholder:"FEATURE=RATE" help:"Price of a feature, in units of this metric. For example, images=10 charges 10 units for each image. Repeatable."`
	cli.AdminFlags
	cli.ChangeFlags[client.Capability]
}

func (c *capabilitySetCmd) Run(ctx context.Context, k *kong.Context) error {
	from, err := c.fromCost()
	if err != nil {
		return err
	}
	features, err := parseFeatureRates(c.FeatureRate)
	if err != nil {
		return err
	}
	metric := client.Capability{ID: c.Capability, Unit: c.Unit, Decimals: c.Decimals, FromCost: from, FeatureRates: features}
	return c.With(k, func(s *cli.Conn) error {
		if c.PerUSD == "" && len(c.ModelRate) > 0 {
			s.Changes.Edit.Incomplete = errNoUsualRate
			s.Changes.Edit.Inspect = func(stored change.Object) error {
				if change.At(stored, "from_cost.rate") == nil {
					return errNoUsualRate
				}
				return nil
			}
		}
		return cli.Table(s, capabilityColumns).List(s.PutCapabilities(ctx, []client.Capability{metric}))
	})
}

type capabilityListCmd struct{ cli.AdminFlags }

func (c *capabilityListCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		return cli.Table(s, capabilityColumns).All(s.Capabilities(ctx))
	})
}

// rateFlags derive a capability from cost.
type rateFlags struct {
	PerUSD     string   `names:"from_cost.rate" name:"per-usd" placeholder:"RATE" xor:"derived" help:"Charge RATE units, such as credits, for each dollar that a call costs, rounded up. At 100, a call of 25 cents uses 25."`
	ModelRate  []string `names:"from_cost.exceptions" list:"adds" sep:"none" placeholder:"MODELS=RATE" help:"Override --per-usd for some models. For example, 'claude-opus-*=150' charges 150 units per dollar of their cost. Repeatable; the first match applies."`
	NotDerived bool     `names:"from_cost" xor:"derived" help:"Stop calculating this metric from each call's dollar cost. Undoes --per-usd."`
}

var errNoUsualRate = message.New("--model-rate sets a rate for only some models. Add --per-usd to set the rate for all other models.")

func (f *rateFlags) fromCost() (*client.FromCost, error) {
	if f.NotDerived && len(f.ModelRate) > 0 {
		return nil, cli.UsageError{Err: errNoUsualRate}
	}
	if f.PerUSD == "" && !f.NotDerived && len(f.ModelRate) == 0 {
		return nil, nil
	}
	from := &client.FromCost{Rate: f.PerUSD}
	for _, text := range f.ModelRate {
		models, rate, ok := strings.Cut(text, "=")
		if !ok {
			return nil, cli.UsageError{Err: message.New("--model-rate %q must give models and their rate, such as 'claude-opus-*=150'.", text)}
		}
		from.Exceptions = append(from.Exceptions, client.RateException{Models: strings.Split(models, ","), Rate: rate})
	}
	return from, nil
}

func ratesText(from *client.FromCost) string {
	if from == nil {
		return ""
	}
	var text strings.Builder
	text.WriteString(from.Rate)
	for _, x := range from.Exceptions {
		text.WriteString(" " + strings.Join(x.Models, ",") + "=" + x.Rate)
	}
	return text.String()
}

// parseFeatureRates reads the values of --feature-rate. It returns nil for none.
func parseFeatureRates(texts []string) (*map[string]string, error) {
	if len(texts) == 0 {
		return nil, nil
	}
	rates := map[string]string{}
	for _, text := range texts {
		at := strings.LastIndexByte(text, '=') // an id may have one
		if at <= 0 {
			return nil, cli.UsageError{Err: message.New("--feature-rate %q is not in the form FEATURE=RATE. Give the feature and its price, such as images=10.", text)}
		}
		feature := text[:at]
		if _, isKnown := rates[feature]; isKnown {
			return nil, cli.UsageError{Err: message.New("--feature-rate names %q twice. Give each feature one price.", feature)}
		}
		rates[feature] = text[at+1:]
	}
	return &rates, nil
}

func featureRatesText(rates map[string]string) string {
	return strings.Join(cli.Mapped(sorting.Keys(rates), func(id string) string { return id + "=" + rates[id] }), " ")
}
