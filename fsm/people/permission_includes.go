package people

import (
	"slices"
	"strings"
)

// placedResources belong to entities, so nobody can find or name one without seeing the tree. Usage is not among them:
// its sums bring their names, and the tree has people and keys.
var placedResources = []string{"entity", "assignment", "credit", "key", "policy", "member", "ledger", "statement", "alert", "request"}

// Includes reports whether a role with p may also do q, because p is of no use without it: you see what you may act on.
// So request:approve includes request:read, and entity:read for the entities that requests are about. Members are
// shown with their roles, and moving or archiving an entity changes which budgets apply.
//
// Only reads are included, and what they include is included too. A permission for one's own keys or requests
// includes nothing, because the reads show those of colleagues.
func (p Permission) Includes(q Permission) bool {
	if p == KeyOwn || p == Write("request") || !q.Reads() {
		return false
	}
	switch resource := p.resource(); q.resource() {
	case resource:
		return true
	case "entity":
		return slices.Contains(placedResources, resource)
	case "usage":
		return resource == "ledger"
	case "role":
		return resource == "member"
	case "assignment":
		return p == Write("entity") || p == CreditGrant
	}
	return false
}

func (p Permission) resource() string {
	resource, _, _ := strings.Cut(string(p), ":")
	return resource
}
