package client

import (
	"context"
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
}

// Activity returns a member's budgets, keys, spend, latest calls and refusals.
func (a *Admin) Activity(ctx context.Context, account, member string) (Activity, error) {
	return get[Activity](ctx, a, accountPath(account)+"/members/"+url.PathEscape(member)+"/activity")
}
