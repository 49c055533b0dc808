package ledger

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The hazard: the price of a plan or a grant is a bare number in the account's invoice currency. A new currency would
// turn a sale of $50 into ¥50.

// checkCurrency refuses a new currency for an account that has sold something. It warns of prices that nobody pays yet.
//
// The check reads the history of the account's credits, which would hold up the log, so it precedes the command. The
// guard's barrier lets it see every sale that was acknowledged before the request. A sale that the check misses therefore
// overlaps the request. No sale reads or stores a currency, and the command reads no credits, so the result is the same as
// if the sale had followed the command.
func (h *Handlers) checkCurrency(account, from, to string) (warnings []string, err error) {
	if from == to {
		return nil, nil
	}
	hasSales, err := h.Machine().HasSales(account)
	if err != nil {
		return nil, err
	}
	if hasSales {
		return nil, api.Conflict("The currency cannot change from %[1]s to %[2]s, because this account has sold credits or plans in %[1]s. "+
			"Keep the currency %[1]s in these settings. To sell or invoice in %[2]s, create another account and set its currency before the first sale.", from, to)
	}
	h.Machine().View(func(v *fsm.View) {
		if access.Of(v).HasPricedPlan(account) {
			const relabeled = "The prices of your plans are now in %s, and were not converted from %s. Check them before a customer subscribes."
			warnings = []string{fmt.Sprintf(relabeled, to, from)}
		}
	})
	return warnings, nil
}

// currencyOfMonth returns the currency of a month's revenue, and what one dollar is worth in it, or 0 if that is unknown.
// A finalized month keeps those of its statement. An open month, or a statement without a rate, follows the settings.
func (h *Handlers) currencyOfMonth(account, month string) (currency string, dollar schema.Rate, err error) {
	final, err := h.Machine().Statement(account, month)
	refusal, isRefused := errors.AsType[*schema.Error](err)
	switch {
	case isRefused && refusal.Code == schema.CodeNotFound:
	case err != nil:
		return "", 0, err
	default:
		var rate schema.Rate
		if final.Payable != nil {
			rate = final.Payable.ExchangeRate
		}
		dollar = worthOfDollar(final.Invoice.Currency, final.Invoice.Capability, rate)
		if dollar != 0 {
			return final.Invoice.Currency, dollar, nil
		}
	}
	settings, err := h.Machine().InvoiceSettings(account)
	currency = cmp.Or(settings.Currency, "USD")
	return currency, worthOfDollar(currency, settings.Capability, settings.ExchangeRate), err
}

// worthOfDollar returns what one dollar is worth in a currency, given the rate at which a capability is billed, or 0.
func worthOfDollar(currency, capability string, rate schema.Rate) schema.Rate {
	switch {
	case currency == "USD":
		return schema.WholeRate
	case capability == schema.CapUSD:
		return rate
	}
	return 0
}
