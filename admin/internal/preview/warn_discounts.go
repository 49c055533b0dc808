package preview

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Bounds of the search for providers that a discount concerns.
const (
	maxAccountsOfDiscount  = 1_000
	maxProvidersOfDiscount = 20
)

// doubleDiscounts returns a sentence for each provider whose price factor lowers prices that are discounted already.
func (p *run) doubleDiscounts(ctx context.Context) (sentences []string) {
	var providers []gateway.Provider
	prices := p.real
	switch {
	case !p.operates(ctx): // only operators read discounts
	case p.kind == kindProvider:
		for _, x := range p.providers() {
			if x.ID == p.id && x.Own == (p.account != "") && lowersPrices(x) {
				providers = append(providers, x)
			}
		}
	case strings.HasPrefix(p.Path, "/v1/prices/discounts/"):
		providers = p.cheaperProviders(ctx)
		prices = p.sandbox
	}
	for _, x := range providers {
		book, err := prices.BookAt(0)
		if err != nil { // the write says so
			return nil
		}
		for _, name := range discountsAt(book, x) {
			const format = "Prices are lowered twice: by the discount for %s, and by the price factor %s of provider %s. If both stand for the same discount, remove the price factor."
			sentences = append(sentences, fmt.Sprintf(format, name, x.PriceFactor, x.ID))
		}
	}
	return sentences
}

func lowersPrices(x gateway.Provider) bool { return strings.HasPrefix(x.PriceFactor, "0") }

// cheaperProviders returns those with a factor below 1, of the cluster and of the accounts where the caller may read them.
func (p *run) cheaperProviders(ctx context.Context) (all []gateway.Provider) {
	sellers, err := p.real.Sellers()
	if err != nil { // open has read the price book
		return nil
	}
	accounts, _, _ := p.real.Machine().ListAccounts("", maxAccountsOfDiscount) // without them, the cluster's are still found
	p.real.Machine().View(func(v *fsm.View) {
		for _, a := range append([]schema.Account{{}}, accounts...) {
			isOfAccount := a.ID != ""
			if isOfAccount && api.Sees(ctx, v, a.ID, "provider:read") != nil {
				continue
			}
			for _, x := range api.Routable(v, a.ID, sellers) {
				if x.Own == isOfAccount && lowersPrices(x) && len(all) < maxProvidersOfDiscount {
					all = append(all, x)
				}
			}
		}
	})
	return all
}

// discountsAt returns the names of the discounts that a provider's models get.
func discountsAt(book *price.Book, x gateway.Provider) (names []string) {
	alone := []gateway.Provider{x}
	for _, model := range knownNames(alone, true) {
		if !surelyServes(alone, model) {
			continue
		}
		for _, name := range []string{cmp.Or(x.PricePrefix, x.ID) + "/" + model, model} {
			if m, _ := price.Lookup(book, &price.Call[string]{Model: name}); m != nil {
				if d := book.DiscountOf(m); d.Name != "" {
					names = append(names, d.Name)
				}
				break
			}
		}
	}
	return sortedSet(names)
}
