package client

import (
	"context"
	"strconv"
	"time"
)

// CacheUsage is what misses of prompt caches have cost in coding agents' calls. Amounts are nano-dollars.
type CacheUsage struct {
	Total        CacheGroup   `json:"total"`
	Items        []CacheGroup `json:"items" nullable:"false" doc:"the highest excess first"`
	Groups       int          `json:"groups" doc:"how many there are, listed or not"`
	Calls        []CacheMiss  `json:"calls,omitempty" doc:"the latest misses, if they are asked for"`
	PendingLines uint64       `json:"pending_lines" doc:"ledger lines of the account that this node has yet to analyze"`
}

// CacheGroup is one group of a CacheUsage.
type CacheGroup struct {
	ID           *string `json:"id" doc:"null: the total, or calls that are in no group"`
	Name         string  `json:"name,omitempty" doc:"of a member or a key"`
	USD          int64   `json:"usd" doc:"all its spend; where a cause, a subject or a provider selects it, that of its calls with a thread"`
	JudgedUSD    int64   `json:"judged_usd" doc:"spend of the calls that could be analyzed"`
	Misses       int64   `json:"misses"`
	MissedTokens int64   `json:"missed_tokens"`
	ExcessUSD    int64   `json:"excess_usd" doc:"what those tokens cost beyond cache reads; not all of it can be avoided"`
	USDWith5m    int64   `json:"usd_with_5m" doc:"judged_usd if all of Claude's calls had been cached for five minutes"`
	USDWith1h    int64   `json:"usd_with_1h" doc:"the same for an hour"`

	CheaperLifetime string `json:"cheaper_lifetime,omitempty" doc:"5m or 1h, if that is cheaper by 2% and ten cents"`
}

// CacheMiss is a call that has missed the cache.
type CacheMiss struct {
	Seq          uint64    `json:"seq" doc:"of its ledger line"`
	At           time.Time `json:"at"`
	Cause        string    `json:"cause" doc:"idle, switched or other"`
	Member       string    `json:"member,omitempty"`
	Key          string    `json:"key,omitempty"`
	Model        string    `json:"model"`
	Provider     string    `json:"provider,omitempty"`
	MissedTokens int64     `json:"missed_tokens"`
	ExcessUSD    int64     `json:"excess_usd"`
}

// CacheFailure is the Details of the alert cache.failing, whose target is a member or a shared key.
type CacheFailure struct {
	Model    string `json:"model"`
	Provider string `json:"provider,omitempty"`
	Excess   int64  `json:"excess"` // nano-dollars, of the conversation's latest ten calls
	Line     uint64 `json:"line"`   // the seq of the last of them
	Cause    string `json:"cause"`  // of that miss
}

// CacheUsage returns the first groups by excess, and so many of the latest misses. f.GroupBy is one of cause, member, key,
// model, provider and subject:NAME. A limit of 0 is the node's default.
func (a *Admin) CacheUsage(ctx context.Context, account string, f UsageFilter, limit, calls int) (CacheUsage, error) {
	q := f.query()
	q.Set("calls", strconv.Itoa(calls))
	if limit != 0 {
		q.Set("limit", strconv.Itoa(limit))
	}
	return get[CacheUsage](ctx, a, accountPath(account)+"/usage/cache"+a.query(q))
}

// UsageChange says why spend has changed since a base period. Amounts are nano-dollars.
type UsageChange struct {
	From     time.Time     `json:"from"`
	To       time.Time     `json:"to"`
	BaseFrom time.Time     `json:"base_from"`
	BaseTo   time.Time     `json:"base_to"`
	BaseUSD  int64         `json:"base_usd"`
	USD      int64         `json:"usd"`
	Drivers  []SpendDriver `json:"drivers" nullable:"false" doc:"the first seven, and booked if either time has any; they add up to usd - base_usd"`
}

// SpendDriver is one reason for a change in spend.
type SpendDriver struct {
	ID  string `json:"id" doc:"calls, models, context, output, cache, prices, other, or booked: vendors' bills and manual entries"`
	USD int64  `json:"usd"`
}

var driverWords = map[string]struct{ rise, fall string }{
	"calls":   {"more calls", "fewer calls"},
	"models":  {"another mix of models", "another mix of models"}, // a new model brings its own prompts
	"context": {"longer prompts", "shorter prompts"},
	"output":  {"longer responses", "shorter responses"},
	"cache":   {"worse caching", "better caching"},
	"prices":  {"higher prices", "lower prices"},
	"booked":  {"more in vendors' bills and manual entries", "less in vendors' bills and manual entries"},
}

// Reason returns the driver in words, such as "longer prompts".
func (d SpendDriver) Reason() string {
	words, known := driverWords[d.ID]
	switch {
	case !known:
		return "spend without token prices"
	case d.USD < 0:
		return words.fall
	}
	return words.rise
}

// UsageChange compares the spend that f selects with that of a base period. Zero times choose the period before.
func (a *Admin) UsageChange(ctx context.Context, account string, f UsageFilter, baseFrom, baseTo time.Time) (UsageChange, error) {
	q := f.query()
	setTime(q, "base_from", baseFrom)
	setTime(q, "base_to", baseTo)
	return get[UsageChange](ctx, a, accountPath(account)+"/usage/change"+a.query(q))
}
