package client

import (
	"context"
	"iter"
	"net/http"
	"net/url"
	"time"
)

// Account is a tenant.
type Account struct {
	ID       string      `json:"id,omitempty" readOnly:"true"`
	Name     string      `json:"name" omitted:"kept" required:"false" minLength:"1" doc:"required for a new account"`
	Timezone string      `json:"timezone,omitempty" omitted:"stays" replace:"keeps" unset:"UTC" label:"time zone" doc:"IANA name of the time zone that usage is summed in; UTC unless given; fixed once there are ledger lines"`
	SignIn   *SignInRule `json:"sign_in,omitempty" omitted:"stays" replace:"keeps" label:"sign-in" file:"-" doc:"sign-in requirement; absent: none"`

	DetectSubjects *bool `json:"detect_subjects,omitempty" omitted:"stays" replace:"keeps" unset:"true" label:"detection of end users and sessions" doc:"false: gateways take no end_user from request bodies and no session from the headers of coding agents. Absent in a response: true; if omitted, it stays"`

	EndUserHeader *string `json:"end_user_header,omitempty" omitted:"stays" replace:"keeps" maxLength:"64" doc:"a request header from which gateways take the subject end_user, such as X-OpenWebUI-User-Email. Empty: none; if omitted, it stays"`
	MemberHeader  *string `json:"member_header,omitempty" omitted:"stays" replace:"keeps" maxLength:"64" doc:"a request header that gateways read like Bursar-Member. Empty: none; if omitted, it stays"`

	HelpText *string `json:"help_text,omitempty" omitted:"stays" replace:"keeps" maxLength:"200" doc:"one line of plain text that says where to get help; refusals end with it, and Home shows it. Empty: none; if omitted, it stays"`
	HelpURL  *string `json:"help_url,omitempty" omitted:"stays" replace:"keeps" maxLength:"300" label:"help link" doc:"an http or https link that follows help_text. Empty: none; if omitted, it stays"`

	Pseudonymize *[]string `json:"pseudonymize,omitempty" omitted:"stays" replace:"keeps" label:"pseudonyms" doc:"subjects whose values get pseudonyms in new ledger lines, sums, alerts and audit entries, so that a person can be erased, such as member and end_user, which a new account has; if omitted, they stay"`

	RefuseUnknownEntities *bool `json:"refuse_unknown_entities,omitempty" omitted:"stays" replace:"keeps" unset:"false" label:"refusal of unknown entities" doc:"true: a check without a key that names no existing entity is refused with entity_unknown. Otherwise it is allowed with that warning. Events are always recorded. Absent in a response: false; if omitted, it stays"`

	Currency string `json:"currency,omitempty" readOnly:"true" doc:"of the prices of plans and packs, from the invoice settings; absent: USD"`

	TimezoneRules string `json:"timezone_rules,omitempty" readOnly:"true" doc:"the releases of the IANA time zone database that the cluster has adopted since 2025c, as RELEASE@UNIX_MS with spaces between them. Periods that had begun by then keep the rules before"`

	EmbedOrigins *[]string  `json:"embed_origins,omitempty" omitted:"stays" replace:"keeps" doc:"sites whose pages may frame the account's embedded view, such as https://app.example; if omitted, they stay"`
	PurgeAt      *time.Time `json:"purge_at,omitempty" readOnly:"true" doc:"set if the account is deleted: until then it can be undeleted"`
	Frozen       bool       `json:"frozen" required:"false" readOnly:"true" doc:"a PUT does not change it, and is refused if it asks to freeze"`
	CreatedAt    *time.Time `json:"created_at,omitempty" readOnly:"true"`
	UpdatedAt    *time.Time `json:"updated_at,omitempty" readOnly:"true"`

	// Warnings is a pointer so that Account stays comparable.
	Warnings *[]string `json:"warnings,omitempty" readOnly:"true" doc:"only in the response to a PUT: what it has cleared"`
}

// PutAccount creates an account, or changes the name of one and, if it is set, the time zone.
func (a *Admin) PutAccount(ctx context.Context, account Account) (Account, error) {
	return write[Account](ctx, a, http.MethodPut, accountPath(account.ID), repeatable, Account{
		Name: account.Name, Timezone: account.Timezone, DetectSubjects: account.DetectSubjects, Pseudonymize: account.Pseudonymize,
		EndUserHeader: account.EndUserHeader, MemberHeader: account.MemberHeader, EmbedOrigins: account.EmbedOrigins,
		HelpText: account.HelpText, HelpURL: account.HelpURL, RefuseUnknownEntities: account.RefuseUnknownEntities,
		Frozen: account.Frozen,
	})
}

