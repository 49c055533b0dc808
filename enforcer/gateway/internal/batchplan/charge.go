package batchplan

import (
	"math/bits"
	"slices"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// Charge is the event of one result.
type Charge struct {
	Event client.Event `json:"event"`
	Hold  int          `json:"hold"` // the index of the hold that covers it

	Stored     bool     `json:"-"` // the provider stores the response, so a later request can continue it
	Containers []string `json:"-"` // that the request names, so the response has not made them
}

// ChargeFor returns the event of a result, if it is billed. holds are the batch's. It is a part of its hold, so it is charged
// to the budgets and the period that have room for it, and does not end the hold.
func (b *Plan) ChargeFor(t *client.Transport, holds []Hold, result provider.BatchResult, metadata map[string]string) (c Charge, billed bool) {
	if result.Response == nil {
		return c, false
	}
	return b.chargeFor(t, holds, digestOf(result.CustomID), metadata, result.Answer)
}

// chargeFor is ChargeFor for the request with that digest. read returns its response.
func (b *Plan) chargeFor(t *client.Transport, holds []Hold, digest string, metadata map[string]string, read func(*provider.Request) *provider.Answer) (c Charge, billed bool) {
	request, known := b.Requests[digest]
	kind := &b.Kinds[request.Kind]
	r := kind.Terms.Request()
	if r.Endpoint.Free {
		return c, false
	}
	r.Input, r.Predicted, r.Reasoning = request.Input, request.Predicted, kind.Reasoning
	a := read(r)
	if a.Unbilled() {
		return c, false
	}
	of := client.Event{
		ID: b.ID + "-" + digest, Account: b.Caller.Account, Entities: b.Caller.Entities, Key: b.Caller.Key, Member: b.Caller.Member,
		Subjects: kind.Subjects, Model: kind.Said, At: holds[kind.Hold].At, Reservation: holds[kind.Hold].Reservation, Metadata: metadata,
	}
	e := t.BatchEvent(of, b.Route, r, kind.measures(), request.Limit, a)
	if !known && len(e.Uncertain) < client.MaxUncertain { // the provider bills it all the same
		e.Uncertain = append(slices.Clone(e.Uncertain), "custom_id")
	}
	return Charge{Event: e, Hold: kind.Hold, Stored: r.Stores(), Containers: kind.Terms.Containers}, true
}

// markBatchTotal says that a line is a share of a batch's total usage, because its results could not be read.
const markBatchTotal = "batch.usage"

// ChargesForTotal returns the events of a batch whose results are gone, from the total that the provider still
// reports. The total is divided among as many requests as have succeeded, by their estimated input: as one event it
// would have the price of a long context, and belong to one end user. The same arguments give the same events.
func (b *Plan) ChargesForTotal(t *client.Transport, holds []Hold, state provider.BatchState, metadata map[string]string) []Charge {
	digests := sorting.Keys(b.Requests)
	digests = digests[:min(int64(len(digests)), max(state.Succeeded, 1))]
	var whole, before int64
	for _, digest := range digests {
		whole += max(b.Requests[digest].Input, 1)
	}
	var charges []Charge
	for _, digest := range digests {
		through := before + max(b.Requests[digest].Input, 1)
		share := func(total int64) int64 { return fraction(total, through, whole) - fraction(total, before, whole) }
		total := state.Usage
		u := provider.Usage{Cached: share(total.Cached), CacheCreation: share(total.CacheCreation), Reasoning: share(total.Reasoning)}
		u.Input = u.Cached + u.CacheCreation + share(max(0, total.Input-total.Cached-total.CacheCreation))
		u.Output = u.Reasoning + share(max(0, total.Output-total.Reasoning))
		c, billed := b.chargeFor(t, holds, digest, metadata, func(*provider.Request) *provider.Answer {
			return &provider.Answer{Model: state.Model, Usage: u, Told: true, Ended: true, Uncertain: []string{markBatchTotal}}
		})
		if before = through; billed {
			charges = append(charges, c)
		}
	}
	return charges
}

// fraction returns n × part / whole, rounded down. 0 ≤ part ≤ whole, and n is not negative.
func fraction(n, part, whole int64) int64 {
	hi, lo := bits.Mul64(uint64(n), uint64(part))
	quotient, _ := bits.Div64(hi, lo, uint64(whole))
	return int64(quotient)
}
