package schema

import (
	"encoding/json"
	"time"

	"github.com/bursar-dev/bursar/internal/secreturl"
)

// An audit entry describes a resource before and after a change by two documents. A document is JSON in the format of
// the API, without secrets. The encoded documents are part of the replicated state, so all replicas must write the same
// bytes.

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

// Document returns the account as the audit trail records it.
func (a *Account) Document() any {
	return accountDocument{
		ID: a.ID, Name: a.Name, Frozen: a.Frozen, Timezone: a.Zone(), CreatedAt: Timestamp(a.CreatedAt),
		UpdatedAt:    Timestamp(a.UpdatedAt),
		Pseudonymize: a.Pseudonyms.Covered(), AlignBudgets: a.AlignBudgets, RefuseUnknownEntities: a.RefuseUnknownEntities,
	}
}

type deletionDocument struct {
	PurgeAt string `json:"purge_at"`
}

// Document returns an account's deletion as the audit trail records it.
func (d *Deletion) Document() any { return deletionDocument{Timestamp(d.PurgeAt)} }

type entityTypeDocument struct {
	ID      string   `json:"id"`
	Name    string   `json:"name"`
	Parents []string `json:"parents"`
}

// Document returns the entity type as the audit trail records it.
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

// Document returns the capability as the audit trail records it.
func (c *Capability) Document() any {
	return capabilityDocument{ID: c.ID, Unit: c.Unit, Decimals: c.Decimals, FromCost: c.FromCost.String(), FeatureRates: c.Features.Now().Texts()}
}

// EntityDocument is the JSON form of an entity in the audit trail.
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

// Document returns the entity as the audit trail records it.
func (e *Entity) Document() any {
	return EntityDocument{
		ID: e.ID, Type: e.Type, Parent: e.Parent, Name: e.Name, Metadata: e.Metadata, Observe: e.Observe.Observes(),
		Archived: e.Archived, ArchivedBy: e.ArchivedBy, CreatedAt: Timestamp(e.CreatedAt),
		UpdatedAt: Timestamp(e.UpdatedAt),
	}
}

// CadenceDocument is the JSON form of a budget's reset schedule in the audit trail.
type CadenceDocument struct {
	Every    Every  `json:"every"`
	Count    int32  `json:"count,omitempty"`
	Timezone string `json:"timezone"`
	Anchor   string `json:"anchor,omitempty"`
}

// CadenceDocumentOf returns a budget's reset schedule as the audit trail records it.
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

// Document returns the assignment as the audit trail records it.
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

// CarryDocument is the JSON form of a budget's carry-over settings in the audit trail.
type CarryDocument struct {
	Max  int64 `json:"max"`
	Debt bool  `json:"debt"`
}

// CarryDocument returns the assignment's carry-over settings for the audit trail, or nil if carry-over is off.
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

// Document returns the raise as the audit trail records it.
func (r *Raise) Document() any {
	return raiseDocument{
		ID: r.ID, Amount: r.Amount, Until: Timestamp(r.Until), Reason: r.Reason, Request: r.Request,
		CreatedAt: Timestamp(r.CreatedAt),
	}
}

type tokenDocument struct {
	ID        string  `json:"id"`
	Name      string  `json:"name"`
	Role      Role    `json:"role"`
	Account   *string `json:"account"`
	ExpiresAt *string `json:"expires_at"`
	CreatedAt string  `json:"created_at"`

	Permissions []string `json:"permissions,omitempty"`
}

// Document returns the token as the audit trail records it. The digest of the secret is omitted, because authentication
// compares secrets with that digest.
func (t *Token) Document() any {
	d := tokenDocument{ID: t.ID, Name: t.Name, Role: t.Role, CreatedAt: Timestamp(t.CreatedAt), Permissions: t.Permissions}
	if t.Account != "" {
		d.Account = &t.Account
	}
	if t.ExpiresAt != 0 {
		at := Timestamp(t.ExpiresAt)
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

	// SegmentsLost counts the ledger files of which the remaining nodes had no verified copy when this node was
	// removed. ReplacedBy names the node that takes this node's place.
	SegmentsLost int    `json:"segments_lost,omitempty"`
	ReplacedBy   string `json:"replaced_by,omitempty"`
	Removing     bool   `json:"removing,omitempty"`
}

// Document returns the node as the audit trail records it.
func (n *Node) Document() nodeDocument {
	d := nodeDocument{ID: n.Name, Num: uint16(n.Num), Addr: n.Addr, AdmittedAt: Timestamp(n.AdmittedAt)}
	if n.RemovedAt != 0 {
		d.RemovedAt = Timestamp(n.RemovedAt)
	}
	d.Removing = n.Removing
	return d
}

// ForfeitDocument describes the result of the audit actions node.forfeit and node.free_leases: how much of a node's
// leases was given up, and in how many budgets.
type ForfeitDocument struct {
	ID      string `json:"id"`
	Charge  bool   `json:"charge"`
	Budgets int    `json:"budgets"`

	// Charged and Freed map each capability to the leased amount that was charged as usage or returned to the budgets.
	Charged map[string]int64 `json:"charged,omitempty"`
	Freed   map[string]int64 `json:"freed,omitempty"`
}

// RestoreDocument describes the cluster before or after a restore from a backup, for the audit action cluster.restore.
// ID is the cluster's ID. At is the time of the backup in the first document, and the time of the restore in the
// second.
type RestoreDocument struct {
	ID    string `json:"id"`
	At    string `json:"at"`
	Nodes int    `json:"nodes"`
	// InDoubt says what the restore did with the amounts that the old cluster's nodes had leased, and may have spent:
	// free them after a wait, free them at once, or charge them as usage.
	InDoubt    string `json:"in_doubt,omitempty"`
	DoubtUntil string `json:"doubt_until,omitempty"`
}

// EndDoubtDocument describes the result of the audit action cluster.end_doubt, which frees the leases from before a
// restore. Budgets is the number of budgets in which leases were freed.
type EndDoubtDocument struct {
	Budgets int `json:"budgets"`
}

// Timestamp formats a time in Unix milliseconds as RFC 3339 in UTC.
func Timestamp(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339Nano) }

// list replaces a nil slice with an empty slice, so that JSON shows [] as the API does, and not null.
func list[T any](l []T) []T {
	if l == nil {
		return []T{}
	}
	return l
}

// SecretURL marks a URL that may contain a token, as a value in an audit document of type map[string]any. MaskURLs
// masks the URL before the audit trail stores the document.
type SecretURL struct {
	URL string
	// Sealed is the full URL in encrypted form, set when the field URL is already masked. It only serves to detect that
	// the full URL changed.
	Sealed string
}

// MarshalJSON writes the URL unmasked. Replaying old log entries needs this, because their audit entries kept the full
// URL (replay.AuditKeepsURLs).
func (u SecretURL) MarshalJSON() ([]byte, error) { return json.Marshal(u.URL) }

// MaskURLs masks each SecretURL in the two documents of an audit entry, in place. Different URLs may have the same
// mask, so a changed URL also adds a field such as url_changed to the second document.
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
