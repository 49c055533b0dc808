package schema

import (
	"encoding/json"
	"time"

	"github.com/bursar-dev/bursar/internal/secreturl"
)

// The audit trail keeps a document of each thing before and after a change: JSON in the form of the
// API, without secrets. The bytes are part of the replicated state.

type accountDocument struct {
	ID        string `json:"id"`
	Name      string `json:"name"`
	Frozen    bool   `json:"frozen"`
	Timezone  string `json:"timezone"`
	CreatedAt string `json:"created_at"`
	UpdatedAt string `json:"updated_at"`

	Pseudonymize []string `json:"pseudonymize,omitempty"`
	AlignBudgets bool     `json:"align_budgets,omitempty"`

	RefuseUnknownEntities bool `json:"refuse_unknown_entities,omitempty"`
}

func (a *Account) Document() any {
	return accountDocument{
		ID: a.ID, Name: a.Name, Frozen: a.Frozen, Timezone: a.Zone(), CreatedAt: Timestamp(a.CreatedAt),
		UpdatedAt:    Timestamp(a.UpdatedAt),
		Pseudonymize: a.Pseudonyms.Covered(), AlignBudgets: a.AlignBudgets, RefuseUnknownEntities: a.RefuseUnknownEntities,
	}
}

type entityTypeDocument struct {
	ID      string   `json:"id"`
	Name    string   `json:"name"`
	Parents []string `json:"parents"`
}

func (e *EntityType) Document() any {
	return entityTypeDocument{ID: e.ID, Name: e.Name, Parents: list(e.Parents)}
}

type capabilityDocument struct {
	ID       string `json:"id"`
	Unit     string `json:"unit"`
	Decimals uint8  `json:"decimals"`
	FromCost string `json:"from_cost,omitempty"`

	FeatureRates map[string]string `json:"feature_rates,omitempty"`
}

func (c *Capability) Document() any {
	return capabilityDocument{ID: c.ID, Unit: c.Unit, Decimals: c.Decimals, FromCost: c.FromCost.String(), FeatureRates: c.Features.Now().Texts()}
}

type EntityDocument struct {
	ID         string            `json:"id"`
	Type       string            `json:"type"`
	Parent     string            `json:"parent,omitempty"`
	Name       string            `json:"name"`
	Metadata   map[string]string `json:"metadata,omitempty"`
	Archived   bool              `json:"archived"`
	ArchivedBy string            `json:"archived_by,omitempty"`
	Observe    *bool             `json:"observe,omitempty"`
	CreatedAt  string            `json:"created_at"`
	UpdatedAt  string            `json:"updated_at"`
}

func (e *Entity) Document() any {
	return EntityDocument{
		ID: e.ID, Type: e.Type, Parent: e.Parent, Name: e.Name, Metadata: e.Metadata, Observe: e.Observe.Observes(),
		Archived: e.Archived, ArchivedBy: e.ArchivedBy, CreatedAt: Timestamp(e.CreatedAt),
		UpdatedAt: Timestamp(e.UpdatedAt),
	}
}

type CadenceDocument struct {
	Every    Every  `json:"every"`
	Count    int32  `json:"count,omitempty"`
	Timezone string `json:"timezone"`
	Anchor   string `json:"anchor,omitempty"`
}

func CadenceDocumentOf(c Cadence) CadenceDocument {
	d := CadenceDocument{Every: c.Every, Count: c.Count, Timezone: c.Timezone}
	if c.Anchored {
		d.Anchor = Timestamp(c.Anchor)
	}
	return d
}

type assignmentDocument struct {
	ID          string          `json:"id"`
	Entity      string          `json:"entity"`
	Capability  string          `json:"capability"`
	Limit       *int64          `json:"limit"`
	Cadence     CadenceDocument `json:"cadence"`
	Enforcement Enforcement     `json:"enforcement"`
	Mode        Mode            `json:"mode"`
	Scope       []string        `json:"scope"`
	Thresholds  []int           `json:"alert_thresholds"`
	Backfill    bool            `json:"backfill"`
	Policy      string          `json:"policy,omitempty"`
	Models      []string        `json:"models,omitempty"`
	Subject     string          `json:"subject,omitempty"`
	Default     string          `json:"default,omitempty"`
	CarryOver   *CarryDocument  `json:"carry_over,omitempty"`
	Guarantee   bool            `json:"guarantee_allocations,omitempty"`
	LowBalance  int64           `json:"low_balance,omitempty"`
	CreatedAt   string          `json:"created_at"`
	UpdatedAt   string          `json:"updated_at"`
}

// CarryDocument is a carry-over in the audit trail.
type CarryDocument struct {
	Max  int64 `json:"max"`
	Debt bool  `json:"debt"`
}

