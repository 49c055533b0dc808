package ledger

import (
	"encoding/json"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// wireBill fills in what a line says about its price, its parts and its doubts.
func wireBill(w *client.LedgerLine, e *schema.Event) {
	own := wirePricing(e.Pricing)
	w.PriceVersion, w.PriceModel, w.PriceSource, w.PriceTerms, w.Unpriced = own.PriceVersion, own.PriceModel, own.PriceSource, own.PriceTerms, own.Unpriced
	if e.Pricing != nil {
		w.PriceRevision = e.Pricing.Revision
	}
	b := e.Billing
	if b == nil {
		return
	}
	w.Conditions, w.RequestedModel, w.CostStated, w.Uncertain = wireConditions(&b.Conditions), b.Requested, b.Stated, b.Uncertain
	if len(b.Reported) > 0 {
		w.ProviderUsage = make(client.ProviderUsage, len(b.Reported))
	}
	for _, n := range b.Reported {
		w.ProviderUsage[n.Name] = json.Number(n.Value)
	}
	for i := range b.Parts {
		p := &b.Parts[i]
		part := wirePricing(p.Pricing)
		part.Model, part.ServiceTier, part.Conditions, part.Usage = p.Model, p.Tier.String(), wireConditions(&p.Conditions), api.AmountsOf(p.Usage)
		w.Parts = append(w.Parts, part)
	}
}

// wirePricing returns a part with nothing but its price. p may be nil.
func wirePricing(p *schema.Pricing) client.LedgerPart {
	if p == nil {
		return client.LedgerPart{PriceTerms: []client.PriceTerm{}}
	}
	w := client.LedgerPart{PriceModel: api.OrNull(p.Model), PriceTerms: wireTerms(p.Terms), Unpriced: p.Unpriced}
	if p.Version != 0 {
		version := int64(p.Version)
		w.PriceVersion = &version
	}
	if p.Revision != 0 && p.Model != "" {
		w.PriceSource = p.Layer.String()
	}
	return w
}

func wireConditions(c *schema.Conditions) client.Conditions {
	return client.Conditions{PriceAs: c.PriceAs, Speed: c.Speed, Region: c.Region, Size: c.Size, Quality: c.Quality, PriceFactor: c.FactorText()}
}