// Account returns an account.
func (a *Admin) Account(ctx context.Context, id string) (Account, error) {
	return get[Account](ctx, a, accountPath(id))
}

// Accounts lists the accounts that the token covers, by id.
func (a *Admin) Accounts(ctx context.Context) iter.Seq2[Account, error] {
	return pages[Account](ctx, a, "/v1/accounts", nil)
}

// FreezeAccount makes Bursar refuse every check of an account, until UnfreezeAccount is called.
// Usage is still recorded.
func (a *Admin) FreezeAccount(ctx context.Context, id string) (Account, error) {
	return write[Account](ctx, a, http.MethodPost, accountPath(id)+"/freeze", repeatable, nil)
}

// UnfreezeAccount ends FreezeAccount.
func (a *Admin) UnfreezeAccount(ctx context.Context, id string) (Account, error) {
	return write[Account](ctx, a, http.MethodPost, accountPath(id)+"/unfreeze", repeatable, nil)
}

// Deletion is the closing of an account. It outlives the account, whose ID cannot be used again.
type Deletion struct {
	Account   string     `json:"account"`
	Status    string     `json:"status" enum:"scheduled,purging,scrubbing,purged" doc:"scheduled: it can be undeleted; purging: its rows are being deleted; scrubbing: some nodes or the archive still have bytes of it"`
	DeletedAt time.Time  `json:"deleted_at"`
	PurgeAt   time.Time  `json:"purge_at" doc:"when the purge begins"`
	PurgedAt  *time.Time `json:"purged_at" doc:"when its last row was deleted"`

	PendingNodes   []string `json:"pending_nodes" doc:"while scrubbing: the nodes that have not finished"`
	PendingArchive bool     `json:"pending_archive" doc:"while scrubbing: the archive still has files of it"`
}

// Scrub says which nodes have removed the bytes of erased and purged data from their disks.
type Scrub struct {
	RequestedIndex uint64      `json:"requested_index" doc:"log index of the latest erasure or purge; 0: there was none"`
	RequestedAt    *time.Time  `json:"requested_at"`
	Nodes          []NodeScrub `json:"nodes" doc:"without removed nodes, whose disks the cluster cannot reach"`
}

// NodeScrub is one node of a Scrub.
type NodeScrub struct {
	ID           string     `json:"id"`
	Pending      bool       `json:"pending" doc:"its disk may still have bytes of deleted data"`
	ThroughIndex uint64     `json:"through_index" doc:"its disk has nothing of what was deleted up to this log index"`
	FinishedAt   *time.Time `json:"finished_at" doc:"of its latest scrub"`
}

// DeleteAccount schedules the purge of a frozen account for Account.PurgeAt. With purgeNow there is no grace
// period, which is refused for an account that is more than a day old.
func (a *Admin) DeleteAccount(ctx context.Context, id string, purgeNow bool) (Account, error) {
	path := accountPath(id)
	if purgeNow {
		path += "?purge_now=true"
	}
	return write[Account](ctx, a, http.MethodDelete, path, repeatable, nil)
}

// UndeleteAccount cancels a deletion whose purge has not begun. The account stays frozen.
func (a *Admin) UndeleteAccount(ctx context.Context, id string) (Account, error) {
	return write[Account](ctx, a, http.MethodPost, accountPath(id)+"/undelete", repeatable, nil)
}

// Deletion returns how far the closing of an account has come.
func (a *Admin) Deletion(ctx context.Context, account string) (Deletion, error) {
	return get[Deletion](ctx, a, "/v1/deletions/"+url.PathEscape(account))
}

// Deletions lists the accounts that are deleted or purged, by id.
func (a *Admin) Deletions(ctx context.Context) iter.Seq2[Deletion, error] {
	return pages[Deletion](ctx, a, "/v1/deletions", nil)
}

// Scrub returns which nodes have removed the bytes of erased and purged data from their disks.
func (a *Admin) Scrub(ctx context.Context) (Scrub, error) {
	return get[Scrub](ctx, a, "/v1/cluster/scrub")
}

