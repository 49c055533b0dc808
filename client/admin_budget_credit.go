package client

import (
	"context"
	"encoding/json"
	"iter"
	"net/http"
	"net/url"
	"time"
)

// CreditGrant is an amount that a budget which never resets may spend once: a pack, a trial, or with Renews an
// allowance. Its amounts add up over all renewals: Granted = Used + Expired + Voided + Debited + Remaining.
type CreditGrant struct {
	ID        string     `json:"id,omitempty" readOnly:"true" doc:"chosen by the caller, such as a payment's ID"`
	Amount    int64      `json:"amount" unit:"capability" minimum:"1" maximum:"1000000000000000000" doc:"in the capability's smallest unit"`
	Priority  *int       `json:"priority,omitempty" unset:"50" minimum:"0" maximum:"100" doc:"default 50. The lowest is spent first, then what expires first, then the oldest"`
	ExpiresAt *time.Time `json:"expires_at,omitempty" label:"expiry" doc:"absent: never"`
	Renews    *Cadence   `json:"renews,omitempty" doc:"at each boundary the rest expires, and amount is granted again"`
	Reason    string     `json:"reason,omitempty" maxLength:"1000" doc:"the customer sees it"`

	Price json.Number `json:"price,omitempty" doc:"what amount was sold for, in the account's invoice currency, such as 19.99. 0: free; absent: unknown"`
	AsOf  *time.Time  `json:"as_of,omitempty" writeOnly:"true" doc:"when it was first granted. While a restore holds periods, it counts from then; otherwise from now"`

	Status    string     `json:"status,omitempty" readOnly:"true" enum:"active,depleted,expired,voided"`
	Remaining int64      `json:"remaining" required:"false" readOnly:"true"`
	Granted   int64      `json:"granted" required:"false" readOnly:"true" doc:"amount, and again for each renewal"`
	Used      int64      `json:"used" required:"false" readOnly:"true"`
	Expired   int64      `json:"expired" required:"false" readOnly:"true"`
	Voided    int64      `json:"voided" required:"false" readOnly:"true"`
	Debited   int64      `json:"debited,omitempty" readOnly:"true" doc:"what debits have taken of it"`
	EndsAt    *time.Time `json:"ends_at,omitempty" readOnly:"true" doc:"of a grant whose renewals were ended: the boundary at which it expires"`
	RenewsAt  *time.Time `json:"renews_at,omitempty" readOnly:"true" doc:"the next renewal"`
	CreatedAt *time.Time `json:"created_at,omitempty" readOnly:"true"`

	OverageUntil *time.Time `json:"overage_until,omitempty" readOnly:"true" doc:"of a grant that pays a period's overage: the end of that period"`

	OfPlan  bool   `json:"of_plan,omitempty" readOnly:"true" doc:"the customer's plan renews and ends it. amount is then that of the present period, with roll-over"`
	Warning string `json:"warning,omitempty" readOnly:"true" doc:"in the response to a write: a policy's budget may keep the credits from being spent, or the grant cannot count from its as_of after a restore"`
}

// CreditDebit takes credits back, also spent ones, as after a chargeback. What the grants cannot pay is an overdraft.
type CreditDebit struct {
	ID        string     `json:"id,omitempty" readOnly:"true" doc:"chosen by the caller, such as a dispute's ID"`
	Amount    int64      `json:"amount" unit:"capability" minimum:"1" maximum:"1000000000000000000" doc:"in the capability's smallest unit"`
	Grant     string     `json:"grant,omitempty" doc:"the grant to take from first; then, or without it, those that would be spent last"`
	Reason    string     `json:"reason,omitempty" maxLength:"1000" doc:"the customer sees it"`
	CreatedAt *time.Time `json:"created_at,omitempty" readOnly:"true"`
}

