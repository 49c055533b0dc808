package schema

import (
	"time"

	"github.com/bursar-dev/bursar/internal/message"
)

// Account is one tenant of a cluster. The account's ID is also the ID of the root of the account's entity tree.
// CreatedAt and UpdatedAt are Unix milliseconds, like every time in this package.
type Account struct {
	ID     string `msgpack:"id"`
	Name   string `msgpack:"name"`
	Frozen bool   `msgpack:"frozen,omitempty"`
	// Timezone is the IANA name of the time zone in which the account's usage is summed. Empty means UTC.
	Timezone  string `msgpack:"timezone,omitempty"`
	CreatedAt int64  `msgpack:"created_at"`
	UpdatedAt int64  `msgpack:"updated_at"`

	// Pseudonyms says which names the account stores as pseudonyms. It is nil if the account never used pseudonyms.
	Pseudonyms *Pseudonyms `msgpack:"pseudonyms,omitempty"`

	// AlignBudgets makes budgets follow the account's time zone instead of UTC. The field matters only when old log
	// entries are replayed (replay.ProtectionsNeedPolicies). Newer entries behave as if the field were true.
	AlignBudgets bool `msgpack:"align_budgets,omitempty"`

	// RefuseUnknownEntities makes nodes refuse a call if none of the entities that the call names exists.
	RefuseUnknownEntities bool `msgpack:"refuse_unknown_entities,omitempty"`
}

// Zone returns the name of the account's time zone.
func (a *Account) Zone() string {
	if a.Timezone == "" {
		return "UTC"
	}
	return a.Timezone
}

// Token is a stored access token. Only the SHA-256 digest of the token's secret is stored. The ID is "tok_" followed by
// a ULID.
type Token struct {
	ID   string `msgpack:"id"`
	Name string `msgpack:"name"`
	Role Role   `msgpack:"role"`
	// Account is the only account in which the token is valid. Empty means all accounts.
	Account   string   `msgpack:"account,omitempty"`
	Digest    [32]byte `msgpack:"digest"`
	ExpiresAt int64    `msgpack:"expires_at,omitempty"`
	CreatedAt int64    `msgpack:"created_at"`
	// Member is the member who created the token, directly or through another token. It is empty if no member did.
	Member string `msgpack:"member,omitempty"`
	// Permissions narrows the role to the listed permissions. Empty means all that the role allows.
	Permissions []string `msgpack:"permissions,omitempty"`
}

// IsNarrowed reports whether the token has only some permissions, or has them in only a part of an account.
func (t *Token) IsNarrowed() bool { return t.Role == RoleBackend || len(t.Permissions) > 0 }

// EndsWithMaker reports whether the token stops working when the member who created the token loses access. A service
// or backend token keeps working, because an application uses it on behalf of other people, like a shared API key.
func (t *Token) EndsWithMaker() bool {
	return t.Member != "" && t.Role != RoleService && t.Role != RoleBackend
}

// IsClusterRoot reports whether the token is a root token for all accounts that has not expired at the time now.
func (t *Token) IsClusterRoot(now int64) bool {
	return t.Role == RoleRoot && t.Account == "" && !t.IsNarrowed() && (t.ExpiresAt == 0 || t.ExpiresAt > now)
}

// Role determines which requests an access token may make.
type Role string

// The roles of access tokens. A root token may use both the control plane and the data plane. An admin token may use
// the control plane, and an auditor token may only read the control plane. A service token may use the data plane. A
// backend token may use the data plane, and manage one account's customers. A backup token may only take backups.
const (
	RoleRoot    Role = "root"
	RoleAdmin   Role = "admin"
	RoleAuditor Role = "auditor"
	RoleService Role = "service"
	RoleBackend Role = "backend"
	RoleBackup  Role = "backup"
)

// Deletion records the progress of deleting an account, and remains as a tombstone once the account's data is purged. A
// Deletion is never modified in place; each step stores a new copy.
type Deletion struct {
	Account   string        `msgpack:"a"`
	Stage     DeletionStage `msgpack:"s"`
	DeletedAt int64         `msgpack:"d"`
	PurgeAt   int64         `msgpack:"p"`
	PurgedAt  int64         `msgpack:"e,omitempty"`

	// Rule and After say where an unfinished purge resumes. A purge is a list of rules, each of which removes one kind
	// of the account's data. Rule names the rule to run next, and After is the last store key that the rule visited.
	Rule  string `msgpack:"r,omitempty"`
	After []byte `msgpack:"k,omitempty"`

	// Scrub is the index of the log entry that asked the nodes to remove the purged account's bytes from their disks.
	Scrub uint64 `msgpack:"x,omitempty"`
	// Archived is true if the archive, which keeps copies of old ledger files, is known to have held files of the
	// account. ArchiveCleared is true once the leader has deleted all of the account's files that it found there.
	Archived       bool `msgpack:"h,omitempty"`
	ArchiveCleared bool `msgpack:"c,omitempty"`
	// SealedRows keeps the cluster's counter that numbers the files of old audit entries and usage sums. A restart
	// recovers the counter from the files, so the counter would otherwise fall if the purge removed the newest file.
	SealedRows uint64 `msgpack:"n,omitempty"`

	// GraceMS is the wait before the account's data is purged, in milliseconds. It is set only by a restore from a
	// backup, which starts the wait again, and is zero before the first restore.
	GraceMS int64 `msgpack:"g,omitempty"`
}

// DeletedMessage returns the message that tells a user that the account was deleted and cannot be restored. The message
// applies once the purge of the account has begun.
func (d *Deletion) DeletedMessage() *message.Text {
	// Only this message's earlier wording (fsm/replay/words.txt) prints day, as the second argument.
	day := time.UnixMilli(d.DeletedAt).UTC().Format(time.DateOnly)
	return message.New("The account %[1]q was deleted on %[3]s, and its data cannot be restored.", d.Account, day, message.Time(d.DeletedAt))
}

// DeletionStage says how far the deletion of an account has progressed.
type DeletionStage string

// The stages of an account's deletion, in the order in which they occur.
const (
	DeletionScheduled DeletionStage = "scheduled"
	DeletionPurging   DeletionStage = "purging"
	DeletionPurged    DeletionStage = "purged"
)
