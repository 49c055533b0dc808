package client

import (
	"context"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
)

// EntityType is a kind of node in the tree.
type EntityType struct {
	ID      string   `json:"id" identity:""`
	Name    string   `json:"name" required:"false"`
	Parents []string `json:"parents" required:"false" nullable:"false" doc:"allowed parent types; empty: any"`

	Warnings []string `json:"warnings,omitempty" readOnly:"true" doc:"only in the response to a PUT: what it has cleared"`
}

// EntityTypes is the body of PUT /v1/entity-types and its answer.
type EntityTypes struct {
	EntityTypes []EntityType `json:"entity_types" nullable:"false" minItems:"1" maxItems:"1000"`
}

// Entity is a node of an account's tree.
type Entity struct {
	ID        string            `json:"id" identity:""`
	Type      string            `json:"type"`
	Parent    *string           `json:"parent" entity:"parent" omitted:"kept" unset:"=account" required:"false" doc:"default for a new entity: the account's root; null for the root itself"`
	Name      string            `json:"name" required:"false"`
	Metadata  map[string]string `json:"metadata" required:"false"`
	Archived  bool              `json:"archived" required:"false" readOnly:"true" doc:"a PUT with another value than the stored one is refused"`
	CreatedAt *time.Time        `json:"created_at,omitempty" readOnly:"true"`
	UpdatedAt *time.Time        `json:"updated_at,omitempty" readOnly:"true"`

	Observe      *bool      `json:"observe,omitempty" omitted:"stays" doc:"true: no budget, balance or rate limit at or below it refuses a call; false: they do, also below an entity that observes; absent: as its parent. Changing it needs assignment:write above the entity"`
	ObserveSince *time.Time `json:"observe_since,omitempty" readOnly:"true" doc:"when observe got its value"`

	Warnings []string `json:"warnings,omitempty" readOnly:"true" doc:"only in the response to a PUT: what it has cleared, and that the entity stays archived; or to an archiving: the plans that go on"`
}

// Entities is the body of PUT …/entities and its answer.
type Entities struct {
	Entities []Entity `json:"entities" nullable:"false" minItems:"1" maxItems:"1000"`
}

// TreeRow is one (entity, assignment) of GET …/tree.
type TreeRow struct {
	ID        string     `json:"id"`
	Type      string     `json:"type"`
	Parent    *string    `json:"parent"`
	Name      string     `json:"name"`
	Depth     int        `json:"depth"`
	CreatedAt *time.Time `json:"created_at,omitempty"`
	Balance
	Utilization *float64 `json:"utilization" doc:"used / limit, or the used part of its live credit grants, for display; with rows=entities, that of the entity's fullest budget, of any period; null: unlimited"`

	MovedAt *time.Time `json:"moved_at,omitempty" doc:"when the entity was moved to its parent, if that was in the row's period. used then includes what was charged to other parents; …/usage has it by where it was charged"`
}

// EntityRow is one (entity, capability) of GET …/tree?rows=entities. Used and Limit cover the entity's billing period,
// or else the calendar month. Without a budget of that period, Assignment is empty and Limit is nil. A row with a plan has
// the plan's figures. The Limit of a plan or of credit grants is Used plus the balance. Utilization is that of the entity's
// fullest budget, of any period.
type EntityRow struct {
	TreeRow
	Spending
}

// Spending says how much of a capability an entity can spend now.
type Spending struct {
	Spendable *int64          `json:"spendable" required:"false" doc:"what a check of the entity can have now, given every hard budget at and above it; null: nothing limits it. For an embedded view or a backend token, a budget above the customer counts only when it is spent. The tree has it with rows=entities"`
	LimitedBy *LimitingBudget `json:"limited_by,omitempty" doc:"the budget that decides spendable. Absent if an embedded view or a backend token may not know it, or if the account is frozen or the key does not work"`
	Stopped   bool            `json:"stopped,omitempty" doc:"calls that use the capability are refused now. That may be so with a little spendable, if a budget had too little left for its latest call"`
}

// MetricSpending is Spending with its capability.
type MetricSpending struct {
	Capability string `json:"capability"`
	Spending
	BeyondBalance int64 `json:"beyond_balance,omitempty" doc:"the part of spendable that the entity's own credits do not cover, and that would be overage or debt"`
}

// LimitingBudget is the budget that leaves an entity the least to spend.
type LimitingBudget struct {
	Entity      string     `json:"entity" doc:"that has the budget"`
	Name        string     `json:"name" doc:"of that entity, or of the subject"`
	Subject     string     `json:"subject,omitempty" doc:"it is for this value of a subject, such as a key's member"`
	Capability  string     `json:"capability" doc:"of the budget. One of credits also limits the dollars that they are derived from"`
	Assignment  string     `json:"assignment,omitempty" doc:"absent if the caller may not read the budget, or if a default has yet to create it"`
	Unallocated bool       `json:"unallocated,omitempty" doc:"the limit is the part of the budget that is not guaranteed to others"`
	ResetsAt    *time.Time `json:"resets_at,omitempty" doc:"or when its credits renew; absent: never"`
}