// CreditBalance is what a budget has of its credit grants. All of it is absent from a budget that has had none.
type CreditBalance struct {
	CreditRemaining *int64       `json:"credit_remaining,omitempty" doc:"of a budget with credit grants: what is left of them, reservations included"`
	Overdraft       *int64       `json:"overdraft,omitempty" doc:"of a budget with credit grants: usage and debits beyond them, which the next grant pays, unless it is a plan's overage"`
	NextExpiry      *CreditEvent `json:"next_expiry,omitempty" doc:"the credits that expire next, unless they are spent first"`
	NextRenewal     *CreditEvent `json:"next_renewal,omitempty" doc:"the credits that are granted next"`
	PlanPaused      bool         `json:"plan_paused,omitempty" doc:"the customer's plan is paused, so its allowance is withheld"`
}

// OverdraftParts divides CreditBalance.Overdraft by who pays for it.
type OverdraftParts struct {
	Overage int64 `json:"overage,omitempty" doc:"the part of overdraft that a plan invoices when its period ends"`
	Debt    int64 `json:"debt,omitempty" doc:"the part of overdraft that the next grant pays"`
}

// CreditEvent is an amount of credits that will expire or be granted.
type CreditEvent struct {
	At       time.Time `json:"at"`
	Amount   int64     `json:"amount"`
	Timezone string    `json:"timezone,omitempty" doc:"In which to show the time: the renewing grant's, or else the account's. Absent: UTC."`
}

// CreditAlert is the Details of an alert about a budget with credit grants, such as credit.low.
type CreditAlert struct {
	CreditRemaining int64  `json:"credit_remaining"`
	Overdraft       int64  `json:"overdraft,omitempty"`
	LowBalance      int64  `json:"low_balance,omitempty"` // of credit.low
	Grant           string `json:"grant,omitempty"`       // of credit.expired
	Expired         int64  `json:"expired,omitempty"`     // of credit.expired
	Allocated       int64  `json:"allocated,omitempty"`   // of credit.allocations_short: what the allocations have left

	Overage      int64 `json:"overage,omitempty"`       // of a plan: the part of Overdraft that the period's close will invoice
	OverageLimit int64 `json:"overage_limit,omitempty"` // of a plan that permits overage
}

// CreditStatement accounts for one budget's credits in one month:
// Closing = Opening + Granted − Used − Expired − Voided − Debited. An overdraft is a negative balance.
type CreditStatement struct {
	Month      string `json:"month" doc:"such as 2026-12, in the account's time zone"`
	Assignment string `json:"assignment"`
	Entity     string `json:"entity"`
	Subject    string `json:"subject,omitempty" doc:"the budget is for this value of a subject, such as end_user:u-17"`
	Capability string `json:"capability"`
	Deleted    bool   `json:"deleted,omitempty" doc:"the budget has been deleted, and its subject is no longer known"`
	Opening    int64  `json:"opening" doc:"the closing balance of the month before"`
	Granted    int64  `json:"granted"`
	Used       int64  `json:"used" doc:"usage that was settled in the month, less corrections"`
	Expired    int64  `json:"expired" doc:"less what calls that were allowed before an expiry have drawn after it, so it may be negative"`
	Voided     int64  `json:"voided" doc:"likewise"`
	Debited    int64  `json:"debited" required:"false"`
	Closing    int64  `json:"closing" doc:"opening + granted - used - expired - voided - debited; negative: an overdraft"`
}

// CreditQuery selects credit statements. Empty fields match all; an empty Month is the present one.
type CreditQuery struct {
	Month      string // such as 2026-12
	Entity     string
	Subject    string // such as end_user:u-17
	Capability string
}

func creditGrantsPath(account, assignment string) string {
	return accountPath(account) + "/assignments/" + url.PathEscape(assignment) + "/credit-grants"
}

