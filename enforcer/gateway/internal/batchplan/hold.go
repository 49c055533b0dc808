package batchplan

import (
	"context"
	"maps"
	"math/bits"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/modelcall/estimate"
	"github.com/bursar-dev/bursar/internal/modelcall/meter"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// The hazard: a reservation whose answer is lost, or whose gateway dies, has an id that nobody knows. If it had a
// batch's cost, it would hold that for two days and then charge it. So a hold begins with one request for a short
// time, and grows to the batch's cost only after its id is stored.
const (
	// TTL is how long a batch's holds last after each extension.
	TTL = 48 * time.Hour

	batchOpenTTL  = 2 * time.Minute
	maxBatchSizes = 10_000 // that are quoted for one batch
	maxBatchUSD   = 1e18   // the API's limit of an amount
)

// Hold is one of the reservations of a batch: that for one model and one set of subjects.
type Hold struct {
	Reservation string    `json:"reservation"`
	EventID     string    `json:"event_id"` // under which a node charges all of it if it expires
	At          time.Time `json:"at"`       // it holds in the periods of this time
}

// batchNeed is what one hold must cover.
type batchNeed struct {
	check    client.CheckRequest // without usage
	requests int64
	total    client.Usage
	usual    client.Usage // of total, what the requests probably use
	sizes    map[string]*batchSize
}

// batchSize has requests whose inputs differ by at most a sixteenth. They are quoted as one, because the price
// of a token depends on the length of its request: the sum of all would have the price of a long context.
type batchSize struct {
	requests int64
	most     client.Usage // of one request
	output   int64        // tokens of all
}

func (n *batchNeed) add(u client.Usage) {
	const exactBits = 5
	rough := make(client.Usage, len(u))
	for name, amount := range u {
		n.total[name] += amount
		drop := max(0, bits.Len64(uint64(amount))-exactBits)
		rough[name] = amount >> drop << drop
	}
	delete(rough, "output_tokens") // their price does not depend on their number
	if rough["reasoning_tokens"] > 0 {
		rough["reasoning_tokens"] = 1
	}
	key := jsonKey(rough)
	size := n.sizes[key]
	if size == nil {
		size = &batchSize{most: client.Usage{}}
		n.sizes[key] = size
	}
	for name, amount := range u {
		size.most[name] = max(size.most[name], amount)
	}
	n.requests, size.requests, size.output = n.requests+1, size.requests+1, size.output+u["output_tokens"]
}

// price adds the cost of all requests to the total.
func (n *batchNeed) price(ctx context.Context, t *client.Transport) error {
	var usd int64
	for _, size := range n.sizes {
		if size.output > 0 {
			size.most["output_tokens"] = (size.output + size.requests - 1) / size.requests
		}
		if size.most["reasoning_tokens"] > 0 {
			size.most["reasoning_tokens"] = size.most["output_tokens"]
		}
		c := &n.check
		q, err := t.Client.Quote(ctx, client.QuoteRequest{Model: c.Model, ServiceTier: c.ServiceTier, Conditions: c.Conditions, Usage: size.most, Alternatives: c.Alternatives})
		if err != nil {
			return err
		}
		if q.USD > (maxBatchUSD-usd)/size.requests {
			return &provider.BodyError{TooLarge: true, Message: "The batch may cost more than Bursar can reserve. Lower its requests' output limits, or split the batch."}
		}
		usd += q.USD * size.requests
	}
	n.total["usd"] = usd
	return nil
}

// Reserve holds the whole cost of the batch for TTL. It calls store with the holds before they have that cost.
// After an error the caller releases the holds that are returned. Errors: as Transport.AdmitTo, and store's.
func (d *Draft) Reserve(ctx context.Context, store func([]Hold) error) (holds []Hold, err error) {
	if err := d.price(ctx); err != nil {
		return nil, err
	}
	var opened []*openHold
	for _, n := range d.needs {
		r, h, err := d.open(ctx, n)
		if err != nil {
			return holds, err
		}
		opened, holds = append(opened, r), append(holds, h)
	}
	if err := store(holds); err != nil {
		return holds, err
	}
	for i, r := range opened {
		if err := d.needs[i].fill(ctx, d.t.Client, r); err != nil {
			return holds, err
		}
	}
	return holds, nil
}

// Fits asks whether the whole batch would pass now, and reserves nothing. Errors: as Transport.AdmitTo.
func (d *Draft) Fits(ctx context.Context) error {
	if len(d.needs) == 0 {
		return nil
	}
	if err := d.price(ctx); err != nil {
		return err
	}
	whole := d.needs[0].check
	whole.Usage = client.Usage{}
	whole.ReserveTTLMS = 0
	whole.OnExpiry = nil
	for _, n := range d.needs {
		for name, amount := range n.total {
			whole.Usage[name] += min(amount, maxBatchUSD-whole.Usage[name])
		}
	}
	decision, err := d.t.Client.Check(ctx, whole)
	if err == nil && !decision.Allowed {
		return &client.DeniedError{Decision: decision}
	}
	return err
}

// price adds its cost to each need.
func (d *Draft) price(ctx context.Context) error {
	sizes := 0
	for _, n := range d.needs {
		sizes += len(n.sizes)
		if sizes > maxBatchSizes {
			return &provider.BodyError{TooLarge: true, Message: "The batch has too many different combinations of model and request size. Split it by model."}
		}
		if err := n.price(ctx, d.t); err != nil {
			return err
		}
	}
	return nil
}

// openHold is a reservation that has yet to grow to its need.
type openHold struct {
	decision *client.CheckResponse
	grow     func(context.Context, client.ExtendRequest) error
}

// opening returns what a hold begins with.
func (n *batchNeed) opening() client.Usage {
	return client.Usage{"requests": min(n.total["requests"], 1)}
}

// open makes a hold of one request.
func (d *Draft) open(ctx context.Context, n *batchNeed) (*openHold, Hold, error) {
	h := Hold{EventID: client.NewEventID()}
	c := n.check
	c.Usage = n.opening()
	c.ReserveTTLMS = batchOpenTTL.Milliseconds()
	c.OnExpiry = &client.OnExpiry{EventID: h.EventID}
	decision, grow, err := d.t.OpenBatchHold(ctx, c, &d.Route)
	if err != nil {
		return nil, h, err
	}
	h.Reservation = decision.Reservation
	h.At = time.Now()
	if expires := decision.ExpiresAt; expires != nil {
		h.At = expires.Add(-batchOpenTTL)
	}
	return &openHold{decision, grow}, h, nil
}

// fill grows a hold to all that is needed.
func (n *batchNeed) fill(ctx context.Context, c *client.Client, r *openHold) error {
	rest := meter.Beyond(n.total, n.opening())
	// A capability that is derived from cost is rounded up for each event, and only once for a hold.
	rounding := client.Usage{}
	for name := range r.decision.Derived {
		rounding[name] = n.requests - 1
	}
	maps.DeleteFunc(rounding, func(_ string, amount int64) bool { return amount == 0 })
	if len(rest) == 0 {
		if r.decision.Reservation == "" { // no budget applies
			return nil
		}
		_, err := c.ExtendReservation(ctx, r.decision.Reservation, TTL)
		return err
	}
	growth := client.ExtendRequest{TTLMS: TTL.Milliseconds(), Add: rest, Estimate: estimate.Format(n.usual)}
	if err := r.grow(ctx, growth); err != nil || len(rounding) == 0 {
		return err
	}
	growth.Add = rounding
	return r.grow(ctx, growth)
}
