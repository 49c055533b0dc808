package fsm

import "github.com/bursar-dev/bursar/fsm/price"

// The content of a line (see ledger_hash.go) goes on with these fields if the line has any of them. So the
// hash of every other line is what it has always been.
//
//	text    requested_model
//	text    speed, region, size, quality, price_factor
//	flag    cost_stated
//	list    uncertain: text
//	list    provider_usage, ascending by name: text name, text number
//	list    parts: text model, service_tier, speed, region, size, quality, price_factor, list usage,
//	               number price_version, text price_model, list price_terms, flag unpriced
//
// price_as, price_source and price_revision only say where the terms were found, and are left out.

func appendBilling(b []byte, x *Billing) []byte {
	if x.plain() {
		return b
	}
	b = appendText(b, x.Requested)
	b = appendConditions(b, &x.Conditions)
	b = appendFlag(b, x.Stated)
	b = appendTexts(b, x.Uncertain)
	b = appendNumber(b, uint64(len(x.Reported)))
	for _, n := range x.Reported {
		b = appendText(appendText(b, n.Name), n.Value)
	}
	b = appendNumber(b, uint64(len(x.Parts)))
	for i := range x.Parts {
		p := &x.Parts[i]
		b = appendText(appendText(b, p.Model), p.Tier.String())
		b = appendPricing(appendUsage(appendConditions(b, &p.Conditions), p.Usage), p.Pricing)
	}
	return b
}

func appendConditions(b []byte, c *Conditions) []byte {
	for _, s := range [...]string{c.Speed, c.Region, c.Size, c.Quality, c.FactorText()} {
		b = appendText(b, s)
	}
	return b
}

// FactorText returns the factor in plain decimal notation, or "" if there is none.
func (c *Conditions) FactorText() string {
	if c.Factor == (price.Decimal{}) {
		return ""
	}
	return c.Factor.String()
}

func appendUsage(b []byte, usage []Quantity) []byte {
	b = appendNumber(b, uint64(len(usage)))
	for i := range usage {
		b = appendNumber(appendText(b, usage[i].Capability), uint64(usage[i].Amount))
	}
	return b
}
