package client

import (
	"encoding/json"
	"time"
)

// This file has the wire types of the control plane. The server uses the same ones, so the two
// cannot drift apart. A pointer is a field that may be null or missing. The doc tags become the
// OpenAPI document.

// List is the form of every list. Next is null at the end. To continue, pass it as after.
type List[T any] struct {
	Items []T     `json:"items" nullable:"false"`
	Next  *string `json:"next" nullable:"true" doc:"cursor of the next page; null at the end"`
}

// Problem is an RFC 9457 error.
type Problem struct {
	Type    string           `json:"type"`
	Title   string           `json:"title"`
	Status  int              `json:"status"`
	Code    string           `json:"code"`
	Detail  string           `json:"detail"`
	Errors  []FieldError     `json:"errors,omitempty"`
	Numbers map[string]int64 `json:"numbers,omitempty"`
	Missing string           `json:"missing,omitempty" doc:"of a 503: the flag that this node was started without, such as master-key-file; the request has changed nothing"`
	Reason  string           `json:"reason,omitempty" doc:"of some 503s of the data plane: no_leader, timeout or lease_unreachable"`
}

// FieldError names one wrong field of a request.
type FieldError struct {
	Field   string `json:"field"`
	Message string `json:"message"`
}

// EntityType is a kind of node in the tree.
type EntityType struct {
	ID      string   `json:"id"`
	Name    string   `json:"name" required:"false"`
	Parents []string `json:"parents" required:"false" nullable:"false" doc:"allowed parent types; empty: any"`
}

// EntityTypes is the body of PUT /v1/entity-types and its answer.
type EntityTypes struct {
	EntityTypes []EntityType `json:"entity_types" nullable:"false" minItems:"1" maxItems:"1000"`
}

// Capability is something metered.
type Capability struct {
	ID       string `json:"id"`
	Unit     string `json:"unit" minLength:"1"`
	Decimals int    `json:"decimals" required:"false" minimum:"0" maximum:"18" doc:"10^decimals of the smallest unit make one unit"`
	Builtin  bool   `json:"builtin" required:"false" readOnly:"true"`

	FromCost *FromCost `json:"from_cost,omitempty" required:"false" doc:"derives it from each call's cost; if omitted, that stays as it is"`
}

// FromCost derives a capability from cost. The zero value ends that.
type FromCost struct {
	Rate       string          `json:"rate,omitempty" doc:"units for one dollar, a decimal such as 100 or 0.5; amounts are rounded up. An empty object: it is derived no longer"`
	Exceptions []RateException `json:"exceptions,omitempty" maxItems:"64" doc:"the first that lists a model counts"`
}

// RateException is the rate of some models.
type RateException struct {
	Models []string `json:"models" nullable:"false" doc:"names and patterns such as claude-opus-*"`
	Rate   string   `json:"rate"`
}

// Capabilities is the body of PUT /v1/capabilities and its answer.
type Capabilities struct {
	Capabilities []Capability `json:"capabilities" nullable:"false" minItems:"1" maxItems:"1000"`
}

// Account is a tenant.
type Account struct {
	ID       string      `json:"id,omitempty" readOnly:"true"`
	Name     string      `json:"name" required:"false" minLength:"1" doc:"required for a new account"`
	Timezone string      `json:"timezone,omitempty" doc:"IANA name of the time zone that usage is summed in; UTC unless given; fixed once there are ledger lines"`
	SignIn   *SignInRule `json:"sign_in,omitempty" doc:"sign-in requirement; absent: none"`

	DetectSubjects *bool `json:"detect_subjects,omitempty" doc:"false: gateways take no end_user from request bodies and no session from the headers of coding agents. Absent in a response: true; if omitted, it stays"`

	Pseudonymize *[]string `json:"pseudonymize,omitempty" doc:"subjects whose values get pseudonyms in new ledger lines, sums, alerts and audit entries, so that a person can be erased, such as member and end_user; if omitted, they stay"`

	EmbedOrigins *[]string  `json:"embed_origins,omitempty" doc:"sites whose pages may frame the account's embedded view, such as https://app.example; if omitted, they stay"`
	PurgeAt      *time.Time `json:"purge_at,omitempty" readOnly:"true" doc:"set if the account is deleted: until then it can be undeleted"`
	Frozen       bool       `json:"frozen" required:"false" readOnly:"true"`
	CreatedAt    *time.Time `json:"created_at,omitempty" readOnly:"true"`
	UpdatedAt    *time.Time `json:"updated_at,omitempty" readOnly:"true"`
}

