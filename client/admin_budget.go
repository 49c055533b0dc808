package client

import (
	"context"
	"iter"
	"net/http"
	"net/url"
	"time"
)

// Capability is something metered.
type Capability struct {
	ID       string `json:"id" identity:""`
	Unit     string `json:"unit" minLength:"1"`
	Decimals int    `json:"decimals" required:"false" minimum:"0" maximum:"18" doc:"10^decimals of the smallest unit make one unit"`
	Builtin  bool   `json:"builtin" required:"false" readOnly:"true"`

	FromCost *FromCost `json:"from_cost,omitempty" omitted:"stays" replace:"keeps" label:"derivation from cost" required:"false" doc:"derives it from each call's cost; if omitted, that stays as it is"`

	// FeatureRates has the prices of features in this capability. nil keeps them, and an empty map removes them all.
	// It is a pointer so that Capability stays comparable.
	FeatureRates *map[string]string `json:"feature_rates,omitempty" omitted:"stays" replace:"keeps" label:"price of" required:"false" doc:"the price of one unit of each feature, by its capability: a decimal such as 10 or 0.5, or empty for none. A call with such a feature is charged that, and not for its cost. If omitted, they stay as they are"`

	// Warnings is a pointer so that Capability stays comparable.
	Warnings *[]string `json:"warnings,omitempty" readOnly:"true" doc:"only in the response to a PUT: what it has cleared, and the accounts that it affects"`
}