// MoveEntity is the body of POST …/entities/{id}/move.
type MoveEntity struct {
	Parent string `json:"parent" minLength:"1" doc:"the new parent"`
}

// TreeFilter narrows and orders Tree. Zero fields match all.
type TreeFilter struct {
	EntityTypes    []string
	Capabilities   []string
	Search         string // in ids and names
	Subtree        string // an entity, with everything below it
	Depth          *int   // levels below the subtree's root; nil: all
	MinUtilization string // a ratio in decimal notation: "0.8"
	Scope          string // "all", "unscoped" or "scoped"
	SortBy         string // "utilization", "used", "limit", "id" or "created_at"
	Order          string // "asc" or "desc"
}

// Children lists the children of an entity, archived ones included.
func (a *Admin) Children(ctx context.Context, account, id string) iter.Seq2[Kin, error] {
	return pages[Kin](ctx, a, entityPath(account, id)+"/children", nil)
}

// Chain returns an entity with all those above it, the root first. A call of the entity charges all
// their budgets.
func (a *Admin) Chain(ctx context.Context, account, id string) ([]Kin, error) {
	out, err := get[List[Kin]](ctx, a, entityPath(account, id)+"/chain")
	return out.Items, err
}

// Search finds entities and keys by a part of their id or name, and events by their id. It returns
// the limit best matches.
func (a *Admin) Search(ctx context.Context, account, text string, limit int) ([]Found, error) {
	var out List[Found]
	q := url.Values{"text": {text}, "limit": {strconv.Itoa(limit)}}
	err := a.send(ctx, "GET", accountPath(account)+"/search"+a.query(q), repeatable, nil, &out)
	return out.Items, err
}

// Kin is an entity with its budgets and how much hangs below it, as …/children and …/chain list them.
type Kin struct {
	ID        string     `json:"id"`
	Type      string     `json:"type"`
	Parent    *string    `json:"parent"`
	Name      string     `json:"name"`
	Archived  bool       `json:"archived"`
	Depth     int        `json:"depth" doc:"of the account's root: 1"`
	Children  int        `json:"children" doc:"entities directly below it, archived ones included"`
	CreatedAt *time.Time `json:"created_at,omitempty"`

	ThisMonth map[string]int64 `json:"this_month" nullable:"false" doc:"what it and everything below it have used since the month began in the account's time zone, with or without a budget"`

	EventsThisMonth int64 `json:"events_this_month,omitempty" doc:"in how many events"`

	Period *UsagePeriod     `json:"period,omitempty" doc:"with period=current: its billing period, if it has one"`
	Usage  map[string]int64 `json:"usage,omitempty" doc:"what it and everything below it have used in period"`
	Events int64            `json:"events,omitempty" doc:"in period"`

	Budgets []Balance `json:"budgets" nullable:"false" doc:"the balance of each of its budgets; empty: it has no budget of its own"`

	Spending []MetricSpending `json:"spending,omitempty" doc:"what it can spend now of each capability that a hard budget at or above it has"`

	Observe      *bool      `json:"observe,omitempty" doc:"as of the entity"`
	ObserveSince *time.Time `json:"observe_since,omitempty"`

	Stopped bool `json:"stopped,omitempty" doc:"all its calls are refused, whatever its budgets: the account is frozen, it is archived, or it is a key that does not work"`

	MovedAt *time.Time `json:"moved_at,omitempty" doc:"when it was moved to its parent, if that was in period, or without one in this month"`

	Stop *Stop `json:"stop,omitempty" doc:"why its calls are refused now"`
}

// Stop says why the calls of a key, a member, an entity or a provider are refused now.
type Stop struct {
	Code   Code       `json:"code" doc:"of the refusal: account_frozen, entity_archived, key_revoked, key_expired, key_disabled, member_blocked, ip_blocked or budget_exhausted. The last is for a hard budget of which every call of a model needs some, and that has nothing left, or too little for its latest call"`
	Reason string     `json:"reason" doc:"a sentence for people"`
	Entity string     `json:"entity,omitempty" doc:"the archived entity to restore first, or the entity that has the budget"`
	Until  *time.Time `json:"until,omitempty" doc:"when the budget resets or its credits renew; absent: the stop does not end by itself"`

	Unallocated bool `json:"unallocated,omitempty" doc:"the budget is the unallocated rest of a pool, so those with an allocation are not stopped"`

	Short bool `json:"short,omitempty" doc:"the budget has a little left, so a call that is smaller than the refused one may still be allowed"`

	GatewayOnly bool `json:"gateway_only,omitempty" doc:"the budgets of all providers are used up, so only calls through the gateway are refused"`
}