// Entity is a node of an account's tree.
type Entity struct {
	ID        string            `json:"id"`
	Type      string            `json:"type"`
	Parent    *string           `json:"parent" required:"false" doc:"default: the account's root; null for the root itself"`
	Name      string            `json:"name" required:"false"`
	Metadata  map[string]string `json:"metadata" required:"false"`
	Archived  bool              `json:"archived" required:"false" readOnly:"true"`
	CreatedAt *time.Time        `json:"created_at,omitempty" readOnly:"true"`
	UpdatedAt *time.Time        `json:"updated_at,omitempty" readOnly:"true"`
}

// Entities is the body of PUT …/entities and its answer.
type Entities struct {
	Entities []Entity `json:"entities" nullable:"false" minItems:"1" maxItems:"1000"`
}

// Cadence says when a budget starts anew. On the wire it is an object, or a plain string for a
// cadence in UTC.
type Cadence struct {
	Every    string     `json:"every" enum:"minute,hour,day,week,month,quarter,year,never"`
	Count    int        `json:"count,omitempty" minimum:"1" maximum:"1000" doc:"a period is so many of every, such as 5 hours; default 1"`
	Timezone string     `json:"timezone,omitempty" doc:"IANA name; default UTC"`
	Anchor   *time.Time `json:"anchor,omitempty" doc:"a moment at which a period starts; default: calendar boundaries"`
}

// UnmarshalJSON accepts the object and the bare string.
func (c *Cadence) UnmarshalJSON(data []byte) error {
	if len(data) > 0 && data[0] == '"' {
		*c = Cadence{}
		return json.Unmarshal(data, &c.Every)
	}
	type object Cadence
	return json.Unmarshal(data, (*object)(c))
}

// Assignment gives an entity a budget. A nil Limit is unlimited, and still metered.
type Assignment struct {
	ID              string     `json:"id,omitempty" readOnly:"true"`
	Entity          string     `json:"entity"`
	Capability      string     `json:"capability"`
	Limit           *int64     `json:"limit" minimum:"0" maximum:"1000000000000000000" doc:"in the capability's smallest unit; null: unlimited but metered"`
	Cadence         Cadence    `json:"cadence"`
	Enforcement     string     `json:"enforcement,omitempty" enum:"hard,soft" doc:"default hard"`
	Mode            string     `json:"mode,omitempty" enum:"cap,allocated" doc:"default cap"`
	Scope           []string   `json:"scope" required:"false" nullable:"false" doc:"it applies only to calls that are charged to all of these entities"`
	AlertThresholds []int      `json:"alert_thresholds" required:"false" nullable:"false" doc:"percent"`
	CarryOver       *CarryOver `json:"carry_over,omitempty" required:"false" doc:"absent: unused budget does not carry over"`
	Policy          string     `json:"policy,omitempty" readOnly:"true" doc:"the policy that it belongs to, and is deleted with"`
	Backfill        bool       `json:"backfill" required:"false" doc:"count usage so far this period when the budget is created; not with a scope. It cannot be changed later"`
	CreatedAt       *time.Time `json:"created_at,omitempty" readOnly:"true"`
	UpdatedAt       *time.Time `json:"updated_at,omitempty" readOnly:"true"`

	Models  []string `json:"models,omitempty" doc:"names and patterns such as claude-opus-*; only these models count against it"`
	Subject string   `json:"subject,omitempty" doc:"it is for one value of a subject in calls of the entity, such as member:ada@example.com"`
	Default string   `json:"default,omitempty" doc:"the default that it comes from; sent back with other terms, it becomes an exception"`

	GuaranteeAllocations bool `json:"guarantee_allocations,omitempty" doc:"calls without one of the budgets that are allocated from it share only the unallocated rest; needs a hard limit"`

	LowBalance int64 `json:"low_balance,omitempty" minimum:"0" maximum:"1000000000000000000" doc:"with credit grants: the alert credit.low is raised when this much or less remains"`
}

// Guarantee is the body of PUT …/assignments/{id}/guarantee.
type Guarantee struct {
	GuaranteeAllocations bool `json:"guarantee_allocations"`
}

// CarryOver puts what is left of a period on top of the next.
type CarryOver struct {
	Max  int64 `json:"max" minimum:"0" maximum:"1000000000000000000" doc:"the most that carries over"`
	Debt bool  `json:"debt" required:"false" doc:"deduct overage from the next period"`
}

