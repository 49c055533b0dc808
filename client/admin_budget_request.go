package client

import "time"

// Request asks for more of a budget until a time. To make one, name the assignment, or copy the
// denied_by of a refused call to Refusal.
type Request struct {
	ID         string         `json:"id,omitempty" readOnly:"true"`
	Assignment string         `json:"assignment,omitempty" doc:"id of the budget, as balances and GET …/me have it; not with refusal"`
	Refusal    *RefusedBudget `json:"refusal,omitempty" writeOnly:"true" doc:"denied_by of a refused call, as it came"`
	Amount     int64          `json:"amount,omitempty" minimum:"0" maximum:"1000000000000000000" doc:"how much more; with refusal it may be if omitted: what was missing"`
	Until      *time.Time     `json:"until,omitempty" required:"false" doc:"if omitted, until the budget resets"`
	Reason     string         `json:"reason,omitempty" maxLength:"1000"`

	Entity     string     `json:"entity,omitempty" readOnly:"true" doc:"that has the budget"`
	Capability string     `json:"capability,omitempty" readOnly:"true"`
	Limit      int64      `json:"limit,omitempty" readOnly:"true" doc:"of the budget when the request was made"`
	State      string     `json:"state,omitempty" readOnly:"true" enum:"pending,approved,denied,withdrawn,expired"`
	By         *Actor     `json:"by,omitempty" readOnly:"true"`
	DecidedBy  string     `json:"decided_by,omitempty" readOnly:"true"`
	DecidedAt  *time.Time `json:"decided_at,omitempty" readOnly:"true"`
	Answer     string     `json:"answer,omitempty" readOnly:"true" doc:"why it was denied"`
	Raise      string     `json:"raise,omitempty" readOnly:"true" doc:"the raise that the approval created"`
	CreatedAt  *time.Time `json:"created_at,omitempty" readOnly:"true"`

	ByName        string  `json:"by_name,omitempty" readOnly:"true" doc:"name of the member, the key or the token that asks"`
	BudgetName    string  `json:"budget_name,omitempty" readOnly:"true" doc:"name of the key, the member or the entity that has the budget"`
	DecidedByName string  `json:"decided_by_name,omitempty" readOnly:"true"`
	Review        *Review `json:"review,omitempty" readOnly:"true" doc:"of a pending request"`

	Call *RefusedCall `json:"call,omitempty" readOnly:"true" doc:"the waiting call that has filed it; from cluster version 6 on"`

	ByCall bool `json:"by_call,omitempty" readOnly:"true" doc:"a gateway call filed it, to wait for the decision"`
}

// RefusedCall is the call that has filed a request for more.
type RefusedCall struct {
	Model  string `json:"model,omitempty" doc:"as its client named it; omitted: a tool call, or not known"`
	Amount int64  `json:"amount" doc:"what it needed of the budget: its estimate, which it reserves before it runs"`
}

// Review says who decides a pending request, and what an approval would do.
type Review struct {
	Approvers      []Owner `json:"approvers" nullable:"false" doc:"members who may decide it, at most 20; an administrator's access token always may"`
	MayDecide      bool    `json:"may_decide" doc:"the caller may approve or deny it"`
	MayWithdraw    bool    `json:"may_withdraw" doc:"it is the caller's own"`
	Remaining      *int64  `json:"remaining" doc:"of the budget now; null: the budget is gone, unlimited, or not for the caller to read"`
	RemainingAfter *int64  `json:"remaining_after" doc:"with the amount that was asked for"`
	Overage        int64   `json:"overage" doc:"used beyond the limit; an approval covers this first"`

	ApprovalLimit int64 `json:"approval_limit,omitempty" doc:"the most that the caller may approve, as the member's lead; omitted: any amount, if they may decide"`
	MayRaise      bool  `json:"may_raise,omitempty" doc:"it is the caller's own request, and they may raise the budget themselves"`
}

// Approval is the body of POST …/requests/{id}/approve. What is left out is as it was asked for.
type Approval struct {
	Amount int64      `json:"amount,omitempty" minimum:"0" maximum:"1000000000000000000"`
	Until  *time.Time `json:"until,omitempty" required:"false"`
}

// Denied is the body of POST …/requests/{id}/deny.
type Denied struct {
	Reason string `json:"reason,omitempty" maxLength:"1000" doc:"shown to the requester"`
}

// Embed makes a token with which a page shows a part of an account. Of the answer, only Token and
// ExpiresAt are set.
type Embed struct {
	Entity      string     `json:"entity,omitempty" doc:"the top entity of the view; its own budgets are read-only"`
	Permissions []string   `json:"permissions,omitempty" doc:"at most those of the caller"`
	TTL         int64      `json:"ttl_ms,omitempty" minimum:"60000" maximum:"86400000" doc:"15 minutes if omitted"`
	Token       string     `json:"token,omitempty" readOnly:"true"`
	ExpiresAt   *time.Time `json:"expires_at,omitempty" readOnly:"true"`

	Capabilities []string `json:"capabilities,omitempty" maxItems:"32" doc:"the only ones that the page shows; if omitted, all, but usd only with ledger:read"`
}
