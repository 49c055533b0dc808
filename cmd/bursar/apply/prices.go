package apply

import (
	"cmp"
	"context"
	"encoding/json"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/message"
)

// priceEntry is the override of one model's prices in a configuration file.
type priceEntry struct {
	Model  string      `json:"model"`
	Prices priceValues `json:"prices"`
}

// priceValues holds one model's prices by field, such as input_cost_per_token. Numbers are json.Number, never floats.
type priceValues map[string]any

// readPrices converts the YAML of a model's prices to JSON values, keeping each number's exact text.
func readPrices(n *yaml.Node) (value any, err error) {
	inner := func(n *yaml.Node) any {
		value, failure := readPrices(n)
		err = cmp.Or(err, failure)
		return value
	}
	switch n.ShortTag() {
	case "!!map":
		members, failure := input.Members(n)
		object := map[string]any{}
		for key, member := range members {
			object[key] = inner(&member)
		}
		return object, cmp.Or(failure, err)
	case "!!seq":
		value = cli.Mapped(n.Content, inner)
	case "!!int", "!!float":
		if !json.Valid([]byte(n.Value)) {
			return nil, message.New("%q is not a price. Write it as 0.000002 or 2e-6.", n.Value)
		}
		value = json.Number(n.Value)
	case "!!bool", "!!null":
		err = n.Decode(&value)
	default:
		value = n.Value
	}
	return value, err
}

// priceEntries lists the stored price overrides. A model that is an alias comes after the model that it refers to.
func priceEntries(s *cli.Conn, ctx context.Context, _ string) ([]priceEntry, error) {
	stored, err := client.Collect(s.ModelPrices(ctx, client.ModelPriceFilter{Source: client.SourceOverride}))
	waiting := map[string]priceValues{}
	for _, m := range stored {
		waiting[m.Model] = change.Decode(m.Prices)
	}
	var all []priceEntry
	var add func(model string)
	add = func(model string) {
		if prices, ok := waiting[model]; ok {
			delete(waiting, model)
			add(change.Text(prices["alias_of"]))
			all = append(all, priceEntry{model, prices})
		}
	}
	for _, m := range stored {
		add(m.Model)
	}
	return all, err
}

func (c *fileCheck) price(_ context.Context, where string, p *priceEntry) {
	if p.Model == "" || len(p.Prices) == 0 {
		c.add(where, message.New("This entry needs a model and its prices, such as {model: llama, prices: {input_cost_per_token: 2e-7}}."))
		return
	}
	_, err := fsm.ParsePriceOverride(p.Model, change.Encode(p.Prices))
	c.add(where, err)
}

func (w *fileWriter) price(ctx context.Context, p *priceEntry) error {
	_, err := w.s.PutPriceOverride(ctx, p.Model, change.Encode(p.Prices), time.Time{})
	return err
}

func normalPrice(o change.Object) {
	if stored, err := fsm.ParsePriceOverride(change.Text(o["model"]), change.Encode(o["prices"])); err == nil {
		o["prices"] = change.Decode(stored.AppendJSON(nil))
	}
	delete(o, "model")
}

type discountEntry struct {
	Name    string `json:"name"`
	Percent string `json:"percent"`
}

func discountEntries(s *cli.Conn, ctx context.Context, _ string) ([]discountEntry, error) {
	layers, err := s.PriceLayers(ctx)
	if layers.Discounts == nil {
		return nil, err
	}
	return cli.Mapped(*layers.Discounts,
		func(d client.PriceDiscount) discountEntry { return discountEntry{d.Name, d.Percent} }), err
}

func (c *fileCheck) discount(_ context.Context, where string, d *discountEntry) {
	if d.Name == "" {
		c.add(where, message.New("This discount has no name. Set name to the vendor whose prices are discounted, such as anthropic. To discount only some models, use VENDOR/MODEL."))
	}
	_, err := price.ParsePercent(d.Percent)
	c.add(where+": percent", err)
}

func (w *fileWriter) discount(ctx context.Context, d *discountEntry) error {
	_, err := w.s.PutPriceDiscount(ctx, client.PriceDiscount{Name: d.Name, Percent: d.Percent})
	return err
}

func normalDiscount(o change.Object) {
	if percent, err := price.ParsePercent(change.Text(o["percent"])); err == nil {
		o["percent"] = percent.String()
	}
	delete(o, "name")
}

type refreshEntry struct {
	URL string `json:"url" secret:"url"`
}

func storedRefresh(s *cli.Conn, ctx context.Context, _ string) (refreshEntry, error) {
	layers, err := s.PriceLayers(ctx)
	return refreshEntry{layers.RefreshURL}, err
}

func (w *fileWriter) refresh(ctx context.Context, r *refreshEntry) error {
	_, err := w.s.PutPriceRefresh(ctx, client.PriceRefresh{URL: r.URL})
	return err
}
