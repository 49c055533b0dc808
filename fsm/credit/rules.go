package credit

import "github.com/bursar-dev/bursar/fsm/replay"

// Rules says for whom a Change is made.
type Rules uint8

const (
	// BalanceRules are for a reader that needs only the balance. They book no money.
	BalanceRules Rules = iota
	// StatementRules are for a reader of the books. They book money by today's rules.
	StatementRules
	// EntryRules are for a log entry. They are those of Change.Version.
	EntryRules
)

// outgrew reports whether the change is of a log entry that no longer follows an old rule.
func (change *Change) outgrew(rule replay.Rule) bool {
	return change.Rules == EntryRules && !rule.HoldsAt(change.Version)
}

// TracksPayers reports whether the change keeps leftovers and payments. A reader does not know the cluster's version,
// so it tracks payers if a log entry has stored a payer.
func (change *Change) TracksPayers() bool {
	if change.Rules != EntryRules {
		return change.Payer != PaidByOverdraft
	}
	return change.outgrew(replay.CreditsKeepNoPayers)
}

// tracksDebits reports whether the change keeps a grant's Uncovered and PeriodDebited.
func (change *Change) tracksDebits() bool {
	return change.Rules != EntryRules || change.outgrew(replay.GrantsKeepOnlyDebitTotals)
}

// armsThresholds reports whether a grant makes the budget's alerts follow its credits. A reader sends no alerts.
func (change *Change) armsThresholds() bool { return change.outgrew(replay.NoPlansOrRevenue) }

// keepsRevenue reports whether the change books money.
func (change *Change) keepsRevenue() bool { return change.booksWithout(replay.NoPlansOrRevenue) }

// settlesPeriods reports whether a period waits for its usage, and records what it was sold for. That is also true
// during a restore, because a restore raises the cluster's version only in its second step.
func (change *Change) settlesPeriods() bool {
	return change.booksWithout(replay.PeriodsCloseAtOnce) || change.IsRestoring
}

// hasOnePrice reports whether all of a period's own credits have one price.
func (change *Change) hasOnePrice() bool { return change.booksWithout(replay.PeriodsHaveSeveralPrices) }

// booksWithout reports whether the change books money, and does so without an old rule.
func (change *Change) booksWithout(rule replay.Rule) bool {
	return change.Rules == StatementRules || change.outgrew(rule)
}
