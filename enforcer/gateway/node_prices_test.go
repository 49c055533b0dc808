package gateway

import (
	"cmp"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/client/export"
)

const (
	dollar = 1_000_000_000
	cent   = dollar / 100
)

// price is in dollars for a million tokens, times 1,000: nano-dollars a token.
type price struct{ input, cached, written, output, search, media, audio int64 }

var testPrices = map[string]price{
	"m":                      {input: 1000, cached: 100, written: 1250, output: 5000, search: cent},
	"opus":                   {input: 5000, cached: 500, written: 6250, output: 25_000},
	"advisor":                {input: 8000, output: 40_000},
	"artist":                 {input: 1000, output: 5000, media: 100_000},
	"grok-4":                 {input: 1, output: perToken},
	"qwen3":                  {input: 1, output: perToken},
	"deepseek":               {input: 1, output: perToken},
	"gpt-realtime":           {input: 4000, cached: 400, audio: 32_000, output: 16_000, media: 64_000},
	"gpt-live-transcribe":    {input: 1250, audio: 3000, output: 5000},
	"gpt-4o-mini-transcribe": {input: 1250, audio: 3000, output: 5000},
	"pro":                    {input: 30_000, output: 180_000},
}

// inDollars makes the budget a hard one of so many nano-dollars.
func (n *node) inDollars(limit int64) { n.prices, n.dollars, n.limit = testPrices, true, limit }

// with changes the node while it serves.
func (n *node) with(change func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	change()
}

func (n *node) spent() (used int64) {
	n.with(func() { used = n.used })
	return used
}

func (n *node) capability() string {
	if n.prices != nil {
		return "usd"
	}
	return "tokens"
}

func (n *node) find(p client.Part) (price, bool) {
	for _, name := range append(slices.Clone(p.PriceAs), p.Model) {
		if found, ok := n.prices[name]; ok {
			return found, true
		}
	}
	return price{}, false
}

func (n *node) cost(parts ...client.Part) (sum int64) {
	for _, part := range parts {
		u := part.Usage
		if n.prices == nil {
			sum += tokens(u)
			continue
		}
		p, _ := n.find(part)
		read, written := u["cached_tokens"], u["cache_creation_tokens"]
		sum += (u["input_tokens"]-read-written)*p.input + read*p.cached + written*p.written + u["output_tokens"]*p.output + u["search_queries"]*p.search
		if p.audio > 0 {
			sum += (u["input_audio_tokens"] - u["cached_audio_tokens"]) * (p.audio - p.input)
		}
		if p.media > 0 {
			sum += (u["output_image_tokens"] + u["output_audio_tokens"]) * (p.media - p.output)
		}
		sum += u["cache_creation_1h_tokens"] * (2*p.input - p.written)
	}
	return sum
}

// worst is the dearest of the models that may serve, and the parts.
func (n *node) worst(c client.CheckRequest) int64 {
	if c.Tool != "" {
		return c.Usage["usd"]
	}
	most := n.cost(client.Part{Model: c.Model, Conditions: c.Conditions, Usage: c.Usage})
	for _, p := range c.Alternatives {
		p.Usage = c.Usage
		most = max(most, n.cost(p))
	}
	return most + n.cost(c.Parts...)
}

func (n *node) charge(e client.Event) int64 {
	if usd, ok := e.Usage["usd"]; ok {
		return usd
	}
	return n.worst(client.CheckRequest{Model: e.Model, Conditions: e.Conditions, Usage: e.Usage, Parts: e.Parts})
}

func (n *node) grow(id string, by client.ExtendRequest) *client.CheckResponse {
	if _, live := n.holds[id]; !live {
		return &client.CheckResponse{Allowed: true}
	}
	c := n.checks[id]
	c.Usage = export.TotalUsage(c.Usage, []client.Part{{Usage: by.Add}})
	if by.Begun {
		c.Standing = ""
	}
	if by.As != nil {
		c.Model, c.Conditions = by.As.Model, by.As.Conditions
	}
	if by.Parts != nil {
		c.Parts = by.Parts
	}
	d := n.take(id, max(0, n.worst(c)-n.holds[id]))
	if d.Allowed {
		n.checks[id], d.ExpiresAt = c, new(time.Now().Add(time.Duration(by.TTLMS)*time.Millisecond))
	} else {
		d.DeniedBy.Own = n.holds[id]
	}
	return d
}

func (n *node) quote(q client.QuoteRequest) client.Quote {
	out := client.Quote{USD: n.worst(client.CheckRequest{Model: q.Model, Conditions: q.Conditions, Usage: q.Usage, Parts: q.Parts})}
	out.CostlyReasoning = n.policy.CostlyReasoning && q.Usage["reasoning_tokens"] == 0
	for _, p := range slices.Concat([]client.Part{{Model: q.Model, ServiceTier: q.ServiceTier, Conditions: q.Conditions, Usage: q.Usage}}, q.Parts, q.Alternatives) {
		out.CostlyReasoning = out.CostlyReasoning || slices.Contains(p.PriceAs, "thinker")
		switch found, ok := n.find(p); {
		case !ok:
			out.Unpriced = client.UnpricedModel
		case p.ServiceTier != "":
			out.Unpriced, out.UnpricedName = client.UnpricedTier, p.ServiceTier
		case p.Speed != "":
			out.Unpriced, out.UnpricedName = client.UnpricedSpeed, p.Speed
		case p.Usage["file_searches"] > 0 || p.Usage["search_queries"] > 0 && found.search == 0:
			out.Unpriced = client.UnpricedUsage
		default:
			continue
		}
		out.UnpricedModel = cmp.Or(p.Model, q.Model)
		return out
	}
	out.Priced = true
	return out
}
