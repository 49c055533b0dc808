package enforcer

import (
	"bytes"
	"net/netip"
	"time"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Call is one check, parsed from a request. It is pooled. Its byte slices point into the request
// and are valid as long as the request is.
type Call struct {
	Account    []byte // optional with a key, because a key has an account
	Within     string // the account that the caller's token covers; empty: all
	Entities   [][]byte
	Usage      []Usage // ascending by capability, without repeats; never empty after DefaultUsage
	Key        []byte  // an API key's secret; with it, Entities may be empty
	Model      []byte
	Alias      []byte     // the name by which the caller has reached Model; see scratch.tagProvider
	Provider   []byte     // id of the provider that the call is sent to; only policies look at it
	Tool       []byte     // SERVER/TOOL, which policies judge in place of the models; SERVER/ asks for their lists of tools
	Tier       price.Tier // service tier of the model
	IP         netip.Addr // unmapped; the zero Addr: none was given
	Forwarded  []byte     // see policy.Facts
	Member     []byte
	Subjects   schema.Subjects
	ReserveTTL int64 // milliseconds; 0: decide without reserving
	Wait       int64 // how many milliseconds the decision may take where it needs another node; 0: Config.CheckWait; NoWait: none
	Explain    bool
	RequestID  []byte // the caller's id of the call, by which its refusal is found
	Quiet      bool   // the check only asks, as Ask does; never with ReserveTTL
	Repeated   bool   // rate limits have counted the call at an earlier check
	Standing   []byte // the name of a call that has not begun, and may never; see reservation_standing.go
	OnExpiry   []byte // id of the event to record with the held amounts if the reservation expires; empty: none
	Estimate   []byte // of that event, if the held amounts are a worst case; see schema.MetadataEstimate

	// ReadsOnlyCustomers says that the caller's token is a backend token; see check_conceal.go.
	ReadsOnlyCustomers bool

	// OutputLimit is the most output tokens of a call that is lost if it is cut; 0: none. See check_output_limit.go.
	OutputLimit int64

	// Queued is how long the call has waited behind the earlier checks of its request.
	Queued time.Duration

	// TokenKey is the id of the key of Account that Key acts as, if Key is a trusted token that has been verified.
	TokenKey []byte

	Conditions   Conditions
	Parts        []CallPart // may run in addition; their usage is added
	Alternatives []CallPart // may serve instead, with Usage; the most expensive one counts

	key    []byte   // the id that Key belongs to, once identified
	digest [32]byte // of Key
	chain  chain    // of the reservation that the call was read from; empty: the tree decides
	growth *growth  // the call is one that goes on and needs more; nil: it begins
	stands bool     // its reservation does

	gathers  bool       // its settlement may wait; see reservation_gathered.go
	list     *CheckList // in which it has come; may be nil
	headroom int64      // see check_headroom.go
	padding  int64      // of its output; see check_output_limit.go
	limited  bool       // its budgets have reserved its output limit, with or without padding
	lapsed   bool       // its reservation has expired, and waits for its event on expiry
	asked    bool       // nobody makes the call: see Ask
	needed   needed     // so far
	probe    bool       // it leaves out values of subjects that have no place yet; see tryWithoutPlace

	shared   bool      // it must not wait; see check_shared.go
	deferred []Refusal // what observed limits would have refused of a shared check that is not decided yet

	lastReport uint64 // the node's latest report on rate limits when the call came to them

	noUsage bool // its caller has given none; see DefaultUsage
}

var defaultUsage = []Usage{{Capability: []byte(schema.CapRequests), Amount: 1}}

// DefaultUsage makes a call without usage count as one request, whose cost and tokens are unknown.
func (c *Call) DefaultUsage() {
	if len(c.Usage) == 0 {
		c.Usage, c.noUsage = defaultUsage, true
	}
}

// name returns what the checks of a call share that is tried until it passes, as a gateway's is; empty: each check is final.
func (c *Call) name() []byte {
	if len(c.OnExpiry) > 0 {
		return c.OnExpiry
	}
	return c.Standing
}

// asksOnlyLists reports whether a check names a tool and uses nothing, as for an MCP message that calls none. A spent
// budget or rate limit must not refuse it: it may answer or cancel a call that is running.
func (c *Call) asksOnlyLists() bool {
	return len(c.Tool) > 0 && c.ReserveTTL == 0 && !c.Explain && c.others() == 0 && len(c.Usage) == 1 && c.Usage[0].Amount == 0
}

// Conditions are what chooses a price besides the model and the tier; see schema.Conditions.
type Conditions struct {
	PriceAs                      [][]byte
	Speed, Region, Size, Quality []byte
	Factor                       price.Decimal
}

// CallPart is a further model of a call.
type CallPart struct {
	Model      []byte // empty: the call's
	Tier       price.Tier
	Conditions Conditions
	Usage      []Usage

	billed   bool  // Usage is what was used, and no forecast
	admitted int64 // when its call was, if that goes on; 0: it begins now
}

// Usage is an amount of one capability.
type Usage struct {
	Capability []byte
	Amount     int64
}

// Code is the stable name of a decision.
type Code string

// The codes of a decision, as the contract lists them.
const (
	CodeOK              Code = "ok"
	CodeUngoverned      Code = "ungoverned"
	CodeBudgetExhausted Code = "budget_exhausted"
	CodeExceedsLimit    Code = "exceeds_limit"
	CodeKeyUnknown      Code = "key_unknown"
	CodeKeyRevoked      Code = "key_revoked"
	CodeKeyExpired      Code = "key_expired"
	CodeKeyDisabled     Code = "key_disabled"
	CodeModelBlocked    Code = "model_blocked"
	CodeModelUnpriced   Code = "model_unpriced"
	CodeToolBlocked     Code = "tool_blocked"
	CodeIPBlocked       Code = "ip_blocked"
	CodeMemberBlocked   Code = "member_blocked"
	CodeEntityBlocked   Code = "entity_blocked"
	CodeProviderBlocked Code = "provider_blocked"
	CodeTierBlocked     Code = "tier_blocked"
	CodeAccountFrozen   Code = "account_frozen"
	CodeEntityArchived  Code = "entity_archived"
	CodeEntityUnknown   Code = "entity_unknown"
	CodeTooManySubjects Code = "too_many_subjects"
	CodeRateLimited     Code = "rate_limited"
)

// Decision answers a Call. It is pooled and reused: Reset before use. A granted
// decision without warnings or explain costs no allocation.
//
// ExtendReply carries it between nodes, so the names of its fields and of Row's are part of their protocol.
type Decision struct {
	Allowed      bool
	Code         Code
	Account, Key []byte           // of the API key that the call presents; empty: none, or an unknown one
	Reservation  [hold.IDLen]byte // text form, of which the first ReservationN bytes count; 0: none
	ReservationN int
	FullHold     bool        // a policy wants a gateway to hold all that an answer may take
	ExpiresAt    int64       // when the reservation expires, Unix milliseconds
	Remaining    []Remaining // for each limited capability of the call, the least that remains over the chain
	Warnings     []Row       // exceeded soft limits, and a hard limit that cannot count the call
	RetryAfter   int64       // milliseconds; 0: none
	Denied       Row         // set iff Code is budget_exhausted or exceeds_limit
	Requested    int64       // the amount that did not fit
	KeyOf        string      // the entity that Key was made for
	Owner        []byte      // email of the member whose own key it is
	Policy       string      // that refused the call, if one did
	BoundTo      string      // the entity or key that Policy was met at
	Detail       string      // why Policy refused, in words
	Chain        []Row       // only with Explain
	Index        uint64      // log index of the state decided on

	Help string `msgpack:",omitempty"` // of a refusal: the account's help text and link

	// WouldRefuse is the refusal that an allowed check would have got if nothing were only observed. It may be nil.
	WouldRefuse *Decision `msgpack:"-"`

	UnknownEntities []string `msgpack:"-"` // the names of a check without a key that do not exist
	ForeignEntities []string `msgpack:"-"` // the names that are not charged; see check_customer.go

	// Of a call that a budget has refused; see advise.
	DeniedName string `msgpack:",omitempty"` // of the budget's entity
	RequestURL string `msgpack:",omitempty"` // where the key's member can ask for more
	Fallback   string `msgpack:",omitempty"` // the model that a policy names to try instead
	Standing   int64  `msgpack:"-"`          // of a standing check: the part of Denied.Reserved that standing reservations hold
	Own        int64  `msgpack:",omitempty"` // of a growth: the part of Denied.Reserved that its own reservation holds
	Decimals   uint8  `msgpack:",omitempty"` // of the budget's capability

	OutputLimits int64 `msgpack:",omitempty"` // the part of Denied.Reserved that running calls with an output limit hold

	Priced          bool `msgpack:",omitempty"` // of an allowed call: a quote of it would be complete
	UsageUnpriced   bool `msgpack:"-"`          // its models have prices, but no cost follows from its usage
	CostlyReasoning bool `msgpack:",omitempty"` // of an allowed call: its output would cost more as reasoning

	Strict             bool `msgpack:",omitempty"` // a strict policy applies; also of a refusal
	ConcurrencyLimited bool `msgpack:",omitempty"` // the rate limit that has refused is a concurrency limit
	EstimateLimited    bool `msgpack:",omitempty"` // it counts estimates, so a settlement may make room
	Foreign            bool `msgpack:",omitempty"` // the budget or policy that has refused is outside the own part of the call's key
	AboveCustomer      bool `msgpack:",omitempty"` // it is above a customer that the call is charged to
	Ample              bool `msgpack:",omitempty"` // of an allowed call with OnExpiry: it has the most headroom

	Padded bool `msgpack:"-"` // of an allowed check: its budgets have reserved its output limit

	Headroom int64 `msgpack:",omitempty"` // of an allowed call with OnExpiry; see check_headroom.go

	// What policies want of a gateway where a price is missing.
	AllowUnpriced       bool `msgpack:",omitempty"`
	RefuseUnpricedTools bool `msgpack:",omitempty"`
	ListsProviders      bool `msgpack:",omitempty"` // an enforced policy allows or blocks providers

	// LimitsProviders says that providers have budgets on the call's chain.
	LimitsProviders bool `msgpack:"-"`

	Derived []Derived `msgpack:",omitempty"` // that have a budget for the call

	// OtherCredits says that the call's chain has credits, although none is in Derived.
	OtherCredits bool `msgpack:",omitempty"`

	// The ids of the guardrails that the call's policies name, and of those that only observing policies name.
	Guardrails         []string `msgpack:",omitempty"`
	ObservedGuardrails []string `msgpack:",omitempty"`

	ToolLists []*access.Lists `msgpack:"-"` // of the policies that enforce some, if the call asks for them
}

// Derived is a capability that is derived from cost.
type Derived struct {
	Capability string
	Decimals   uint8
}

// Remaining is what is left of one capability.
type Remaining struct {
	Capability string
	Amount     int64
}

// Row is one matching assignment as a decision saw it.
type Row struct {
	Assignment *schema.Assignment
	EntityType string
	Parent     string // of the entity; empty: it is the root
	Limit      int64  // of the same moment as Used and Reserved; meaningless when unlimited
	Raised     int64  // the part of Limit that raises add
	Used       int64
	Reserved   int64 // neither used nor available to spend
	Remaining  int64 // meaningless when unlimited
	Start, End int64 // of the period; End schema.Forever: never resets
	Allowed    bool
	Unpriced   bool `msgpack:",omitempty"` // of a warning: this hard limit cannot count the call

	Credits *CreditBalance `msgpack:",omitempty"` // of a refusal by a budget with credit grants

	Requested int64 `msgpack:",omitempty"` // what the call asks of this budget

	HasBookings bool `msgpack:",omitempty"` // of a refusal: Used includes bills or manual entries
}

// CompareUsage is the order of Call.Usage.
func CompareUsage(a, b Usage) int { return bytes.Compare(a.Capability, b.Capability) }