// Assignments is the body of PUT …/assignments and its answer.
type Assignments struct {
	Assignments []Assignment `json:"assignments" nullable:"false" minItems:"1" maxItems:"1000"`
}

// Balance is the present balance of one assignment.
type Balance struct {
	Assignment  string           `json:"assignment"`
	Entity      string           `json:"entity"`
	Capability  string           `json:"capability"`
	Scope       []string         `json:"scope" nullable:"false"`
	Cadence     Cadence          `json:"cadence"`
	Enforcement string           `json:"enforcement"`
	Policy      string           `json:"policy,omitempty" doc:"the entity that has the budget"`
	Limit       *int64           `json:"limit" doc:"including raises, carry-over, and credits that are spent or remain"`
	Raised      int64            `json:"raised,omitempty" doc:"the part of limit that comes from raises; negative if they lower it"`
	Carried     int64            `json:"carried,omitempty" doc:"the part of limit carried over from the previous period; negative: overage"`
	Used        int64            `json:"used"`
	Reserved    int64            `json:"reserved" doc:"live reservations and events on their way into the ledger, on live nodes"`
	Leased      map[string]int64 `json:"leased" nullable:"false" doc:"leased amounts by node"`
	InDoubt     int64            `json:"in_doubt" doc:"leased to nodes that are dead, stopped or removed"`
	Available   *int64           `json:"available" doc:"limit - used - reserved - in_doubt, at least 0; null: unlimited"`
	PeriodStart time.Time        `json:"period_start"`
	ResetsAt    *time.Time       `json:"resets_at" doc:"null: never"`

	Models  []string `json:"models,omitempty" doc:"it counts only these models"`
	Subject string   `json:"subject,omitempty" doc:"it is for this value of a subject, such as end_user:u-17"`
	Default string   `json:"default,omitempty" doc:"the default that it comes from"`

	Unallocated *int64 `json:"unallocated,omitempty" doc:"of a pool, in an entity's chain: its limit less what is allocated below it"`

	GuaranteeAllocations bool   `json:"guarantee_allocations,omitempty" doc:"calls without an allocation share only the unallocated rest"`
	UnallocatedUsed      *int64 `json:"unallocated_used,omitempty" doc:"with guarantee_allocations, in an entity's chain: the part of used that no allocation covers"`

	CreditBalance
	LowBalance int64 `json:"low_balance,omitempty" doc:"credit_remaining at which the alert credit.low is raised"`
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
	Utilization *float64 `json:"utilization" doc:"used / limit, or the used part of its live credit grants, for display; null: unlimited"`
}

// Token is an access token. The field Token has the secret, only in the answer that made it.
type Token struct {
	ID        string     `json:"id,omitempty" readOnly:"true"`
	Name      string     `json:"name" minLength:"1"`
	Role      string     `json:"role" enum:"root,admin,auditor,service,backup"`
	Account   *string    `json:"account" required:"false" doc:"null: all accounts"`
	ExpiresAt *time.Time `json:"expires_at" required:"false"`
	Token     string     `json:"token,omitempty" readOnly:"true"`
	CreatedAt *time.Time `json:"created_at,omitempty" readOnly:"true"`
}

