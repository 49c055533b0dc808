package schema

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// Capability is a metric that budgets can limit, such as tokens or dollars. Amounts are integers in the capability's
// smallest unit, and 10^Decimals of those make one Unit.
type Capability struct {
	ID       string `msgpack:"id"`
	Unit     string `msgpack:"unit"`
	Decimals uint8  `msgpack:"decimals"`
	Builtin  bool   `msgpack:"builtin,omitempty"`

	// FromCost holds the rates at which the capability is derived from a call's cost. If nil, callers give the amounts.
	FromCost *Derivation `msgpack:"from_cost,omitempty"`

	// Before holds the previous rates per dollar, which applied until RateSince, in Unix milliseconds. The state
	// machine sets both fields; a command sets neither.
	Before    *Derivation `msgpack:"before,omitempty"`
	RateSince int64       `msgpack:"rate_since,omitempty"`

	// Features holds the prices of features, such as images, in this capability. It is nil if no feature has ever had a
	// price. In a command, nil keeps the stored prices.
	Features *FeaturePrices `msgpack:"features,omitempty"`

	// FormerSlice is what SliceSize, the base size of the leases that nodes get without asking, returned before the
	// capability last changed. SliceSize never returns less. Only the state machine sets this field.
	FormerSlice int64 `msgpack:"former_slice,omitempty"`
}

// MaxDecimals is the most decimals that a capability can have. With 18 decimals, MaxAmount is one whole unit.
const MaxDecimals = 18

// The built-in capabilities.
const (
	CapRequests     = "requests"
	CapInputTokens  = "input_tokens"
	CapOutputTokens = "output_tokens"
	// CapCachedTokens counts the input tokens that were read from the provider's cache. Input tokens include them.
	CapCachedTokens = "cached_tokens"
	// CapTokens counts all tokens. Unless the caller gives an amount, the amount is input plus output tokens.
	CapTokens = "tokens"
	// CapUSD counts cost, in nano-dollars.
	CapUSD = "usd"
)

// Builtins returns the capabilities that every cluster has, in display order. The capabilities that nearly every call
// uses come first, followed by every other kind of usage that the price book knows.
func Builtins() []Capability { return BuiltinsAt(LatestVersion) }

// BuiltinsAt returns the built-in capabilities of the given cluster version.
func BuiltinsAt(v Version) []Capability {
	all := []Capability{
		{ID: CapRequests, Unit: "request", Builtin: true},
		{ID: CapInputTokens, Unit: "token", Builtin: true},
		{ID: CapOutputTokens, Unit: "token", Builtin: true},
		{ID: CapCachedTokens, Unit: "token", Builtin: true},
		{ID: CapTokens, Unit: "token", Builtin: true},
		{ID: CapUSD, Unit: "USD", Decimals: 9, Builtin: true},
	}
	for u := range price.Usages {
		if (!v.Old(replay.NoExtendedUsages) || !u.Extended()) && !slices.ContainsFunc(all, func(c Capability) bool { return c.ID == u.String() }) {
			all = append(all, Capability{ID: u.String(), Unit: u.Unit(), Decimals: u.Decimals(), Builtin: true})
		}
	}
	if !v.Old(replay.NoBookings) {
		all = append(all, Capability{ID: CapBookedUSD, Unit: "USD", Decimals: 9, Builtin: true})
	}
	if !v.Old(replay.BookingsAreNotKeptApart) {
		all = append(all, Capability{ID: CapExemptUSD, Unit: "USD", Decimals: 9, Builtin: true})
	}
	return all
}

// IsComputed reports whether nodes may compute a call's amount of the capability, from the call's cost or from the
// prices of the features that the call used.
func (c *Capability) IsComputed() bool { return c.FromCost != nil || c.Features != nil }

// HasPrice reports whether the capability now has a rate per dollar, or prices of features.
func (c *Capability) HasPrice() bool { return c.FromCost != nil || len(c.Features.Now()) > 0 }

// AdmittedAt returns the capability with the rates per dollar that applied when a call was admitted, because the call's
// reservation covers only those rates. at is in Unix milliseconds. A call without a reservation passes 0, and gets the
// current rates.
func (c *Capability) AdmittedAt(at int64) *Capability {
	if at == 0 || at >= c.RateSince {
		return c
	}
	was := *c
	was.FromCost = c.Before
	return &was
}

// A slice is a lease that a node gets although no call has asked for it: at the start of a period, when credits are
// granted, after the node starts, or on top of a requested lease.
//
// If a node's machine is lost, nobody can spend what the node has leased. So a slice covers only a few large calls, or
// a few seconds at the pace that would spend the whole limit. A node gets more only on demand (rule N11 in
// enforcer/LEASES.md). For example:
//
//	$20 a day            $2, because a slice is at most half of one of five equal shares of the limit
//	$10,000 prepaid      $5
//	$1,000 a minute      $66.66, which lasts four seconds

// The sizes of a slice, which is the lease that a node gets without asking.
const (
	// sliceUSD is the base size, in nano-dollars, of a lease that a node gets without asking. $5 covers a large call:
	// 128,000 output tokens at $25 a million cost $3.20.
	sliceUSD = 5_000_000_000
	// sliceTokens is the base size of an unrequested lease of tokens or characters: two contexts of a million tokens.
	sliceTokens = 2_000_000
	// SliceUnits is the size of an unrequested lease, in whole units, for a capability without a size of its own.
	SliceUnits = 100
	// sliceUses sizes the lease that a node gets without asking, for a capability in which features such as images have
	// prices. The lease's base size pays for at least this many units of the most expensive feature.
	sliceUses = 10
	// SliceMS sizes the lease that a node gets without asking, for a large budget: the lease is the share of the limit
	// that falls on this many milliseconds of the period. Requested leases look as far ahead (enforcer/LEASES.md, N11).
	SliceMS = 4_000
)

// SliceSize returns the base size of a slice, the lease that a node gets without asking. The size is enough for a few
// large calls, such as $5 for usd. Changing the capability never lowers the size, because nodes may already have spent
// slices of the earlier size.
func (c *Capability) SliceSize() int64 {
	var amount int64
	switch {
	case c.FromCost != nil:
		amount = c.FromCost.Rate.Of(sliceUSD, c.Decimals)
	case c.ID == CapUSD:
		amount = sliceUSD
	case c.Builtin && (c.Unit == "token" || c.Unit == "character"):
		amount = sliceTokens
	default:
		amount = SliceUnits
		for range c.Decimals {
			amount = saturate.Mul(amount, 10)
		}
	}
	for _, f := range c.Features.Now() {
		f.Decimals = 0
		amount = max(amount, f.Of(sliceUses, c.Decimals))
	}
	return max(amount, c.FormerSlice)
}
