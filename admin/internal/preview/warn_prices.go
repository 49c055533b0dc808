package preview

import (
	"context"
	"encoding/json"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// maxLostPrices bounds the models whose lost prices get a warning of their own.
const maxLostPrices = 10

// tryPrices makes a write of prices in the sandbox. An entry hides the layers below it and inherits nothing from them, so
// what is compared is not the written layer but each model's prices as a call would find them.
func (p *run) tryPrices(ctx context.Context) error {
	var when int64 // 0: now
	_, query, _ := strings.Cut(p.Path, "?")
	values, _ := url.ParseQuery(query) // the write refuses a wrong one
	if t, err := time.Parse(time.RFC3339, values.Get("effective_at")); err == nil {
		when = max(1, t.UnixMilli())
	}
	before, err := p.sandbox.BookAt(when)
	if err != nil {
		return err
	}
	settings := p.priceSettings()
	response, err := p.call(ctx, p.sandbox)
	if err != nil {
		return err
	}
	if now := p.priceSettings(); !maps.Equal(settings, now) {
		p.compare(ctx, "settings", settings, now)
	}
	var discount client.PriceDiscount
	if json.Unmarshal(response, &discount) == nil && discount.Percent != "" && discount.Models == 0 {
		p.warn(matchesNothing, "%q matches no imported or built-in price, so nothing is discounted. Enter a provider from the price book, such as anthropic, or a provider and a model, such as bedrock/claude-opus-*.", discount.Name)
	}
	after, err := p.sandbox.BookAt(when)
	if err != nil {
		return err
	}
	p.warnOfAccounts(p.real.PriceWarnings(ctx, before, after))
	var losing []string
	for _, model := range p.repricedModels(before, after) {
		if model == p.id && isDiscounted(before, model) && !isDiscounted(after, model) {
			p.warn(client.WriteWarning{Code: "price_lost"}, "%s loses its discount, because discounts do not apply to a price that you set yourself.", model)
		}
		from, to := entryOf(before, model), entryOf(after, model)
		if isSameEntry(from, to) {
			continue
		}
		p.compare(ctx, model, pricesOf(from), pricesOf(to))
		lost := price.Lost(from, to)
		if len(lost) == 0 {
			continue
		}
		if losing = append(losing, model); len(losing) <= maxLostPrices {
			p.warn(client.WriteWarning{Code: "price_lost", Keepable: model == p.id && to != nil},
				"%s will no longer have these prices: %s. The usage that they covered will be charged at one of the model's other prices. If none of those applies, the usage will have no price.", model, change.Some(lost))
		}
	}
	if len(losing) > maxLostPrices {
		p.warn(client.WriteWarning{Code: "price_lost"}, "%d more models lose prices: %s.", len(losing)-maxLostPrices, change.Some(losing[maxLostPrices:]))
	}
	return nil
}

// repricedModels returns the names of the models whose prices differ between two books, and of the one that is written.
func (p *run) repricedModels(before, after *price.Book) (names []string) {
	note := func(name string) {
		if name == p.id || !isSameEntry(entryOf(before, name), entryOf(after, name)) {
			names = append(names, name)
		}
	}
	for m := range before.Models {
		note(m.Name)
	}
	for m := range after.Models {
		if !before.Has(m.Name) {
			note(m.Name)
		}
	}
	sorting.Strings(names)
	return slices.Compact(names)
}

func isSameEntry(a, b *price.Entry) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a == b || a.Equal(b)
}

// priceSettings returns the sandbox's discounts, and where it gets newer prices.
func (p *run) priceSettings() object {
	settings := object{}
	p.box.Machine.View(func(v *fsm.View) {
		settings["refresh_url"] = v.PriceRefreshURL()
		for _, d := range v.PriceDiscounts() {
			settings["percent off "+d.Name] = d.Percent.String()
		}
	})
	return settings
}

// warnOfSelfHosted asks for the price of a server that the operator runs. It reads the real prices, which the sandbox lacks.
func (p *run) warnOfSelfHosted(written object) {
	var provider client.Provider
	text, _ := json.Marshal(written) // it was decoded from JSON
	if written["own_prices"] == nil || json.Unmarshal(text, &provider) != nil {
		return
	}
	if advice := p.real.AskForPrice(provider); advice != "" {
		p.warn(client.WriteWarning{Code: "needs_price"}, "%s", advice)
	}
}

func isDiscounted(book *price.Book, model string) bool {
	m, _ := price.Lookup(book, &price.Call[string]{Model: model})
	return m != nil && book.DiscountOf(m).Name != ""
}

// entryOf returns the entry that prices a model, or nil.
func entryOf(book *price.Book, model string) *price.Entry {
	if m, _ := price.Lookup(book, &price.Call[string]{Model: model}); m != nil {
		return m.Entry()
	}
	return nil
}

func pricesOf(e *price.Entry) object {
	if e == nil {
		return nil
	}
	return change.Decode(e.AppendJSON(nil))
}
