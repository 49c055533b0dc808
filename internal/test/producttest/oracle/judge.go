package oracle

import (
	"fmt"
	"slices"
)

// Kind is the promise that a violation breaks.
type Kind string

// The kinds, the worst first.
const (
	Overspend    Kind = "overspend"
	Overreach    Kind = "overreach" // a name or a role has loosened a limit
	WrongLedger  Kind = "wrong ledger"
	WrongBalance Kind = "wrong balance"
	WrongCharge  Kind = "wrong charge"
	FalseRefusal Kind = "false refusal"
	WrongAnswer  Kind = "wrong answer" // an error or a status that the manual does not permit
)

var kinds = []Kind{Overspend, Overreach, WrongLedger, WrongBalance, WrongCharge, FalseRefusal, WrongAnswer}

// Violation is a broken promise, with the numbers that show it.
type Violation struct {
	Kind   Kind
	Detail string
}

func (v Violation) String() string { return string(v.Kind) + ": " + v.Detail }

// Sort puts the worst violations first.
func Sort(all []Violation) {
	slices.SortStableFunc(all, func(x, y Violation) int { return slices.Index(kinds, x.Kind) - slices.Index(kinds, y.Kind) })
}

// judge is the state of one judgement.
type judge struct {
	*Account
	faults  Faults
	budgets []Budget
	charges map[budgetPeriod]map[*Call]charge // as the oracle works them out
	wallets map[Budget][]*replay              // what may have happened to each
	found   []Violation
}

// budgetPeriod is one period of a budget.
type budgetPeriod struct {
	Budget
	period Span
}

func (p budgetPeriod) String() string {
	if p.period.To == Never {
		return p.Budget.String()
	}
	return fmt.Sprintf("%v from %v", p.Budget, p.period.From)
}

// charge is what one call has used of a budgetPeriod. The two differ for a budget that the ledger no longer names.
type charge struct{ least, most int64 }

// Judge returns the promises that the account's run has broken.
func (a *Account) Judge(faults Faults) []Violation {
	j := &judge{Account: a, faults: faults, budgets: a.allBudgets(), charges: map[budgetPeriod]map[*Call]charge{}, wallets: map[Budget][]*replay{}}
	j.checkLedger()
	j.checkBalances()
	j.checkCredits()
	j.checkLimits()
	j.checkRights()
	j.checkNames()
	j.checkRefusals()
	return j.found
}

func (j *judge) report(kind Kind, format string, args ...any) {
	j.found = append(j.found, Violation{kind, fmt.Sprintf(format, args...)})
}

func between(least, most int64) string {
	if least == most {
		return fmt.Sprint(least)
	}
	return fmt.Sprintf("%d to %d", least, most)
}