// PutCreditGrant grants credits to a budget that never resets, under the ID in g. When it returns, every node can
// spend them. The same grant again changes nothing, also after it has ended; another with the same ID is ErrConflict.
func (a *Admin) PutCreditGrant(ctx context.Context, account, assignment string, g CreditGrant) (CreditGrant, error) {
	return write[CreditGrant](ctx, a, http.MethodPut, creditGrantsPath(account, assignment)+"/"+url.PathEscape(g.ID), repeatable, g)
}

// CreditGrant returns a grant with what has become of it.
func (a *Admin) CreditGrant(ctx context.Context, account, assignment, id string) (CreditGrant, error) {
	return get[CreditGrant](ctx, a, creditGrantsPath(account, assignment)+"/"+url.PathEscape(id))
}

// CreditGrants lists all grants that a budget has had, newest first.
func (a *Admin) CreditGrants(ctx context.Context, account, assignment string) iter.Seq2[CreditGrant, error] {
	return pages[CreditGrant](ctx, a, creditGrantsPath(account, assignment), nil)
}

// VoidCreditGrant takes away what remains of a grant, and ends its renewals. What was spent stays spent.
func (a *Admin) VoidCreditGrant(ctx context.Context, account, assignment, id string) error {
	return a.remove(ctx, creditGrantsPath(account, assignment)+"/"+url.PathEscape(id))
}

// EndCreditGrant stops a grant's renewals. What remains of it lasts until its next boundary. A grant that does not
// renew is ErrConflict.
func (a *Admin) EndCreditGrant(ctx context.Context, account, assignment, id string) (CreditGrant, error) {
	return write[CreditGrant](ctx, a, http.MethodPost, creditGrantsPath(account, assignment)+"/"+url.PathEscape(id)+"/end", repeatable, nil)
}

func creditDebitsPath(account, assignment string) string {
	return accountPath(account) + "/assignments/" + url.PathEscape(assignment) + "/credit-debits"
}

// PutCreditDebit takes credits from a budget, under the ID in d. The same debit again changes nothing; another with
// the same ID is ErrConflict.
func (a *Admin) PutCreditDebit(ctx context.Context, account, assignment string, d CreditDebit) (CreditDebit, error) {
	return write[CreditDebit](ctx, a, http.MethodPut, creditDebitsPath(account, assignment)+"/"+url.PathEscape(d.ID), repeatable, d)
}

// CreditDebit returns a debit.
func (a *Admin) CreditDebit(ctx context.Context, account, assignment, id string) (CreditDebit, error) {
	return get[CreditDebit](ctx, a, creditDebitsPath(account, assignment)+"/"+url.PathEscape(id))
}

// CreditDebits lists all debits that a budget has had, newest first.
func (a *Admin) CreditDebits(ctx context.Context, account, assignment string) iter.Seq2[CreditDebit, error] {
	return pages[CreditDebit](ctx, a, creditDebitsPath(account, assignment), nil)
}

// CreditStatements accounts for a month's credits: it lists each budget that had a balance or a movement in it.
func (a *Admin) CreditStatements(ctx context.Context, account string, q CreditQuery) iter.Seq2[CreditStatement, error] {
	query := AssignmentFilter{Entity: q.Entity, Capability: q.Capability, Subject: q.Subject}.query()
	if q.Month != "" {
		query.Set("month", q.Month)
	}
	return pages[CreditStatement](ctx, a, accountPath(account)+"/credit-statements", query)
}

// PutSubjectValue gives a value of a default's subject its budgets, as its first call would. So an end user can be
// granted credits before that call. A value that has its budgets keeps them.
func (a *Admin) PutSubjectValue(ctx context.Context, account, id, value string) (SubjectValue, error) {
	return a.PutSubjectValueWithin(ctx, account, id, "", value)
}

// PutSubjectValueWithin is PutSubjectValue for one customer below the default.
func (a *Admin) PutSubjectValueWithin(ctx context.Context, account, id, customer, value string) (SubjectValue, error) {
	return write[SubjectValue](ctx, a, http.MethodPut, subjectValuePath(account, id, customer, value), repeatable, nil)
}
