package verify

import (
	"errors"
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/store"
)

// credits checks that the credit records of each budget with credit grants add up. It reads no ledger lines, because
// budgetCheck has already compared the budget's used amount with the lines.
//
//	For each grant, granted = used + expired + voided + debited + remaining.
//	The monthly totals add up to the grants' granted, expired and voided amounts, to the debits, and to the usage.
//	The stored Net (granted − expired − voided − debited) and Drawn (usage paid by grants) agree with the grants.
//	The budget's limit includes Net.
func (v *verifier) credits() error {
	lower, upper := schema.PrefixRange(schema.AccountPrefix(schema.TableCredits, v.account))
	return v.Scan(lower, upper, false, func(key, value []byte) (bool, error) {
		where := fmt.Sprintf("credits of budget %s", key[len(lower):])
		row, _, err := schema.DecodeItem[schema.CreditRow](value)
		if err == nil {
			err = v.creditsOf(&row, where)
		}
		if err != nil {
			v.fault(Fault{Kind: FaultUnreadable, Where: where, Found: err.Error()})
		}
		v.report.Credits++
		return true, v.step()
	})
}

// creditsOf checks one budget's credit records against each other. The where argument names the budget in faults.
func (v *verifier) creditsOf(row *schema.CreditRow, where string) error {
	c := &row.Credits
	compare := func(what string, want, found int64) {
		if want != found {
			v.fault(Fault{
				Kind: FaultCredits, Where: where + ": " + what, Want: fmt.Sprint(want), Found: fmt.Sprint(found),
			})
		}
	}
	var grants credit.CreditMovements
	var count, live, debits, debited int64
	var months credit.CreditMovements
	var deferred, booked int64
	addMonth := func(m *credit.CreditMonth) {
		months.Add(m.CreditMovements)
		for _, g := range m.Grants {
			booked += g.Money.Sum()
		}
	}
	addMonth(&c.Month)
	err := errors.Join(
		ledger.EachValue(v.snapshot, schema.CreditPrefix(v.account, row.Assignment, schema.CreditMonths), addMonth),
		ledger.EachValue(v.snapshot, schema.CreditPrefix(v.account, row.Assignment, schema.CreditDebits),
			func(d *schema.CreditDebit) { debits, debited = debits+1, debited+d.Amount }),
		ledger.EachValue(v.snapshot, schema.CreditPrefix(v.account, row.Assignment, schema.CreditGrants),
			func(g *credit.CreditGrant) {
				if i := slices.IndexFunc(c.Grants, func(o credit.CreditGrant) bool { return o.Seq == g.Seq }); i >= 0 {
					g, live = &c.Grants[i], live+1
				} else {
					compare("remaining of the ended grant "+g.ID, 0, g.Remaining)
				}
				count++
				compare("granted of grant "+g.ID, g.Used+g.Expired+g.Voided+g.Debited+g.Remaining, g.Granted)
				grants.Add(g.Movements())
				if g.Books != nil {
					deferred += g.Books.Deferred
				}
			}),
	)
	if err != nil {
		return err
	}
	grants.Used, grants.Voided = grants.Used-c.Unrefunded-c.RefundDebited, grants.Voided+c.Unrefunded
	compare("number of debits", int64(c.Debits), debits)
	compare("debited in all months", debited, months.Debited)
	compare("debited from grants or owed", debited, grants.Debited+c.RefundDebited+c.Owed)
	compare("covered", credit.CoveredBy(c.Leftovers), c.Covered)
	compare("number of grants", int64(c.Made), count)
	compare("number of live grants", int64(len(c.Grants)), live)
	compare("granted in all months", grants.Granted, months.Granted)
	compare("expired in all months", grants.Expired, months.Expired)
	compare("voided in all months", grants.Voided, months.Voided)
	compare("used in all months", c.Booked, months.Used)
	compare("deferred money in all months", deferred, booked)
	compare("drawn", grants.Used, c.Drawn)
	compare("granted less expired, voided and debited", grants.Granted-grants.Expired-grants.Voided-debited, c.Net)
	if row.Num == 0 {
		return nil
	}
	var a schema.Assignment
	var b lease.Budget
	_, errAssignment := store.Get(v.snapshot, schema.AssignmentKey(row.Num), &a)
	_, errBudget := store.Get(v.snapshot, schema.BudgetKey(lease.BudgetKey{Assignment: row.Num}), &b)
	b.Credits = c
	compare("limit", b.OwnLimit(a.Limit, false), b.Limit)
	return errors.Join(errAssignment, errBudget)
}