func (a *Assignment) Document() any {
	d := assignmentDocument{
		ID: a.ID, Entity: a.Entity, Capability: a.Capability, Cadence: CadenceDocumentOf(a.Cadence),
		Enforcement: a.Enforcement, Mode: a.Mode, Scope: list(a.Scope), Thresholds: list(a.Thresholds), Backfill: a.Backfill, Policy: a.Policy,
		Models: a.Models, Subject: a.Subject, Default: a.Default, Guarantee: a.Guarantee, LowBalance: a.LowBalance,
		CreatedAt: Timestamp(a.CreatedAt), UpdatedAt: Timestamp(a.UpdatedAt),
	}
	if !a.Unlimited {
		d.Limit = &a.Limit
	}
	d.CarryOver = a.CarryDocument()
	return d
}

// CarryDocument returns nil if nothing carries over.
func (a *Assignment) CarryDocument() *CarryDocument {
	if !a.Carries() {
		return nil
	}
	return &CarryDocument{a.CarryMax, a.CarryDebt}
}

type raiseDocument struct {
	ID        string `json:"id"`
	Amount    int64  `json:"amount"`
	Until     string `json:"until"`
	Reason    string `json:"reason"`
	Request   string `json:"request,omitempty"`
	CreatedAt string `json:"created_at"`
}

func (g *Raise) Document() any {
	return raiseDocument{
		ID: g.ID, Amount: g.Amount, Until: Timestamp(g.Until), Reason: g.Reason, Request: g.Request,
		CreatedAt: Timestamp(g.CreatedAt),
	}
}

type tokenDocument struct {
	ID        string  `json:"id"`
	Name      string  `json:"name"`
	Role      Role    `json:"role"`
	Account   *string `json:"account"`
	ExpiresAt *string `json:"expires_at"`
	CreatedAt string  `json:"created_at"`
}

// Document leaves out the digest. It is not the secret, but secrets are compared with it.
func (k *Token) Document() any {
	d := tokenDocument{ID: k.ID, Name: k.Name, Role: k.Role, CreatedAt: Timestamp(k.CreatedAt)}
	if k.Account != "" {
		d.Account = &k.Account
	}
	if k.ExpiresAt != 0 {
		at := Timestamp(k.ExpiresAt)
		d.ExpiresAt = &at
	}
	return d
}

type nodeDocument struct {
	ID         string `json:"id"`
	Num        uint16 `json:"num"`
	Addr       string `json:"addr"`
	AdmittedAt string `json:"admitted_at"`
	RemovedAt  string `json:"removed_at,omitempty"`

	SegmentsLost int    `json:"segments_lost,omitempty"` // see RemoveNode
	ReplacedBy   string `json:"replaced_by,omitempty"`
	Removing     bool   `json:"removing,omitempty"`
}

func (n *Node) Document() nodeDocument {
	d := nodeDocument{ID: n.Name, Num: uint16(n.Num), Addr: n.Addr, AdmittedAt: Timestamp(n.AdmittedAt)}
	if n.RemovedAt != 0 {
		d.RemovedAt = Timestamp(n.RemovedAt)
	}
	d.Removing = n.Removing
	return d
}

// ForfeitDocument is the "to" of a node.forfeit or node.free_leases: how much of the node's leases was given up, and in
// how many budgets.
type ForfeitDocument struct {
	ID      string `json:"id"`
	Charge  bool   `json:"charge"`
	Budgets int    `json:"budgets"`

	// By capability.
	Charged map[string]int64 `json:"charged,omitempty"`
	Freed   map[string]int64 `json:"freed,omitempty"`
}

// RestoreDocument is the "from" and "to" of a cluster.restore.
type RestoreDocument struct {
	ID         string `json:"id"` // id of the cluster
	At         string `json:"at"` // time of the backup, or of the restore
	Nodes      int    `json:"nodes"`
	InDoubt    string `json:"in_doubt,omitempty"` // what happened to the leases of the earlier nodes
	DoubtUntil string `json:"doubt_until,omitempty"`
}

// EndDoubtDocument is the "to" of a cluster.end_doubt.
type EndDoubtDocument struct {
	Budgets int `json:"budgets"` // in which leases were freed
}

// Timestamp writes Unix milliseconds as RFC 3339 in UTC.
func Timestamp(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339Nano) }

// list turns a nil list into an empty one, as the API writes it.
func list[T any](l []T) []T {
	if l == nil {
		return []T{}
	}
	return l
}

// SecretURL is a URL that may hold a token, as a field of an audit document of type map[string]any.
// The trail has only its mask.
type SecretURL struct {
	URL    string
	Sealed string // the whole URL in encrypted form, if URL is a mask already; it is only compared
}

// MarshalJSON writes the URL whole, for replay.AuditKeepsURLs.
func (u SecretURL) MarshalJSON() ([]byte, error) { return json.Marshal(u.URL) }

// MaskURLs changes the documents of one entry in place. Two masks may look alike, so a new url adds the field url_changed.
func MaskURLs(from, to any) {
	before, _ := from.(map[string]any)
	after, _ := to.(map[string]any)
	for name, value := range before {
		if old, isURL := value.(SecretURL); isURL && after != nil && after[name] != old {
			after[name+"_changed"] = true
		}
	}
	for _, document := range []map[string]any{before, after} {
		for name, value := range document {
			if u, isURL := value.(SecretURL); isURL {
				document[name] = secreturl.Mask(u.URL)
			}
		}
	}
}
