package client

import (
	"context"
	"iter"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// Request asks for more of a budget until a time. To make one, name the assignment, or copy the
// denied_by of a refused call to Refusal.
type Request struct {
	ID         string         `json:"id,omitempty" readOnly:"true"`
	Assignment string         `json:"assignment,omitempty" doc:"id of the budget, as balances and GET …/me have it; not with refusal"`
	Refusal    *RefusedBudget `json:"refusal,omitempty" writeOnly:"true" doc:"denied_by of a refused call, as it came"`
	Amount     int64          `json:"amount,omitempty" minimum:"0" maximum:"1000000000000000000" doc:"how much more; if omitted beside refusal, what the refused call lacked"`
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

	Call *RefusedCall `json:"call,omitempty" readOnly:"true" doc:"the waiting call that has filed it"`

	ByCall bool `json:"by_call,omitempty" readOnly:"true" doc:"a gateway call filed it, to wait for the decision"`

	Granted *Granted `json:"granted,omitempty" readOnly:"true" doc:"of an approved request: its raise, which may be smaller or shorter than was asked for"`

	RaiseEnded bool `json:"raise_ended,omitempty" readOnly:"true" doc:"with granted: the raise has run out, or was ended before its time"`
}

// Granted is an amount by which a limit is changed for a while.
type Granted struct {
	Amount int64     `json:"amount" doc:"negative: the limit is lowered"`
	Until  time.Time `json:"until"`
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

	ApprovalUntil *time.Time `json:"approval_until,omitempty" doc:"when the raise would end if the caller approves it as the member's lead: as requested, or sooner if the budget resets"`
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

	Capabilities []string `json:"capabilities,omitempty" maxItems:"32" doc:"the only metrics that the page shows; if omitted, all but dollars"`

	UserName string `json:"user_name,omitempty" maxLength:"256" doc:"name or email address of the person who gets the token. The audit trail shows it with their changes, until end_user: and this name is erased"`

	Warnings []string `json:"warnings,omitempty" readOnly:"true" doc:"only in the response"`
}

func requestPath(account, id string) string {
	return accountPath(account) + "/requests/" + url.PathEscape(id)
}

// RequestMore asks for more of a budget. The Admin's token may be an API key (bk_…), which asks for its
// own budgets and for those above it.
func (a *Admin) RequestMore(ctx context.Context, account string, r Request) (Request, error) {
	return write[Request](ctx, a, http.MethodPost, accountPath(account)+"/requests", once, r)
}

// Requests lists the requests that the caller may see, oldest first. state selects those in one state;
// "": all.
func (a *Admin) Requests(ctx context.Context, account, state string) iter.Seq2[Request, error] {
	q := url.Values{}
	setText(q, "state", state)
	return pages[Request](ctx, a, accountPath(account)+"/requests", q)
}

// ApproveRequest makes the raise that was asked for, or another amount or end.
func (a *Admin) ApproveRequest(ctx context.Context, account, id string, as Approval) (Request, error) {
	return write[Request](ctx, a, http.MethodPost, requestPath(account, id)+"/approve", once, as)
}

// DenyRequest denies a request.
func (a *Admin) DenyRequest(ctx context.Context, account, id, reason string) (Request, error) {
	return write[Request](ctx, a, http.MethodPost, requestPath(account, id)+"/deny", once, Denied{Reason: reason})
}

// WithdrawRequest takes back a request of one's own.
func (a *Admin) WithdrawRequest(ctx context.Context, account, id string) (Request, error) {
	return write[Request](ctx, a, http.MethodPost, requestPath(account, id)+"/withdraw", once, nil)
}

// Embed makes a short-lived token with which a page shows, and may change, one subtree of an account.
func (a *Admin) Embed(ctx context.Context, account string, e Embed) (Embed, error) {
	return write[Embed](ctx, a, http.MethodPost, accountPath(account)+"/embeds", once, e)
}

// Raise is an amount on top of an assignment's limit until a time. A negative amount tightens the
// limit.
type Raise struct {
	ID        string     `json:"id,omitempty" doc:"choose one to make the request safe to repeat: the same again changes nothing until 90 days after the raise's end, and another amount, end or reason is a conflict. One that begins with rse_ is ignored"`
	Amount    int64      `json:"amount" unit:"capability" minimum:"-1000000000000000000" maximum:"1000000000000000000" doc:"added to the limit, in the capability's smallest unit; negative: it lowers the limit"`
	Until     *time.Time `json:"until,omitempty" label:"end" required:"false" doc:"when it ends; if omitted, when the budget resets"`
	Reason    string     `json:"reason,omitempty" maxLength:"1000"`
	Request   string     `json:"request,omitempty" readOnly:"true" doc:"the approved request that created it"`
	Warning   string     `json:"warning,omitempty" readOnly:"true" doc:"only in the response to a write: a lower limit that still applies"`
	MayUndo   bool       `json:"may_undo,omitempty" readOnly:"true" doc:"in a list: the caller may end it as a lead"`
	CreatedAt *time.Time `json:"created_at,omitempty" readOnly:"true"`
}

func raisesPath(account, assignment string) string {
	return accountPath(account) + "/assignments/" + url.PathEscape(assignment) + "/raises"
}

// Raise puts an amount on top of an assignment's limit for a while. When it returns, every node can
// spend it. With an ID of your own it is safe to repeat. Without one, it is not retried if its answer
// is lost, because a second raise would count as well.
//
// A raise is not for selling credits: its end takes its whole amount off the limit, whatever was
// spent. Use a credit grant.
func (a *Admin) Raise(ctx context.Context, account, assignment string, r Raise) (Raise, error) {
	retry := once
	if r.ID != "" && !strings.HasPrefix(r.ID, "rse_") {
		retry = repeatable
	}
	return write[Raise](ctx, a, http.MethodPost, raisesPath(account, assignment), retry, r)
}

// Raises lists the raises that an assignment has now, oldest first.
func (a *Admin) Raises(ctx context.Context, account, assignment string) iter.Seq2[Raise, error] {
	return pages[Raise](ctx, a, raisesPath(account, assignment), nil)
}

// EndRaise ends a raise before its time.
func (a *Admin) EndRaise(ctx context.Context, account, assignment, id string) error {
	return a.remove(ctx, raisesPath(account, assignment)+"/"+url.PathEscape(id))
}
