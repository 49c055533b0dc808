package client

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// Alert says that something happened that people may want to hear of. It is also the data of a webhook's
// message. The fields from Assignment to ExhaustedAt are there if it is about a budget.
type Alert struct {
	Seq    uint64    `json:"seq" doc:"sequence number of the account's alerts; 0 in a test"`
	Event  string    `json:"event" doc:"as budget.threshold_reached"`
	At     time.Time `json:"at"`
	Entity string    `json:"entity" doc:"where it happened; the account's id if it concerns all of it"`

	Assignment  string     `json:"assignment,omitempty"`
	Capability  string     `json:"capability,omitempty"`
	Scope       []string   `json:"scope,omitempty"`
	Cadence     *Cadence   `json:"cadence,omitempty"`
	Enforcement string     `json:"enforcement,omitempty"`
	Limit       *int64     `json:"limit,omitempty" doc:"in the capability's smallest unit, as used"`
	Used        *int64     `json:"used,omitempty"`
	Threshold   int        `json:"threshold,omitempty" doc:"percent of the limit; the highest that was reached"`
	Also        *[]int     `json:"also,omitempty" doc:"lower thresholds that were reached at the same time"`
	PeriodStart *time.Time `json:"period_start,omitempty"`
	ResetsAt    *time.Time `json:"resets_at,omitempty"`
	HasBookings bool       `json:"has_bookings,omitempty" doc:"used includes vendors' bills or manual entries"`
	Unallocated bool       `json:"unallocated,omitempty" doc:"limit and used are those of the budget's unallocated rest, so only calls without an allocation stop"`
	ExhaustedAt *time.Time `json:"exhausted_at,omitempty" doc:"when the budget will be used up at its present pace"`

	Target  string          `json:"target,omitempty" doc:"id of the key, the request, the member, the statement …"`
	Details json.RawMessage `json:"details,omitempty" doc:"the target, as the audit trail has it"`

	Models  []string `json:"models,omitempty" doc:"it counts only these models"`
	Subject string   `json:"subject,omitempty" doc:"it is for this value of a subject, such as end_user:u-17"`
	Default string   `json:"default,omitempty" doc:"the default that it comes from"`

	TargetName string `json:"target_name,omitempty" doc:"name of the member or the key that is the target; of a request, of its requester"`
	URL        string `json:"url,omitempty" doc:"in a delivery of request.created: the console's page on which it is decided, after signing in"`

	Ancestors    []string `json:"ancestors,omitempty" doc:"the entities that are above entity now, nearest first"`
	Customer     string   `json:"customer,omitempty" doc:"the highest entity of type customer at or above entity; without one, the highest below the account that has had credits"`
	CustomerName string   `json:"customer_name,omitempty"`
}

// Spike is the Details of the alert spend.spike. Amounts are of usd, unless Capability is set.
type Spike struct {
	Who   string `json:"who"`             // the name of the member, the key, the customer or the account
	Model string `json:"model,omitempty"` // that they have spent most on today
	Spent int64  `json:"spent"`           // today
	Usual int64  `json:"usual"`           // on a day

	Driver string `json:"driver,omitempty"` // the id of the SpendDriver that has added most

	New bool `json:"new,omitempty"` // they have no usual day yet, so Usual is that of the account's average spender

	Capability string `json:"capability,omitempty"` // the metric of a customer's credits, if only those show the spike
	Decimals   int    `json:"decimals,omitempty"`   // of its amounts
}

// Retirement is the Details of the alert model.retiring, whose target is the model's name in the prices.
type Retirement struct {
	RetiresOn string        `json:"retires_on"` // the day, as YYYY-MM-DD
	Keys      []RetiringKey `json:"keys"`       // that had recently called the model, and that the reader may see
}

// RetiringKey is an API key that calls a model which is about to be retired.
type RetiringKey struct {
	ID   string `json:"id"`
	Name string `json:"name,omitempty"`
}

// KeyNames lists the first keys for a person to read, and counts the others. It is empty without keys.
func (r Retirement) KeyNames() string {
	const shown = 10
	var names []string
	for _, k := range r.Keys[:min(len(r.Keys), shown)] {
		names = append(names, cmp.Or(k.Name, k.ID))
	}
	if len(r.Keys) > shown {
		names = append(names, fmt.Sprintf("and %d more", len(r.Keys)-shown))
	}
	return strings.Join(names, ", ")
}

// SummarySubscription says whether a member gets the weekly summary.
type SummarySubscription struct {
	Subscribed bool `json:"subscribed" doc:"the account's weekly summary is mailed to the caller"`
}

// AlertFilter narrows Alerts; empty fields match all.
type AlertFilter struct {
	Entity string // with everything below it
	Event  string // an event, or a group as budget.*
}

