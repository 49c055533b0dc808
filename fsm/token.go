package fsm

// Role is what a token may do.
type Role string

// The roles.
const (
	RoleRoot    Role = "root"    // everything, both planes
	RoleAdmin   Role = "admin"   // the control plane
	RoleAuditor Role = "auditor" // reads of the control plane
	RoleService Role = "service" // the data plane
	RoleBackup  Role = "backup"  // taking backups, and nothing else; since Version3
)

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
