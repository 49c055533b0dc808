package client

import (
	"context"
	"encoding/json"
	"iter"
	"net/http"
	"net/url"
	"time"
)

// PlanAllowance is the credits that a plan gives each of its customers, for each seat and period.
type PlanAllowance struct {
	Capability string      `json:"capability" alias:"metric"`
	Amount     int64       `json:"amount" unit:"capability" minimum:"0" maximum:"1000000000000000000" doc:"in the capability's smallest unit"`
	Cadence    Cadence     `json:"cadence" doc:"without an anchor, which is each customer's own. Periods follow UTC unless it names a time zone"`
	RollOver   int64       `json:"roll_over,omitempty" unit:"capability" label:"roll-over" minimum:"0" maximum:"1000000000000000000" doc:"the most unused credits that stay at the end of a period"`
	Price      json.Number `json:"price,omitempty" doc:"in the account's invoice currency, such as 24.99. 0: free; absent: unknown"`

	OveragePrice json.Number `json:"overage_price,omitempty" doc:"of one whole credit of overage, such as 0.03; absent: unknown"`
}

// EntityPlan is a customer's plan. A write states the wanted result: what it leaves out is undone, but for the anchor.
type EntityPlan struct {
	Entity       string      `json:"entity,omitempty" doc:"the customer; required in a list"`
	Plan         string      `json:"plan" empty:"meant" doc:"the id of a policy with an allowance. Empty cancels: no further allowance comes, and packs stay"`
	Quantity     int64       `json:"quantity,omitempty" unset:"1" label:"seats" minimum:"1" maximum:"1000000" doc:"seats; default 1"`
	Anchor       *time.Time  `json:"anchor,omitempty" omitted:"stays" replace:"keeps" empty:"meant" doc:"any boundary of the customer's periods, past or future. A new one closes the period and opens a full one. Absent: the stored one, or when the plan begins"`
	Then         *PlanChange `json:"then,omitempty" label:"next change" merge:"whole" doc:"one pending change. One in the past counts as applied"`
	Paused       bool        `json:"paused,omitempty" lost:"is no longer paused" doc:"withholds the allowance's rest, renewals and overage. Packs can still be spent"`
	OverageLimit int64       `json:"overage_limit,omitempty" unit:"capability" minimum:"0" maximum:"1000000000000000000" doc:"how far the balance may go below zero in each period, in the capability's smallest unit"`
	Price        json.Number `json:"price,omitempty" lost:"no longer has its own price of %s" doc:"of one seat and period, in place of the plan's"`
	Used         *int64      `json:"used,omitempty" unit:"capability" label:"opening usage" omitted:"stays" replace:"keeps" minimum:"0" maximum:"1000000000000000000" doc:"what the customer had used in its period before it got its first plan. It counts once. The present usage is period.used"`
	AsOf         *time.Time  `json:"as_of,omitempty" omitted:"stays" replace:"keeps" doc:"the time of the caller's event. A write with an older one than the latest succeeds, and changes nothing. While a restore holds periods, the write counts from this time"`

	ExtendTo *time.Time `json:"extend_to,omitempty" doc:"a later end of the present period, such as a trial's, without new credits. It replaces anchor, and delays an earlier then.at. Responses do not repeat it"`

	Status      string       `json:"status,omitempty" readOnly:"true" enum:"none,scheduled,active,paused,ending,ended" doc:"scheduled: it begins later. ending: cancelled, and the period's credits last until its end"`
	PlanName    string       `json:"plan_name,omitempty" readOnly:"true"`
	Capability  string       `json:"capability,omitempty" readOnly:"true"`
	Assignment  string       `json:"assignment,omitempty" readOnly:"true" doc:"the id of the customer's prepaid budget, which also takes packs and debits"`
	Balance     int64        `json:"balance" required:"false" readOnly:"true" doc:"of the allowance and packs, before reservations; negative: overage or debt"`
	Withheld    int64        `json:"withheld,omitempty" readOnly:"true" doc:"the credits that come back when the pause ends"`
	Cadence     *Cadence     `json:"cadence,omitempty" readOnly:"true"`
	Period      *PlanPeriod  `json:"period,omitempty" readOnly:"true" doc:"the present one"`
	NextRenewal *CreditEvent `json:"next_renewal,omitempty" readOnly:"true" doc:"the allowance that is granted next"`
	Currency    string       `json:"currency,omitempty" readOnly:"true" doc:"of the period's price and overage_charge, if it has a price or overage: the account's invoice currency"`
	Ignored     bool         `json:"ignored,omitempty" readOnly:"true" doc:"the write has changed nothing, because its as_of is older than the latest"`
	Warnings    []string     `json:"warnings,omitempty" readOnly:"true"`
}

// PlanChange is a change of plans at a time: a trial's end, a downgrade, a cancellation or a contract's start.
type PlanChange struct {
	At       time.Time   `json:"at" lost:"no longer has the change that was scheduled for %s"`
	Plan     string      `json:"plan" lost:"will end at its next change, and no longer become %s" doc:"empty cancels"`
	Quantity int64       `json:"quantity,omitempty" unset:"1" label:"seats" lost:"will have 1 seat after its next change, and no longer %s" minimum:"1" maximum:"1000000" doc:"seats; default 1"`
	Price    json.Number `json:"price,omitempty" lost:"will no longer have its own price of %s after its next change" doc:"the customer's own price from then on. Default: the request's, unless that is for another plan"`

	OverageLimit *int64 `json:"overage_limit,omitempty" unit:"capability" lost:"will no longer have an overage limit of %s after its next change" minimum:"0" maximum:"1000000000000000000" doc:"from then on. Default: the request's, or 0 if only the present plan has a price for overage"`
}

