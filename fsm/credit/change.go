package credit

import (
	"cmp"
	"slices"

	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/plan"
)

// Change is a working copy of a budget's Credits. It also collects the records that must be stored with the result.
type Change struct {
	Credits

	// Rules selects the rules of a log entry, or those of a reader.
	Rules Rules
	// Version is the cluster version of that log entry.
	Version uint8
	// Zones has the time zone rules by which periods begin and end.
	Zones period.Rules
	// Used is the budget's Used. Usage "is drawn" once Draw has assigned all of Used to grants.
	Used int64
	// held is the budget's Held: the sum of its reservation rows.
	held int64
	// Served is how long the cluster has been in service, in milliseconds; see plan_close.go.
	Served int64
	// IsRestoring is true while a restore keeps periods from closing and leftovers from being dropped.
	IsRestoring bool
	// IsFinal is true if no replay after a restore may undo the change.
	IsFinal bool

	// TermsOf looks up a plan's present terms. It is nil for a reader, which uses the customer's copy of the terms.
	TermsOf func(policy string) *plan.Allowance
	// Series returns the text that makes a new period's id, together with the period's start. If Series is nil, the
	// period keeps the previous period's text.
	Series func() string
	// SeriesSince is the time from which Series applies.
	SeriesSince int64

	// Ended lists the grants that are not live: the Retired grants, and those that this change has ended or loaded.
	Ended []CreditGrant
	// Closed lists the months that this change has completed.
	Closed []CreditMonth
	// Repaid lists what grants have paid of the overdraft in this change.
	Repaid []Repayment
	// Periods lists the plan's periods that this change has closed.
	Periods []ClosedPeriod
	// PlanGrantsMade lists the Seq of each grant that the plan has made in this change.
	PlanGrantsMade []uint64
	// SolePayer is the payer of the whole ledger line that this change pays. If SolePayer is nil, the next payer in
	// order is stored instead.
	SolePayer *PayerPeriod
	// UncountedOpening is the opening usage that a replay has found missing from the budget; see BeginOpening.
	UncountedOpening int64
}

// Change returns a working copy of the credits, with BalanceRules. used and held are the budget's Used and Held.
func (credits *Credits) Change(zones period.Rules, used, held int64) *Change {
	change := &Change{}
	change.Begin(credits, zones, used, held)
	return change
}

// Begin is Credits.Change for a Change that already exists. It reuses the memory of the Change's grants.
func (change *Change) Begin(credits *Credits, zones period.Rules, used, held int64) {
	grants := append(change.Grants[:0], credits.Grants...)
	*change = Change{Credits: *credits, Zones: zones, Used: used, held: held}
	change.Grants = grants
	change.Leftovers = slices.Clone(credits.Leftovers)
	change.Ended = slices.Clone(credits.Retired)
	change.Closing = slices.Clone(credits.Closing)
}

// Draw makes the live grants pay, in order, for the usage that no grant has paid yet. Then the grants pay what debits
// owe. A grant that is left empty ends, unless it will get more credits.
//
//	Used 130, Drawn 0, remaining 100 and 50    remaining 0 and 20, Drawn 130
//	Used 170, Drawn 0, remaining 100 and 50    remaining 0 and 0, Drawn 150, overdraft 20
func (change *Change) Draw() {
	var repaid []Payment
	for i := range change.Grants {
		grant := &change.Grants[i]
		paid := max(0, min(grant.Remaining, change.Used-change.Drawn))
		grant.Remaining -= paid
		grant.Used += paid
		change.Drawn += paid
		repaysOverdraft := paid > 0 && change.Payer == PaidByOverdraft
		if repaysOverdraft && change.TracksPayers() {
			repaid = append(repaid, Payment{By: grant.PayerPeriod(), Amount: paid})
		}
	}
	if repaid != nil {
		change.Repaid = append(change.Repaid, Repayment{Payments: repaid, Clears: change.Used <= change.Drawn})
	}
	change.payDebits()
	for i := range change.Grants {
		grant := &change.Grants[i]
		isSpentForGood := grant.Remaining == 0 && !grant.WillRenew() && !grant.OfPlan
		if isSpentForGood {
			grant.Ended = cmp.Or(grant.Ended, CreditDepleted)
		}
	}
	change.Arrange()
}

// Arrange must be called after the grants have changed. It moves the ended grants to Ended, sorts the live grants into
// the order in which they pay, and recomputes Due and Expires.
func (change *Change) Arrange() {
	change.Due = period.Forever
	change.Expires = period.Forever
	change.Grants = slices.DeleteFunc(change.Grants, func(grant CreditGrant) bool {
		if grant.Ended != "" {
			change.Ended = append(change.Ended, grant)
			return true
		}
		change.Due = min(change.Due, grant.Until)
		change.Expires = min(change.Expires, grant.EndsAt())
		return false
	})
	slices.SortFunc(change.Grants, drawOrder)
	if change.Plan != nil {
		change.Due = min(change.Due, change.Plan.Due())
		change.Expires = min(change.Expires, change.planExpires())
	}
}

// Book adds the usage that no month has yet to the latest month. If that month is over at the given time, Book opens
// the next.
func (change *Change) Book(at int64) {
	change.Month.Used += change.Used - change.Booked
	change.Booked = change.Used
	if at < change.Month.End {
		return
	}
	if change.keepsRevenue() {
		change.Draw()
		change.BookRevenue()
	}
	change.OpenMonth(at)
}

