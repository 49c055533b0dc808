package client

import (
	"context"
	"net/http"
	"net/url"
	"time"
)

// HolderPrefix begins the paths that a gateway serves to the holder of an API key.
const HolderPrefix = "/bursar/v1/"

// Holder calls a gateway with an API key: it reads the key's balance and manages its child keys. It is
// safe for concurrent use.
type Holder struct{ a *Admin }

// NewHolder returns a client for a gateway. endpoints are base URLs without /v1, such as
// "http://10.0.0.1:7060". key is the secret of an API key ("bk_…").
func NewHolder(endpoints []string, key string, options ...AdminOption) (*Holder, error) {
	a, err := NewAdmin(endpoints, key, options...)
	if err != nil {
		return nil, err
	}
	return &Holder{a}, nil
}

// Close closes idle connections.
func (h *Holder) Close() { h.a.Close() }

// Balance returns the budgets of the key, of the keys above it and of its member, and shared budgets that
// have less left than those.
func (h *Holder) Balance(ctx context.Context) ([]Allowance, error) {
	out, err := get[List[Allowance]](ctx, h.a, HolderPrefix+"balance")
	return out.Items, err
}

// CreateChild makes a child key, which works on every node when the call returns. If the response is
// lost, errors.Is(err, ErrOutcomeUnknown) is true.
func (h *Holder) CreateChild(ctx context.Context, k ChildKey) (ChildKey, error) {
	return write[ChildKey](ctx, h.a, http.MethodPost, HolderPrefix+"keys", once, ChildKey{Name: k.Name, Budgets: k.Budgets, TTL: k.TTL})
}

// Children returns the live keys below the key, all generations, oldest first.
func (h *Holder) Children(ctx context.Context) ([]ChildKey, error) {
	out, err := get[List[ChildKey]](ctx, h.a, HolderPrefix+"keys")
	return out.Items, err
}

// Child returns a key below the key with its Balance, also for a minute after it has ended.
func (h *Holder) Child(ctx context.Context, id string) (ChildKey, error) {
	return get[ChildKey](ctx, h.a, HolderPrefix+"keys/"+url.PathEscape(id))
}

// RevokeChild revokes a key below the key, with everything below that one.
func (h *Holder) RevokeChild(ctx context.Context, id string) error {
	return h.a.remove(ctx, HolderPrefix+"keys/"+url.PathEscape(id))
}

// Home returns the caller's own budgets, keys and spend in an account. The Admin's token must be a
// member's personal one.
func (a *Admin) Home(ctx context.Context, account string) (Home, error) {
	return get[Home](ctx, a, accountPath(account)+"/me")
}

// Whose budget an Allowance is.
const (
	OfKey    = "key"    // the key's own
	OfParent = "parent" // of a key above a child key
	OfMember = "member" // of the member, across all of their keys
	OfShared = "shared" // of an entity further up
)

// Allowance is a budget as the holder of a key, or a member, sees it. Of a shared budget it has only
// what remains and when it resets.
type Allowance struct {
	Name       string     `json:"name" doc:"of the key, the member or the entity that has the budget"`
	Of         string     `json:"of" enum:"key,parent,member,shared"`
	Capability string     `json:"capability"`
	Decimals   int        `json:"decimals,omitempty" doc:"of capability: with 2, an amount of 5000 is 50.00"`
	Models     []string   `json:"models,omitempty" doc:"the only models that it counts; absent: all"`
	Limit      *int64     `json:"limit,omitempty" doc:"with raises; absent: unlimited, or shared"`
	Used       *int64     `json:"used,omitempty" doc:"absent: shared"`
	Reserved   *int64     `json:"reserved,omitempty" doc:"for calls that are running; absent: shared"`
	Remaining  *int64     `json:"remaining" doc:"null: unlimited"`
	ResetsAt   *time.Time `json:"resets_at" doc:"null: never"`
	Every      string     `json:"every,omitempty" doc:"its period, as day or 5h; absent: shared"`
	Soft       bool       `json:"soft,omitempty" doc:"it refuses no call"`
	Assignment string     `json:"assignment,omitempty" doc:"id of the budget, as a request for more names it"`
	Unmet      bool       `json:"unmet,omitempty" doc:"of a member who has an active key: none of those keys is charged to it, but a new one could be"`

	MayGive       bool  `json:"may_give,omitempty" doc:"in a member's activity: the caller may raise it as an approver, without a request"`
	ApprovalLimit int64 `json:"approval_limit,omitempty" doc:"with may_give: the most that the caller may still add in this period"`
	MayLower      bool  `json:"may_lower,omitempty" doc:"in a member's activity: the caller may lower it with a negative raise, as the lead of the member's team"`

	CreditBalance
	OverdraftParts
	CreditGrants []CreditGrant `json:"credit_grants,omitempty" doc:"the latest 20, newest first; absent: shared"`

	Raises      []Granted `json:"raises,omitempty" doc:"the temporary changes that limit includes; absent: shared"`
	LeadsMayAdd int64     `json:"leads_may_add,omitempty" doc:"of a member's own budget: the most that leads may still approve, until it resets"`
}

