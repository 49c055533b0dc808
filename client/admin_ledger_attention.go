package client

import (
	"cmp"
	"context"
	"fmt"
	"math/bits"
	"net/url"
	"slices"
	"strconv"
	"time"
)

// Unattributed is the sum of an account's unattributed events, with their corrections. No entity
// that such an event names existed when it was accepted, so it is charged to the account's root.
type Unattributed struct {
	Items  []UnattributedSum `json:"items" nullable:"false" doc:"by the entities that the events named, those with the most events first"`
	Next   *string           `json:"next" nullable:"true" doc:"cursor of the next page, whose sums come on top; null at the end"`
	Events int64             `json:"events" doc:"events on this page, each counted once"`
	Usage  map[string]int64  `json:"usage" nullable:"false" doc:"usage on this page, each event counted once"`

	UnknownNames []UnattributedSum `json:"unknown_names,omitempty" doc:"on the first page: further names that are no entity, which events had beside an existing one. It counts whole days, at most the last 7 of the range"`
}

// UnattributedSum is the part whose events named one entity. An event that named several is in each
// of their sums.
type UnattributedSum struct {
	Entity *string          `json:"entity" doc:"as the events named it; null: they named none"`
	Events int64            `json:"events"`
	Usage  map[string]int64 `json:"usage" nullable:"false"`
}

// UnattributedFilter narrows Unattributed. Zero fields match all.
type UnattributedFilter struct {
	From, To time.Time // of the events, [From, To)
}

// UnknownNames returns Unattributed.UnknownNames of the last 7 days, with one request.
func (a *Admin) UnknownNames(ctx context.Context, account string) ([]UnattributedSum, error) {
	q := url.Values{}
	setTime(q, "from", time.Now().AddDate(0, 0, -7))
	page, err := get[Unattributed](ctx, a, accountPath(account)+"/unattributed"+a.query(q))
	return page.UnknownNames, err
}

// Unattributed adds up all of an account's unattributed events. The entities with the most events
// come first.
func (a *Admin) Unattributed(ctx context.Context, account string, f UnattributedFilter) (Unattributed, error) {
	q := url.Values{}
	setTime(q, "from", f.From)
	setTime(q, "to", f.To)
	all := Unattributed{Items: []UnattributedSum{}, Usage: map[string]int64{}}
	at := map[string]int{} // index of an entity's item
	for {
		var page Unattributed
		if err := a.send(ctx, "GET", accountPath(account)+"/unattributed"+a.query(q), repeatable, nil, &page); err != nil {
			return Unattributed{}, err
		}
		all.Events += page.Events
		all.UnknownNames = append(all.UnknownNames, page.UnknownNames...)
		if err := addUsage(all.Usage, page.Usage); err != nil {
			return Unattributed{}, err
		}
		for _, x := range page.Items {
			id := ""
			if x.Entity != nil {
				id = *x.Entity
			}
			i, known := at[id]
			if !known {
				at[id] = len(all.Items)
				all.Items = append(all.Items, x)
				continue
			}
			all.Items[i].Events += x.Events
			if err := addUsage(all.Items[i].Usage, x.Usage); err != nil {
				return Unattributed{}, err
			}
		}
		if page.Next == nil {
			break
		}
		q.Set("after", *page.Next)
	}
	slices.SortStableFunc(all.Items, func(x, y UnattributedSum) int { return cmp.Compare(y.Events, x.Events) })
	return all, nil
}

// addUsage adds amounts to a sum.
func addUsage(sum, more map[string]int64) error {
	for id, n := range more {
		total, _ := bits.Add64(uint64(sum[id]), uint64(n), 0)
		if was := sum[id]; (was >= 0) == (n >= 0) && (int64(total) >= 0) != (n >= 0) {
			return fmt.Errorf("the sum of %s is beyond the largest integer; ask for a shorter time", id)
		}
		sum[id] = int64(total)
	}
	return nil
}

// RejectedEvents is what the nodes know of an account's rejected events. Each node keeps the latest
// ones in memory and forgets them when it stops. The sender of an event was told, too.
type RejectedEvents struct {
	Items []RejectedEvent  `json:"items" nullable:"false" doc:"the latest of each node, newest first"`
	Next  *string          `json:"next" nullable:"true" doc:"always null: nodes keep a few"`
	Codes map[string]int64 `json:"codes" nullable:"false" doc:"how many were rejected by each code, kept or not, since the nodes began to count"`
	Nodes []RejectingNode  `json:"nodes" nullable:"false" doc:"the live nodes"`
}

// RejectedEvent is a rejected event, without its amounts and metadata.
type RejectedEvent struct {
	At      time.Time `json:"at"`
	Node    string    `json:"node"`
	Account string    `json:"account" doc:"as it was sent; empty if none was"`
	EventID string    `json:"event_id" doc:"as it was sent, cut short if it was too long to be an id"`
	Code    string    `json:"code"`
	Detail  string    `json:"detail"`
	Token   string    `json:"token" doc:"id of the token that sent it"`
}

// RejectingNode says how far back one node's part of RejectedEvents goes.
type RejectingNode struct {
	Node  string     `json:"node"`
	Since *time.Time `json:"since" doc:"since when it counts; null: it did not respond, and its events are missing"`
}

// RejectedFilter narrows Rejected. Zero fields match all.
type RejectedFilter struct {
	Code  string
	Limit int // at most 1,000; 0: 100
}

// Rejected returns the latest events of an account that the nodes have rejected. Account "" is for
// events that name no existing account, and needs a token for all accounts.
func (a *Admin) Rejected(ctx context.Context, account string, f RejectedFilter) (RejectedEvents, error) {
	path := "/v1/rejected"
	if account != "" {
		path = accountPath(account) + "/rejected"
	}
	q := url.Values{}
	setText(q, "code", f.Code)
	if f.Limit > 0 {
		q.Set("limit", strconv.Itoa(f.Limit))
	}
	var out RejectedEvents
	err := a.send(ctx, "GET", path+a.query(q), repeatable, nil, &out)
	return out, err
}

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

// UncertainBetween is Uncertain for the events of one account in [from, to). An empty entity stands for the whole
// account, and a zero to for no end.
func (a *Admin) UncertainBetween(ctx context.Context, account, entity string, from, to time.Time) (Uncertain, error) {
	q := url.Values{}
	setText(q, "entity", entity)
	setTime(q, "from", from)
	setTime(q, "to", to)
	return get[Uncertain](ctx, a, accountPath(account)+"/uncertain"+a.query(q))
}
