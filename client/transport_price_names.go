package client

import "github.com/bursar-dev/bursar/internal/modelcall/pricename"

func (r *Route) priceRules() *pricename.Rules {
	return &pricename.Rules{
		PriceAs: r.PriceAs, StandIns: r.StandIns, PricePrefix: r.PricePrefix, KindPrefix: r.KindPrefix,
		CloudPrefixes: r.CloudPrefixes, PricedAsAsked: r.PricedAsAsked, Cloud: r.Cloud, Zone: r.Zone, OwnPrices: r.OwnPrices,
	}
}

// PriceNames returns the names under which the price book is asked for the route's model, if a client has named it said.
func (r *Route) PriceNames(said string) []string { return r.priceRules().Names("", r.Model, said) }

// routerFee returns the part that Azure's model router bills for a prompt, on top of the chosen model.
func (r *Route) routerFee(said string, inputTokens int64) []Part {
	names, isRouter := r.priceRules().RouterFee(r.Model, said)
	if inputTokens == 0 || !isRouter {
		return nil
	}
	return []Part{{
		Model: pricename.ModelRouter, PriceAs: names, PriceFactor: r.PriceFactor,
		Usage: Usage{"input_tokens": inputTokens, "tokens": 0}, // limits of tokens have counted the prompt already
	}}
}
