package client

import "time"

// This file and event.go hold the data plane's wire types, as the contract shapes them.
// Amounts are integers in the capability's smallest unit.

// Usage is an amount per capability, in the capability's smallest unit.
type Usage map[string]int64

// Code is the stable name of a decision.
type Code string

// The codes of a decision. The client gives CodeUnavailable to a decision that it made itself under
// FailOpen. CodeModelUnpriced comes from a node, or from Transport.
const (
	CodeOK              Code = "ok"
	CodeUngoverned      Code = "ungoverned"
	CodeBudgetExhausted Code = "budget_exhausted"
	CodeExceedsLimit    Code = "exceeds_limit"
	CodeTooManySubjects Code = "too_many_subjects"
	CodeRateLimited     Code = "rate_limited"
	CodeModelBlocked    Code = "model_blocked"
	CodeToolBlocked     Code = "tool_blocked"
	CodeIPBlocked       Code = "ip_blocked"
	CodeMemberBlocked   Code = "member_blocked"
	CodeEntityBlocked   Code = "entity_blocked"
	CodeProviderBlocked Code = "provider_blocked"
	CodeTierBlocked     Code = "tier_blocked"
	CodeKeyUnknown      Code = "key_unknown"
	CodeKeyRevoked      Code = "key_revoked"
	CodeKeyExpired      Code = "key_expired"
	CodeKeyDisabled     Code = "key_disabled"
	CodeAccountFrozen   Code = "account_frozen"
	CodeEntityArchived  Code = "entity_archived"
	CodeEntityUnknown   Code = "entity_unknown" // also of a Warning
	CodeUnavailable     Code = "unavailable"
	CodeModelUnpriced   Code = "model_unpriced" // and a hard budget in dollars applies
)

// CodeNoProvider is the code of a call that a gateway refuses because no provider has its model.
const CodeNoProvider Code = "no_provider"

// CodeProviderFailed is the code under which Admin.Refusals lists a call that has failed at its provider.
const CodeProviderFailed Code = "provider_failed"

// CodeLeaseUnreachable is the code under which Admin.Refusals lists a call that got a 503, because the rest of its
// budget is leased to a node that is down.
const CodeLeaseUnreachable Code = "lease_unreachable"

// CheckRequest is the body of POST /v1/check: may this call be made?
// It names Account and Entities, or the end user's Key. With a token of one account, Account may be empty.
type CheckRequest struct {
	Account      string   `json:"account,omitempty"`
	Entities     []string `json:"entities,omitempty"`
	Key          string   `json:"key,omitempty"`
	KeyID        string   `json:"-"`               // of Key, if it is known: events then name the key by it, and its secret goes no further
	OwnKey       bool     `json:"-"`               // Key is a member's own: policies judge Entities, but none is charged, so events leave them out
	Usage        Usage    `json:"usage,omitempty"` // empty: one request of unknown cost
	Model        string   `json:"model,omitempty"`
	Alias        string   `json:"alias,omitempty"`        // the name by which the caller has reached Model; see AliasPrefix
	Provider     string   `json:"provider,omitempty"`     // id of the provider that the call is sent to, for policies
	Tool         string   `json:"tool,omitempty"`         // SERVER/TOOL, which policies judge in place of Model; SERVER/ asks for CheckResponse.ToolLists
	ServiceTier  string   `json:"service_tier,omitempty"` // of the model: "batch", "flex" or "priority"; empty: standard
	IP           string   `json:"ip,omitempty"`           // the caller's; several, with commas between them, must each pass a policy
	Member       string   `json:"member,omitempty"`
	Subjects     Subjects `json:"subjects,omitempty"`
	ReserveTTLMS int64    `json:"reserve_ttl_ms,omitempty"` // 0: decide without holding the amounts; else 1,000 to 172,800,000
	WaitMS       *int64   `json:"wait_ms,omitempty"`        // how long the decision may take where it needs another node, 0 to 10,000; nil: 1,000
	Explain      bool     `json:"explain,omitempty"`        // answer with Chain
	// RequestID is your own id of the call, of at most 128 bytes. If the call is refused, Admin.Refusals finds it by that.
	RequestID string `json:"request_id,omitempty"`
	// Quiet says that the check only asks: it raises no alert, its refusal is not listed, and no rate limit counts it.
	// A reservation cannot be quiet.
	Quiet bool `json:"quiet,omitempty"`
	// Repeated says that an earlier check has allowed the call, and its reservation was released.
	// Rate limits then count no further request.
	Repeated bool `json:"repeated,omitempty"`
	// Standing names a call that may begin at any time, or never, so that other such checks do not wait for its reservation.
	// Its tries share the name. See Denial.Standing and ExtendRequest.Begun.
	Standing string `json:"standing,omitempty"`
	// OutputLimit is the most output tokens of a call that cannot be stopped halfway. Budgets near their limits reserve that
	// many, while rate limits and OnExpiry count Usage. A check that reserves nothing only asks whether the budgets could pay for
	// that many if no other call ran.
	OutputLimit int64 `json:"output_limit,omitempty"`
	// OnExpiry has the usage recorded if the reservation expires because its caller is lost.
	OnExpiry *OnExpiry `json:"on_expiry,omitempty"`

	Conditions
	// Parts may run in addition to Model. Policies judge their models, and their usage is added.
	Parts []Part `json:"parts,omitempty"`
	// Alternatives may serve instead of Model, with the same Usage; they have none of their own.
	// Policies judge their models, and the most expensive one counts.
	Alternatives []Part `json:"alternatives,omitempty"`
}

