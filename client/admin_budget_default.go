package client

import (
	"context"
	"iter"
	"net/http"
	"net/url"
	"time"
)

// Default gives the same budgets to each entity of a type, or to each value of a subject. Every one of them
// has its budgets for itself.
type Default struct {
	ID        string     `json:"id,omitempty" readOnly:"true"`
	Under     string     `json:"under,omitempty" entity:"entity" unset:"=account" label:"place" cleared:"The default now covers the whole account." doc:"the entity below which it applies; default: the account"`
	Type      string     `json:"type,omitempty" doc:"an entity type, or key; not with subject"`
	Subject   string     `json:"subject,omitempty" doc:"member, or a subject that calls name, such as end_user; not with type"`
	Budgets   []Budget   `json:"budgets" nullable:"false" minItems:"1" maxItems:"16"`
	Max       int        `json:"max,omitempty" unset:"100000" label:"most values" minimum:"1" maximum:"10000000" doc:"how many values the subject may have; default 100000"`
	IdleDays  int        `json:"idle_days,omitempty" unset:"35" minimum:"1" maximum:"3650" doc:"days without spend after which a value is forgotten; default 35"`
	Values    *int       `json:"values,omitempty" readOnly:"true" doc:"how many values the subject has, outside and within customers; max applies within each customer"`
	CreatedAt *time.Time `json:"created_at,omitempty" readOnly:"true"`
	UpdatedAt *time.Time `json:"updated_at,omitempty" readOnly:"true"`

	ApprovalLimits map[string]int64 `json:"approval_limits,omitempty" unit:"key" label:"approval limit" maxProperties:"16" doc:"with a type or the subject member, by capability: how much leads may add to each one's budget in a period. A lead has request:approve where the member has a role"`

	TeamLimits []TeamLimit `json:"team_limits,omitempty" omitted:"stays" item:"per-member" nullable:"false" maxItems:"1000" doc:"with the subject member: teams whose members get another limit. A member keeps one budget, whose limit is their own exception, else their team's, else the default's"`

	// False is not sent, so a put clears it only through Admin.ClearOmitted.
	CustomerManaged bool `json:"customer_managed,omitempty" omitted:"stays" cleared:"Embedded views can no longer change it or go beyond it." doc:"embedded views at or above under may change it, and go beyond it. What a view writes always has it. Any other default is a ceiling for views"`

	Backfill *bool `json:"backfill,omitempty" omitted:"stays" replace:"keeps" unset:"false" doc:"each new budget that resets begins with what its period has used so far; false starts it at zero. If omitted from a new default: true"`

	Warnings []string `json:"warnings,omitempty" readOnly:"true" doc:"only in the response to a write"`
}

// TeamLimit is the limit that one budget of a default has for each member of a team.
type TeamLimit struct {
	Entity     string   `json:"entity" entity:"team" below:"under" identity:"" alias:"team" doc:"a team, or a project or an org with the teams below it; the nearest counts"`
	Capability string   `json:"capability" identity:"" alias:"metric" doc:"with cadence and models, it names one of the default's budgets"`
	Limit      *int64   `json:"limit" unit:"capability" minimum:"0" maximum:"1000000000000000000" doc:"in the capability's smallest unit; null: unlimited but metered"`
	Cadence    Cadence  `json:"cadence" identity:"" label:"period"`
	Models     []string `json:"models,omitempty" identity:""`
}

// SubjectValue is one value of a default's subject, with its budgets.
type SubjectValue struct {
	Value    string    `json:"value"`
	Subject  string    `json:"subject" doc:"name and value, as an exception names it: end_user:u-17"`
	Customer string    `json:"customer,omitempty" doc:"the customer within which the value has these budgets; absent outside customers"`
	LastSeen time.Time `json:"last_seen" doc:"the start of the day, in UTC"`
	Balances []Balance `json:"balances" nullable:"false"`
}

func defaultPath(account, id string) string {
	return accountPath(account) + "/defaults/" + url.PathEscape(id)
}

// PutDefault creates or replaces a default. It applies to everybody at once, and what they have used stays.
func (a *Admin) PutDefault(ctx context.Context, account string, d Default) (Default, error) {
	return write[Default](ctx, a, http.MethodPut, defaultPath(account, d.ID), repeatable, d)
}

// Default returns a default by id.
func (a *Admin) Default(ctx context.Context, account, id string) (Default, error) {
	return get[Default](ctx, a, defaultPath(account, id))
}

// Defaults lists an account's defaults by id.
func (a *Admin) Defaults(ctx context.Context, account string) iter.Seq2[Default, error] {
	return pages[Default](ctx, a, accountPath(account)+"/defaults", nil)
}

