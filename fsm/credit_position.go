package fsm

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/internal/kv"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/store"
)

// This file reads what credit/shortfall.go compares.

const (
	latestRows  = 20    // grants, debits, refunds and periods that a position names, beside the live grants
	maxActivity = 1_000 // grants, debits or periods of one customer that a comparison reads
)

// noteRefund keeps a refund under the ledger line of its correction, so that a position can name it. Line 0 keeps nothing.
func (t *txn) noteRefund(a *schema.Assignment, line uint64, x credit.Refund) {
	if line != 0 {
		t.put(binary.BigEndian.AppendUint64(schema.CreditPrefix(a.Account, a.ID, schema.CreditRefunds), line), &x)
	}
}

// CreditPosition returns what a budget has of its credits at a time. ok is false if it has had none.
func (m *Machine) CreditPosition(a *schema.Assignment, now int64) (s credit.Position, ok bool, err error) {
	err = m.readCredits(a.Account, a.ID, now, func(r kv.Reader, x *credit.Change) error {
		grants, errGrants := newestRows(r, schema.CreditPrefix(a.Account, a.ID, schema.CreditGrants), latestRows,
			func(*credit.CreditGrant) bool { return true })
		debits, errDebits := newestRows(r, schema.CreditPrefix(a.Account, a.ID, schema.CreditDebits), latestRows,
			func(*schema.CreditDebit) bool { return true })
		refunds, errRefunds := newestRows(r, schema.CreditPrefix(a.Account, a.ID, schema.CreditRefunds), latestRows,
			func(*credit.Refund) bool { return true })
		periods, errPeriods := periodsAfter(r, a, x, 0, latestRows)
		s, ok = x.Position(now, grants), true
		s.LatestRefunds = refunds
		for _, d := range debits {
			s.LatestDebits = append(s.LatestDebits, credit.PositionDebit{ID: d.ID, Amount: d.Amount})
		}
		s.Overages = map[int64]int64{}
		for _, p := range periods {
			if p.Overage > 0 {
				s.Overages[p.Start] += p.Overage
			}
		}
		return cmp.Or(errGrants, errDebits, errRefunds, errPeriods)
	})
	m.View(func(v *View) { s.Limit, s.IsArchived = v.termsOf(a) })
	return s, ok, err
}

// periodsAfter returns a budget's periods that have ended after a time: those that wait, and at most limit with a row.
func periodsAfter(
	r kv.Reader, a *schema.Assignment, x *credit.Change, after int64, limit int,
) ([]credit.ClosedPeriod, error) {
	if x.Plan == nil {
		return nil, nil
	}
	isLater := func(p *credit.ClosedPeriod) bool { return p.Num == a.Num && p.End > after }
	periods, err := newestRows(r, schema.ClosedPeriodPrefix(a.Account, a.Entity), limit, isLater)
	for _, c := range x.Closing {
		periods = append(periods, c.ClosedPeriod)
	}
	return slices.DeleteFunc(append(periods, x.Periods...),
		func(p credit.ClosedPeriod) bool { return p.End <= after }), err
}

// termsOf returns what decides a customer's calls beside its credits.
func (v *View) termsOf(a *schema.Assignment) (limit int64, isArchived bool) {
	e := v.Entity(a.Account, a.Entity)
	isArchived = e != nil && e.Archived
	return a.Limit + schema.RaisedIn(a.Raises, 0), isArchived
}

// newestRows reads at most limit rows below a prefix, from the last one back, while they match.
func newestRows[T any](r kv.Reader, prefix []byte, limit int, matches func(*T) bool) (rows []T, err error) {
	lower, upper := schema.PrefixRange(prefix)
	err = store.Scan(r, lower, upper, true, func(_, value []byte) (bool, error) {
		row, _, err := schema.DecodeItem[T](value)
		if err != nil || !matches(&row) {
			return false, err
		}
		rows = append(rows, row)
		return len(rows) < limit, nil
	})
	return rows, err
}

// PrepaidBudget returns the budget that holds a spender's credits of a capability, or could; or nil. After a restore it may
// have another id.
func (v *View) PrepaidBudget(
	account string, sp schema.Spender, capability string, scope []string, models schema.Models,
) (found *schema.Assignment) {
	tn := v.s.liveAccount(account)
	if tn == nil {
		return nil
	}
	for r := range tn.records(sp) {
		countsSame := r.terms.Capability == capability && slices.Equal(r.terms.Scope, scope) && slices.Equal(r.terms.Models, models)
		isPrepaid := r.terms.Cadence.Every == schema.EveryNever && r.terms.Policy == ""
		isBest := found == nil || r.credits() != nil
		if countsSame && isPrepaid && isBest {
			found = v.s.assignment(r)
		}
	}
	return found
}

