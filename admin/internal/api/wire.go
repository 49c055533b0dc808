package api

import (
	"cmp"
	"encoding/json"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/plan"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// This file converts between the types of the state machine and those of the wire.

// OrNull returns nil for an empty string.
func OrNull(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}

// OrEmpty is the reverse of OrNull.
func OrEmpty(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// OrNone returns an empty list for nil, because a list on the wire is never null.
func OrNone[T any](s []T) []T {
	if s == nil {
		return []T{}
	}
	return s
}

// DomainCadence converts a cadence for the state machine.
func DomainCadence(x client.Cadence) schema.Cadence {
	c := schema.Cadence{Every: schema.Every(x.Every), Count: int32(x.Count), Timezone: x.Timezone}.Normal() // the schema bounds the count
	if x.Anchor != nil {
		c.Anchor, c.Anchored = x.Anchor.UnixMilli(), true
	}
	return c
}

// ExpiryOf converts a key's expiry for the state machine, in which 0 is never. Some programs send
// the beginning of 1970 for a date that they lack. It is in the past, and must not become never.
func ExpiryOf(t time.Time) int64 { return cmp.Or(t.UnixMilli(), 1) }

// AmountsOf converts usage for the wire: amounts by capability.
func AmountsOf(usage []schema.Quantity) map[string]int64 {
	out := make(map[string]int64, len(usage))
	for _, q := range usage {
		out[q.Capability] = q.Amount
	}
	return out
}

// SetOf returns the ids of a list that are not empty.
func SetOf(items []string) map[string]bool {
	set := make(map[string]bool, len(items))
	for _, s := range items {
		if s != "" {
			set[s] = true
		}
	}
	return set
}

// DomainPrice converts a price for the state machine. field names it in the error.
func DomainPrice(field string, text json.Number) (plan.Price, error) {
	price, ok := plan.ParsePrice(text)
	if !ok {
		most := plan.Price{Millionths: plan.MaxPrice, Known: true}.Number()
		return price, InvalidField(field, "%q is not a valid price. Enter 0 to %s with at most %d decimals, such as 24.99.", Shown(string(text)), most, plan.PriceDecimals)
	}
	return price, nil
}