// LedgerLine is one event as the ledger keeps it.
type LedgerLine struct {
	Seq          uint64            `json:"seq"`
	EventID      string            `json:"event_id"`
	Kind         string            `json:"kind"`
	Account      string            `json:"account"`
	Entities     []string          `json:"entities" nullable:"false"`
	Chain        []string          `json:"chain" nullable:"false"`
	Key          *string           `json:"key"`
	Member       *string           `json:"member"`
	Model        *string           `json:"model"`
	Usage        map[string]int64  `json:"usage"`
	PriceVersion *int64            `json:"price_version"` // of the price book, if usd was derived from it
	PriceModel   *string           `json:"price_model"`   // name under which that price map has Model
	PriceTerms   []PriceTerm       `json:"price_terms" nullable:"false"`
	ServiceTier  string            `json:"service_tier"` // of the model: "standard", "batch", "flex" or "priority"
	Basis        string            `json:"basis"`        // how the amounts are known: BasisTold, BasisCounted or BasisHeld
	Unpriced     bool              `json:"unpriced"`     // the model, or a part of the usage, has no price
	At           time.Time         `json:"at"`
	ReceivedAt   time.Time         `json:"received_at"`
	SettledAt    time.Time         `json:"settled_at"`
	Node         string            `json:"node"`
	NodeNumber   int               `json:"node_number"` // Hash covers this number instead of the name
	Index        uint64            `json:"index"`
	Reservation  *string           `json:"reservation"`
	Overage      bool              `json:"overage"`
	Late         bool              `json:"late"`
	Unattributed bool              `json:"unattributed"`
	Metadata     map[string]string `json:"metadata"`
	Corrects     *uint64           `json:"corrects"`   // in a void, adjust or reprice: seq of the event's line; Usage is then a difference
	Correction   *string           `json:"correction"` // the id of the adjustment
	Reason       string            `json:"reason"`
	Charges      []LedgerCharge    `json:"charges" nullable:"false"`
	BodyHash     string            `json:"body_hash"` // of the event as it was sent: SHA-256, hex
	Hash         *string           `json:"hash"`      // chains the line to the one before it: SHA-256, hex; see ChainHash

	// Most lines have none of these.
	Conditions
	PriceSource    string        `json:"price_source,omitempty"`    // layer of the price book that has PriceModel: "builtin", "imported" or "override"
	PriceRevision  uint64        `json:"price_revision,omitempty"`  // of the built-in prices and the overrides
	RequestedModel string        `json:"requested_model,omitempty"` // if the provider served another one, which is Model
	Parts          []LedgerPart  `json:"parts,omitempty"`           // Usage includes theirs; they have the price terms
	CostStated     bool          `json:"cost_stated,omitempty"`     // usd is what the provider said
	Uncertain      []string      `json:"uncertain,omitempty"`       // why usd may be wrong
	ProviderUsage  ProviderUsage `json:"provider_usage,omitempty"`  // of an uncertain line
	Subjects       Subjects      `json:"subjects,omitempty"`

	Names map[string]string `json:"names,omitempty" doc:"the names behind pseudonyms in member and subjects, unless they were erased; the hash does not cover them"`
}

// LedgerCharge is what a line has charged one budget.
type LedgerCharge struct {
	Assignment       *string   `json:"assignment"` // id; nil: the assignment has been deleted
	AssignmentNumber uint64    `json:"assignment_number"`
	PeriodStart      time.Time `json:"period_start"`
	Amount           int64     `json:"amount"`
	Drawn            int64     `json:"drawn"`    // the part of Amount that had been set aside
	DrawnOn          int       `json:"drawn_on"` // number of the node that had set it aside; 0: none, or the log
}

// Adjustment corrects what one event counts as.
type Adjustment struct {
	ID           string           `json:"id" required:"false" maxLength:"128" doc:"idempotency key: the same id takes effect once; default: a generated one"`
	EventID      string           `json:"event_id" minLength:"1"`
	EventSeq     uint64           `json:"event_seq,omitempty" doc:"the event's ledger line, if its id was used twice"`
	Kind         string           `json:"kind" enum:"void,adjust,reprice" doc:"void: cancel the event; adjust: use the given amounts; reprice: recompute usd from the price book"`
	Usage        map[string]int64 `json:"usage,omitempty" doc:"with adjust: the corrected amounts; other capabilities, derived ones included, are unchanged"`
	PriceVersion uint64           `json:"price_version,omitempty" doc:"with reprice: the version of the price book; if omitted: the one that is effective at the event's time"`
	Reason       string           `json:"reason" required:"false"`
	DryRun       bool             `json:"dry_run" required:"false" doc:"show the result without changing anything"`
	Seq          *uint64          `json:"seq" required:"false" readOnly:"true" doc:"of the line in the ledger; null in a dry run, or if nothing changes"`
	CountsAs     map[string]int64 `json:"counts_as" required:"false" readOnly:"true" doc:"the event's amounts after the correction"`
}

// Repricing selects the events whose price is computed again.
type Repricing struct {
	Model        string     `json:"model" minLength:"1"`
	From         *time.Time `json:"from,omitempty" doc:"only events at or after this time"`
	To           *time.Time `json:"to,omitempty" doc:"only events before this time"`
	PriceVersion uint64     `json:"price_version,omitempty" doc:"if omitted: the one that is effective at each event's time"`
	Reason       string     `json:"reason" required:"false"`
	DryRun       bool       `json:"dry_run" required:"false" doc:"only show the differences"`
	Limit        int        `json:"limit,omitempty" minimum:"1" maximum:"1000" doc:"lines to look at; 500 if omitted"`
	After        string     `json:"after,omitempty" doc:"the next cursor of the previous page"`
}