// ChildKey is a key that another key has made. It spends from its own budgets and from everything that
// its parent spends from. To make one, set Name, Budgets and TTL.
type ChildKey struct {
	ID        string      `json:"id,omitempty"`
	Name      string      `json:"name"`
	Budgets   []Budget    `json:"budgets,omitempty"` // at most 8
	TTL       int64       `json:"ttl_ms,omitempty"`  // 0: an hour. It never lives longer than its parent
	Secret    string      `json:"secret,omitempty"`  // in the response that made it and nowhere else
	Parent    string      `json:"parent,omitempty"`  // id of the key that made it
	Hint      string      `json:"hint,omitempty"`
	Status    string      `json:"status,omitempty"`  // active, archived, disabled, expired or revoked
	Balance   []Allowance `json:"balance,omitempty"` // of its own budgets; only from Holder.Child
	ExpiresAt *time.Time  `json:"expires_at,omitempty"`
	CreatedAt *time.Time  `json:"created_at,omitempty"`
}

// Home is what a member may see of their own in an account.
type Home struct {
	Member  Owner       `json:"member"`
	Budgets []Allowance `json:"budgets" nullable:"false" doc:"the member's own, then shared ones that are tighter"`
	Spend   Spend       `json:"spend" doc:"of all calls that count for the member"`
	Keys    []HomeKey   `json:"keys" nullable:"false" doc:"the member's own, newest first, without revoked ones and child keys; at most 100"`
	Places  []KeyPlace  `json:"places" nullable:"false" doc:"where the member may make a key of their own"`

	Remaining *Allowance `json:"remaining,omitempty" doc:"the hard dollar budget that ends first, in the member's place that has the most left; absent: none limits that place"`

	Stop *Stop `json:"stop,omitempty" doc:"why none of the member's own keys works now, and no new one would"`
}

// Owner names a member.
type Owner struct {
	ID    string `json:"id" doc:"of the member"`
	Name  string `json:"name" doc:"may be empty"`
	Email string `json:"email"`

	LedgerEmail string `json:"ledger_email,omitempty" doc:"after a change of address: the first one, which the ledger and budgets go on using"`
}

// Spend is usage in the account's time zone, by capability.
type Spend struct {
	Today Usage `json:"today" nullable:"false"`
	Month Usage `json:"month" nullable:"false"`

	EventsToday int64 `json:"events_today,omitempty"`
	EventsMonth int64 `json:"events_month,omitempty"`
}

// HomeKey is a member's key with what it has spent and what remains.
type HomeKey struct {
	Key      Key         `json:"key"`
	Place    KeyPlace    `json:"place"`
	Budgets  []Allowance `json:"budgets" nullable:"false" doc:"of the key itself"`
	Spend    Spend       `json:"spend" doc:"with that of its child keys"`
	Children int         `json:"children" doc:"live child keys below it"`

	Remaining *int64 `json:"remaining,omitempty" doc:"the least that a hard dollar budget of the key, or above it, has left; absent: the caller knows of no such budget"`
}

// KeyPlace is an entity for which keys are made.
type KeyPlace struct {
	ID   string `json:"id"`
	Name string `json:"name" doc:"may be empty"`
	Type string `json:"type"`
}

// PendingRequest is a request for more that a key's calls may be waiting for.
type PendingRequest struct {
	ID         string   `json:"id"`
	BudgetName string   `json:"budget_name"` // of the key, the member or the entity that has the budget
	Capability string   `json:"capability"`
	Decimals   int      `json:"decimals"` // of the capability
	Amount     int64    `json:"amount"`
	Approvers  []string `json:"approvers"` // their names; empty for a key that is nobody's own

	Call *RefusedCall `json:"call,omitempty"` // that has filed it
}

// PendingRequests returns the requests that waiting calls have filed for the key's budgets, and that nobody has decided.
func (h *Holder) PendingRequests(ctx context.Context) ([]PendingRequest, error) {
	out, err := get[List[PendingRequest]](ctx, h.a, HolderPrefix+"requests")
	return out.Items, err
}
