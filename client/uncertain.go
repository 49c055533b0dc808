package client

import (
	"context"
	"net/url"
	"time"
)

// Uncertain sums up the recent events whose cost needs a look. Events that have been corrected are left out.
type Uncertain struct {
	From           time.Time      `json:"from"`
	Events         int64          `json:"events" doc:"number of uncertain events, each counted once"`
	USD            int64          `json:"usd" doc:"their total cost, in nano-dollars"`
	Reasons        []UncertainSum `json:"reasons" nullable:"false" doc:"by the line's model and the reason, most events first"`
	UnpricedModels []UncertainSum `json:"unpriced_models" nullable:"false" doc:"models that lacked a price for some or all usage, most events first"`
	Truncated      bool           `json:"truncated" doc:"there is more: only the newest 5,000 lines are read, and a list has at most 100 rows"`
}

// UncertainSum is one row of Uncertain.
type UncertainSum struct {
	Model   string    `json:"model"`
	Reason  string    `json:"reason,omitempty"`
	Events  int64     `json:"events"`
	USD     int64     `json:"usd" doc:"total cost of these events, in nano-dollars"`
	LastAt  time.Time `json:"last_at"`
	Account string    `json:"account" doc:"of the latest event"`
}

// Uncertain sums up an account's uncertain and unpriced events, or those of all accounts if account is
// empty. A zero from stands for 7 days ago.
func (a *Admin) Uncertain(ctx context.Context, account string, from time.Time) (out Uncertain, err error) {
	path, q := "/v1", url.Values{}
	if account != "" {
		path = accountPath(account)
	}
	setTime(q, "from", from)
	err = a.send(ctx, "GET", path+"/uncertain"+a.query(q), repeatable, nil, &out)
	return out, err
}