// chargedEntities returns the entities that the call's events name.
func (c *CheckRequest) chargedEntities() []string {
	if c.OwnKey {
		return nil
	}
	return c.Entities
}

// AliasPrefix begins the items of a policy's model lists that are compared with CheckRequest.Alias, as in alias:sales-chat.
const AliasPrefix = "alias:"

// OnExpiry is what becomes of a reservation that is neither settled nor released: what it holds is
// recorded once, as an event with this id and BasisHeld. An event with the same id that comes first
// counts instead.
type OnExpiry struct {
	EventID string `json:"event_id"`
	// Estimate is what the call probably uses if its reservation is a worst case, as "input_tokens=1200,output_tokens=300".
	// Capabilities that are derived from cost follow it.
	Estimate string `json:"estimate,omitempty"`
}

// CheckResponse is a decision.
type CheckResponse struct {
	Allowed      bool       `json:"allowed"`
	Code         Code       `json:"code"`
	Account      string     `json:"account,omitempty"`     // of the key that the call showed; only with Explain
	Key          string     `json:"key,omitempty"`         // its id; only with Explain
	Owner        string     `json:"owner,omitempty"`       // email of the member whose own key it is; only with Explain
	Reservation  string     `json:"reservation,omitempty"` // id of the hold; empty: none was asked for
	ExpiresAt    *time.Time `json:"expires_at,omitempty"`  // of the hold
	Holds        string     `json:"holds,omitempty"`       // HoldsFull: a policy wants calls to hold the most that their answers can take
	Remaining    Usage      `json:"remaining,omitempty"`   // the least over the chain, per capability asked for
	Warnings     []Warning  `json:"warnings,omitempty"`
	Message      string     `json:"message,omitempty" doc:"of a refusal: a sentence to show to the person who called"`
	DeniedBy     *Denial    `json:"denied_by,omitempty"`
	RetryAfterMS int64      `json:"retry_after_ms,omitempty"`
	Policy       string     `json:"policy,omitempty"`   // that said no
	BoundTo      string     `json:"bound_to,omitempty"` // the entity or key that Policy was met at
	Detail       string     `json:"detail,omitempty"`   // why Policy said no, in words
	Chain        []ChainRow `json:"chain,omitempty"`    // only with Explain
	Index        uint64     `json:"index,omitempty"`    // log index of the state decided on

	// WouldRefuse says why an allowed call would have been refused, if its limits and policies were not only observed.
	WouldRefuse *WouldRefuse `json:"would_refuse,omitempty"`

	Priced              bool `json:"priced,omitempty"`                // the price book has a price for all of the usage; if not set, Quote says what it lacks
	CostlyReasoning     bool `json:"costly_reasoning,omitempty"`      // the output would cost more as reasoning
	AllowUnpriced       bool `json:"allow_unpriced,omitempty"`        // a policy allows calls without a price under a hard dollar budget
	RefuseUnpricedTools bool `json:"refuse_unpriced_tools,omitempty"` // a policy refuses requests that offer a hosted tool without a price

	ListsProviders     bool `json:"lists_providers,omitempty"`     // a policy allows or blocks providers, so the call must go to the one that the check has named
	LimitsProviders    bool `json:"limits_providers,omitempty"`    // providers have budgets, so name the call's in SubjectProvider
	Strict             bool `json:"strict,omitempty"`              // a strict policy applies: reserve the whole output limit, and lower it to what the budgets can pay
	ConcurrencyLimited bool `json:"concurrency_limited,omitempty"` // the rate limit that has refused is a concurrency limit
	EstimateLimited    bool `json:"estimate_limited,omitempty"`    // it counts estimates, so a settlement may make room
	Foreign            bool `json:"foreign,omitempty"`             // what has refused is outside the key's own part of the tree: show its holder nothing of it
	AboveCustomer      bool `json:"above_customer,omitempty"`      // what has refused is above the call's customer: show the customer nothing of it
	Ample              bool `json:"ample,omitempty"`               // with OnExpiry: the budgets have 1,000 such calls left, so a larger reservation would refuse nobody

	// OutputLimitReserved says that the budgets have reserved the check's OutputLimit, so they refuse no growth up to it.
	OutputLimitReserved bool `json:"output_limit_reserved,omitempty"`

	// Headroom is, with OnExpiry, how many more such calls the budgets have left, up to 1,000; 0: a limit is near. With
	// any, the event of a call that ends within a minute may be sent up to 200 ms later: a check that needs its amount waits.
	Headroom int64 `json:"headroom,omitempty"`

	Derived map[string]int `json:"derived,omitempty"` // the decimals of each capability that is derived from cost, and has a budget for the call or is in its allowed usage

	// OtherCredits says that the caller has credits although Derived is empty, as when only features have prices.
	OtherCredits bool `json:"other_credits,omitempty"`

	Guardrails         []string    `json:"guardrails,omitempty"`          // ids of those that the call's policies name, in the policies' order
	ObservedGuardrails []string    `json:"observed_guardrails,omitempty"` // ids of those that only observing policies name
	ToolLists          []ToolLists `json:"tool_lists,omitempty"`          // if the check's Tool is SERVER/ alone: those that policies enforce

	RequestURL string `json:"request_url,omitempty"` // where the member whose key was refused can ask for more
	Help       string `json:"help,omitempty"`        // the account's own help text and link, with which Message ends
	Fallback   string `json:"fallback,omitempty"`    // a budget for some models has refused, and a policy names this model to try

	// Degraded says that no node of Bursar answered and this client granted the
	// call by itself, because its options say FailOpen.
	Degraded bool `json:"-"`
}

