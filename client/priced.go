package client

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/client/provider"
)

// The hazard: a model without a price uses nothing of a budget in dollars, so such a budget would never
// end, and the caller chooses the model. So a call with such a model is refused where a hard
// budget in dollars applies.

const (
	pricedFor = time.Minute // how long a model that had a price is taken to have one
	maxPriced = 10_000      // models
)

// priced remembers which models have prices. It is safe for concurrent use.
type priced struct {
	mu    sync.Mutex
	until map[string]time.Time
}

func (p *priced) has(model string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return time.Now().Before(p.until[model])
}

func (p *priced) keep(model string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.until == nil || len(p.until) >= maxPriced {
		p.until = map[string]time.Time{}
	}
	p.until[model] = time.Now().Add(pricedFor)
}

// affordable returns why the budgets in dollars cannot judge a call, or nil. held is what the call is
// going to hold. Errors: as Transport.Admit.
func (t *Transport) affordable(ctx context.Context, e *provider.Endpoint, who CheckRequest, held Usage) error {
	use := e.Path + " " + who.Model // a price for text says nothing about sound
	if who.Model == "" || t.priced.has(use) {
		return nil
	}
	q, err := t.Client.Quote(ctx, QuoteRequest{Model: who.Model, ServiceTier: who.ServiceTier, Usage: held})
	switch {
	case errors.Is(err, ErrUnavailable):
		return err
	case err != nil:
		return nil // the check will say what is wrong with the call
	case q.Priced && q.USD == 0 && (e.Media() || e.InputOnly()):
		return nil // the call may be an empty one, which proves nothing about the next
	case q.Priced || q.USD > 0:
		t.priced.keep(use)
		return nil
	}
	who.Usage, who.Explain = Usage{"requests": 0, "usd": 0}, true // takes nothing, and shows which budgets there are
	d, err := t.Client.Check(ctx, who)
	if err != nil || !d.Allowed {
		return nil // and that the check will say, too
	}
	for i := range d.Chain {
		if row := &d.Chain[i]; row.Capability == "usd" && row.Enforcement == "hard" && row.Limit != nil {
			return &DeniedError{Decision: &CheckResponse{Code: CodeModelUnpriced, Index: d.Index}}
		}
	}
	return nil
}

// measures says in which measures the price book has a price for a model's pictures or sound.
type measures struct{ pieces, tokens bool }

// inTokens reports whether a call is estimated in tokens. Pieces are known better.
func (m measures) inTokens() bool { return m.tokens && !m.pieces }

// told reports whether an answer has told its usage in a measure that has a price, if any has.
func (m measures) told(a *provider.Answer) bool {
	return a.Told && (m == measures{} || m.pieces && a.Usage.In(false) || m.tokens && a.Usage.In(true))
}

// measure asks the price book for the measures of a model. Errors: as Transport.Admit.
func (t *Transport) measure(ctx context.Context, r *provider.Request, model string, m *measures) error {
	if !r.Endpoint.Media() {
		return nil
	}
	pieces, err := t.Client.Quote(ctx, QuoteRequest{Model: model, Usage: r.MediaUsage(false, nil).Amounts()})
	if err != nil {
		return err
	}
	tokens, err := t.Client.Quote(ctx, QuoteRequest{Model: model, Usage: r.MediaUsage(true, nil).Amounts()})
	*m = measures{pieces.USD > 0, tokens.USD > 0}
	return err
}
