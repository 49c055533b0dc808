package people

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// ofBackend are the permissions of a backend token, which holds them only at customers and below. The token needs those for
// alerts and requests to pass them on to its embedded views.
var ofBackend = []Permission{
	"entity:read", "entity:write", "assignment:read", "assignment:write", CreditGrant, "key:read", "key:write", "policy:read",
	"ledger:read", UsageRead, "alert:read", "request:read", "request:write", RequestApprove,
}

// OfTokenRole returns the permissions that an access token with a role has at the control plane. Do not modify the list.
func OfTokenRole(role schema.Role) []Permission {
	switch role {
	case schema.RoleRoot, schema.RoleAdmin:
		return Permissions
	case schema.RoleAuditor:
		return reads()
	case schema.RoleBackend:
		return ofBackend
	}
	return nil
}

// narrowedTo returns the Rights.Only of an access token.
func narrowedTo(t *schema.Token) (only []Permission) {
	for _, p := range t.Permissions {
		only = append(only, Permission(p))
	}
	if only == nil && t.Role == schema.RoleBackend {
		return ofBackend
	}
	return only
}

// SpansCustomers reports whether the rights reach all customers and nothing else. An account may have too many customers to
// list, so such rights have no Places.
func (r *Rights) SpansCustomers() bool { return r.OfCustomers && r.Within == "" }

// IsInCustomer reports whether an entity has the type customer, or is below an entity of that type. Unlike in
// fsm.View.CustomerOf, credits make no customer here, because a company's own teams can have credits.
func IsInCustomer(v fsm.ModuleView, account, entity string) bool {
	return slices.ContainsFunc(pathOf(v, account, entity), isCustomer)
}

func isCustomer(e *schema.Entity) bool { return e.Type == fsm.TypeCustomer }