// WouldRefuse is a refusal that was only observed. Its fields are those of a refused CheckResponse.
type WouldRefuse struct {
	Code          Code    `json:"code"`
	DeniedBy      *Denial `json:"denied_by,omitempty"`
	Message       string  `json:"message,omitempty"`
	Detail        string  `json:"detail,omitempty"`
	Policy        string  `json:"policy,omitempty"`
	BoundTo       string  `json:"bound_to,omitempty"`
	Foreign       bool    `json:"foreign,omitempty"`
	AboveCustomer bool    `json:"above_customer,omitempty"`
}

// HoldsFull is the value of Policy.Holds and CheckResponse.Holds. There is no other.
const HoldsFull = "full"

// WarningEntityForeign is the code of a warning about a name outside the customer that pays. That name is not charged.
const WarningEntityForeign = "entity_foreign"

// Warning is a soft limit that is exceeded (soft_limit_exceeded), or a hard limit that cannot count a call because
// its model has no price (model_unpriced). With entity_unknown and entity_foreign, it is about one of the check's
// names, and only Entity is set.
type Warning struct {
	Code       string `json:"code"`
	Entity     string `json:"entity"`
	Capability string `json:"capability"`
	Limit      int64  `json:"limit"`
	Used       int64  `json:"used"`
}