// Channel says who is told of an account's alerts.
type Channel struct {
	ID        string     `json:"id,omitempty" readOnly:"true"`
	Type      string     `json:"type" enum:"webhook,slack,email"`
	URL       string     `json:"url,omitempty" secret:"url" doc:"of a webhook or of Slack; https, or http to addresses that --outbound-allow names. Callers who cannot change it get https://HOST/…, and writing that back keeps it. Slack's is masked for everybody"`
	To        []string   `json:"to,omitempty" label:"recipients" doc:"mail addresses, with type email"`
	Events    []string   `json:"events" required:"false" nullable:"false" doc:"events, and groups as budget.*; if omitted: all but summary.weekly"`
	Entity    *string    `json:"entity" entity:"entity" cleared:"The channel now gets the alerts of the whole account." required:"false" doc:"only alerts for this entity and its descendants; null: all"`
	Secret    string     `json:"secret,omitempty" readOnly:"true" doc:"signs a webhook's requests; returned only once"`
	Status    string     `json:"status,omitempty" unset:"active" enum:"active,disabled" doc:"if omitted: active"`
	Reason    string     `json:"reason,omitempty" readOnly:"true" doc:"why it is disabled"`
	CreatedAt *time.Time `json:"created_at,omitempty" readOnly:"true"`
	UpdatedAt *time.Time `json:"updated_at,omitempty" readOnly:"true"`

	ToConcerned bool   `json:"to_concerned,omitempty" label:"mail to those concerned" doc:"with type email: also write to the member whose budget an alert is about, to those who may decide a request, and to its requester when it is decided"`
	Failing     string `json:"failing,omitempty" readOnly:"true" doc:"why an active channel cannot deliver, or why its latest attempt has failed"`

	Pending   int        `json:"pending,omitempty" readOnly:"true" doc:"deliveries that wait for an attempt"`
	Dropped   int64      `json:"dropped,omitempty" readOnly:"true" doc:"alerts that were never delivered, because the channel's backlog was full"`
	DroppedAt *time.Time `json:"dropped_at,omitempty" readOnly:"true" doc:"when the latest of those was dropped"`

	Warnings []string `json:"warnings,omitempty" readOnly:"true" doc:"only in the response to a PUT: what it has cleared"`
}

// Delivery is one alert on its way to one channel.
type Delivery struct {
	ID       string     `json:"id" doc:"the webhook-id of every attempt"`
	Event    string     `json:"event"`
	Alert    uint64     `json:"alert" doc:"seq of the alert; 0: a test"`
	State    string     `json:"state" enum:"pending,delivered,dead"`
	Attempts []Attempt  `json:"attempts" nullable:"false"`
	NextAt   *time.Time `json:"next_at" doc:"time of the next attempt; null: none"`
}

// Attempt is how one attempt of a delivery ended.
type Attempt struct {
	At     time.Time `json:"at"`
	Status int       `json:"status" doc:"HTTP status; 0: no response, or an email"`
	TookMS int64     `json:"took_ms"`
	Answer string    `json:"answer" doc:"the start of the receiver's response, or the error"`
}

// Alerts lists an account's alerts, newest first.
func (a *Admin) Alerts(ctx context.Context, account string, f AlertFilter) iter.Seq2[Alert, error] {
	q := url.Values{}
	setText(q, "entity", f.Entity)
	setText(q, "event", f.Event)
	return pages[Alert](ctx, a, accountPath(account)+"/alerts", q)
}

func channelPath(account, id string) string {
	return accountPath(account) + "/channels/" + url.PathEscape(id)
}

// PutChannel makes or replaces the channel c.ID. The answer that makes a webhook has its secret.
func (a *Admin) PutChannel(ctx context.Context, account string, c Channel) (Channel, error) {
	s := repeatable
	if c.Type == "webhook" { // a lost answer may have its secret
		s = once
	}
	return write[Channel](ctx, a, http.MethodPut, channelPath(account, c.ID), s, c)
}

// Channels lists an account's channels by id.
func (a *Admin) Channels(ctx context.Context, account string) iter.Seq2[Channel, error] {
	return pages[Channel](ctx, a, accountPath(account)+"/channels", nil)
}

// Channel returns a channel.
func (a *Admin) Channel(ctx context.Context, account, id string) (Channel, error) {
	return get[Channel](ctx, a, channelPath(account, id))
}

// DeleteChannel deletes a channel with its deliveries.
func (a *Admin) DeleteChannel(ctx context.Context, account, id string) error {
	return a.remove(ctx, channelPath(account, id))
}

// RotateChannel gives a webhook another secret, which is in the answer. Until the overlap is over, those
// before sign as well.
func (a *Admin) RotateChannel(ctx context.Context, account, id string, overlap time.Duration) (Channel, error) {
	return write[Channel](ctx, a, http.MethodPost, channelPath(account, id)+"/rotate", once, Rotation{OverlapMS: overlap.Milliseconds()})
}

// TestChannel sends a test. The answer has how it went, unless the receiver takes longer than some seconds.
func (a *Admin) TestChannel(ctx context.Context, account, id string) (Delivery, error) {
	return write[Delivery](ctx, a, http.MethodPost, channelPath(account, id)+"/test", once, nil)
}

// Deliveries lists a channel's deliveries, newest first.
func (a *Admin) Deliveries(ctx context.Context, account, channel string) iter.Seq2[Delivery, error] {
	return pages[Delivery](ctx, a, channelPath(account, channel)+"/deliveries", nil)
}

// ReplayDelivery makes a delivery again that has ended, under the same id.
func (a *Admin) ReplayDelivery(ctx context.Context, account, channel, delivery string) (Delivery, error) {
	return write[Delivery](ctx, a, http.MethodPost, channelPath(account, channel)+"/deliveries/"+url.PathEscape(delivery)+"/replay", once, nil)
}
