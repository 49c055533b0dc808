package access

import (
	"cmp"
	"iter"
	"maps"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/plan"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// Policy is a set of rules as stored. All parts are optional. A Policy is never changed in
// place.
type Policy struct {
	ID      string `msgpack:"id"`
	Account string `msgpack:"account"`
	Name    string `msgpack:"name,omitempty"`
	Observe bool   `msgpack:"observe,omitempty"` // it refuses nothing; its budgets are soft
	Default bool   `msgpack:"default,omitempty"` // it applies to the whole account, after all others

	FullHold bool `msgpack:"full_hold,omitempty"` // gateways hold all that an answer in one piece may take
	Strict   bool `msgpack:"strict,omitempty"`    // they also lower output limits, and nothing passes without a price

	AllowUnpriced       bool `msgpack:"allow_unpriced,omitempty"`  // calls without a price pass a hard dollar budget
	RefuseUnpriced      bool `msgpack:"refuse_unpriced,omitempty"` // it states the default
	RefuseUnpricedTools bool `msgpack:"refuse_tools,omitempty"`    // gateways refuse requests that offer a hosted tool without a price
	ForbidChildKeys     bool `msgpack:"no_children,omitempty"`     // keys make no child keys, and those that exist are refused
	ConfineObjects      bool `msgpack:"confine_objects,omitempty"` // stored objects stay private, whatever ShareObjects says elsewhere
	ShareObjects        bool `msgpack:"share_objects,omitempty"`   // keys may use other projects' stored objects
	OwnNames            bool `msgpack:"own_names,omitempty"`       // a call that names an entity outside its key's own part is refused
	AnyNames            bool `msgpack:"any_names,omitempty"`       // such an entity is charged, unless another policy has OwnNames

	// WaitForApproval is how many milliseconds a gateway call that a budget refuses waits for a request for more.
	WaitForApproval int64 `msgpack:"wait_for_approval,omitempty"`
	WaitOwnKeysOnly bool  `msgpack:"wait_own_keys_only,omitempty"` // shared keys do not wait

	Models  Lists `msgpack:"models"` // names and patterns with stars
	IPs     Lists `msgpack:"ips"`    // CIDR ranges, as the control plane has normalised them
	Members Lists `msgpack:"members"`

	ModelsExcept []string `msgpack:"models_except,omitempty"` // teams to which Models does not apply, ascending

	ForbidPremiumTiers bool `msgpack:"no_premium_tiers,omitempty"`
	MaxKeyDays         int  `msgpack:"max_key_days,omitempty"` // likewise; see key_life.go

	Fallbacks []Fallback `msgpack:"fallbacks,omitempty"`

	Tools      *Lists   `msgpack:"tools,omitempty"`      // SERVER/TOOL and patterns, or HostedMCP
	Guardrails []string `msgpack:"guardrails,omitempty"` // ids; each exists as long as the policy names it

	Providers *Lists `msgpack:"providers,omitempty"` // ids and patterns

	RateLimits []RateLimit         `msgpack:"rate_limits,omitempty"`
	Concurrent int64               `msgpack:"concurrent,omitempty"` // live reservations; 0: no cap
	Budgets    []schema.Assignment `msgpack:"budgets,omitempty"`    // assignments for each entity that it is bound to; without entity and id

	Allowance *plan.Allowance `msgpack:"allowance,omitempty"` // see plan_allowance.go

	// Home has the entities at which its maker could write policies. Empty: the account. It never changes.
	Home []string `msgpack:"home,omitempty"`

	// Deferred says that its entities may be behind it, because they are too many for one entry; see fsm.PolicySource.
	Deferred bool `msgpack:"deferred,omitempty"`

	Version   uint64 `msgpack:"version"` // log index of the last change
	CreatedAt int64  `msgpack:"created_at"`
	UpdatedAt int64  `msgpack:"updated_at"`

	// ObservedUntil is when a plan last ceased to observe. Calls that began before that leave no debt.
	ObservedUntil int64 `msgpack:"observed_until,omitempty"`
}

// MaxWaitForApproval bounds Policy.WaitForApproval: half an hour, which the proxies of deploy/ allow.
const MaxWaitForApproval = 30 * 60_000

// Lists say what passes: nothing that Block names, and if Allow is not empty, only what Allow
// names.
type Lists struct {
	Allow []string `msgpack:"a,omitempty"`
	Block []string `msgpack:"b,omitempty"`
}

// ProviderLists returns the lists of providers, which are empty if the policy has none.
func (p *Policy) ProviderLists() Lists {
	if p.Providers == nil {
		return Lists{}
	}
	return *p.Providers
}

// RateLimit allows Limit of a capability in each period, and up to Burst at once.
type RateLimit struct {
	Capability string `msgpack:"c"`
	Limit      int64  `msgpack:"l"`
	Every      Every  `msgpack:"e"`
	Burst      int64  `msgpack:"b"`
	Per        Per    `msgpack:"p,omitempty"` // empty: PerKey if the policy is bound to a key or is the default, else PerBinding
}

// Every is the period of a rate limit.
type Every string

// Periods has the length of each period, in milliseconds.
var Periods = map[Every]int64{"second": 1_000, "minute": 60_000, "hour": 3_600_000, "day": 86_400_000}

// Per says which calls share a bucket of a rate limit.
type Per string

// Values of Per.
const (
	PerKey     Per = "key"     // the calls of one key; without a key, those of the entity that the call names first, if it exists
	PerBinding Per = "binding" // all calls that the policy's binding covers
	PerMember  Per = "member"  // the calls of one member
)

// Binding applies a policy to an entity, which may be a key, and to everything below it.
type Binding struct {
	Policy string `msgpack:"p"`
	Entity string `msgpack:"e"`
	Since  int64  `msgpack:"s"`

	Borrowed bool `msgpack:"b,omitempty"` // the member who bound the policy could not change it, and does not gain that by binding

	// SetAt is the highest entity, at or above Entity, at which somebody who has bound the policy had the right to. Empty:
	// that is not known, as before cluster version 7. See Rank.
	SetAt string `msgpack:"t,omitempty"`
}

// Policy returns a policy by its id, or nil.
func (s *State) Policy(account, id string) *Policy {
	if s == nil {
		return nil
	}
	return s.policies[schema.EntityID{Account: account, ID: id}]
}

// DropZones is fsm.DropZones for a policy's budgets. They replace its own, or by a change of plans another policy's.
func (s *State) DropZones(p *Policy) {
	var own, others []*schema.Assignment
	if s != nil && slices.ContainsFunc(p.Budgets,
		func(b schema.Assignment) bool { return b.Cadence.Every == schema.EveryNever }) {
		for id, stored := range s.policies {
			if id.Account == p.Account && id.ID == p.ID {
				own = fsm.Pointers(stored.Budgets)
			} else if id.Account == p.Account {
				others = append(others, fsm.Pointers(stored.Budgets)...)
			}
		}
	}
	slices.SortFunc(others, func(a, b *schema.Assignment) int {
		return cmp.Compare(a.Cadence.Timezone,
			b.Cadence.Timezone)
	})
	fsm.DropZones(p.Budgets, own, others)
}

// Bound returns the policies bound to an entity, in ascending order. The caller must not change the
// slice.
func (s *State) Bound(account, entity string) []Binding {
	if s == nil {
		return nil
	}
	return s.bound[schema.EntityID{Account: account, ID: entity}]
}

// Binding returns the binding of a policy to an entity.
func (s *State) Binding(account, policy, entity string) (b Binding, found bool) {
	at, found := s.findBinding(account, Binding{Policy: policy, Entity: entity})
	if !found {
		return b, false
	}
	return s.Bound(account, entity)[at], true
}

// Default returns the account's default policy, or nil.
func (s *State) Default(account string) *Policy {
	if s == nil {
		return nil
	}
	return s.Policy(account, s.defaults[account])
}

// ConfinesEntities reports whether an enforced policy that confines objects is bound to an entity of the account other than a key.
func (s *State) ConfinesEntities(account string) bool {
	if s == nil || s.policyCount[account] == 0 {
		return false
	}
	for id, p := range s.policies {
		if id.Account != account || !p.ConfineObjects || p.Observe {
			continue
		}
		for entity := range s.bindings[id] {
			if s.keys[schema.EntityID{Account: account, ID: entity}] == nil {
				return true
			}
		}
	}
	return false
}

// BindingsNear yields some of a policy's Bindings in no order: at least those in a part and above it.
func (s *State) BindingsNear(v *fsm.View, account, policy string, part fsm.Subtrees) iter.Seq[string] {
	all := s.bindings[schema.EntityID{Account: account, ID: policy}]
	const few = 16 // they cost less than the part
	near, isSmall := []string(nil), false
	if len(all) > few {
		near, isSmall = v.SmallPart(account, part)
	}
	if !isSmall {
		v.CountRows(len(all))
		return maps.Keys(all)
	}
	for _, root := range part {
		near = append(near, Chain(v, account, root)...)
	}
	near = slices.DeleteFunc(near, func(id string) bool { return !all[id] })
	sorting.Strings(near)
	return slices.Values(slices.Compact(near))
}

// Bindings returns the entities that a policy is bound to, in ascending order.
func (s *State) Bindings(account, policy string) []string {
	return sorting.Keys(s.bindings[schema.EntityID{Account: account, ID: policy}])
}

// IsBound reports whether a policy is bound to anything.
func (s *State) IsBound(account, policy string) bool {
	return len(s.bindings[schema.EntityID{Account: account, ID: policy}]) > 0
}

// AtHome reports whether a policy still belongs to its Home: nobody who could change it has bound it.
func (s *State) AtHome(p *Policy) bool {
	for entity := range s.bindings[schema.EntityID{Account: p.Account, ID: p.ID}] {
		if at, _ := s.findBinding(p.Account, Binding{Policy: p.ID, Entity: entity}); !s.Bound(p.Account, entity)[at].Borrowed {
			return false
		}
	}
	return !p.Default
}

// targets returns the entities that have a policy's budgets: those that it is bound to, and the
// root of an account whose default it is.
func (s *State) targets(p *Policy) map[string]bool {
	out := map[string]bool{}
	for e := range s.bindings[schema.EntityID{Account: p.Account, ID: p.ID}] {
		out[e] = true
	}
	if p.Default {
		out[p.Account] = true
	}
	return out
}

func (s *State) keepPolicy(p *Policy) {
	id := schema.EntityID{Account: p.Account, ID: p.ID}
	if s.policies[id] == nil {
		s.policyCount[p.Account]++
	}
	s.policies[id] = p
	if p.Default {
		s.defaults[p.Account] = p.ID
	} else if s.defaults[p.Account] == p.ID {
		delete(s.defaults, p.Account)
	}
}

func (s *State) keepBinding(account string, b Binding) {
	of, to := schema.EntityID{Account: account, ID: b.Entity}, schema.EntityID{Account: account, ID: b.Policy}
	at, found := s.findBinding(account, b)
	if found {
		s.bound[of] = slices.Clone(s.bound[of])
		s.bound[of][at] = b
		return
	}
	s.bound[of] = slices.Insert(slices.Clone(s.bound[of]), at, b)
	if s.bindings[to] == nil {
		s.bindings[to] = map[string]bool{}
	}
	s.bindings[to][b.Entity] = true
}

func (s *State) dropBinding(account string, b Binding) {
	of, to := schema.EntityID{Account: account, ID: b.Entity}, schema.EntityID{Account: account, ID: b.Policy}
	at, found := s.findBinding(account, b)
	if !found {
		return
	}
	if s.bound[of] = slices.Delete(slices.Clone(s.bound[of]), at, at+1); len(s.bound[of]) == 0 {
		delete(s.bound, of)
	}
	if delete(s.bindings[to], b.Entity); len(s.bindings[to]) == 0 {
		delete(s.bindings, to)
	}
}

// findBinding returns the place of a binding among those of its entity.
func (s *State) findBinding(account string, b Binding) (at int, found bool) {
	return slices.BinarySearchFunc(s.bound[schema.EntityID{Account: account, ID: b.Entity}], b.Policy,
		func(x Binding, id string) int {
			switch {
			case x.Policy < id:
				return -1
			case x.Policy > id:
				return 1
			}
			return 0
		})
}

// OptsOut reports whether a policy lifts a protection that every account has. That concerns the whole account: its
// calls can pass the budgets above it, charge other projects, or read their objects.
func (p *Policy) OptsOut() bool { return p.AllowUnpriced || p.AnyNames || p.ShareObjects }
