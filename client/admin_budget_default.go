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
	Under     string     `json:"under,omitempty" unset:"=account" label:"place" cleared:"The default now covers the whole account." doc:"the entity below which it applies; default: the account"`
	Type      string     `json:"type,omitempty" doc:"an entity type, or key; not with subject"`
	Subject   string     `json:"subject,omitempty" doc:"member, or a subject that calls name, such as end_user; not with type"`
	Budgets   []Budget   `json:"budgets" nullable:"false" minItems:"1" maxItems:"16"`
	Max       int        `json:"max,omitempty" unset:"100000" label:"most values" minimum:"1" maximum:"10000000" doc:"how many values the subject may have; default 100000"`
	IdleDays  int        `json:"idle_days,omitempty" unset:"35" minimum:"1" maximum:"3650" doc:"days without spend after which a value is forgotten; default 35"`
	Values    *int       `json:"values,omitempty" readOnly:"true" doc:"how many values the subject has"`
	CreatedAt *time.Time `json:"created_at,omitempty" readOnly:"true"`
	UpdatedAt *time.Time `json:"updated_at,omitempty" readOnly:"true"`

	ApprovalLimits map[string]int64 `json:"approval_limits,omitempty" unit:"key" label:"approval limit" maxProperties:"16" doc:"with the subject member, by capability: how much a member's leads may add to that member's budget in a period. A lead has request:approve where the member has a role"`
}

// SubjectValue is one value of a default's subject, with its budgets.
type SubjectValue struct {
	Value    string    `json:"value"`
	Subject  string    `json:"subject" doc:"name and value, as an exception names it: end_user:u-17"`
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

// SubjectValues lists the values of a default's subject that begin with prefix, ascending.
func (a *Admin) SubjectValues(ctx context.Context, account, id, prefix string) iter.Seq2[SubjectValue, error] {
	q := url.Values{}
	setText(q, "prefix", prefix)
	return pages[SubjectValue](ctx, a, defaultPath(account, id)+"/subjects", q)
}

// ForgetSubjectValue deletes a value with its budgets and exceptions. Its next call is a first call again.
func (a *Admin) ForgetSubjectValue(ctx context.Context, account, id, value string) error {
	return a.remove(ctx, defaultPath(account, id)+"/subjects?"+url.Values{"value": {value}}.Encode())
}
