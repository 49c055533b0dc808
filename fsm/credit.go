package fsm

import (
	"cmp"
	"math"
	"slices"

	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/plan"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// A credit grant is an amount that a budget which never resets may spend once. The budget stays one number,
// so checks, leases and ledger lines know nothing of grants:
//
//	Limit   = the assignment's limit + Raised + Net + Covered + the overage that a plan permits
//	Net     = granted − expired − voided − debited = Drawn + Σ Remaining of the live grants − Owed
//	balance = Net − Used                   negative: an overdraft, which the next grant pays
//
// Most events change Used alone. Which grant has paid for them is worked out at the next change of the grants,
// and on a copy for a reader. Between two such changes the order of the grants is fixed, so the result is the
// same as if each event had drawn by itself. From Version7 on, an event that has another payer than the one before
// is such a change (credit_payment.go), as is that of a call which has outlived its grants (credit_leftover.go).
//
//	INV10  Before an entry changes a budget's Used, it makes the renewals and expiries that are due by the
//	       log's time. So which grant pays does not depend on how long other budgets keep the log busy.
//
// This file has the arithmetic, as pure functions. credit_command.go applies it.

// CreditTerms are what the caller says of a grant. They never change, but for those of a plan's grant.
type CreditTerms struct {
	ID        string   `msgpack:"i"` // the caller's; unique within the assignment, for good
	Amount    int64    `msgpack:"a"`
	Priority  int      `msgpack:"p"`           // the lowest is drawn first
	ExpiresAt int64    `msgpack:"x,omitempty"` // 0: never
	Renews    *Cadence `msgpack:"c,omitempty"` // at each boundary the rest expires, and Amount is granted again
	Reason    string   `msgpack:"r,omitempty"`

	Price plan.Price `msgpack:"m,omitempty"` // of Amount; from Version9 on
}

// CreditStatus says whether a grant can still be spent, or why not.
type CreditStatus string

// The statuses of a grant.
const (
	CreditActive   CreditStatus = "active"
	CreditDepleted CreditStatus = "depleted" // a grant that renews is active again at its next boundary
	CreditExpired  CreditStatus = "expired"
	CreditVoided   CreditStatus = "voided"
)

// CreditGrant is a grant with what has become of it. The amounts are sums over all its renewals:
//
//	Granted = Used + Expired + Voided + Debited + Remaining
type CreditGrant struct {
	CreditTerms
	Seq       uint64       `msgpack:"n"` // counts the assignment's grants
	CreatedAt int64        `msgpack:"t"`
	Until     int64        `msgpack:"u"` // when Remaining expires; Forever: never
	Ended     CreditStatus `msgpack:"s,omitempty"`

	Granted   int64 `msgpack:"g"`
	Used      int64 `msgpack:"d,omitempty"`
	Expired   int64 `msgpack:"e,omitempty"`
	Voided    int64 `msgpack:"v,omitempty"`
	Remaining int64 `msgpack:"l,omitempty"`

	// From Version7 on.
	Debited  int64 `msgpack:"b,omitempty"`
	Since    int64 `msgpack:"f,omitempty"` // when Remaining was granted
	Older    int64 `msgpack:"h,omitempty"` // what the rows hold that were admitted before Since, or more
	VoidedAt int64 `msgpack:"w,omitempty"`
	Stopped  bool  `msgpack:"z,omitempty"` // it was told to end at Until

	// From Version9 on; see credit_plan.go.
	OfPlan   bool  `msgpack:"op,omitempty"` // the plan renews or ends it. Amount is what it has had in the present period
	Rolled   int64 `msgpack:"ro,omitempty"` // what calls of earlier periods may draw, because it has rolled over from those
	PausedAt int64 `msgpack:"pa,omitempty"`

	Books *grantBooks `msgpack:"bo,omitempty"` // nil: it was made before Version9; see credit_revenue.go
}

// Status returns the grant's status.
func (g *CreditGrant) Status() CreditStatus {
	switch {
	case g.Ended != "":
		return g.Ended
	case g.Remaining == 0:
		return CreditDepleted
	}
	return CreditActive
}

// WillRenew reports whether the grant is granted again at Until.
func (g *CreditGrant) WillRenew() bool {
	return g.Ended == "" && g.Renews != nil && g.Until < g.endsAt()
}

// endsAt returns when the grant ends for good.
func (g *CreditGrant) endsAt() int64 {
	if g.Stopped {
		return g.Until
	}
	return g.lastUntil()
}

// lastUntil returns when the grant ends by its terms.
func (g *CreditTerms) lastUntil() int64 { return cmp.Or(g.ExpiresAt, Forever) }

// untilFrom returns when an amount that is granted at a time expires.
func (g *CreditTerms) untilFrom(zones period.Rules, at int64) int64 {
	if g.Renews == nil {
		return g.lastUntil()
	}
	_, boundary := zones.Period(*g.Renews, at)
	return min(boundary, g.lastUntil())
}

// drawOrder is the order in which grants pay: by priority, then by expiry, then by age.
func drawOrder(a, b CreditGrant) int {
	return cmp.Or(cmp.Compare(a.Priority, b.Priority), cmp.Compare(a.Until, b.Until), cmp.Compare(a.Seq, b.Seq))
}

// CreditMovements are the changes of a balance.
type CreditMovements struct {
	Granted int64 `msgpack:"g,omitempty"`
	Used    int64 `msgpack:"d,omitempty"` // negative if corrections have given back more than calls have used
	Expired int64 `msgpack:"e,omitempty"` // negative, like Voided, if calls have drawn on an earlier month's leftovers
	Voided  int64 `msgpack:"v,omitempty"`
	Debited int64 `msgpack:"b,omitempty"`
}

// Sum returns by how much the movements change a balance.
func (m CreditMovements) Sum() int64 { return m.Granted - m.Used - m.Expired - m.Voided - m.Debited }

// Add adds other movements.
func (m *CreditMovements) Add(o CreditMovements) {
	m.Granted, m.Used, m.Expired, m.Voided = m.Granted+o.Granted, m.Used+o.Used, m.Expired+o.Expired, m.Voided+o.Voided
	m.Debited += o.Debited
}

// CreditMonth has a budget's movements in one month of its account's time zone. A month without any has no
// CreditMonth. After a reset of the log's time a month may have several, which add up.
type CreditMonth struct {
	CreditMovements
	Seq   uint64 `msgpack:"n"` // counts the assignment's CreditMonths
	Month string `msgpack:"m"` // such as 2026-12
	End   int64  `msgpack:"u"`

	Grants []GrantMonth `msgpack:"gr,omitempty"` // from Version9 on
}

// Credits is the state of a budget that has had a grant. It is never changed in place.
type Credits struct {
	Grants []CreditGrant `msgpack:"g,omitempty"` // the live ones, in drawOrder
	Made   uint64        `msgpack:"n"`           // the Seq of the latest grant
	Net    int64         `msgpack:"t"`
	// Drawn is what grants have paid. If a correction takes Used below it, the difference is a refund that has
	// found no grant: it is spent before any grant, and does not expire.
	Drawn int64 `msgpack:"d,omitempty"`
	// Unrefunded is the refund that was voided with a deleted budget. It has left Drawn.
	Unrefunded int64 `msgpack:"f,omitempty"`

	Due     int64 `msgpack:"u"` // the next renewal or expiry; Forever: none
	Expires int64 `msgpack:"x"` // the next of them that may lower the limit. No renewal does, but for a plan's

	Timezone string      `msgpack:"z"`
	Month    CreditMonth `msgpack:"m"` // the latest; the store has the others
	Booked   int64       `msgpack:"b"` // the part of Used that the months have

	// LowBelow is the balance after the latest grant or renewal. Only a lower balance is reported as low.
	LowBelow int64 `msgpack:"l"`

	// From Version7 on.
	Leftovers []creditLeftover `msgpack:"lo,omitempty"` // in leftoverOrder
	Retired   []CreditGrant    `msgpack:"re,omitempty"` // that have ended and have a leftover, because an event cannot read their rows
	Covered   int64            `msgpack:"co,omitempty"` // the part of Held that leftovers will pay

	Payer      int64  `msgpack:"pa,omitempty"` // with PayerSince, the creditPeriod of the latest row of a payer
	PayerSince int64  `msgpack:"ps,omitempty"`
	Repayments uint64 `msgpack:"rp,omitempty"` // counts their rows

	Debits        uint64 `msgpack:"de,omitempty"` // the Seq of the latest debit
	Owed          int64  `msgpack:"ow,omitempty"` // what no grant has paid of the debits yet
	RefundDebited int64  `msgpack:"rd,omitempty"` // what a refund without a grant has paid of them. It has left Drawn

	// From Version9 on.
	Plan       *CustomerPlan    `msgpack:"pl,omitempty"`
	Thresholds creditThresholds `msgpack:"th,omitempty"`
	Unearned   int64            `msgpack:"un,omitempty"` // the part of Owed that is usage whose payment was taken back

	// From Version10 on.
	Closing     []closingPeriod   `msgpack:"cl,omitempty"` // oldest first
	OpenOverage *GrantMonth       `msgpack:"oo,omitempty"` // what the months have of the open period's overage
	TakenBack   int64             `msgpack:"tb,omitempty"` // the money that debits have taken of the open period's list price
	Checkpoint  *creditCheckpoint `msgpack:"ck,omitempty"`
}

// lowReported is the LowBelow of a balance that was reported as low, and has had no grant since.
const lowReported = math.MinInt64

// added returns what grants add to a limit. c may be nil.
func (c *Credits) added() int64 {
	if c == nil {
		return 0
	}
	return c.Net + c.Covered + c.Plan.overage()
}

// net returns what grants add to a balance. c may be nil.
func (c *Credits) net() int64 {
	if c == nil {
		return 0
	}
	return c.Net
}

// drawn returns the part of a limit that grants have paid out already. c may be nil.
func (c *Credits) drawn() int64 {
	if c == nil {
		return 0
	}
	return c.Drawn
}

// DueBy reports whether a grant should have renewed or expired by a time. c may be nil.
func (c *Credits) DueBy(at int64) bool { return c != nil && c.Due <= at }

// CreditBalance returns the credits that remain, and what was used beyond all grants. At least one is 0.
func (b *Budget) CreditBalance() (remaining, overdraft int64) {
	balance := saturate.Sub(b.Credits.net(), b.Used)
	return max(0, balance), max(0, saturate.Sub(0, balance))
}

// CreditsKept returns the part of the limit that ended credits keep for running calls.
func (b *Budget) CreditsKept() int64 {
	if b.Credits == nil {
		return 0
	}
	return b.Credits.Covered
}

// WithCreditsAt returns the budget as an entry at a time would find it, with all usage drawn from its grants.
func (b Budget) WithCreditsAt(zones period.Rules, at int64) Budget {
	if b.Credits != nil {
		b.drawCredits(&creditChange{}, zones, at)
	}
	return b
}

// drawCredits is WithCreditsAt for a copy of a budget that has credits. Afterwards they are in the memory of x.
func (b *Budget) drawCredits(x *creditChange, zones period.Rules, at int64) {
	x.begin(b.Credits, zones, b.Used, b.Held)
	x.catchUp(at)
	x.draw()
	x.closeLeftovers()
	if b.Limit == 0 { // it does not show what debits have taken below that
		b.Limit = min(0, b.Credits.added())
	}
	b.Limit = ceiling(b.Limit, x.added()-b.Credits.added(), 0)
	b.Credits = &x.Credits
}

// NextExpiry returns when credits expire next, and how many do unless they are spent first. at is Forever if
// none do. Usage must have been drawn: see WithCreditsAt.
func (c *Credits) NextExpiry() (at, amount int64) {
	at = Forever
	if c.Plan != nil && c.expiringOfPlan() > 0 {
		at, amount = c.Plan.Period.End, c.expiringOfPlan()
	}
	return c.next(at, amount, func(g *CreditGrant) int64 { return g.Remaining })
}

// NextRenewal returns when credits are granted next, and how many. at is Forever if none are.
func (c *Credits) NextRenewal() (at, amount int64) {
	at = Forever
	if c.Plan != nil && c.Plan.Next.Grant > 0 {
		at, amount = c.Plan.Next.GrantAt, c.Plan.Next.Grant
	}
	return c.next(at, amount, func(g *CreditGrant) int64 {
		if g.WillRenew() {
			return g.Amount
		}
		return 0
	})
}

// ZoneAt returns the time zone in which people know a renewal or an expiry: that of the grant that renews then, or else the
// account's. It is empty for UTC.
func (c *Credits) ZoneAt(at int64) string {
	zone := c.Timezone
	for i := range c.Grants {
		if g := &c.Grants[i]; g.Until == at && g.Renews != nil && !g.OfPlan { // a plan follows UTC only to match payment providers
			zone = g.Renews.Timezone
		}
	}
	if zone == "UTC" {
		return ""
	}
	return zone
}

// next returns the first Until of the grants that have an amount, and the sum of the amounts at that time.
// It begins with the time and the amount of the plan.
func (c *Credits) next(at, amount int64, amountOf func(*CreditGrant) int64) (int64, int64) {
	for i := range c.Grants {
		switch g := &c.Grants[i]; {
		case g.OfPlan || amountOf(g) == 0 || g.Until == Forever:
		case g.Until < at:
			at, amount = g.Until, amountOf(g)
		case g.Until == at:
			amount += amountOf(g)
		}
	}
	return at, amount
}

// creditChange is a copy of Credits that is being changed, with what has to be stored beside it.
type creditChange struct {
	Credits
	zones  period.Rules
	used   int64             // the budget's Used
	held   int64             // the budget's Held
	tracks bool              // the cluster is at Version7, so leftovers and payments are kept
	ended  []CreditGrant     // that are not in Grants: the retired ones, and those that the change has ended or read
	closed []CreditMonth     // that are no longer the latest
	repaid []creditRepayment // of the overdraft

	solePayer *creditPeriod // of the line that the change pays; nil: the next in order is stored as the payer

	keepsRevenue   bool                                // the cluster is at Version9, or a statement is read
	armsThresholds bool                                // the cluster is at Version9
	termsOf        func(policy string) *plan.Allowance // nil for a reader, which goes by the plan's copy
	made           []uint64                            // the Seq of each grant that the plan has made
	periods        []ClosedPeriod                      // of the plan, whose rows are to be written

	settlesPeriods bool  // the cluster is at Version10, or a statement is read
	isRestoring    bool  // a restore holds periods and leftovers
	isFinal        bool  // no replay may undo the change
	served         int64 // see state.served

	uncountedOpening int64 // what beginOpening has returned in a replay
}

// change returns a copy. A reader's copy tracks if an entry has named a payer.
func (c *Credits) change(zones period.Rules, used, held int64) *creditChange {
	x := &creditChange{}
	x.begin(c, zones, used, held)
	return x
}

// begin is change into memory that may have been used.
func (x *creditChange) begin(c *Credits, zones period.Rules, used, held int64) {
	grants := append(x.Grants[:0], c.Grants...)
	*x = creditChange{Credits: *c, zones: zones, used: used, held: held, tracks: c.Payer != paidByOverdraft}
	x.Grants, x.Leftovers, x.ended = grants, slices.Clone(c.Leftovers), slices.Clone(c.Retired)
	x.Closing = slices.Clone(c.Closing)
}

// draw spreads the usage that no grant has paid yet over the live grants, in order. Then they pay what debits owe.
//
//	Used 130, Drawn 0, remaining 100 and 50    remaining 0 and 20, Drawn 130
//	Used 170, Drawn 0, remaining 100 and 50    remaining 0 and 0, Drawn 150, overdraft 20
func (x *creditChange) draw() {
	var repaid []creditPayment
	for i := range x.Grants {
		g := &x.Grants[i]
		paid := max(0, min(g.Remaining, x.used-x.Drawn))
		g.Remaining, g.Used, x.Drawn = g.Remaining-paid, g.Used+paid, x.Drawn+paid
		if paid > 0 && x.tracks && x.Payer == paidByOverdraft {
			repaid = append(repaid, creditPayment{By: g.period(), Amount: paid})
		}
	}
	if repaid != nil {
		x.repaid = append(x.repaid, creditRepayment{Payments: repaid, Clears: x.used <= x.Drawn})
	}
	x.payDebits()
	for i := range x.Grants {
		if g := &x.Grants[i]; g.Remaining == 0 && !g.WillRenew() && !g.OfPlan {
			g.Ended = cmp.Or(g.Ended, CreditDepleted)
		}
	}
	x.arrange()
}

// arrange follows a change of the grants: it takes out those that have ended, and orders the others.
func (x *creditChange) arrange() {
	x.Due, x.Expires = Forever, Forever
	x.Grants = slices.DeleteFunc(x.Grants, func(g CreditGrant) bool {
		if g.Ended != "" {
			x.ended = append(x.ended, g)
			return true
		}
		x.Due, x.Expires = min(x.Due, g.Until), min(x.Expires, g.endsAt())
		return false
	})
	slices.SortFunc(x.Grants, drawOrder)
	if x.Plan != nil {
		x.Due, x.Expires = min(x.Due, x.Plan.Due()), min(x.Expires, x.planExpires())
	}
}

// book adds the usage so far to the latest month, and then turns to the month of a time.
func (x *creditChange) book(at int64) {
	x.Month.Used, x.Booked = x.Month.Used+x.used-x.Booked, x.used
	if at < x.Month.End {
		return
	}
	if x.keepsRevenue {
		x.draw()
		x.bookRevenue()
	}
	x.openMonth(at)
}

// openMonth makes the month of a time the latest.
func (x *creditChange) openMonth(at int64) {
	if x.Month.CreditMovements != (CreditMovements{}) || len(x.Month.Grants) > 0 {
		x.closeMonth()
	}
	x.Month.Month, _, x.Month.End = MonthAt(x.zones.Zone(x.Timezone), at)
}

// closeMonth has the latest month stored, and goes on with an empty part of the same month.
func (x *creditChange) closeMonth() {
	x.closed = append(x.closed, x.Month)
	x.Month = CreditMonth{Seq: x.Month.Seq + 1, Month: x.Month.Month, End: x.Month.End}
}

// maxCaughtUp bounds the renewals and expiries that one budget makes one by one, after a time in which the
// cluster was down or its clock was ahead. Later periods that are over already are passed over: nobody could spend
// in them.
const maxCaughtUp = 1_000

// catchUp makes the renewals and expiries that are due by a time, each as of its own time.
func (x *creditChange) catchUp(to int64) {
	for steps := 0; x.Due <= min(to, period.MaxTime-1); steps++ {
		at, from := x.Due, x.Due
		if steps >= maxCaughtUp {
			from = to
		}
		x.book(at)
		x.draw() // first, so that only what nobody has used expires
		if x.Plan != nil && x.Plan.Due() <= at {
			x.advancePlan(from)
		}
		for i := range x.Grants {
			if g := &x.Grants[i]; g.Until <= at {
				x.expire(g, from)
			}
		}
		x.arrange()
		x.draw() // a renewal pays an overdraft
		period.Advance(at, x.Due)
	}
	x.book(to)
	x.forgetLeftovers(to)
}

// expire ends what remains of a grant. One that renews is granted again, for the period of a time.
func (x *creditChange) expire(g *CreditGrant, at int64) {
	x.endPeriod(g)
	if g.WillRenew() {
		x.fill(g, at)
		x.rearmThresholds()
	} else {
		g.Ended = CreditExpired
		x.rescaleThresholds()
	}
}

// fill grants the amount of a grant that has nothing left, for the period of a time.
func (x *creditChange) fill(g *CreditGrant, at int64) {
	x.sell(g, g.Amount, g.Price.Millionths, GrantAccount{Grant: g.ID, Pricing: pricingOf(g.Price)})
	if g.Until = g.untilFrom(x.zones, at); x.tracks {
		g.Since, g.Older = at, x.held
	}
	x.LowBelow = x.Net - x.used
}

// add makes a grant, and returns it as it is once it has paid an overdraft.
func (x *creditChange) add(terms CreditTerms, at int64) CreditGrant {
	x.draw()
	x.Made++
	g := CreditGrant{CreditTerms: terms, Seq: x.Made, CreatedAt: at}
	x.fill(&g, at)
	x.Grants = append(x.Grants, g)
	x.rearmThresholds()
	x.arrange()
	x.draw()
	return *x.find(terms.ID)
}

// void ends a grant at a time, and takes away what remains of it. Usage must have been drawn.
func (x *creditChange) void(g *CreditGrant, at int64) {
	if g.Ended = CreditVoided; x.tracks {
		g.VoidedAt = at
	}
	x.lowerPacksLeft(g.period(), 0, g.Remaining)
	x.endPeriod(g)
	x.rescaleThresholds()
}

// voidAll takes away all that remains, a refund included. An overdraft stays in the books.
func (x *creditChange) voidAll(at int64) {
	x.Plan = nil
	x.draw()
	for i := range x.Grants {
		x.void(&x.Grants[i], at)
	}
	x.arrange()
	x.Leftovers, x.Retired, x.Covered = nil, nil, 0
	x.Unrefunded = max(0, x.Drawn-x.used)
	x.Drawn, x.Net, x.Month.Voided = x.Drawn-x.Unrefunded, x.Net-x.Unrefunded, x.Month.Voided+x.Unrefunded
	x.bookRevenue()
}

// find returns a grant that the change has, live or ended; or nil.
func (x *creditChange) find(id string) *CreditGrant {
	return x.findFunc(func(g CreditGrant) bool { return g.ID == id })
}

func (x *creditChange) findFunc(is func(CreditGrant) bool) *CreditGrant {
	for _, grants := range [][]CreditGrant{x.Grants, x.ended} {
		if i := slices.IndexFunc(grants, is); i >= 0 {
			return &grants[i]
		}
	}
	return nil
}
