package client

import (
	"maps"
	"math/bits"
	"slices"

	"github.com/bursar-dev/bursar/client/provider"
)

// markBatchTotal says that a line is a share of a batch's total usage, because its results could not be read.
const markBatchTotal = "batch.usage"

// ChargesForTotal returns the events of a batch whose results are gone, from the total that the provider still
// reports. The total is divided among as many requests as have succeeded, by their estimated input: as one event it
// would have the price of a long context, and belong to one end user. The same arguments give the same events.
// It is for the gateway alone.
func (t *Transport) ChargesForTotal(b *Batch, holds []BatchHold, state provider.BatchState, metadata map[string]string) []BatchCharge {
	digests := slices.Sorted(maps.Keys(b.Requests))
	digests = digests[:min(int64(len(digests)), max(state.Succeeded, 1))]
	var whole, before int64
	for _, digest := range digests {
		whole += max(b.Requests[digest].Input, 1)
	}
	var charges []BatchCharge
	for _, digest := range digests {
		through := before + max(b.Requests[digest].Input, 1)
		share := func(total int64) int64 { return fraction(total, through, whole) - fraction(total, before, whole) }
		total := state.Usage
		u := provider.Usage{Cached: share(total.Cached), CacheCreation: share(total.CacheCreation), Reasoning: share(total.Reasoning)}
		u.Input = u.Cached + u.CacheCreation + share(max(0, total.Input-total.Cached-total.CacheCreation))
		u.Output = u.Reasoning + share(max(0, total.Output-total.Reasoning))
		c, billed := t.chargeFor(b, holds, digest, metadata, func(*provider.Request) *provider.Answer {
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
