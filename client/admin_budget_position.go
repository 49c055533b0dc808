package client

import (
	"context"
	"iter"
	"net/http"
	"time"
)

// CreditPosition is what one budget had of its credits at one time. After a restore, it shows what is missing.
type CreditPosition struct {
	Cluster    string     `json:"cluster" minLength:"1" maxLength:"128"`
	IDsSince   *time.Time `json:"ids_since,omitempty" doc:"periods that opened after this time keep their ids in a restore"`
	Account    string     `json:"account" minLength:"1" maxLength:"128"`
	At         time.Time  `json:"at"`
	Entity     string     `json:"entity" minLength:"1" maxLength:"128"`
	Subject    string     `json:"subject,omitempty" address:"subject"`
	Capability string     `json:"capability" minLength:"1" maxLength:"128"`
	Scope      []string   `json:"scope,omitempty"`
	Models     []string   `json:"models,omitempty"`
	Archived   bool       `json:"archived,omitempty" doc:"the entity"`

	Balance   int64           `json:"balance" minimum:"-1000000000000000000" maximum:"1000000000000000000" doc:"including what a pause withholds; negative: an overdraft"`
	Used      int64           `json:"used" minimum:"0" doc:"since the budget was created"`
	Overdraft int64           `json:"overdraft_limit,omitempty" doc:"the budget's own limit, with its raises"`
	Debits    uint64          `json:"debits,omitempty" doc:"how many it has had"`
	Grants    []PositionGrant `json:"grants" nullable:"false" maxItems:"200" doc:"the live grants, and the latest of those that have ended"`
	Plan      *PositionPlan   `json:"plan,omitempty"`

	LatestDebits  []PositionDebit   `json:"latest_debits,omitempty" maxItems:"200"`
	LatestRefunds []PositionRefund  `json:"latest_refunds,omitempty" maxItems:"200"`
	Overages      []PositionOverage `json:"overages,omitempty" maxItems:"200" doc:"of its latest closed periods"`
}

// PositionDebit is a debit in a CreditPosition.
type PositionDebit struct {
	ID     string `json:"id"`
	Amount int64  `json:"amount"`
}

// PositionRefund is what a correction has given back of a call, in a CreditPosition.
type PositionRefund struct {
	At       time.Time `json:"at"`
	CalledAt time.Time `json:"called_at"`
	Amount   int64     `json:"amount" minimum:"0" maximum:"1000000000000000000"`
}

// PositionOverage is the overage of a period in a CreditPosition.
type PositionOverage struct {
	Start   time.Time `json:"start"`
	Overage int64     `json:"overage" minimum:"0"`
}

// PositionGrant is a grant in a CreditPosition.
type PositionGrant struct {
	ID        string     `json:"id"`
	Priority  int        `json:"priority" minimum:"0" maximum:"100"`
	OfPlan    bool       `json:"of_plan,omitempty"`
	Renews    bool       `json:"renews,omitempty" doc:"apart from a plan"`
	Ended     bool       `json:"ended,omitempty"`
	Void      bool       `json:"void,omitempty"`
	Remaining int64      `json:"remaining" minimum:"0" maximum:"1000000000000000000"`
	Until     *time.Time `json:"until,omitempty" doc:"when remaining expires; absent: never"`
	Granted   int64      `json:"granted" minimum:"0"`
	Expired   int64      `json:"expired,omitempty" minimum:"0"`
}

// PositionPlan is the plan in a CreditPosition.
type PositionPlan struct {
	Plan          string    `json:"plan" doc:"empty: it is cancelled"`
	Quantity      int64     `json:"quantity"`
	Paused        bool      `json:"paused,omitempty"`
	OverageLimit  int64     `json:"overage_limit,omitempty"`
	PeriodEnd     time.Time `json:"period_end"`
	Granted       int64     `json:"granted" minimum:"0" doc:"in that period"`
	NextAllowance int64     `json:"next_allowance"`
	RollOver      int64     `json:"roll_over,omitempty" doc:"the most that stays at the period's end"`
}

// BalanceComparison is the body of POST /v1/cluster/compare-balances.
type BalanceComparison struct {
	Positions []CreditPosition `json:"positions" minItems:"1" maxItems:"1000" doc:"from the cluster that the backup was of, read after the backup"`
	DryRun    bool             `json:"dry_run,omitempty" doc:"grant nothing"`
}

// BalanceDifference is a customer who is not as before a restore.
type BalanceDifference struct {
	Account    string `json:"account"`
	Entity     string `json:"entity"`
	Subject    string `json:"subject,omitempty"`
	Capability string `json:"capability"`

	Returned int64  `json:"returned,omitempty" doc:"what it has been given back, by this request or an earlier one; in a dry run, would be"`
	Gained   int64  `json:"gained,omitempty" doc:"what it has more than before, and keeps"`
	Missing  int64  `json:"missing,omitempty" doc:"what it is short of, and cannot be given"`
	Problem  string `json:"problem,omitempty" enum:"no_customer,no_budget,grant_refused,archived,other_plan,more_overage,lost_refund,no_renewal,lower_limit,earlier_expiry" doc:"the first reason why it may not be whole; absent: it is"`
	Detail   string `json:"detail,omitempty" doc:"each reason and its remedy, in words"`
}

// CreditPositions lists the position of each of an account's budgets that has had credits.
func (a *Admin) CreditPositions(ctx context.Context, account string, f AssignmentFilter) iter.Seq2[CreditPosition, error] {
	return pages[CreditPosition](ctx, a, accountPath(account)+"/credit-positions", f.query())
}

// CompareBalances compares a restored cluster with positions from before, and gives back what customers are short of. It is
// safe to repeat.
func (a *Admin) CompareBalances(ctx context.Context, c BalanceComparison) ([]BalanceDifference, error) {
	var out List[BalanceDifference]
	err := a.send(ctx, http.MethodPost, "/v1/cluster/compare-balances", repeatable, c, &out)
	return out.Items, err
}
