package client

import (
	"context"
	"iter"
	"net/http"
	"net/url"
	"time"
)

// Key is an API key of an account: what a person, an agent or a job shows to be let through.
// Key.Secret is present once, in the answer that made it or gave it another. A key is an entity of
// type "key" below Entity: its id may be named wherever an entity may.
type Key struct {
	ID         string     `json:"id,omitempty" file:"-" readOnly:"true"`
	Name       string     `json:"name" omitted:"stays" replace:"keeps" required:"false"`
	Entity     string     `json:"entity" entity:"entity" omitted:"stays" replace:"keeps" required:"false" doc:"the entity that the key is charged to; it changes only when the key or its member is moved"`
	Member     *string    `json:"member" required:"false" readOnly:"true" doc:"the member who owns the key; null: a shared key"`
	Policies   []string   `json:"policies" omitted:"stays" replace:"keeps" required:"false" nullable:"false" doc:"bound to the key itself"`
	ExpiresAt  *time.Time `json:"expires_at" omitted:"stays" replace:"keeps" label:"expiry" required:"false" doc:"null: never"`
	Budgets    []Budget   `json:"budgets" omitted:"stays" replace:"keeps" required:"false" nullable:"false" doc:"of the key itself, besides those of its entity"`
	Secret     string     `json:"secret,omitempty" readOnly:"true" doc:"returned only once"`
	Hint       string     `json:"hint,omitempty" readOnly:"true" doc:"the first and last characters of the secret, to identify it"`
	Status     string     `json:"status,omitempty" enum:"active,archived,disabled,expired,revoked" readOnly:"true" doc:"archived: its entity is archived, and the key works again when that entity is restored"`
	LastUsedAt *time.Time `json:"last_used_at" required:"false" readOnly:"true" doc:"time of the latest event in the ledger; null: none"`
	RotatedAt  *time.Time `json:"rotated_at" required:"false" readOnly:"true"`
	OldUntil   *time.Time `json:"old_secrets_until" required:"false" readOnly:"true" doc:"when the last rotated secret expires; null: none is valid"`
	CreatedAt  *time.Time `json:"created_at,omitempty" readOnly:"true"`
	UpdatedAt  *time.Time `json:"updated_at,omitempty" readOnly:"true"`

	Own    bool   `json:"own,omitempty" file:"-" writeOnly:"true" doc:"make it the caller's personal key, whose calls count toward the caller's budgets; always true with only key:own"`
	Owner  *Owner `json:"owner,omitempty" readOnly:"true" doc:"member, by name and email"`
	Parent string `json:"parent,omitempty" readOnly:"true" doc:"of a child key: the key that made it"`

	SignIn bool `json:"sign_in,omitempty" readOnly:"true" doc:"its member's logins and trusted tokens spend through it; it has no secret"`

	OwnerWithoutRole bool `json:"owner_without_role,omitempty" readOnly:"true" doc:"it is disabled because its owner no longer has a role at its entity; it works again when that role returns, or when it moves with its owner or is handed over"`

	OwnerStatus string `json:"owner_status,omitempty" enum:"suspended,removed" readOnly:"true" doc:"how its owner has left, which disables the key; an old key may still have the status active"`

	DisabledByLead bool `json:"disabled_by_lead,omitempty" readOnly:"true" doc:"a lead has disabled it, so a lead may enable it"`

	CustomerManaged bool `json:"customer_managed,omitempty" readOnly:"true" doc:"an embedded view has made it"`

	LeadsMayRotate *bool    `json:"leads_may_rotate,omitempty" omitted:"stays" replace:"keeps" label:"rotation by leads" doc:"of a shared key: the leads of its team may rotate it, and so get its secret. A move ends that"`
	LeadsMayRaise  []string `json:"leads_may_raise,omitempty" readOnly:"true" doc:"ids of its budgets whose approval limit has something left"`

	RotationRenews bool       `json:"rotation_renews,omitempty" readOnly:"true" doc:"a policy's max_key_days has set expires_at, so a rotation extends it"`
	OutlivesPolicy bool       `json:"outlives_policy,omitempty" readOnly:"true" doc:"its secret is valid for longer than a policy's max_key_days allows a new one; rotate it"`
	OldUsedAt      *time.Time `json:"old_secrets_used_at,omitempty" readOnly:"true" doc:"when a previous secret was last accepted, to within a minute; absent: not since the last rotation"`

	Warnings []string `json:"warnings,omitempty" readOnly:"true" doc:"only in the response to a PUT: what it has cleared"`

	Stop *Stop `json:"stop,omitempty" readOnly:"true" doc:"why its calls are refused now, whatever its status"`
}

// Rotation is the body of POST …/keys/{id}/rotate.
type Rotation struct {
	OverlapMS int64 `json:"overlap_ms" required:"false" minimum:"0" maximum:"7776000000" doc:"how long previous secrets stay valid, in milliseconds; 0: no overlap"`
}

func keyPath(account, id string) string {
	return accountPath(account) + "/keys/" + url.PathEscape(id)
}

// CreateKey makes an API key. Only this answer has the key's secret. Like CreateToken, it is not
// retried if its answer is lost.
func (a *Admin) CreateKey(ctx context.Context, account string, k Key) (Key, error) {
	return write[Key](ctx, a, http.MethodPost, accountPath(account)+"/keys", once, k)
}

