package fsm

import (
	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/internal/kv"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/store"
)

// HasSales reports whether an account has ever sold credits or a plan for more than 0, also through a budget that has
// since been deleted. It may read all months of the account's credits.
func (m *Machine) HasSales(account string) (hasSales bool, err error) {
	err = m.eachCreditRow(account, &CreditFilter{}, "", func(r kv.Reader, row *schema.CreditRow) (bool, error) {
		hasSales = row.Credits.Month.HasMoney() || row.Credits.Plan.HasPrice()
		if hasSales {
			return false, nil
		}
		lower, upper := schema.PrefixRange(schema.CreditPrefix(account, row.Assignment, schema.CreditMonths))
		err := store.Scan(r, lower, upper, true, func(_, value []byte) (bool, error) {
			month, _, err := schema.DecodeItem[credit.CreditMonth](value)
			hasSales = month.HasMoney()
			return !hasSales, err
		})
		return !hasSales, err
	})
	if err != nil || hasSales || m.origin == nil {
		return hasSales, err
	}
	// A sandbox has the sales of its own writes, but only the budgets that those writes name.
	return m.origin.HasSales(account)
}
