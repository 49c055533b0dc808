package client

import (
	"context"
	"io"
	"iter"
	"net/url"
	"strings"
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
	Limits  []MemberLimit    `json:"limits,omitempty" nullable:"false" doc:"where the member's own budgets come from"`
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

	LastUsedAt *time.Time `json:"last_used_at,omitempty" doc:"the last call, however long ago"`

	Stop *Stop `json:"stop,omitempty" doc:"as in the member's activity"`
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

// SpendOfNoMember returns what all of MemberSpends leave of the total, such as the spend of shared keys, or nil.
func (a *Admin) SpendOfNoMember(ctx context.Context, account string) (*OtherSpend, error) {
	page, err := get[ListMemberSpend](ctx, a, accountPath(account)+"/member-spend"+a.query(url.Values{"limit": {"1"}}))
	return page.Remainder, err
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

// Top is who or what used most in a span of time, and the rest summed: Items and Rest add up to Total,
// unless groups contain one another.
type Top struct {
	Items  []TopItem   `json:"items" nullable:"false" doc:"highest first"`
	Rest   TopItem     `json:"rest" doc:"what no item accounts for; nothing where groups contain one another and pass the total"`
	Groups int         `json:"groups" doc:"how many there are, the items included"`
	Total  TopItem     `json:"total"`
	Series []TopBucket `json:"series" nullable:"false" doc:"with bucket: the capability over time; buckets without usage are left out"`
	Next   *string     `json:"next" nullable:"true" doc:"always null: there is one page"`

	Overall   *TopItem  `json:"overall,omitempty" doc:"with entity_type and without entity: the total with the events that have no entity of the type"`
	Remainder *TopItem  `json:"remainder,omitempty" doc:"what is in no group, such as calls without a member; negative where groups overlap. With all groups it adds up to overall, or else to total"`
	Movers    []TopItem `json:"movers,omitempty" doc:"with before_from: of all groups, the 10 whose amount has changed most"`

	Period *UsagePeriod `json:"period,omitempty" doc:"with period: the time that the sums cover"`

	Warning string `json:"warning,omitempty" doc:"set if entities that were moved or created late may be listed with usage that was charged elsewhere, as where retention has dropped the ledger lines"`
}

// TopItem is a group with its sums.
type TopItem struct {
	ID     *string          `json:"id" doc:"of the entity or key, the entity type, the member, the model or the value of the subject; null: events that name none, or several groups"`
	Name   string           `json:"name" doc:"of an entity or a member, if it has one. A key that shares its name also has its place"`
	Owner  string           `json:"owner,omitempty" doc:"of a member's own key or login: the member's name, or else their email"`
	Usage  map[string]int64 `json:"usage"`
	Events int64            `json:"events"`

	Kind   string      `json:"kind,omitempty" enum:"member,key" doc:"of a spender"`
	Before *EarlierSum `json:"before,omitempty" doc:"with before_from: its sums in that time"`

	BookedBy []string `json:"booked_by,omitempty" doc:"of a model: the vendors whose bills or manual entries it includes"`
}

// EarlierSum is what a TopItem is compared with.
type EarlierSum struct {
	Usage  map[string]int64 `json:"usage"`
	Events int64            `json:"events"`
}

// TopBucket is what the items of a Top used of the capability in a minute, hour, day or month.
type TopBucket struct {
	Bucket  time.Time `json:"bucket"`
	Amounts []int64   `json:"amounts" nullable:"false" doc:"one for each item, in their order"`
	Rest    int64     `json:"rest"`
	Total   int64     `json:"total"`
	Overall int64     `json:"overall,omitempty" doc:"with charted: as in the ranking"`
}

// UsageSum is the sum of the ledger lines of one group in one bucket of time.
type UsageSum struct {
	Group  map[string]*string `json:"group" doc:"a value for each dimension of group_by; model is null of events that name none"`
	Bucket time.Time          `json:"bucket" doc:"when the minute, hour, day or month begins"`
	Usage  map[string]int64   `json:"usage"`
	Events int64              `json:"events"`
}

// ListUsageSum is a page of sums: a List with a further field.
type ListUsageSum struct {
	Items []UsageSum `json:"items" nullable:"false"`
	Next  *string    `json:"next" nullable:"true" doc:"cursor of the next page; null at the end"`

	Remainder []UsageSum `json:"remainder,omitempty" doc:"what is in no group, such as calls without a member, in each bucket that begins on this page. Over all pages, items and remainder add up to the total"`

	Period *UsagePeriod `json:"period,omitempty" doc:"with period: the time that the sums cover"`

	From *time.Time `json:"from,omitempty" doc:"where the sums begin: without exact, at the first bucket that begins at or after from. Absent: no bound"`
	To   *time.Time `json:"to,omitempty" doc:"where they end: without exact, with the last bucket that begins before to. Absent: no bound"`

	Warning string `json:"warning,omitempty" doc:"set if entities that were moved or created late may be listed with usage that was charged elsewhere, as where retention has dropped the ledger lines"`
}

// UsagePeriod is the billing period that a report covers.
type UsagePeriod struct {
	Start    time.Time `json:"start"`
	End      time.Time `json:"end"`
	Customer string    `json:"customer,omitempty" doc:"the entity whose plan or sole renewing grant sets it. Absent: there is none, so it is a calendar month"`
	OfPlan   bool      `json:"of_plan,omitempty" doc:"a plan sets it"`
	Cadence  *Cadence  `json:"cadence,omitempty" doc:"of the customer's periods"`
}

// UsageFilter selects what Usage sums. Zero fields match all.
type UsageFilter struct {
	Bucket     string    // minute, hour, day (if empty) or month, in the account's time zone
	GroupBy    []string  // one of entity, entity_type, key, member, spender, provider, subject:NAME and metadata:KEY; model; capability
	From, To   time.Time // start of the buckets; To is exclusive
	Entity     string    // the entity; grouped by entity, also everything below it
	EntityType string
	Member     string
	Model      string
	Capability string
	Subject    string // as "end_user:u-17"

	// For Usage, UsagePages and ExportUsage only.
	Period string // current or previous: exactly that billing period of Entity, in place of From and To
	Exact  bool   // the first and the last bucket are cut at From and To
}

func (f UsageFilter) query() url.Values {
	q := url.Values{}
	setText(q, "period", f.Period)
	if f.Exact {
		q.Set("exact", "true")
	}
	setText(q, "bucket", f.Bucket)
	setText(q, "group_by", strings.Join(f.GroupBy, ","))
	setTime(q, "from", f.From)
	setTime(q, "to", f.To)
	setText(q, "entity", f.Entity)
	setText(q, "entity_type", f.EntityType)
	setText(q, "member", f.Member)
	setText(q, "subject", f.Subject)
	setText(q, "model", f.Model)
	setText(q, "capability", f.Capability)
	return q
}

// Usage lists sums of an account's ledger lines by bucket, and by group within it.
func (a *Admin) Usage(ctx context.Context, account string, f UsageFilter) iter.Seq2[UsageSum, error] {
	return pages[UsageSum](ctx, a, accountPath(account)+"/usage", f.query())
}

// UsagePages is Usage by pages, which also have what is in no group.
func (a *Admin) UsagePages(ctx context.Context, account string, f UsageFilter) iter.Seq2[ListUsageSum, error] {
	return func(yield func(ListUsageSum, error) bool) {
		q := f.query()
		q.Set("limit", "1000")
		for {
			page, err := get[ListUsageSum](ctx, a, accountPath(account)+"/usage"+a.query(q))
			if !yield(page, err) || err != nil || page.Next == nil {
				return
			}
			q.Set("after", *page.Next)
		}
	}
}

// ExportUsage writes CSV with a row for each group and bucket, and for what is in no group. A first and a last bucket
// have only their part of the time. The amounts are of f.Capability, or else dollars.
func (a *Admin) ExportUsage(ctx context.Context, account string, f UsageFilter, w io.Writer) error {
	return a.copy(ctx, accountPath(account)+"/usage/export"+a.query(f.query()), CSV, w)
}