// Denial is the assignment that had no room. Used + Reserved + Requested > Limit.
type Denial struct {
	Entity     string     `json:"entity"`
	Name       string     `json:"name,omitempty"` // of Entity, if it has one
	Type       string     `json:"type"`
	Capability string     `json:"capability"`
	Scope      []string   `json:"scope"`
	Cadence    Cadence    `json:"cadence"`
	Limit      int64      `json:"limit"` // with Raised
	Raised     int64      `json:"raised,omitempty"`
	Used       int64      `json:"used"`
	Reserved   int64      `json:"reserved"` // neither used nor spendable
	Standing   int64      `json:"standing,omitempty" doc:"of a standing check: the part of reserved that standing reservations hold"`
	Requested  int64      `json:"requested"`
	ResetsAt   *time.Time `json:"resets_at"` // nil: never

	Own      int64 `json:"own,omitempty" doc:"if a reservation could not grow: the part of reserved that it holds itself"`
	Decimals int   `json:"decimals,omitempty" doc:"of the capability's amounts"`

	OutputLimits int64 `json:"output_limits,omitempty" doc:"the part of reserved that running calls hold at their output limits"`

	HasBookings bool `json:"has_bookings,omitempty" doc:"used includes vendors' bills or manual entries"`

	Models  []string `json:"models,omitempty" doc:"it counts only these models"`
	Subject string   `json:"subject,omitempty" address:"subject" doc:"it is for this value of a subject, such as end_user:u-17"`
	Default string   `json:"default,omitempty" doc:"the default that it comes from"`

	Unallocated bool `json:"unallocated,omitempty" doc:"the amounts are those of the unallocated rest of a budget that guarantees its allocations"`

	CreditBalance
}

// ChainRow is one matching assignment as the decision saw it.
type ChainRow struct {
	Entity      string     `json:"entity"`
	Type        string     `json:"type"`
	Parent      *string    `json:"parent"` // nil: it is the root
	Capability  string     `json:"capability"`
	Scope       []string   `json:"scope"`
	Cadence     Cadence    `json:"cadence"`
	Enforcement string     `json:"enforcement"`
	Limit       *int64     `json:"limit"` // with Raised; nil: unlimited
	Raised      int64      `json:"raised,omitempty"`
	Used        int64      `json:"used"`
	Reserved    int64      `json:"reserved"`
	Remaining   *int64     `json:"remaining"` // nil: unlimited
	PeriodStart time.Time  `json:"period_start"`
	ResetsAt    *time.Time `json:"resets_at"` // nil: never
	Allowed     bool       `json:"allowed"`

	Models  []string `json:"models,omitempty" doc:"it counts only these models"`
	Subject string   `json:"subject,omitempty" doc:"it is for this value of a subject, such as end_user:u-17"`
	Default string   `json:"default,omitempty" doc:"the default that it comes from"`

	Unallocated bool `json:"unallocated,omitempty" doc:"the amounts are those of the unallocated rest of a budget that guarantees its allocations"`
}

// ChecksRequest is the body of POST /v1/checks: 1 to 100 checks, decided in order.
type ChecksRequest struct {
	Checks []CheckRequest `json:"checks"`
}

// Subjects name who or what a call is for, with nothing provisioned: an end user, an agent's session,
// a tag. A name is 1 to 32 characters from a-z, 0-9 and _, and not "member". A value is 1 to 256 bytes
// of UTF-8 without control characters.
type Subjects map[string]string

// Limits of Subjects.
const (
	MaxSubjects          = 8
	MaxSubjectNameBytes  = 32
	MaxSubjectValueBytes = 256
)

// The subjects that a gateway finds in requests by itself.
const (
	SubjectEndUser = "end_user"
	SubjectSession = "session"
)

// SubjectProvider has the id of the provider that serves a call. A gateway sets it if the account has budgets for it.
const SubjectProvider = "bursar_provider"

// SubjectTool names the coding tool that made a call, such as claude-code. A gateway sets it. It does not count towards MaxSubjects.
const SubjectTool = "bursar_tool"
