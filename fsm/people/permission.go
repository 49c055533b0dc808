package people

import (
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Permission is a resource and an action on it: "key:write".
type Permission string

// The permissions that are not a read or a write.
const (
	KeyOwn            Permission = "key:own" // make, see and revoke keys for oneself
	RequestApprove    Permission = "request:approve"
	LedgerCorrect     Permission = "ledger:correct"
	StatementFinalize Permission = "statement:finalize"
)

// UsageRead opens sums of usage, but no single calls. ledger:read includes it.
const UsageRead Permission = "usage:read"

// CreditGrant gives and refunds credits, but changes no limit or plan. assignment:write includes it.
const CreditGrant Permission = "credit:grant"

// LedgerBook books bills, refunds and moves of spend, and sets cost centers. It changes no call. ledger:correct includes it.
const LedgerBook Permission = "ledger:book"

// Resources are what can be read and written.
var Resources = []string{
	"entity", "assignment", "key", "policy", "member", "role", "ledger", "statement", "alert", "request", "provider", "content", "audit", "token", "account",
}

// Read and Write return the permission to read or write a resource.
func Read(resource string) Permission  { return Permission(resource + ":read") }
func Write(resource string) Permission { return Permission(resource + ":write") }

// Permissions lists every permission, in the order of Resources.
var Permissions = allPermissions()

func allPermissions() (all []Permission) {
	for _, r := range Resources {
		all = append(all, Read(r), Write(r))
	}
	return append(all, KeyOwn, RequestApprove, LedgerCorrect, StatementFinalize, UsageRead, CreditGrant, LedgerBook)
}

// Valid reports whether a permission exists.
func (p Permission) Valid() bool { return slices.Contains(Permissions, p) }

// permissionLacks has the old rule under which a permission does not exist.
var permissionLacks = map[Permission]replay.Rule{
	UsageRead:   replay.NoSupportRole,
	CreditGrant: replay.NoSupportRole,
	LedgerBook:  replay.NoBookkeeperRole,
}

// ExistsAt is Valid for a cluster of some version.
func (p Permission) ExistsAt(v schema.Version) bool { return p.Valid() && !v.Old(permissionLacks[p]) }

// IsAmong reports whether a list has the permission, or the older one of which it is a part.
func (p Permission) IsAmong(list []Permission) bool {
	if p == UsageRead && slices.Contains(list, Read("ledger")) {
		return true
	}
	if p == CreditGrant && slices.Contains(list, Write("assignment")) {
		return true
	}
	if p == LedgerBook && slices.Contains(list, LedgerCorrect) {
		return true
	}
	return slices.Contains(list, p)
}

// Reads reports whether the permission changes nothing.
func (p Permission) Reads() bool { return strings.HasSuffix(string(p), ":read") }

// above reports whether the tier above an entity decides. An entity's existence, name, place and own
// budgets belong to the tier above it. So a project cannot raise its own budget.
func (p Permission) above() bool {
	return p == Write("entity") || p == Write("assignment") || p == RequestApprove || p == CreditGrant
}
