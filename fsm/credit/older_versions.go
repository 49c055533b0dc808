package credit

// This file has the rules of older cluster versions. They stay because an old log must replay to the same bytes.
// Under CurrentRules every condition here is true, so a reader who wants today's rules can take it as true elsewhere.

// Rules selects the rules that a Change follows.
type Rules uint8

// The rules for readers come first. The rules for log entries follow, from the oldest to the newest.
const (
	// BalanceRules are for a reader that needs only the balance. They book no money.
	BalanceRules Rules = iota
	// StatementRules are for a reader of the books. They book money as CurrentRules do.
	StatementRules

	// Version6Rules know grants, renewals, expiries and voids.
	Version6Rules
	// Version7Rules add leftovers, and record which grant has paid for each ledger line.
	Version7Rules
	// Version9Rules add revenue, and alert thresholds that follow the live grants.
	Version9Rules
	// Version10Rules add periods that wait for their usage, stated totals, and the overage of an open period.
	Version10Rules
	// CurrentRules, from Version11 on, add one price for all of a period's own credits; see sellInPeriod.
	CurrentRules
)

// TracksPayers reports whether the change keeps leftovers and payments. A reader does not know the cluster's version,
// so it tracks payers if a log entry has stored a payer.
func (change *Change) TracksPayers() bool {
	if change.Rules < Version6Rules {
		return change.Payer != PaidByOverdraft
	}
	return change.Rules >= Version7Rules
}

// armsThresholds reports whether a grant makes the budget's alerts follow its credits. A reader sends no alerts.
func (change *Change) armsThresholds() bool { return change.Rules >= Version9Rules }

// keepsRevenue reports whether the change books money.
func (change *Change) keepsRevenue() bool { return change.booksAs(Version9Rules) }

// settlesPeriods reports whether a period waits for its usage, and records what it was sold for. That is also true
// during a restore, because a restore raises the cluster's version only in its second step.
func (change *Change) settlesPeriods() bool {
	return change.booksAs(Version10Rules) || change.IsRestoring
}

// hasOnePrice reports whether all of a period's own credits have one price.
func (change *Change) hasOnePrice() bool { return change.booksAs(CurrentRules) }

// booksAs reports whether the change books money by the given rules or by newer ones.
func (change *Change) booksAs(oldest Rules) bool {
	return change.Rules >= oldest || change.Rules == StatementRules
}
