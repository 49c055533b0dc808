package schema

import (
	"time"

	"github.com/bursar-dev/bursar/internal/message"
)

// Account is a tenant. Its id is also the id of its root entity.
type Account struct {
	ID        string `msgpack:"id"`
	Name      string `msgpack:"name"`
	Frozen    bool   `msgpack:"frozen,omitempty"`
	Timezone  string `msgpack:"timezone,omitempty"` // in which its usage is summed; an IANA name, empty is UTC
	CreatedAt int64  `msgpack:"created_at"`         // Unix milliseconds, like every time in this package
	UpdatedAt int64  `msgpack:"updated_at"`

	Pseudonyms *Pseudonyms `msgpack:"pseudonyms,omitempty"` // nil: it has never had any

	// AlignBudgets counts only under replay.ProtectionsNeedPolicies.
	AlignBudgets bool `msgpack:"align_budgets,omitempty"`

	// RefuseUnknownEntities has nodes refuse a check that names no existing entity.
	RefuseUnknownEntities bool `msgpack:"refuse_unknown_entities,omitempty"`
}

// Zone returns the name of the account's time zone.
func (a *Account) Zone() string {
	if a.Timezone == "" {
		return "UTC"
	}
	return a.Timezone
}

// Token is a stored access token. Of its secret, only a digest exists.
type Token struct {
	ID        string   `msgpack:"id"` // "tok_" and a ULID
	Name      string   `msgpack:"name"`
	Role      Role     `msgpack:"role"`
	Account   string   `msgpack:"account,omitempty"` // empty: all accounts
	Digest    [32]byte `msgpack:"digest"`            // SHA-256 of the secret
	ExpiresAt int64    `msgpack:"expires_at,omitempty"`
	CreatedAt int64    `msgpack:"created_at"`
	Member    string   `msgpack:"member,omitempty"` // who made it, himself or by a token of his; empty: no member
}

// EndsWithMaker reports whether a token lasts only as long as the access of the member who made it. A service token runs an
// application for others, as a shared API key does.
func (k *Token) EndsWithMaker() bool { return k.Member != "" && k.Role != RoleService }

// Master reports whether the token can do everything, in every account, at a time.
func (k *Token) Master(now int64) bool {
	return k.Role == RoleRoot && k.Account == "" && (k.ExpiresAt == 0 || k.ExpiresAt > now)
}

// Role is what a token may do.
type Role string

// The roles.
const (
	RoleRoot    Role = "root"    // everything, both planes
	RoleAdmin   Role = "admin"   // the control plane
	RoleAuditor Role = "auditor" // reads of the control plane
	RoleService Role = "service" // the data plane
	RoleBackup  Role = "backup"  // taking backups, and nothing else
)

// Deletion records the closing of an account, and is its tombstone in the end. It is replaced, never changed.
type Deletion struct {
	Account   string        `msgpack:"a"`
	Stage     DeletionStage `msgpack:"s"`
	DeletedAt int64         `msgpack:"d"`
	PurgeAt   int64         `msgpack:"p"`
	PurgedAt  int64         `msgpack:"e,omitempty"`

	// While purging: the name of the rule that is next, and the last key that it has seen.
	Rule  string `msgpack:"r,omitempty"`
	After []byte `msgpack:"k,omitempty"`

	Scrub uint64 `msgpack:"x,omitempty"` // the entry that requested the scrub of its bytes; see Scrubs
	// Archived says that an archive is known to have had files of the account, and ArchiveCleared that the
	// leader has deleted all that it found there.
	Archived       bool `msgpack:"h,omitempty"`
	ArchiveCleared bool `msgpack:"c,omitempty"`
	// SealedRows keeps state.sealedRows from falling when the newest file of rows was the account's.
	SealedRows uint64 `msgpack:"n,omitempty"`

	GraceMS int64 `msgpack:"g,omitempty"` // the length of the grace period, once a restore has begun it again
}

func (d *Deletion) Document() any { return deletionDocument{Timestamp(d.PurgeAt)} }

// Gone says what has become of an account whose purge has begun.
func (d *Deletion) Gone() *message.Text {
	day := time.UnixMilli(d.DeletedAt).UTC().Format(time.DateOnly) // for the former words
	return message.New("The account %[1]q was deleted on %[3]s, and its data cannot be restored.", d.Account, day, message.Time(d.DeletedAt))
}

// DeletionStage is how far the closing of an account has come.
type DeletionStage string

// The stages, in order.
const (
	DeletionScheduled DeletionStage = "scheduled"
	DeletionPurging   DeletionStage = "purging"
	DeletionPurged    DeletionStage = "purged"
)

type deletionDocument struct {
	PurgeAt string `json:"purge_at"`
}