// Repriced is one page of a Repricing.
type Repriced struct {
	Items  []RepricedEvent `json:"items" nullable:"false" doc:"events whose cost differs"`
	Looked int             `json:"looked" doc:"events that were looked at"`
	DryRun bool            `json:"dry_run"`
	Next   *string         `json:"next"`
}

// RepricedEvent is an event whose cost differs, in nano-dollars.
type RepricedEvent struct {
	EventID string `json:"event_id"`
	From    int64  `json:"from"`
	To      int64  `json:"to"`
}

// UsageSum is the sum of the ledger lines of one group in one bucket of time.
type UsageSum struct {
	Group  map[string]*string `json:"group" doc:"a value for each dimension of group_by; model is null of events that name none"`
	Bucket time.Time          `json:"bucket" doc:"when the minute, hour, day or month begins"`
	Usage  map[string]int64   `json:"usage"`
	Events int64              `json:"events"`
}

// Cluster is the answer of GET /v1/cluster.
type Cluster struct {
	ID      string        `json:"id"`
	Node    string        `json:"node"`
	Leader  *string       `json:"leader"`
	State   string        `json:"state"`
	Term    uint64        `json:"term"`
	Commit  uint64        `json:"commit"`
	Applied uint64        `json:"applied"`
	Members []ClusterNode `json:"members" nullable:"false"`
	Version int           `json:"cluster_version" doc:"the formats and features in use; it rises once every node has a higher one"`

	Segments *SegmentCopies `json:"segments,omitempty" doc:"how well the files of sealed ledger lines are kept; absent while that is unknown"`
}

// SegmentCopies says how well a Cluster keeps its segments, the files of sealed ledger lines.
type SegmentCopies struct {
	Total       int        `json:"total"`
	Short       int        `json:"short" doc:"segments with a verified copy neither in the archive nor on a majority of the voters"`
	Unavailable int        `json:"unavailable" doc:"those of them of which neither the archive nor a running node has a sound copy"`
	CheckedAt   *time.Time `json:"checked_at" doc:"since then, every running node has hashed all its copies, and the archive was compared with the list; null: unknown"`
}

// ClusterNode is one node of a Cluster.
type ClusterNode struct {
	ID        string           `json:"id"`
	Address   string           `json:"address"`
	Voter     bool             `json:"voter"`
	Leader    bool             `json:"leader"`
	Status    string           `json:"status" enum:"live,dead,drained,removed"`
	Boot      uint64           `json:"session" doc:"number of its boot: grows with every start of the node"`
	Applied   uint64           `json:"applied"`
	LastHeard *time.Time       `json:"last_heard"`
	InDoubt   map[string]int64 `json:"in_doubt" nullable:"false" doc:"amounts leased to a dead or removed node, by capability"`
	Version   *int             `json:"cluster_version" doc:"the highest that the node's program has; null: it has not said"`

	ClockOffsetMS *int64 `json:"clock_offset_ms,omitempty" doc:"how far its clock is ahead of the responding node's; absent: unknown, or it is that node"`

	// Session is a copy of Boot, made when the node is read from JSON.
	//
	// Deprecated: Use Boot.
	Session uint64 `json:"-"`
}

// UnmarshalJSON implements json.Unmarshaler. Two fields cannot share a name on the wire, so it fills Session.
func (n *ClusterNode) UnmarshalJSON(data []byte) error {
	type fields ClusterNode
	err := json.Unmarshal(data, (*fields)(n))
	n.Session = n.Boot
	return err
}

// MoveEntity is the body of POST …/entities/{id}/move.
type MoveEntity struct {
	Parent string `json:"parent" minLength:"1" doc:"the new parent"`
}

// ForfeitNode is the body of POST /v1/cluster/nodes/{id}/forfeit.
type ForfeitNode struct {
	Charge bool `json:"charge" doc:"true counts the lost node's leases as used, since they may have been spent; false releases them, if they are known to be unspent"`
}

// TransferLeadership is the body of POST /v1/cluster/transfer-leadership.
type TransferLeadership struct {
	To string `json:"to,omitempty" doc:"node id; empty: the most suitable"`
}

// AuditVerification is the answer of GET /v1/audit/verify.
type AuditVerification struct {
	Valid    bool    `json:"valid"`
	Entries  uint64  `json:"entries" doc:"length of the trail"`
	BrokenAt *uint64 `json:"broken_at" doc:"sequence number of the first entry whose hash does not follow; null: none"`
}
