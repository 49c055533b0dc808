package access

import (
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// keyDocument is a key in the audit trail. It has no digest, because a digest is what a caller's
// secret is compared with.
type keyDocument struct {
	ID        string  `json:"id"`
	Name      string  `json:"name"`
	Entity    string  `json:"entity"`
	Hint      string  `json:"hint"`
	Disabled  bool    `json:"disabled"`
	ExpiresAt *string `json:"expires_at"`
	RevokedAt *string `json:"revoked_at,omitempty"`
	RotatedAt *string `json:"rotated_at,omitempty"`
	OldUntil  *string `json:"old_until,omitempty"` // when the last replaced secret ends

	Policies  []string `json:"policies"`
	CreatedAt *string  `json:"created_at"`
	Parent    string   `json:"parent,omitempty"`
	ByLead    bool     `json:"disabled_by_lead,omitempty"`

	LeadsRotate bool `json:"leads_may_rotate,omitempty"`
	Renews      bool `json:"rotation_renews,omitempty"`
}

func (k *Key) document(s *State) any {
	policies := []string{}
	for _, b := range s.Bound(k.Account, k.ID) {
		policies = append(policies, b.Policy)
	}
	return keyDocument{
		ID: k.ID, Name: k.Name, Entity: k.Entity, Hint: k.Hint, Disabled: k.Disabled, ExpiresAt: timestamp(k.ExpiresAt),
		RevokedAt: timestamp(k.RevokedAt), RotatedAt: timestamp(k.RotatedAt), OldUntil: timestamp(k.OldUntil()), CreatedAt: timestamp(k.CreatedAt), Policies: policies, Parent: k.Parent,
		ByLead: k.ByLead, LeadsRotate: k.LeadsRotate, Renews: k.Renews,
	}
}

// loginDocument is a login, or the program that asks for one, in the audit trail.
type loginDocument struct {
	ID      string   `json:"id,omitempty"`
	Member  string   `json:"member,omitempty"`
	Key     string   `json:"key,omitempty"`
	Client  string   `json:"client"`
	IP      string   `json:"ip"`
	Control bool     `json:"control"`
	Factors []string `json:"factors,omitempty"`
}

func (c Client) document() loginDocument {
	return loginDocument{Client: c.Name, IP: c.IP, Control: c.Control}
}

func (l *Login) document() loginDocument {
	d := l.Client.document()
	d.ID, d.Member, d.Key, d.Factors = l.ID, l.Member, l.Key, l.Factors
	return d
}

type policyDocument struct {
	ID         string           `json:"id"`
	Name       string           `json:"name"`
	Mode       string           `json:"mode"`
	Models     listsDocument    `json:"models"`
	IPs        listsDocument    `json:"ips"`
	Members    listsDocument    `json:"members"`
	RateLimits []limitDocument  `json:"rate_limits"`
	Concurrent int64            `json:"concurrent,omitempty"`
	Budgets    []budgetDocument `json:"budgets"`
	Default    bool             `json:"default"`
	Holds      string           `json:"holds,omitempty"`
	Strict     bool             `json:"strict,omitempty"`
	Fallbacks  []Fallback       `json:"fallbacks,omitempty"`

	AllowUnpriced       bool `json:"allow_unpriced,omitempty"`
	RefuseUnpriced      bool `json:"refuse_unpriced,omitempty"`
	RefuseUnpricedTools bool `json:"refuse_unpriced_tools,omitempty"`
	ForbidChildKeys     bool `json:"forbid_child_keys,omitempty"`
	ForbidPremiumTiers  bool `json:"forbid_premium_tiers,omitempty"`
	ConfineObjects      bool `json:"confine_objects,omitempty"`
	ShareObjects        bool `json:"share_objects,omitempty"`

	NamedEntities string   `json:"named_entities,omitempty"`
	ModelsExcept  []string `json:"models_except,omitempty"`
	MaxKeyDays    int      `json:"max_key_days,omitempty"`

	WaitForApproval int64 `json:"wait_for_approval_ms,omitempty"`
	WaitOwnKeysOnly bool  `json:"wait_own_keys_only,omitempty"`

	Tools      *listsDocument `json:"tools,omitempty"`
	Providers  *listsDocument `json:"providers,omitempty"`
	Guardrails []string       `json:"guardrails,omitempty"`

	Allowance *fsm.AllowanceDocument `json:"allowance,omitempty"`
}

type listsDocument struct {
	Allow []string `json:"allow"`
	Block []string `json:"block"`
}

type limitDocument struct {
	Capability string `json:"capability"`
	Limit      int64  `json:"limit"`
	Every      Every  `json:"every"`
	Burst      int64  `json:"burst"`
	Per        Per    `json:"per,omitempty"`
}

type budgetDocument struct {
	Capability  string             `json:"capability"`
	Limit       *int64             `json:"limit"`
	Every       schema.Every       `json:"every"`
	Count       int32              `json:"count,omitempty"`
	Timezone    string             `json:"timezone"`
	Anchor      *string            `json:"anchor,omitempty"`
	Enforcement schema.Enforcement `json:"enforcement"`
	Models      []string           `json:"models,omitempty"`

	CarryOver *schema.CarryDocument `json:"carry_over,omitempty"`
}

func (p *Policy) document() any {
	d := policyDocument{
		ID: p.ID, Name: p.Name, Mode: "enforce", Models: p.Models.document(), IPs: p.IPs.document(), Members: p.Members.document(),
		RateLimits: []limitDocument{}, Concurrent: p.Concurrent, Budgets: []budgetDocument{}, Default: p.Default, Fallbacks: p.Fallbacks,
		AllowUnpriced: p.AllowUnpriced, RefuseUnpriced: p.RefuseUnpriced, RefuseUnpricedTools: p.RefuseUnpricedTools, ForbidChildKeys: p.ForbidChildKeys,
		ConfineObjects: p.ConfineObjects, WaitForApproval: p.WaitForApproval, WaitOwnKeysOnly: p.WaitOwnKeysOnly, Guardrails: p.Guardrails, Strict: p.Strict,
		ModelsExcept: p.ModelsExcept, ForbidPremiumTiers: p.ForbidPremiumTiers, Allowance: fsm.AllowanceDocumentOf(p.Allowance),
		MaxKeyDays: p.MaxKeyDays, ShareObjects: p.ShareObjects,
	}
	if p.OwnNames {
		d.NamedEntities = "own"
	}
	if p.AnyNames {
		d.NamedEntities = "any"
	}
	if p.Providers != nil {
		d.Providers = new(p.Providers.document())
	}
	if p.Tools != nil {
		d.Tools = new(p.Tools.document())
	}
	if p.Observe {
		d.Mode = "observe"
	}
	if p.FullHold {
		d.Holds = "full"
	}
	for _, l := range p.RateLimits {
		d.RateLimits = append(d.RateLimits, limitDocument(l))
	}
	for _, b := range p.Budgets {
		x := budgetDocument{Capability: b.Capability, Every: b.Cadence.Every, Count: b.Cadence.Count, Timezone: b.Cadence.Timezone, Anchor: timestamp(b.Cadence.Anchor), Enforcement: b.Enforcement, Models: b.Models}
		x.CarryOver = b.CarryDocument()
		if !b.Unlimited {
			x.Limit = &b.Limit
		}
		d.Budgets = append(d.Budgets, x)
	}
	return d
}

func (l Lists) document() listsDocument {
	return listsDocument{Allow: append([]string{}, l.Allow...), Block: append([]string{}, l.Block...)}
}

// bindingsDocument is a change of a policy's bindings in the audit trail. It names what has changed
// and counts the rest, which may be thousands.
type bindingsDocument struct {
	Count   int      `json:"bindings"`
	Unbound []string `json:"unbound,omitempty"`
	Bound   []string `json:"bound,omitempty"`
}

// timestamp writes Unix milliseconds as the API does; nil for 0.
func timestamp(ms int64) *string {
	if ms == 0 {
		return nil
	}
	s := time.UnixMilli(ms).UTC().Format(time.RFC3339Nano)
	return &s
}
