package client

import (
	"context"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// Policy is a set of rules. All parts are optional. Each policy that a call meets is asked by
// itself, and the first that refuses decides.
type Policy struct {
	ID         string      `json:"id,omitempty" readOnly:"true"`
	Name       string      `json:"name" required:"false"`
	Mode       string      `json:"mode,omitempty" unset:"enforce" enum:"enforce,observe" doc:"observe: refuse nothing, and list and count what would have been refused. Default enforce"`
	Models     ModelLists  `json:"models" required:"false" doc:"names and patterns (openai/*); a model is compared by all names that the price book has for it, without regard to case"`
	IPs        IPLists     `json:"ips" label:"IP addresses" required:"false" doc:"addresses and CIDR ranges"`
	Members    MemberLists `json:"members" required:"false" doc:"names and patterns (*@acme.test)"`
	RateLimits []RateLimit `json:"rate_limits" file:"rates" required:"false" nullable:"false"`
	Concurrent *int64      `json:"concurrent" label:"concurrency limit" required:"false" minimum:"1" doc:"concurrency limit: the most open reservations; null: no limit"`
	Budgets    []Budget    `json:"budgets" required:"false" nullable:"false" doc:"given to each key or entity that the policy is bound to, and deleted with the binding"`
	Fallbacks  []Fallback  `json:"fallbacks,omitempty" doc:"models that gateways try when a budget for some models refuses a call; the first match decides"`
	Holds      string      `json:"holds,omitempty" label:"reservations" enum:"full" doc:"full: AI calls reserve their maximum cost (max_tokens); default: their usual cost"`
	Strict     bool        `json:"strict,omitempty" label:"strict enforcement" doc:"the provider enforces hard limits: gateways reserve each call's whole output limit, lower it to what the budgets can pay, and refuse what has no price"`
	Default    bool        `json:"default" label:"default for the account" cleared:"The policy now governs only what it is bound to." required:"false" doc:"it counts for the whole account, after all others; an account has one"`
	ReadOnly   bool        `json:"read_only,omitempty" readOnly:"true" doc:"in a list: the caller may not change it"`
	Warnings   []string    `json:"warnings,omitempty" readOnly:"true" doc:"warnings, such as a rule that can never match or that blocks every call"`
	CreatedAt  *time.Time  `json:"created_at,omitempty" readOnly:"true"`
	UpdatedAt  *time.Time  `json:"updated_at,omitempty" readOnly:"true"`

	AllowUnpriced       bool `json:"allow_unpriced,omitempty" label:"allowing calls without a price" doc:"calls pass whose model, tier or speed has no price, even under a hard dollar budget; their lines are uncertain. Needs policy:write for the whole account"`
	RefuseUnpriced      bool `json:"refuse_unpriced,omitempty" label:"refusing calls without a price" doc:"it states the default: under a hard dollar budget, a call whose model, tier or speed has no price is refused, unless another policy of the call has allow_unpriced"`
	RefuseUnpricedTools bool `json:"refuse_unpriced_tools,omitempty" label:"refusing tools without a price" doc:"gateways refuse requests that offer a hosted tool without a price"`
	ForbidChildKeys     bool `json:"forbid_child_keys,omitempty" label:"ban on child keys" doc:"keys under this policy make no child keys, and those that exist are refused"`
	ConfineObjects      bool `json:"confine_objects,omitempty" label:"confinement of objects" doc:"files, batches and stored responses stay private to their project, as by default, even where another policy has share_objects"`

	ShareObjects *bool `json:"share_objects,omitempty" omitted:"stays" label:"use of other projects' objects" doc:"keys may use the files, batches and stored responses of other projects. Needs policy:write for the whole account"`

	NamedEntities string `json:"named_entities,omitempty" omitted:"stays" label:"limit on named entities" enum:"own,any" doc:"what a call with an API key does with an entity that is neither above the key nor below the key's entity. By default it is served, and that entity is not charged. own: the call is refused. any: the entity is charged; this needs policy:write for the whole account"`

	Unbound           bool  `json:"unbound,omitempty" readOnly:"true" doc:"in a list: it is bound to nothing and is not the default, so it applies to no call"`
	WaitForApprovalMS int64 `json:"wait_for_approval_ms,omitempty" unit:"ms" doc:"a gateway call that a budget refuses files a request for more, or joins the pending one, and waits this long at most; up to 1800000. Of several policies the longest counts"`
	WaitOwnKeysOnly   bool  `json:"wait_own_keys_only,omitempty" omitted:"stays" label:"waiting for own keys only" doc:"wait_for_approval_ms is only for members' own keys and logins; shared keys are refused at once"`

	Tools      *ToolLists `json:"tools,omitempty" doc:"MCP tools as SERVER/TOOL, or patterns (*/delete_*). hosted:mcp stands for the MCP servers that providers call by themselves"`
	Guardrails []string   `json:"guardrails,omitempty" doc:"ids of the account's guardrails that gateways ask about the calls' texts; at most 8"`

	Providers *ProviderLists `json:"providers,omitempty" omitted:"stays" doc:"ids of the providers that calls may be sent to, or patterns (*-eu). Gateways skip the others"`

	ModelsExcept []string `json:"models_except,omitempty" entity:"team" omitted:"stays" label:"exempt teams" nullable:"false" maxItems:"1000" doc:"ids of the teams or projects to which models does not apply: their members' own keys, and their shared keys. With models.block, only they may call those models"`

	ForbidPremiumTiers *bool `json:"forbid_premium_tiers,omitempty" omitted:"stays" label:"ban on premium service tiers" doc:"calls that ask for the service tier priority or ultrafast, or for a speed such as fast, are refused with tier_blocked"`

	MaxKeyDays *int `json:"max_key_days,omitempty" omitted:"stays" label:"longest key life in days" minimum:"0" maximum:"3650" doc:"a new key, or a rotated secret, expires after at most so many days. Older keys keep working, and have outlives_policy. 0: no limit"`

	Allowance *PlanAllowance `json:"allowance,omitempty" omitted:"stays" doc:"credits for each customer that is put on this plan, for each seat. A binding gives none. An edit takes effect at each customer's next renewal"`
}

// The values of Policy.NamedEntities, for a name outside a key's own part of the tree.
const (
	NamedEntitiesOwn = "own" // the call is refused
	NamedEntitiesAny = "any" // the entity is charged
)

// Fallback names the model that a gateway tries in place of others.
type Fallback struct {
	From string `json:"from" doc:"a model or a pattern, matched as in models"`
	To   string `json:"to" doc:"one model, as a client would name it"`
}

// ModelLists say which models pass: none that Block has, and if Allow is not empty, only those that it has.
type ModelLists struct {
	Allow []string `json:"allow" rule:"allow" required:"false" nullable:"false"`
	Block []string `json:"block" rule:"block" required:"false" nullable:"false"`
}

// ToolLists are ModelLists of MCP tools. Case matters in Allow, and not in Block.
type ToolLists struct {
	Allow []string `json:"allow" rule:"allow" required:"false" nullable:"false"`
	Block []string `json:"block" rule:"block" required:"false" nullable:"false"`
}

// ProviderLists are ModelLists of providers.
type ProviderLists struct {
	Allow []string `json:"allow" rule:"allow" required:"false" nullable:"false"`
	Block []string `json:"block" rule:"block" required:"false" nullable:"false"`
}

// IPLists are ModelLists of addresses.
type IPLists struct {
	Allow []string `json:"allow" rule:"allow" required:"false" nullable:"false"`
	Block []string `json:"block" rule:"block" required:"false" nullable:"false"`
}

// MemberLists are ModelLists of members.
type MemberLists struct {
	Allow []string `json:"allow" rule:"allow" required:"false" nullable:"false"`
	Deny  []string `json:"deny" rule:"block" required:"false" nullable:"false"`
}

// RateLimit lets Limit through in each period, and up to Burst at once. It holds across the cluster.
type RateLimit struct {
	Capability string `json:"capability" identity:"" alias:"metric" enum:"requests,tokens,usd"`
	Limit      int64  `json:"limit" unit:"capability" minimum:"0" maximum:"1000000000000000000"`
	Every      string `json:"every" identity:"/" enum:"second,minute,hour,day"`
	Burst      int64  `json:"burst,omitempty" unit:"capability" unset:"=limit" minimum:"1" maximum:"1000000000000000000" doc:"default: as much as limit, so that up to twice the limit may pass in one period"`
	Per        string `json:"per,omitempty" identity:" per |key" label:"sharing" enum:"key,binding,member" doc:"who shares the limit; default: key where the policy is bound to a key or is the default, else binding"`
}

// Bindings are what a policy is bound to, by id. A binding to an entity covers all below it.
type Bindings struct {
	Keys     []string `json:"keys" merge:"add" required:"false" nullable:"false"`
	Entities []string `json:"entities" entity:"entity" merge:"add" required:"false" nullable:"false"`

	Locked []string `json:"locked,omitempty" readOnly:"true" doc:"those that were bound from above, and that the caller may not unbind"`

	Warnings []string `json:"warnings,omitempty" readOnly:"true"`

	Customers []string `json:"customers,omitempty" readOnly:"true" doc:"those of entities whose plan the policy is; a write keeps them"`
}

// Effective lists, for each part, what every policy contributes that a key's or an entity's calls
// meet, in the order in which they are asked.
type Effective struct {
	Models     []Contribution `json:"models" nullable:"false"`
	IPs        []Contribution `json:"ips" nullable:"false"`
	Members    []Contribution `json:"members" nullable:"false"`
	RateLimits []Contribution `json:"rate_limits" nullable:"false"`
	Concurrent []Contribution `json:"concurrent" nullable:"false"`
	Budgets    []Contribution `json:"budgets" nullable:"false"`
	Tools      []Contribution `json:"tools,omitempty"`
	Providers  []Contribution `json:"providers,omitempty"`
	Guardrails []Contribution `json:"guardrails,omitempty"`
	Warnings   []string       `json:"warnings" nullable:"false"`

	RestrictedByTeam []string `json:"restricted_by_team,omitempty" doc:"for the account itself: up to 1,000 own keys outside their owner's team, which that team's lists of models or providers restrict"`
}

// Contribution is one part of one policy.
type Contribution struct {
	Policy  string `json:"policy"`
	BoundTo string `json:"bound_to"`
	Value   any    `json:"value" doc:"the part, as the policy has it"`
	Decides bool   `json:"decides" doc:"the rule can refuse a call: lists always can; of several limits on the same thing only the strictest; never in observe mode"`
}

// RefusedCheck is a check that was refused.
type RefusedCheck struct {
	At        time.Time        `json:"at"`
	Node      string           `json:"node"`
	Code      string           `json:"code"`
	Group     string           `json:"group" required:"false" doc:"the same for refusals of one caller for one cause. Those that were only observed have groups of their own"`
	Key       *string          `json:"key" doc:"id"`
	Entities  []string         `json:"entities" nullable:"false"`
	Model     *string          `json:"model"`
	Requested map[string]int64 `json:"requested" doc:"what the call asked for"`
	DeniedBy  *RefusedBudget   `json:"denied_by" doc:"the budget that was exceeded"`
	Policy    *string          `json:"policy"`
	BoundTo   *string          `json:"bound_to"`
	Detail    *string          `json:"detail"`
	Observed  bool             `json:"observed" doc:"the limit or the policy is only observed, so the call was allowed"`
	RequestID string           `json:"request_id,omitempty" doc:"the check's request_id. A gateway's call has its Bursar-Request-Id here if it failed at its provider, or was looked up by that id"`
	Member    string           `json:"member,omitempty"`
	Subjects  Subjects         `json:"subjects,omitempty" doc:"the call's tags, such as end_user"`
	Provider  string           `json:"provider,omitempty" doc:"at which the call failed"`
	Message   string           `json:"message,omitempty" doc:"why, in the sentence of the decision"`
}

// RefusedBudget is a Denial with the assignment that it is of.
type RefusedBudget struct {
	Assignment string `json:"assignment" required:"false"`
	Denial
	OverdraftParts
}

// Trial is a call that nobody makes: would it pass now?
type Trial struct {
	Entities []string `json:"entities" nullable:"false" minItems:"1" maxItems:"16" doc:"ids of entities, and of keys, whose policies then count, too"`
	Usage    Usage    `json:"usage,omitempty" doc:"in each capability's smallest unit; if omitted: one request"`
	Model    string   `json:"model,omitempty"`
	IP       string   `json:"ip,omitempty"`
	Member   string   `json:"member,omitempty" address:"member"`
	Subjects Subjects `json:"subjects,omitempty"`
}

// RefusalFilter narrows Refusals. Zero fields match all.
type RefusalFilter struct {
	Entity string // that the call named, is below, or was refused by
	Key    string // id
	Code   string
	Limit  int // 0: 100

	RequestID string // CheckRequest.RequestID, or a gateway's HeaderRequestID
	Member    string
	Subject   string    // such as end_user:u-17
	To        time.Time // only earlier ones
}

// Simulation is the body of POST …/simulations: what would have applied to the calls of a time that are in the ledger.
type Simulation struct {
	From        *time.Time       `json:"from,omitempty" doc:"default: 30 days before to"`
	To          *time.Time       `json:"to,omitempty" doc:"default: now"`
	Assignments []Assignment     `json:"assignments" required:"false" nullable:"false" maxItems:"1000"`
	Policies    []ProposedPolicy `json:"policies" required:"false" nullable:"false" maxItems:"100"`
}

// ProposedPolicy is a policy with what it would be bound to. One that is the default needs no bindings.
type ProposedPolicy struct {
	ID       string   `json:"id"`
	Policy   Policy   `json:"policy"`
	Bindings Bindings `json:"bindings" required:"false"`
}

// Simulated is what would have come of the calls.
type Simulated struct {
	Calls      int64              `json:"calls"`
	Refused    int64              `json:"refused"`
	LowerBound bool               `json:"lower_bound" doc:"always true: calls that were refused when they were made are in no ledger"`
	Items      []SimulatedRefusal `json:"items" nullable:"false" doc:"most refused calls first; at most 1,000"`
	Warnings   []string           `json:"warnings" nullable:"false" doc:"limits of the simulation"`
}

// SimulatedRefusal is the refused calls of one entity by one rule.
type SimulatedRefusal struct {
	Entity  string     `json:"entity" doc:"the calling entity"`
	Refused int64      `json:"refused"`
	By      RefusingBy `json:"by"`
	FirstAt time.Time  `json:"first_at"`
	USD     int64      `json:"usd" doc:"cost of the refused calls, in nano-dollars"`
}

// RefusingBy is the budget or the policy that would have refused.
type RefusingBy struct {
	Entity     string `json:"entity,omitempty" doc:"with the budget"`
	Policy     string `json:"policy,omitempty"`
	BoundTo    string `json:"bound_to,omitempty" doc:"the entity or key that the policy is bound to"`
	Capability string `json:"capability,omitempty" doc:"of the budget or the rate limit"`
}

// Question is the body of POST …/explain: may somebody do something to an entity?
type Question struct {
	Token  string `json:"token,omitempty" doc:"id of an access token, or of a personal token"`
	Member string `json:"member,omitempty" doc:"id of a member"`
	Action string `json:"action" minLength:"1" doc:"a permission, such as key:write"`
	Entity string `json:"entity" minLength:"1"`
}

// Explanation is the answer, with each dimension judged by itself.
type Explanation struct {
	Allowed   bool      `json:"allowed"`
	DecidedBy string    `json:"decided_by" enum:"place,role,token" doc:"what allows or refuses the action"`
	Place     PlaceSaid `json:"place"`
	Role      RoleSaid  `json:"role"`
	Status    string    `json:"status,omitempty" enum:"invited,suspended" doc:"status of an inactive member. An invited member is evaluated as if they had accepted"`

	Token *TokenSaid `json:"token,omitempty" doc:"of a personal token, which may do what both its permissions and its owner's roles allow"`
}

// TokenSaid says whether a personal token was made for the action.
type TokenSaid struct {
	OK          bool     `json:"ok"`
	Owner       Owner    `json:"owner"`
	Permissions []string `json:"permissions" nullable:"false"`
	Closed      bool     `json:"closed,omitempty" doc:"the account does not accept it: its owner was signed out since, or must sign in another way"`
}

// PlaceSaid says whether the entity is where the asker reaches.
type PlaceSaid struct {
	OK   bool     `json:"ok"`
	Path []string `json:"path" nullable:"false" doc:"from the account's root to the entity"`
}

// RoleSaid says whether a role that is held there allows the action.
type RoleSaid struct {
	OK      bool       `json:"ok"`
	Needs   string     `json:"needs"`
	At      string     `json:"at" doc:"where the role has to be held"`
	Held    []HeldRole `json:"held" nullable:"false"`
	GivenBy []string   `json:"given_by" nullable:"false" doc:"roles that allow the action"`
}

// HeldRole is a role at an entity.
type HeldRole struct {
	Role   string `json:"role"`
	Entity string `json:"entity" entity:"entity"`
	Source string `json:"source,omitempty" readOnly:"true" doc:"what manages the role: oidc:<provider> or scim; absent: granted manually"`

	EndsAt *time.Time `json:"ends_at,omitempty" readOnly:"true" doc:"when this role ends, as its invitation has said; absent: never"`
}

// EntityPolicies are the policies that are bound to one entity, without those of the entities above it.
type EntityPolicies struct {
	Policies []string `json:"policies" merge:"add" nullable:"false" maxItems:"16" doc:"ids of policies; empty: none"`

	Warnings []string `json:"warnings,omitempty" readOnly:"true"`
}

func entityPoliciesPath(account, entity string) string {
	return accountPath(account) + "/entities/" + url.PathEscape(entity) + "/policies"
}

// PutEntityPolicies replaces an entity's policies in one step, as when a customer changes plans. A budget that the old
// and the new policies have with the same capability, cadence and models keeps its id and its usage.
func (a *Admin) PutEntityPolicies(ctx context.Context, account, entity string, policies []string) (EntityPolicies, error) {
	return write[EntityPolicies](ctx, a, http.MethodPut, entityPoliciesPath(account, entity), repeatable, EntityPolicies{Policies: append([]string{}, policies...)})
}

// EntityPolicies returns the policies that are bound to an entity.
func (a *Admin) EntityPolicies(ctx context.Context, account, entity string) (EntityPolicies, error) {
	return get[EntityPolicies](ctx, a, entityPoliciesPath(account, entity))
}

func policyPath(account, id string) string {
	return accountPath(account) + "/policies/" + url.PathEscape(id)
}

// PutPolicy creates the policy p.ID or replaces it. Its bindings stay. The answer may have Warnings.
func (a *Admin) PutPolicy(ctx context.Context, account string, p Policy) (Policy, error) {
	return write[Policy](ctx, a, http.MethodPut, policyPath(account, p.ID), repeatable, p)
}

// Policies lists an account's policies by id.
func (a *Admin) Policies(ctx context.Context, account string) iter.Seq2[Policy, error] {
	return pages[Policy](ctx, a, accountPath(account)+"/policies", nil)
}

// Policy returns a policy.
func (a *Admin) Policy(ctx context.Context, account, id string) (Policy, error) {
	return get[Policy](ctx, a, policyPath(account, id))
}

// DeletePolicy deletes a policy with its bindings and the budgets that it brought.
func (a *Admin) DeletePolicy(ctx context.Context, account, id string) error {
	return a.remove(ctx, policyPath(account, id))
}

// BindPolicy replaces all that a policy is bound to.
func (a *Admin) BindPolicy(ctx context.Context, account, id string, b Bindings) (Bindings, error) {
	return write[Bindings](ctx, a, http.MethodPut, policyPath(account, id)+"/bindings", repeatable, b)
}

// Bindings returns what a policy is bound to.
func (a *Admin) Bindings(ctx context.Context, account, id string) (Bindings, error) {
	return get[Bindings](ctx, a, policyPath(account, id)+"/bindings")
}

// EffectivePolicies returns what counts for the calls of a key or, if key is empty, of an entity.
func (a *Admin) EffectivePolicies(ctx context.Context, account, key, entity string) (Effective, error) {
	q := url.Values{}
	setText(q, "key", key)
	setText(q, "entity", entity)
	return find[Effective](ctx, a, accountPath(account)+"/policies/effective", q)
}

// Refusals returns the latest refused checks of all live nodes, newest first.
func (a *Admin) Refusals(ctx context.Context, account string, f RefusalFilter) ([]RefusedCheck, error) {
	q := url.Values{}
	setText(q, "entity", f.Entity)
	setText(q, "key", f.Key)
	setText(q, "code", f.Code)
	setText(q, "request_id", f.RequestID)
	setTime(q, "to", f.To)
	setText(q, "member", f.Member)
	setText(q, "subject", f.Subject)
	if f.Limit > 0 {
		q.Set("limit", strconv.Itoa(f.Limit))
	}
	list, err := find[List[RefusedCheck]](ctx, a, accountPath(account)+"/refusals", q)
	return list.Items, err
}

// Ask says whether a call would pass now, and which budgets it would meet. It holds nothing, and no
// rate limit counts it.
func (a *Admin) Ask(ctx context.Context, account string, t Trial) (CheckResponse, error) {
	return write[CheckResponse](ctx, a, http.MethodPost, accountPath(account)+"/check", repeatable, t)
}

// Simulate replays the ledger's calls against budgets and policies that are only proposed. Nothing changes.
func (a *Admin) Simulate(ctx context.Context, account string, s Simulation) (Simulated, error) {
	return write[Simulated](ctx, a, http.MethodPost, accountPath(account)+"/simulations", repeatable, s)
}

// Explain says whether somebody may do something, and which of place and role decides it. Nothing changes.
func (a *Admin) Explain(ctx context.Context, account string, q Question) (Explanation, error) {
	return write[Explanation](ctx, a, http.MethodPost, accountPath(account)+"/explain", repeatable, q)
}
