package client

import "context"

const pathQuote = "/v1/quote"

// QuoteRequest is the body of POST /v1/quote.
type QuoteRequest struct {
	Model       string `json:"model"`
	ServiceTier string `json:"service_tier,omitempty"`
	Usage       Usage  `json:"usage"`

	Conditions
	Parts        []Part `json:"parts,omitempty"`        // as in a check
	Alternatives []Part `json:"alternatives,omitempty"` // as in a check
}

// Quote is what usage costs by the prices of now. An event of that usage is priced in the same way.
type Quote struct {
	USD             int64  `json:"usd"`                        // in billionths of a dollar
	Priced          bool   `json:"priced"`                     // false: the price book has no price for the model, or for a part of the usage
	CostlyReasoning bool   `json:"costly_reasoning,omitempty"` // the output would cost more as reasoning
	PriceVersion    uint64 `json:"price_version"`
	PriceModel      string `json:"price_model,omitempty"` // the entry of the price book that was found for Model

	// The first thing without a price, of the first kind in the list of constants that has any.
	Unpriced      string `json:"unpriced,omitempty"`       // one of the Unpriced constants
	UnpricedModel string `json:"unpriced_model,omitempty"` // of the call, the part or the alternative
	UnpricedName  string `json:"unpriced_name,omitempty"`  // the tier, the speed, the region or the capability
}

// The values of Quote.Unpriced.
const (
	UnpricedModel  = "model"
	UnpricedTier   = "service_tier"
	UnpricedSpeed  = "speed"
	UnpricedRegion = "region"
	UnpricedUsage  = "usage" // a capability, such as the calls of a hosted tool
)

// Quote asks what usage of a model costs. It decides nothing and charges nothing.
func (c *Client) Quote(ctx context.Context, req QuoteRequest) (Quote, error) {
	var out Quote
	err := c.post(ctx, &request{
		path: pathQuote, safety: repeatable, tryTimeout: c.opts.TryTimeout, timeout: c.opts.Timeout,
		read: func(a *answer) error { return decode(a, &out) },
	}, &req)
	return out, err
}
