package ledger

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/internal/kv"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/store"
)

// CreditsUsed returns the used amount of the budget that owns some prepaid credits. A deleted budget has no such
// amount, so CreditsUsed then returns the usage that was last recorded in the credits (Credits.Booked).
func CreditsUsed(row *schema.CreditRow, r kv.Reader) (int64, error) {
	if row.Num == 0 {
		return row.Credits.Booked, nil
	}
	var b lease.Budget
	_, err := store.Get(r, schema.BudgetKey(lease.BudgetKey{Assignment: row.Num}), &b)
	return b.Used, err
}

// CreditsAt returns a budget's prepaid credits as of now (Unix milliseconds): grants that are due have renewed or
// expired, the usage is deducted from the grants, and the revenue is recorded. CreditsAt stores nothing.
func CreditsAt(row *schema.CreditRow, r kv.Reader, zones period.Rules, now int64) (*credit.Change, error) {
	used, err := CreditsUsed(row, r)
	change := row.Credits.Change(zones, used, 0)
	change.Rules = credit.StatementRules
	change.CatchUp(now)
	change.Draw()
	change.BookRevenue()
	return change, err
}

// CreditStatement accounts for one budget's credits in one month. A negative balance is an overdraft.
//
//	Closing = Opening + Granted − Used − Expired − Voided − Debited = the Opening of the next month
type CreditStatement struct {
	Assignment, Entity, Subject, Capability string
	// Deleted is set if the budget's assignment was deleted. Subject is then empty.
	Deleted bool

	Opening, Closing int64
	credit.CreditMovements
}

// ReadCreditStatement returns one month's statement of a budget's credits. If grants is not nil, it receives the same
// month's figures by grant, with all earlier months summed into the opening balances.
func ReadCreditStatement(
	row *schema.CreditRow, r kv.Reader, zones period.Rules, account, month string, now int64, grants *GrantStatements,
) (CreditStatement, error) {
	s := CreditStatement{
		Assignment: row.Assignment, Entity: row.Entity, Subject: row.Subject, Capability: row.Capability,
		Deleted: row.Num == 0,
	}
	change, err := CreditsAt(row, r, zones, now)
	if err != nil {
		return s, err
	}
	count := func(m *credit.CreditMonth) {
		if grants != nil && m.Month <= month {
			grants.add(m, m.Month < month)
		}
		if m.Month < month {
			s.Opening += m.Sum()
		} else if m.Month == month {
			s.Add(m.CreditMovements)
		}
	}
	for _, m := range append(slices.Clone(change.Closed), change.Month) {
		count(&m)
	}
	if row.Credits.Month.Seq > 0 {
		err = EachValue(r, schema.CreditPrefix(account, row.Assignment, schema.CreditMonths), count)
	}
	s.Closing = s.Opening + s.Sum()
	return s, err
}

// GrantStatement holds a credit grant's opening balance and its changes in one month, in credits and in money. The
// statement with the zero GrantAccount collects the rest: overdrafts, and older grants whose money is not tracked.
type GrantStatement struct {
	credit.GrantMonth
	OpeningCredits int64
	OpeningMoney   int64
}

// GrantStatements adds up the monthly changes of credit grants into one statement for each credit.GrantAccount. Index
// gives each statement's position in List, and must not be nil.
type GrantStatements struct {
	List  []GrantStatement
	Index map[credit.GrantAccount]int
}

func (s *GrantStatements) add(m *credit.CreditMonth, isEarlier bool) {
	rest := credit.GrantMonth{Credits: m.CreditMovements}
	for _, g := range m.Grants {
		rest.Credits = rest.Credits.Minus(g.Credits)
		s.addGrant(g, isEarlier)
	}
	s.addGrant(rest, isEarlier)
}

func (s *GrantStatements) addGrant(m credit.GrantMonth, isEarlier bool) {
	i, found := s.Index[m.GrantAccount]
	if !found {
		i = len(s.List)
		s.Index[m.GrantAccount] = i
		s.List = append(s.List, GrantStatement{GrantAccount: m.GrantAccount})
	}
	if sum := &s.List[i]; isEarlier {
		sum.OpeningCredits, sum.OpeningMoney = sum.OpeningCredits+m.Credits.Sum(), sum.OpeningMoney+m.Money.Sum()
	} else {
		sum.Credits.Add(m.Credits)
		sum.Money.Add(m.Money)
		sum.OpenOverage += m.OpenOverage
	}
}

// InUse returns the statements that have an opening balance or a change in the month. InUse overwrites List.
func (s *GrantStatements) InUse() []GrantStatement {
	return slices.DeleteFunc(s.List, func(g GrantStatement) bool {
		g.GrantAccount = credit.GrantAccount{}
		return g == GrantStatement{}
	})
}
