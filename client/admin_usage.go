package client

import (
	"context"
	"iter"
	"net/url"
	"time"
)

// Activity is what one member has spent, and may.
type Activity struct {
	Home
	Month    Top            `json:"last_30_days" doc:"dollars by model and day"`
	Calls    []RecentCall   `json:"calls" nullable:"false" doc:"the latest 10, newest first; fewer if they are far back in the ledger"`
	Refusals []RefusedCheck `json:"refusals" nullable:"false" doc:"the latest 10 of the member's own keys that nodes remember"`
	Models   UsableModels   `json:"models"`

	Pending []PendingRequest `json:"pending_requests" nullable:"false" doc:"that waiting calls have filed for the member's budgets, shared ones included"`
}

// RecentCall is a ledger line as its member sees it.
type RecentCall struct {
	EventID string    `json:"event_id"`
	At      time.Time `json:"at"`
	Model   string    `json:"model"`
	KeyName string    `json:"key_name"`
	Usage   Usage     `json:"usage" nullable:"false"`
}

// UsableModels says which models a member's calls can reach: those that are served and pass every policy.
type UsableModels struct {
	Served   []string     `json:"served" nullable:"false" doc:"names and patterns of the account's providers; *: whatever a provider has"`
	Messages bool         `json:"messages" doc:"a provider takes Anthropic's Messages API, as Claude Code needs"`
	Policies []ModelLists `json:"policies" nullable:"false" doc:"of the policies where the member has keys or may make them"`

	Items []UsableModel `json:"items" nullable:"false" doc:"at most 300: those that the member has used, those that providers name, and those of the price book that providers probably have"`
}

// UsableModel is a model that a member may call.
type UsableModel struct {
	Model  string `json:"model" doc:"as a client names it"`
	Path   string `json:"path" doc:"of the gateway, which takes a conversation with it, such as /v1/chat/completions"`
	Input  *int64 `json:"input" doc:"nano-dollars for a million input tokens; null: it has no price"`
	Output *int64 `json:"output" doc:"the same for output tokens"`
}

// Activity returns a member's budgets, keys, spend, latest calls and refusals.
func (a *Admin) Activity(ctx context.Context, account, member string) (Activity, error) {
	return get[Activity](ctx, a, accountPath(account)+"/members/"+url.PathEscape(member)+"/activity")
}

// MemberSpend is a member with what they have spent. Amounts are nano-dollars, and days begin in the account's time zone.
type MemberSpend struct {
	Member   Member     `json:"member"`
	Today    *int64     `json:"today" doc:"null: the caller may not read this member's spend"`
	Month    *int64     `json:"month" doc:"of this calendar month; null as today"`
	Limit    *int64     `json:"limit" doc:"of the member's own hard dollar budget that has the least remaining, with raises; null: there is none"`
	Used     *int64     `json:"used,omitempty" doc:"of that budget"`
	Every    string     `json:"every,omitempty" doc:"the period of that budget, such as day"`
	LastCall *time.Time `json:"last_call" doc:"null: none in the last 31 days"`
}

// MemberSpendQuery selects and orders MemberSpends. Zero fields: all members, by this month's spend, the highest first.
type MemberSpendQuery struct {
	Search string // part of a name or an email
	SortBy string // name, today, month, limit or last_call
	Order  string // asc or desc
}

// MemberSpends lists an account's members with their spend.
func (a *Admin) MemberSpends(ctx context.Context, account string, f MemberSpendQuery) iter.Seq2[MemberSpend, error] {
	q := url.Values{}
	setText(q, "search", f.Search)
	setText(q, "sort_by", f.SortBy)
	setText(q, "order", f.Order)
	return pages[MemberSpend](ctx, a, accountPath(account)+"/member-spend", q)
}

// RequestSpend is what the holder of a request's budget has spent, by model, in the request's capability.
type RequestSpend struct {
	Today Top `json:"today"`
	Month Top `json:"month" doc:"this calendar month"`
}

// RequestSpend returns what the holder of a request's budget has spent. It is for those who may decide the request.
func (a *Admin) RequestSpend(ctx context.Context, account, id string) (RequestSpend, error) {
	return get[RequestSpend](ctx, a, accountPath(account)+"/requests/"+url.PathEscape(id)+"/spend")
}
