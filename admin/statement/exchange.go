package statement

import (
	"math/big"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// CostUnit names what an invoice's costs and markups are in. Without an exchange rate, that is its currency.
func CostUnit(i *client.Invoice) string {
	switch {
	case i.ExchangeRate == "":
		return i.Currency
	case i.Capability == schema.CapUSD:
		return "USD"
	}
	return i.Capability
}

// ExchangeRate writes an invoice's exchange rate, as "1 USD = 1.52 AUD". The invoice must have one.
func ExchangeRate(i *client.Invoice) string {
	return "1 " + CostUnit(i) + " = " + i.ExchangeRate + " " + i.Currency
}

// exchanged converts a cost to the invoice's currency. It drops what is less than the smallest unit.
func exchanged(i *client.Invoice, cost *big.Int) *big.Int {
	rate, ok := new(big.Rat).SetString(i.ExchangeRate)
	if !ok {
		return cost
	}
	product := new(big.Int).Mul(cost, rate.Num())
	return product.Quo(product, rate.Denom())
}