// EntityPlans are the plans of several customers.
type EntityPlans struct {
	Plans []EntityPlan `json:"plans" nullable:"false" minItems:"1" maxItems:"1000"`
}

// PlanPeriod is a customer's billing period. A closed one never changes, and is the Details of credit.period_closed.
type PlanPeriod struct {
	ID         string      `json:"id" doc:"names the period permanently, so it can be an invoice's idempotency key"`
	Capability string      `json:"capability"`
	Start      time.Time   `json:"start"`
	End        time.Time   `json:"end"`
	Plan       string      `json:"plan" doc:"the one with the highest allowance in the period"`
	Quantity   int64       `json:"quantity"`
	Price      json.Number `json:"price,omitempty" doc:"of one seat; absent: unknown"`
	Granted    int64       `json:"granted" doc:"the allowance; 0 if the plan was paused all along"`
	RolledIn   int64       `json:"rolled_in" doc:"from the period before"`
	Used       int64       `json:"used" doc:"settled in the period, less refunds; it includes packs and overage"`
	RolledOver int64       `json:"rolled_over" doc:"to the next period; 0 until it closes"`
	Expired    int64       `json:"expired" doc:"of the allowance; 0 until it closes"`
	Overage    int64       `json:"overage" doc:"used beyond all credits, and to be invoiced"`

	OverageCharge json.Number `json:"overage_charge,omitempty" doc:"overage at the plan's overage_price; absent: unknown"`
	Restored      bool        `json:"restored,omitempty" doc:"it ended before a restore, so you may have invoiced it already, even under another id"`
}

// ClosedPeriod is a PlanPeriod in the list of a whole account.
type ClosedPeriod struct {
	Entity   string    `json:"entity" doc:"the customer"`
	ClosedAt time.Time `json:"closed_at" doc:"when the period was closed; an old period has its end here"`
	PlanPeriod
}

// PeriodPayment states what a customer has paid for one period in all: after discounts and refunds, and without tax.
type PeriodPayment struct {
	At           time.Time   `json:"at" doc:"any time within the period, which may be closed, paused or still to come"`
	Total        json.Number `json:"total,omitempty" doc:"for all seats, without overage, in the account's invoice currency. Absent: it stays"`
	OverageTotal json.Number `json:"overage_total,omitempty" doc:"for a closed period's overage, in place of its overage_charge; 0 waives it. Absent: it stays"`
}

// PeriodTotal is what one period of a customer counts as in revenue.
type PeriodTotal struct {
	ID           string      `json:"id,omitempty" doc:"of the period; absent until it begins"`
	Start        time.Time   `json:"start"`
	End          time.Time   `json:"end"`
	Plan         string      `json:"plan,omitempty" doc:"absent until the period begins"`
	Total        json.Number `json:"total,omitempty" doc:"without overage; absent: unknown"`
	Stated       bool        `json:"stated" doc:"total is what was paid, and not the list price"`
	Invoiceable  bool        `json:"invoiceable,omitempty" doc:"the period has its row, with overage"`
	OverageTotal json.Number `json:"overage_total,omitempty" doc:"of an invoiceable period: as stated, or else its overage_charge"`
}

func entityPlanPath(account, entity string) string {
	return accountPath(account) + "/entities/" + url.PathEscape(entity) + "/plan"
}

// PutEntityPlan puts a customer on a plan, or changes or cancels it. It is atomic, and safe to repeat.
func (a *Admin) PutEntityPlan(ctx context.Context, account, entity string, p EntityPlan) (EntityPlan, error) {
	return write[EntityPlan](ctx, a, http.MethodPut, entityPlanPath(account, entity), repeatable, p)
}

// PutEntityPlans is PutEntityPlan for up to 1,000 customers, all or none.
func (a *Admin) PutEntityPlans(ctx context.Context, account string, plans ...EntityPlan) ([]EntityPlan, error) {
	out, err := write[EntityPlans](ctx, a, http.MethodPut, accountPath(account)+"/entity-plans", repeatable, EntityPlans{plans})
	return out.Plans, err
}

// EntityPlan returns a customer's plan with its balance, its period and its next change.
func (a *Admin) EntityPlan(ctx context.Context, account, entity string) (EntityPlan, error) {
	return get[EntityPlan](ctx, a, entityPlanPath(account, entity))
}

// PlanPeriods lists a customer's closed periods, newest first.
func (a *Admin) PlanPeriods(ctx context.Context, account, entity string) iter.Seq2[PlanPeriod, error] {
	return pages[PlanPeriod](ctx, a, entityPlanPath(account, entity)+"/periods", nil)
}

// ClosedPeriods lists the periods of all customers that have closed from a time on, in the order of closing. since may be zero.
func (a *Admin) ClosedPeriods(ctx context.Context, account string, since time.Time) iter.Seq2[ClosedPeriod, error] {
	query := url.Values{}
	if !since.IsZero() {
		query.Set("since", since.Format(time.RFC3339Nano))
	}
	return pages[ClosedPeriod](ctx, a, accountPath(account)+"/closed-periods", query)
}

// PutPeriodTotal states what was paid for a period. It moves no credits, and is safe to repeat.
func (a *Admin) PutPeriodTotal(ctx context.Context, account, entity string, p PeriodPayment) (PeriodTotal, error) {
	return write[PeriodTotal](ctx, a, http.MethodPut, entityPlanPath(account, entity)+"/total", repeatable, p)
}

// PeriodTotals lists what a customer's periods count as in revenue, newest first.
func (a *Admin) PeriodTotals(ctx context.Context, account, entity string) iter.Seq2[PeriodTotal, error] {
	return pages[PeriodTotal](ctx, a, entityPlanPath(account, entity)+"/totals", nil)
}
