package plan

import (
	"encoding/json"
	"strconv"
	"strings"

	"github.com/bursar-dev/bursar/internal/amount"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// Bounds of a price.
const (
	PriceDecimals = 6
	MaxPrice      = 100_000_000_000 * 1_000_000 // in millionths
)

// Price is an amount of the account's invoice currency. The zero Price is unknown, which is not the same as free.
type Price struct {
	Millionths int64 `msgpack:"m,omitempty"`
	Known      bool  `msgpack:"k,omitempty"`
}

// ParsePrice reads a plain decimal, such as 24.99. An empty one is unknown.
func ParsePrice(text json.Number) (p Price, ok bool) {
	if text == "" {
		return Price{}, true
	}
	whole, fraction, _ := strings.Cut(string(text), ".")
	fraction = strings.TrimRight(fraction, "0")
	if whole == "" || len(fraction) > PriceDecimals {
		return Price{}, false
	}
	millionths, err := strconv.ParseUint(whole+fraction+strings.Repeat("0", PriceDecimals-len(fraction)), 10, 63)
	if err != nil || millionths > MaxPrice {
		return Price{}, false
	}
	return Price{Millionths: int64(millionths), Known: true}, true
}

// Number returns the shortest text from which ParsePrice reads the price.
func (p Price) Number() json.Number {
	if !p.Known {
		return ""
	}
	digits := strings.TrimRight(amount.Decimal(p.Millionths, PriceDecimals), "0")
	return json.Number(strings.TrimSuffix(digits, "."))
}

// IsZero lets an unknown price be left out of stored values.
func (p Price) IsZero() bool { return !p.Known }

// UnitPrice is the price of one whole unit of a capability. The zero UnitPrice is unknown.
type UnitPrice struct {
	Price
	Decimals int `msgpack:"d,omitempty"` // of the capability
}

// Of returns the price of an amount in the capability's smallest unit.
func (u UnitPrice) Of(n int64) Price {
	unit := int64(1)
	for range u.Decimals {
		unit *= 10
	}
	return Price{Millionths: min(MaxPrice, saturate.Share(u.Millionths, n, unit)), Known: u.Known}
}