// FromCost derives a capability from cost. The zero value ends that.
type FromCost struct {
	Rate       string          `json:"rate,omitempty" label:"rate per dollar" doc:"units for one dollar, a decimal such as 100 or 0.5; amounts are rounded up. An empty object: it is derived no longer"`
	Exceptions []RateException `json:"exceptions,omitempty" label:"rates of models" maxItems:"64" doc:"the first that lists a model counts"`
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

// Assignment gives an entity a budget. A nil Limit is unlimited, and still metered.
type Assignment struct {
	ID              string     `json:"id,omitempty" file:"-" readOnly:"true"`
	Entity          string     `json:"entity" entity:"entity" identity:""`
	Capability      string     `json:"capability" identity:"" alias:"metric"`
	Limit           *int64     `json:"limit" unit:"capability" minimum:"0" maximum:"1000000000000000000" doc:"in the capability's smallest unit; null: unlimited but metered"`
	Cadence         Cadence    `json:"cadence" identity:"" label:"period"`
	Enforcement     string     `json:"enforcement,omitempty" unset:"hard" cleared:"Calls are now refused at the limit." enum:"hard,soft" doc:"default hard"`
	Mode            string     `json:"mode,omitempty" unset:"cap" cleared:"The budget is no longer set aside from its parent's." enum:"cap,allocated" doc:"default cap. allocated: it is set aside from the nearest budget above with the same period, or from a balance of credits"`
	Scope           []string   `json:"scope" entity:"entity" identity:"" required:"false" nullable:"false" doc:"it applies only to calls that are charged to all of these entities"`
	AlertThresholds []int      `json:"alert_thresholds" unit:"percent" label:"alerts" required:"false" nullable:"false" doc:"percent"`
	CarryOver       *CarryOver `json:"carry_over,omitempty" label:"carry-over" required:"false" doc:"absent: unused budget does not carry over"`
	Policy          string     `json:"policy,omitempty" readOnly:"true" doc:"the policy that it belongs to, and is deleted with"`
	Backfill        bool       `json:"backfill" omitted:"stays" replace:"keeps" required:"false" doc:"a new budget begins with what its period has used so far; false starts it at zero. It cannot be changed later. If omitted: true, unless the budget never resets"`
	CreatedAt       *time.Time `json:"created_at,omitempty" readOnly:"true"`
	UpdatedAt       *time.Time `json:"updated_at,omitempty" readOnly:"true"`

	Models  []string `json:"models,omitempty" identity:"" doc:"names and patterns such as claude-opus-*; only these models count against it"`
	Subject string   `json:"subject,omitempty" address:"subject" identity:"" doc:"it is for one value of a subject in calls of the entity, such as member:ada@example.com"`
	Default string   `json:"default,omitempty" file:"-" doc:"the default that it comes from; sent back with other terms, it becomes an exception"`

	GuaranteeAllocations *bool `json:"guarantee_allocations,omitempty" omitted:"stays" replace:"keeps" label:"guarantee of allocations" doc:"calls without one of the budgets that are allocated from it share only the unallocated rest; needs a hard limit. If it was never set, the first allocation turns it on, unless that allocation has false here"`

	LowBalance int64 `json:"low_balance,omitempty" unit:"capability" minimum:"0" maximum:"1000000000000000000" doc:"with credit grants: the alert credit.low is raised when this much or less remains"`

	FromExport bool `json:"from_export,omitempty" stored:"no" omitted:"stays" replace:"keeps" doc:"only in a write. An export sets it where an entity has more than the 1,000 budgets that may be written, so that they can be made again"`

	// NoBackfill starts a new budget at zero. Otherwise a budget that resets counts its period, even if Backfill is false.
	NoBackfill bool `json:"-"`

	CustomerManaged bool `json:"customer_managed,omitempty" readOnly:"true" doc:"an embedded view has written it last"`
	OperatorManaged bool `json:"operator_managed,omitempty" readOnly:"true" doc:"an operator has set this cap at a shared provider, so only operators change it"`

	Warnings []string `json:"warnings,omitempty" readOnly:"true" doc:"only in the response to a write: what it has cleared, and a lower limit that still applies"`
}

// Guarantee is the body of PUT …/assignments/{id}/guarantee.
type Guarantee struct {
	GuaranteeAllocations bool `json:"guarantee_allocations" label:"guarantee of allocations"`
}

// CarryOver puts what is left of a period on top of the next.
type CarryOver struct {
	Max  int64 `json:"max" unit:"capability" label:"%s" minimum:"0" maximum:"1000000000000000000" doc:"the most that carries over"`
	Debt bool  `json:"debt" label:"%s of debt" required:"false" doc:"deduct overage from the next period"`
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
	Policy      string           `json:"policy,omitempty" doc:"the policy that the budget belongs to"`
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

	Forfeited int64 `json:"forfeited,omitempty" doc:"the part of used that no ledger line has charged: leases of a lost node that were counted as used"`

	CountsFrom *time.Time `json:"counts_from,omitempty" doc:"since when the budget counts, if used lacks earlier usage of its period: retention had dropped the lines, or, in the tree, children and chains, it has started at zero"`
	Counting   bool       `json:"counting,omitempty" doc:"the budget is new, and the earlier usage of its period is still being counted. Until then it limits new usage"`

	Unallocated *int64 `json:"unallocated,omitempty" doc:"of a pool, in an entity's chain: its limit less what is allocated below it. Of a balance: the unspent credits that are not set aside"`
	SetAside    *int64 `json:"set_aside,omitempty" doc:"the counterpart of unallocated. Of a pool: the sum of its allocations. Of a balance: the unspent credits that are kept for allocations"`
	Assigned    *int64 `json:"assigned,omitempty" doc:"of a prepaid budget at the top of an embedded view, in its chain: the sum of the highest limits below it that are as long as its billing period, or else monthly. Caps set nothing aside, so it may exceed the credits"`

	Allocatable *int64 `json:"allocatable,omitempty" doc:"with unallocated: how much of that can still be allocated. Under a guarantee it leaves out what calls without an allocation have used"`

	Allocated            bool   `json:"allocated,omitempty" doc:"its mode is allocated"`
	GuaranteeAllocations bool   `json:"guarantee_allocations,omitempty" doc:"calls without an allocation share only the unallocated rest"`
	UnallocatedUsed      *int64 `json:"unallocated_used,omitempty" doc:"with guarantee_allocations, in an entity's chain: the part of used that no allocation covers"`

	Refusing bool `json:"refusing,omitempty" doc:"the budget refuses calls now: it is hard and enforced, and has nothing left, or too little for the latest call that it judged"`

	CreditBalance
	OverdraftParts
	LowBalance int64 `json:"low_balance,omitempty" doc:"credit_remaining at which the alert credit.low is raised"`
	CreditKept int64 `json:"credit_kept,omitempty" doc:"the part of limit and of reserved that expired or voided credits will pay, for calls that were allowed before"`

	OverdraftLimit int64 `json:"overdraft_limit,omitempty" doc:"of a limited budget with credit grants: how far its balance may go below zero"`
	Overassigned   bool  `json:"overassigned,omitempty" doc:"assigned is more than the plan has granted and rolled over for this period. Without a plan: more than the next renewal, or else than the balance"`

	OperatorManaged bool `json:"operator_managed,omitempty" doc:"it is a cap that an operator has set at a shared provider, so only an operator can change it"`
}

// Overspend says by how much a budget's calls have exceeded their reservations in its current period, and by how much
// its limit was passed. Amounts are in the budget's capability.
type Overspend struct {
	Capability  string           `json:"capability"`
	PeriodStart time.Time        `json:"period_start"`
	Passed      int64            `json:"passed" doc:"used beyond the limit"`
	Causes      []OverspendCause `json:"causes" nullable:"false" doc:"the most expensive first"`
	Complete    bool             `json:"complete" doc:"false: the period has too many lines, and only the latest were read"`
}

// OverspendCause has the calls that have cost more than was reserved for one reason.
type OverspendCause struct {
	Cause   string `json:"cause" enum:"input,output,tools,price,unreserved,silent_node,other" doc:"input, output, tools, price: what a gateway's call had reserved too little for. unreserved: usage without a reservation. silent_node: only one node knew of the calls when its leases were freed. other: the limit was lowered, another call's overrun had taken the money, or your own code settled more than it reserved"`
	Calls   int64  `json:"calls"`
	Overrun int64  `json:"overrun" doc:"beyond the reservations of a gateway's calls; measured for budgets of usd and tokens"`
	Passed  int64  `json:"passed" doc:"charged beyond the limit"`
}

// Overspend returns a budget's overspend in its current period.
func (a *Admin) Overspend(ctx context.Context, account, assignment string) (Overspend, error) {
	return get[Overspend](ctx, a, accountPath(account)+"/assignments/"+url.PathEscape(assignment)+"/overspend")
}

// PutCapabilities creates or changes capabilities and returns them as stored.
// Unit and decimals of an existing one cannot change.
func (a *Admin) PutCapabilities(ctx context.Context, caps []Capability) ([]Capability, error) {
	out, err := write[Capabilities](ctx, a, http.MethodPut, "/v1/capabilities", repeatable, Capabilities{Capabilities: caps})
	return out.Capabilities, err
}

// Capabilities lists the capabilities by id, built-in ones included.
func (a *Admin) Capabilities(ctx context.Context) iter.Seq2[Capability, error] {
	return pages[Capability](ctx, a, "/v1/capabilities", nil)
}

// PutAssignments creates or changes assignments and returns them as stored. Two assignments are the
// same if their entity, subject, capability, scope, models and cadence are.
func (a *Admin) PutAssignments(ctx context.Context, account string, assignments []Assignment) ([]Assignment, error) {
	type item struct {
		Assignment
		Backfill *bool `json:"backfill,omitempty"`
	}
	items := make([]item, len(assignments))
	for i, x := range assignments {
		items[i].Assignment = x
		if x.Backfill || x.NoBackfill {
			items[i].Backfill = new(!x.NoBackfill)
		}
	}
	out, err := write[Assignments](ctx, a, http.MethodPut, accountPath(account)+"/assignments", repeatable, map[string][]item{"assignments": items})
	return out.Assignments, err
}

// Assignments lists an account's assignments. Empty filters match all.
func (a *Admin) Assignments(ctx context.Context, account string, f AssignmentFilter) iter.Seq2[Assignment, error] {
	return pages[Assignment](ctx, a, accountPath(account)+"/assignments", f.query())
}

// Assignment returns one assignment by id.
func (a *Admin) Assignment(ctx context.Context, account, id string) (Assignment, error) {
	return get[Assignment](ctx, a, accountPath(account)+"/assignments/"+url.PathEscape(id))
}

// DeleteAssignment removes an assignment and its budgets. The ledger keeps what was charged.
func (a *Admin) DeleteAssignment(ctx context.Context, account, id string) error {
	return a.remove(ctx, accountPath(account)+"/assignments/"+url.PathEscape(id))
}

// SetGuarantee turns an assignment's GuaranteeAllocations on or off, and changes nothing else.
func (a *Admin) SetGuarantee(ctx context.Context, account, id string, on bool) (Assignment, error) {
	return write[Assignment](ctx, a, http.MethodPut, accountPath(account)+"/assignments/"+url.PathEscape(id)+"/guarantee", repeatable, Guarantee{GuaranteeAllocations: on})
}

// AssignmentFilter narrows Assignments and Balances. Empty fields match all.
type AssignmentFilter struct {
	Entity     string
	Capability string

	Subject string // one value, such as end_user:u-17
}

func (f AssignmentFilter) query() url.Values {
	q := url.Values{}
	setText(q, "entity", f.Entity)
	setText(q, "capability", f.Capability)
	setText(q, "subject", f.Subject)
	return q
}

// Budget is an Assignment without its entity, which is where it stands. Limit nil is unlimited but metered.
type Budget struct {
	Assignment      string  `json:"assignment,omitempty" readOnly:"true" doc:"id of the budget"`
	Capability      string  `json:"capability" identity:"" alias:"metric"`
	Limit           *int64  `json:"limit" unit:"capability" minimum:"0" maximum:"1000000000000000000" doc:"in the capability's smallest unit; null: unlimited but metered"`
	Cadence         Cadence `json:"cadence" identity:"" label:"period"`
	Enforcement     string  `json:"enforcement,omitempty" unset:"hard" cleared:"Calls are now refused at the limit." enum:"hard,soft" doc:"default hard"`
	AlertThresholds []int   `json:"alert_thresholds" unit:"percent" label:"alerts" required:"false" nullable:"false" doc:"percent"`

	Models  []string `json:"models,omitempty" identity:"" doc:"names and patterns such as claude-opus-*; only these models count against it"`
	Default string   `json:"default,omitempty" file:"-" doc:"the default that it comes from; sent back with other terms, it becomes an exception"`

	LowBalance int64 `json:"low_balance,omitempty" unit:"capability" minimum:"0" maximum:"1000000000000000000" doc:"with credit grants: the alert credit.low is raised when this much or less remains"`

	CarryOver *CarryOver `json:"carry_over,omitempty" omitted:"stays" label:"carry-over" required:"false" doc:"without it, unused budget does not carry over"`
}

// Balances lists the present balance of each assignment of an account.
func (a *Admin) Balances(ctx context.Context, account string, f AssignmentFilter) iter.Seq2[Balance, error] {
	return pages[Balance](ctx, a, accountPath(account)+"/balances", f.query())
}