// Keys lists an account's API keys by id, revoked ones included. entity selects those of one
// entity; "": all.
func (a *Admin) Keys(ctx context.Context, account, entity string) iter.Seq2[Key, error] {
	q := url.Values{}
	setText(q, "entity", entity)
	return pages[Key](ctx, a, accountPath(account)+"/keys", q)
}

// Key returns an API key.
func (a *Admin) Key(ctx context.Context, account, id string) (Key, error) {
	return get[Key](ctx, a, keyPath(account, id))
}

// PutKey replaces the name, expiry and budgets of the key k.ID. If k has no budgets, the key keeps
// those that it has.
func (a *Admin) PutKey(ctx context.Context, account string, k Key) (Key, error) {
	return write[Key](ctx, a, http.MethodPut, keyPath(account, k.ID), repeatable, k)
}

// RotateKey gives a key a new secret, which is in the answer. The earlier secrets stay valid for
// the overlap.
func (a *Admin) RotateKey(ctx context.Context, account, id string, overlap time.Duration) (Key, error) {
	return write[Key](ctx, a, http.MethodPost, keyPath(account, id)+"/rotate", once, Rotation{OverlapMS: overlap.Milliseconds()})
}

// DisableKey makes Bursar refuse a key until EnableKey is called.
func (a *Admin) DisableKey(ctx context.Context, account, id string) (Key, error) {
	return write[Key](ctx, a, http.MethodPost, keyPath(account, id)+"/disable", repeatable, nil)
}

// EnableKey ends DisableKey.
func (a *Admin) EnableKey(ctx context.Context, account, id string) (Key, error) {
	return write[Key](ctx, a, http.MethodPost, keyPath(account, id)+"/enable", repeatable, nil)
}

// HandOverKey makes a member's own key a shared key of its entity, which works whatever becomes of the member.
func (a *Admin) HandOverKey(ctx context.Context, account, id string) (Key, error) {
	return write[Key](ctx, a, http.MethodPost, keyPath(account, id)+"/hand-over", repeatable, nil)
}

// RevokeKey revokes a key for good. When it returns, every node refuses the key.
func (a *Admin) RevokeKey(ctx context.Context, account, id string) error {
	return a.remove(ctx, keyPath(account, id))
}

// KeyImport is an API key whose secret another gateway has issued.
type KeyImport struct {
	Account   string     `json:"account" minLength:"1"`
	SHA256    string     `json:"sha256" pattern:"^[0-9a-f]{64}$" doc:"of the whole secret, which is sk- and 13 to 253 printable ASCII characters"`
	EndsWith  string     `json:"ends_with,omitempty" pattern:"^[!-~]{0,4}$" doc:"the secret's last 4 characters, for its hint"`
	Name      string     `json:"name" minLength:"1"`
	Entity    string     `json:"entity" minLength:"1"`
	Policies  []string   `json:"policies,omitempty"`
	Budgets   []Budget   `json:"budgets,omitempty"`
	ExpiresAt *time.Time `json:"expires_at,omitempty"`
	Disabled  bool       `json:"disabled,omitempty" doc:"the key is refused until it is enabled"`
}

// KeyLookup asks which keys have, or had, some secrets.
type KeyLookup struct {
	SHA256 []string `json:"sha256" minItems:"1" maxItems:"1000" nullable:"false" doc:"of each whole secret, in hex"`
}

// KeyMatch names the key of a secret.
type KeyMatch struct {
	SHA256  string `json:"sha256"`
	Account string `json:"account"`
	Key     string `json:"key"`
}

// ImportKey creates an API key from the digest of its secret. It needs a token for all accounts. If
// the response is lost, LookUpKeys tells whether the key was created.
func (a *Admin) ImportKey(ctx context.Context, k KeyImport) (Key, error) {
	return write[Key](ctx, a, http.MethodPost, "/v1/keys/import", once, k)
}

// LookUpKeys returns the keys of 1 to 1,000 secrets, given by their SHA-256 in hex. It leaves out
// unknown ones, and needs a token for all accounts.
func (a *Admin) LookUpKeys(ctx context.Context, digests []string) ([]KeyMatch, error) {
	found, err := write[List[KeyMatch]](ctx, a, http.MethodPost, "/v1/keys/lookup", repeatable, KeyLookup{SHA256: digests})
	return found.Items, err
}

// KeyMove is the body of POST …/keys/{id}/move.
type KeyMove struct {
	Entity string `json:"entity" minLength:"1" maxLength:"128" doc:"the entity that the key is charged to from now on"`
}

// MoveKey charges a shared key to another entity from now on. It keeps its secret, budgets, policies and child keys.
func (a *Admin) MoveKey(ctx context.Context, account, id, entity string) (Key, error) {
	return write[Key](ctx, a, http.MethodPost, keyPath(account, id)+"/move", repeatable, KeyMove{Entity: entity})
}

// KeySearch is the body of POST …/keys/search.
type KeySearch struct {
	Text string `json:"text" doc:"a key's secret, also one that was rotated; or its hint, or one end of that"`
}

// SearchKeys finds up to 100 of an account's keys by a secret or a hint. The text is sent in the body.
func (a *Admin) SearchKeys(ctx context.Context, account, text string) ([]Key, error) {
	found, err := write[List[Key]](ctx, a, http.MethodPost, accountPath(account)+"/keys/search", repeatable, KeySearch{Text: text})
	return found.Items, err
}