// Found is one answer of a search.
type Found struct {
	Kind string   `json:"kind" enum:"entity,key,event" doc:"what id names"`
	ID   string   `json:"id"`
	Type string   `json:"type" doc:"of an entity"`
	Name string   `json:"name"`
	Path []string `json:"path" nullable:"false" doc:"ids of the entities above it, the account's root first"`
}

// PutEntityTypes creates or changes entity types and returns them as stored.
func (a *Admin) PutEntityTypes(ctx context.Context, types []EntityType) ([]EntityType, error) {
	out, err := write[EntityTypes](ctx, a, http.MethodPut, "/v1/entity-types", repeatable, EntityTypes{EntityTypes: types})
	return out.EntityTypes, err
}

// EntityTypes lists the cluster's entity types by id.
func (a *Admin) EntityTypes(ctx context.Context) iter.Seq2[EntityType, error] {
	return pages[EntityType](ctx, a, "/v1/entity-types", nil)
}

// PutEntities creates entities, or changes their names and metadata, and returns them as stored.
// Their order does not matter. Use MoveEntity to change the parent of an existing entity, or SyncEntities for a whole
// subtree. An archived entity stays archived, and has a warning.
func (a *Admin) PutEntities(ctx context.Context, account string, entities []Entity) ([]Entity, error) {
	var body struct {
		Entities []entityToPut `json:"entities"`
	}
	body.Entities = make([]entityToPut, len(entities))
	for i, e := range entities {
		body.Entities[i] = entityToPut{e, e.Archived}
	}
	out, err := write[Entities](ctx, a, http.MethodPut, accountPath(account)+"/entities", repeatable, body)
	return out.Entities, err
}

// entityToPut leaves out an Archived that is false, which would ask to restore the entity.
type entityToPut struct {
	Entity
	Archived bool `json:"archived,omitempty"`
}

// Entities lists an account's entities by id, the root and archived ones included.
func (a *Admin) Entities(ctx context.Context, account string) iter.Seq2[Entity, error] {
	return pages[Entity](ctx, a, accountPath(account)+"/entities", nil)
}

// ObservingEntities lists the entities whose Observe is true, by id.
func (a *Admin) ObservingEntities(ctx context.Context, account string) iter.Seq2[Entity, error] {
	return pages[Entity](ctx, a, accountPath(account)+"/entities", url.Values{"observing": {"true"}})
}

// Entity returns one entity.
func (a *Admin) Entity(ctx context.Context, account, id string) (Entity, error) {
	return get[Entity](ctx, a, entityPath(account, id))
}

// MoveEntity puts an entity with its subtree under another parent. What was charged stays where it
// was.
func (a *Admin) MoveEntity(ctx context.Context, account, id, parent string) (Entity, error) {
	return write[Entity](ctx, a, http.MethodPost, entityPath(account, id)+"/move", repeatable, MoveEntity{Parent: parent})
}

// ArchiveEntity archives an entity with its subtree, until UnarchiveEntity is called. Their checks
// are refused.
func (a *Admin) ArchiveEntity(ctx context.Context, account, id string) (Entity, error) {
	return write[Entity](ctx, a, http.MethodPost, entityPath(account, id)+"/archive", repeatable, nil)
}

// UnarchiveEntity ends ArchiveEntity.
func (a *Admin) UnarchiveEntity(ctx context.Context, account, id string) (Entity, error) {
	return write[Entity](ctx, a, http.MethodPost, entityPath(account, id)+"/unarchive", repeatable, nil)
}

func entityPath(account, id string) string {
	return accountPath(account) + "/entities/" + url.PathEscape(id)
}

// EntityTree lists every entity with its usage, its limit and what it can spend, once for each capability.
func (a *Admin) EntityTree(ctx context.Context, account string, f TreeFilter) iter.Seq2[EntityRow, error] {
	q := f.values()
	q.Set("rows", "entities")
	return pages[EntityRow](ctx, a, accountPath(account)+"/tree", q)
}

// Tree lists pairs of entity and assignment. EntityTree also has the entities without a budget.
func (a *Admin) Tree(ctx context.Context, account string, f TreeFilter) iter.Seq2[TreeRow, error] {
	return pages[TreeRow](ctx, a, accountPath(account)+"/tree", f.values())
}

func (f TreeFilter) values() url.Values {
	q := url.Values{}
	setText(q, "entity_types", strings.Join(f.EntityTypes, ","))
	setText(q, "capabilities", strings.Join(f.Capabilities, ","))
	setText(q, "search", f.Search)
	setText(q, "subtree", f.Subtree)
	if f.Depth != nil {
		q.Set("depth", strconv.Itoa(*f.Depth))
	}
	setText(q, "min_utilization", f.MinUtilization)
	setText(q, "scope", f.Scope)
	setText(q, "sort_by", f.SortBy)
	setText(q, "order", f.Order)
	return q
}