// OpenMonth starts the month that contains the given time. The previous month is stored only if it has movements.
func (change *Change) OpenMonth(at int64) {
	if change.Month.CreditMovements != (CreditMovements{}) || len(change.Month.Grants) > 0 {
		change.closeMonth()
	}
	change.Month.Month, _, change.Month.End = period.MonthAt(change.Zones.Zone(change.Timezone), at)
}

// closeMonth queues the latest month for the store, and continues with an empty part of the same month.
func (change *Change) closeMonth() {
	change.Closed = append(change.Closed, change.Month)
	change.Month = CreditMonth{Seq: change.Month.Seq + 1, Month: change.Month.Month, End: change.Month.End}
}

// MaxCaughtUp bounds the renewals and expiries that a budget makes one by one after the cluster was down, or after its
// clock was ahead. Further periods that are already over are skipped, because nobody could have spent in them.
const MaxCaughtUp = 1_000

// CatchUp makes the renewals and expiries that are due by the given time, each dated to the time when it was due.
func (change *Change) CatchUp(to int64) {
	for steps := 0; change.Due <= min(to, period.MaxTime-1); steps++ {
		at := change.Due
		// from is the time whose period a renewal opens.
		from := at
		if steps >= MaxCaughtUp {
			from = to
		}
		change.Book(at)
		// Usage is paid first, so that only unused credits expire.
		change.Draw()
		if change.Plan != nil && change.Plan.Due() <= at {
			change.advancePlan(from)
		}
		for i := range change.Grants {
			grant := &change.Grants[i]
			if grant.Until <= at {
				change.expire(grant, from)
			}
		}
		change.Arrange()
		// The renewed credits pay any overdraft.
		change.Draw()
		period.Advance(at, change.Due)
	}
	change.Book(to)
	change.ForgetLeftovers(to)
}

// expire ends what remains of a grant. A renewing grant then gets its amount again, for the period that contains at.
func (change *Change) expire(grant *CreditGrant, at int64) {
	change.endPeriod(grant)
	if grant.WillRenew() {
		change.fill(grant, at)
		change.rearmThresholds()
	} else {
		grant.Ended = CreditExpired
		change.rescaleThresholds()
	}
}

// fill gives an empty grant its amount, for the period that contains at.
func (change *Change) fill(grant *CreditGrant, at int64) {
	change.sell(grant, grant.Amount, grant.Price.Millionths, GrantAccount{Grant: grant.ID, Pricing: pricingOf(grant.Price)})
	grant.Until = grant.UntilFrom(change.Zones, at)
	grant.PeriodDebited = 0
	if change.TracksPayers() {
		grant.Since = at
		grant.Older = change.held
	}
	change.LowBelow = change.Net - change.Used
}

// Add makes a new grant. The grant first pays any overdraft, and Add returns its state after that.
func (change *Change) Add(terms CreditTerms, at int64) CreditGrant {
	change.Draw()
	change.Made++
	grant := CreditGrant{CreditTerms: terms, Seq: change.Made, CreatedAt: at}
	change.fill(&grant, at)
	change.Grants = append(change.Grants, grant)
	change.rearmThresholds()
	change.Arrange()
	change.Draw()
	return *change.Find(terms.ID)
}

// Void ends a grant at a time, and takes away what remains of it. Usage must have been drawn.
func (change *Change) Void(grant *CreditGrant, at int64) {
	grant.Ended = CreditVoided
	if change.TracksPayers() {
		grant.VoidedAt = at
	}
	change.lowerPacksLeft(grant.PayerPeriod(), 0, grant.Remaining)
	change.endPeriod(grant)
	change.rescaleThresholds()
}

// VoidAll voids every grant, and any refund that has found no grant. An overdraft stays in the books.
func (change *Change) VoidAll(at int64) {
	change.Plan = nil
	change.Draw()
	for i := range change.Grants {
		change.Void(&change.Grants[i], at)
	}
	change.Arrange()
	change.Leftovers = nil
	change.Retired = nil
	change.Covered = 0
	change.Unrefunded = max(0, change.Drawn-change.Used)
	change.Drawn -= change.Unrefunded
	change.Net -= change.Unrefunded
	change.Month.Voided += change.Unrefunded
	change.BookRevenue()
}

// Find returns the live or ended grant with the given id. It returns nil if the change does not have the grant.
func (change *Change) Find(id string) *CreditGrant {
	return change.findFunc(func(grant CreditGrant) bool { return grant.ID == id })
}

func (change *Change) findFunc(is func(CreditGrant) bool) *CreditGrant {
	for _, grants := range [][]CreditGrant{change.Grants, change.Ended} {
		if i := slices.IndexFunc(grants, is); i >= 0 {
			return &grants[i]
		}
	}
	return nil
}

// Present returns the up-to-date state of a grant that was read from the store. The store's copy of a live grant may be
// stale.
func (change *Change) Present(stored CreditGrant) CreditGrant {
	if grant := change.Find(stored.ID); grant != nil {
		return *grant
	}
	return stored
}

// EditGrant adds a grant that was read from the store to the change, unless the change has it, and returns the change's
// copy.
func (change *Change) EditGrant(stored CreditGrant) *CreditGrant {
	if change.Find(stored.ID) == nil {
		change.Ended = append(change.Ended, stored)
	}
	return change.Find(stored.ID)
}