// DeleteDefault deletes a default and the budgets that it gave. Exceptions and the ledger stay.
func (a *Admin) DeleteDefault(ctx context.Context, account, id string) error {
	return a.remove(ctx, defaultPath(account, id))
}

// SubjectValues lists the values of a default's subject that begin with prefix, ascending. The values outside customers
// come first, and then those of each customer.
func (a *Admin) SubjectValues(ctx context.Context, account, id, prefix string) iter.Seq2[SubjectValue, error] {
	return a.SubjectValuesWithin(ctx, account, id, "", prefix)
}

// SubjectValuesWithin is SubjectValues for one customer below the default.
func (a *Admin) SubjectValuesWithin(
	ctx context.Context, account, id, customer, prefix string,
) iter.Seq2[SubjectValue, error] {
	q := url.Values{}
	setText(q, "customer", customer)
	setText(q, "prefix", prefix)
	return pages[SubjectValue](ctx, a, defaultPath(account, id)+"/subjects", q)
}

// ForgetSubjectValue deletes a value with its budgets and exceptions. Its next call is a first call again.
func (a *Admin) ForgetSubjectValue(ctx context.Context, account, id, value string) error {
	return a.ForgetSubjectValueWithin(ctx, account, id, "", value)
}

// ForgetSubjectValueWithin is ForgetSubjectValue for one customer below the default.
func (a *Admin) ForgetSubjectValueWithin(ctx context.Context, account, id, customer, value string) error {
	return a.remove(ctx, subjectValuePath(account, id, customer, value))
}

func subjectValuePath(account, id, customer, value string) string {
	q := url.Values{"value": {value}}
	setText(q, "customer", customer)
	return defaultPath(account, id) + "/subjects?" + q.Encode()
}

// DefaultSimulation is the body of POST …/default-simulations: one budget of a default, to be tried on past usage.
type DefaultSimulation struct {
	Under   string     `json:"under,omitempty" doc:"the entity below which it would apply; default: the account"`
	Type    string     `json:"type,omitempty" doc:"an entity type, or key; not with subject"`
	Subject string     `json:"subject,omitempty" doc:"member, or a subject that calls name, such as end_user; not with type"`
	Budget  Budget     `json:"budget" doc:"it is tried as a hard limit; a null limit gives only the percentiles. Without a time zone, it has that of a stored default like it, or else the account's"`
	From    *time.Time `json:"from,omitempty" doc:"default: 30 days before to"`
	To      *time.Time `json:"to,omitempty" doc:"default: now"`
}

// SimulatedDefault says what a default's spenders have used, and whom its limit would have stopped. A spender is an entity
// of its type, or a value of its subject. Amounts are in the smallest unit of the budget's capability.
type SimulatedDefault struct {
	From     time.Time `json:"from" doc:"the start of the first period"`
	To       time.Time `json:"to" doc:"the end of the last period"`
	Cadence  Cadence   `json:"cadence" doc:"with the time zone that was used"`
	Spenders int       `json:"spenders" doc:"how many entities of the type, or values of the subject, have usage"`
	Median   int64     `json:"median" doc:"of what one spender used in one period, by nearest rank. Periods without usage are left out, and so is the present one unless no other has usage"`
	P95      int64     `json:"p95" doc:"the 95th percentile of the same amounts"`
	Max      int64     `json:"max" doc:"the most that one spender used in one period, the present one included"`

	Stopped        int              `json:"stopped" doc:"how many spenders the limit would have stopped"`
	StoppedPeriods int              `json:"stopped_periods" doc:"the sum of their periods"`
	Excess         int64            `json:"excess" doc:"the sum of their excess"`
	Exempt         int              `json:"exempt" doc:"how many others passed the limit, but have an exception, a team limit or a nearer default, or are child keys"`
	Items          []StoppedSpender `json:"items" nullable:"false" doc:"most periods first; at most 1,000"`
	Warnings       []string         `json:"warnings" nullable:"false" doc:"limits of the simulation"`
}

// StoppedSpender is an entity, or a value of a subject, that used more than a proposed limit.
type StoppedSpender struct {
	Spender string `json:"spender" doc:"an entity's id, a member's email, or a subject's value"`
	Name    string `json:"name,omitempty" doc:"of an entity"`
	Periods int    `json:"periods" doc:"in how many it used more than the limit"`
	Max     int64  `json:"max" doc:"the most that it used in one period"`
	Excess  int64  `json:"excess" doc:"what it used beyond the limit, in all periods"`
}

// SimulateDefault replays past usage against one budget of a default that is only proposed. Nothing changes.
func (a *Admin) SimulateDefault(ctx context.Context, account string, s DefaultSimulation) (SimulatedDefault, error) {
	return write[SimulatedDefault](ctx, a, http.MethodPost, accountPath(account)+"/default-simulations", repeatable, s)
}