// Shortfall compares a budget with its position from before the latest restore. Call ReplaysOf first.
func (m *Machine) Shortfall(a *schema.Assignment, was *credit.Position, now int64) (s credit.Shortfall, err error) {
	var settings schema.Settings
	next := credit.Activity{Now: now}
	m.View(func(v *View) {
		settings, _ = v.Settings()
		next.Limit, next.IsArchived = v.termsOf(a)
	})
	err = m.readConsistent(func(r kv.Reader) error {
		row := schema.CreditRow{Num: a.Num, Credits: credit.Credits{Due: schema.Forever, Expires: schema.Forever}}
		hasCredits, err := store.Get(r, schema.CreditsKey(a.Account, a.ID), &row)
		x := row.Credits.Change(m.ZoneRules(), 0, 0)
		if err == nil && hasCredits {
			x, err = ledger.CreditsAt(&row, r, m.ZoneRules(), now)
		} else if err == nil {
			x.Used, err = ledger.CreditsUsed(&row, r)
		}
		if err != nil {
			return err
		}
		read := activityReader{r, a, x, was, &next}
		isHeld, backupAt := now < settings.PeriodsHeldUntil, settings.BackupAt
		if err := cmp.Or(read.calls(isHeld, backupAt), read.debits(), read.periods(backupAt), read.grants(backupAt)); err != nil {
			return err
		}
		s = x.Shortfall(was, &next)
		return nil
	})
	return s, err
}

// ReplaysOf returns the commands that put the calls of some budgets in the order of their times, while a restore holds
// periods. seriesSince is that of the old cluster's settings.
func (m *Machine) ReplaysOf(budgets []*schema.Assignment, seriesSince int64) (all []ClosePeriods, err error) {
	inEntry := maxReplayed
	err = m.readConsistent(func(r kv.Reader) error {
		for _, a := range budgets {
			var row schema.CreditRow
			if _, err := store.Get(r, schema.CreditsKey(a.Account, a.ID), &row); err != nil {
				return err
			}
			steps, err := countSteps(r, row.Credits.Checkpoint, a)
			if err != nil {
				return err
			}
			if steps == 0 {
				continue
			}
			if inEntry+steps > maxReplayed || len(all[len(all)-1].Assignments) == MaxRenewed {
				all, inEntry = append(all, ClosePeriods{OnlyReplays: true, SeriesSince: seriesSince}), 0
			}
			last := &all[len(all)-1]
			last.Assignments, inEntry = append(last.Assignments, a.Num), inEntry+steps
		}
		return nil
	})
	return all, err
}

// maxReturnRounds bounds the comparisons of one customer. A grant changes which credits a repeated void has found, so one
// may not be enough.
const maxReturnRounds = 32

// MakeWhole has a budget granted what it is short of, and returns its last comparison. Call ReplaysOf first.
func (m *Machine) MakeWhole(
	a *schema.Assignment, was *credit.Position, now func() int64, propose func(Body) error,
) (s credit.Shortfall, err error) {
	for round := 0; ; round++ {
		if s, err = m.Shortfall(a, was, now()); err != nil || len(s.Balances) == 0 || round == maxReturnRounds {
			return s, err
		}
		for len(s.Balances) > 0 {
			if err := propose(returnOf(a, s.Balances[0], was.At, s.Returned)); err != nil {
				return s, err
			}
			s.Returned += s.Balances[0].Remaining
			s.Balances = s.Balances[1:]
		}
	}
}

// returnOf returns the grant that gives a budget back one balance of a shortfall, as of a position's time. returned is what it
// has got so far. That is in the id, so of two comparisons at once, only one grants.
func returnOf(a *schema.Assignment, balance credit.GrantBalance, at, returned int64) GrantCredits {
	terms := credit.CreditTerms{Amount: balance.Remaining, Priority: balance.Priority, Reason: "Restored credits"}
	if balance.Until != schema.Forever {
		terms.ExpiresAt = balance.Until
	}
	terms.ID = fmt.Sprintf("%s%d-%d", credit.ReturnedPrefix, at, returned)
	return GrantCredits{Account: a.Account, Assignment: a.ID, Terms: terms, AsOf: at}
}