// Summary is one row of a list of customers: an account, or an entity of one, with its spend and its balance in one
// capability.
type Summary struct {
	ID          string   `json:"id"`
	Name        string   `json:"name"`
	Type        string   `json:"type" doc:"its entity type"`
	Frozen      bool     `json:"frozen,omitempty" doc:"its account is frozen"`
	Capability  string   `json:"capability"`
	Spend       *int64   `json:"spend" doc:"used in this month of the account's time zone, or else in period, with all below it; null: the caller may not read it"`
	Balance     *int64   `json:"balance" doc:"what remains of budget or of its credit grants, before reservations; negative: overage or an overdraft; null: no limit"`
	Utilization *float64 `json:"utilization" doc:"the used part of budget or of its live credit grants, such as 0.8; null: no limit"`
	Budget      *Balance `json:"budget,omitempty" doc:"its own budget with the least remaining, a hard one before a soft one, and without scope or models"`
	Policies    []string `json:"policies" nullable:"false" doc:"the policies that are bound to it, if the caller may read them"`

	Period *UsagePeriod `json:"period,omitempty" doc:"with period: the time that spend covers"`

	Plan       string            `json:"plan,omitempty" doc:"the id of its plan; a cancelled one counts until its period ends"`
	PlanName   string            `json:"plan_name,omitempty" doc:"the name of that plan"`
	PlanStatus string            `json:"plan_status,omitempty" doc:"the status of that plan, such as active, paused or ending"`
	Metadata   map[string]string `json:"metadata,omitempty" doc:"if the caller may read the entity"`
}

// SummaryFilter selects and orders summaries. Zero fields have the API's defaults.
type SummaryFilter struct {
	Search     string // part of an id, a name or an entity's metadata value, in any case
	Capability string // default: usd
	SortBy     string // id, name, spend, balance or utilization
	Order      string // asc or desc

	// For EntitySummaries only.
	EntityType string // empty: the entities directly below Subtree, without keys
	Subtree    string // empty: the account
	Period     string // current or previous: spend is of that billing period of each entity
	Plan       string // a policy's id
}

func (f SummaryFilter) query() url.Values {
	q := url.Values{}
	setText(q, "search", f.Search)
	setText(q, "capability", f.Capability)
	setText(q, "sort_by", f.SortBy)
	setText(q, "order", f.Order)
	setText(q, "entity_type", f.EntityType)
	setText(q, "subtree", f.Subtree)
	setText(q, "period", f.Period)
	setText(q, "plan", f.Plan)
	return q
}

// AccountSummaries lists the accounts that the caller may see, with spend, balance and utilization.
func (a *Admin) AccountSummaries(ctx context.Context, f SummaryFilter) iter.Seq2[Summary, error] {
	return pages[Summary](ctx, a, "/v1/account-summaries", f.query())
}

// EntitySummaries is AccountSummaries for a vendor whose customers are entities of one account.
func (a *Admin) EntitySummaries(ctx context.Context, account string, f SummaryFilter) iter.Seq2[Summary, error] {
	return pages[Summary](ctx, a, accountPath(account)+"/entity-summaries", f.query())
}

// NamesQuery is the body of POST …/names.
type NamesQuery struct {
	IDs []string `json:"ids" nullable:"false" maxItems:"500" doc:"of entities, keys, budgets, members, persons and access tokens, or emails of members"`
}

// Name is what people call something that the ledger, a refusal or the audit trail has by id.
type Name struct {
	ID         string    `json:"id" doc:"as it was asked for"`
	Kind       string    `json:"kind" enum:"entity,key,budget,member,token"`
	Name       string    `json:"name" doc:"of a budget: that of its entity. Never empty"`
	Owner      string    `json:"owner,omitempty" doc:"of a member's own key or login: the member's name, or else their email. A child key that has ended has the name and owner of the key at its top"`
	Email      string    `json:"email,omitempty" doc:"of a member"`
	Entity     string    `json:"entity,omitempty" doc:"that has the budget"`
	Capability string    `json:"capability,omitempty" doc:"of a budget"`
	Every      string    `json:"every,omitempty" doc:"the period of a budget, such as day or 5h"`
	Models     *[]string `json:"models,omitempty" doc:"the only models that a budget counts"`
	Subject    string    `json:"subject,omitempty" doc:"the name of the subject of which one value has the budget, such as end_user"`
}

// Names returns the names of at most 500 ids. It leaves out those that do not exist, and those that the
// caller may not see.
func (a *Admin) Names(ctx context.Context, account string, ids ...string) ([]Name, error) {
	out, err := write[List[Name]](ctx, a, http.MethodPost, accountPath(account)+"/names", repeatable, NamesQuery{IDs: append([]string{}, ids...)})
	return out.Items, err
}
