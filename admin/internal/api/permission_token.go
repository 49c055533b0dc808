package api

import (
	"context"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The hazard: many handlers ask nothing more of a caller who has Identity.Token. So a narrowed token, which is a backend
// token or one with a list of permissions, has none. It is judged by its rights, entity by entity, as a member is.

// narrowedRights returns the rights of a narrowed token in an account, or nil. The caller has checked the token's expiry.
func narrowedRights(t *schema.Token, account string) *people.Rights {
	r := people.TokenRights(t, account, t.CreatedAt)
	if r != nil {
		r.Basis = t.CreatedAt
	}
	return r
}

// openToBackend lists which of the routes that every member may use are also for a backend token.
var openToBackend = []string{
	"get-me", "list-accounts", "get-account", "list-entity-types", "list-capabilities", "list-names",
	"create-embed", "preview-write", "edit-resource",
}

// admitNarrowed refuses what rights alone would not: a narrowed token never does more than its role, and the view of a
// backend token never more than that token.
func (rt *Route) admitNarrowed(who *Identity) error {
	isOfCustomers := slices.ContainsFunc(who.rights, func(r *people.Rights) bool { return r.OfCustomers })
	isAboutCompany := rt.Tag == "prices" || rt.ID == "get-team-spend"
	t := who.narrowed
	switch {
	case isOfCustomers && isAboutCompany:
		return errOnlyCustomers
	case t == nil:
		return nil
	case rt.Writes() && t.Role == schema.RoleAuditor:
		return readOnlyToken(t.Role)
	case rt.Reach == OfAll:
		return wrongToken("This request is about the whole cluster, but your access token is limited to some permissions. Use an admin token that covers all accounts.")
	case rt.Needs == AnyMember:
		if who.IsBackend() && !slices.Contains(openToBackend, rt.ID) {
			return errOnlyCustomers
		}
	case rt.Reach == OfAny && !rt.Needs.IsAmong(narrowedRights(t, t.Account).Only):
		return tokenLacks(rt.Needs)
	}
	return nil
}

// AllowCustomerBelow is AllowBelow for a new entity of the type customer, which a backend token may also create outside
// the customers that it has.
func (a *API) AllowCustomerBelow(ctx context.Context, account string, needs people.Permission, parents ...string) (err error) {
	who := Caller(ctx)
	if !who.IsBackend() {
		return a.AllowBelow(ctx, account, needs, parents...)
	}
	who.MarkJudged()
	a.machine.View(func(v *fsm.View) {
		for _, id := range parents {
			switch {
			case !HoldsSomewhere(v, who.In(account), needs):
				err = tokenLacks(needs)
			case !v.TakesCustomers(account, id) && !people.IsInCustomer(v, account, id):
				err = wrongToken("A backend token cannot create a customer under %q. Choose the account, an empty project, or the parent of another customer.", Shown(id))
			}
		}
	})
	return err
}

var errOnlyCustomers = wrongToken("A backend token reaches only customers and what is below them. Use an admin or auditor token for this request.")

// outsideCustomers is the problem of a backend token for an id. It says the same of what does not exist.
func outsideCustomers(id string, isInPath bool) error {
	if isInPath {
		return NotFound("There is no customer with the ID %q, and nothing within a customer has that ID.", Shown(id))
	}
	return errOnlyCustomers
}

func tokenLacks(needs people.Permission) error {
	return wrongToken("This access token does not have the permission to %s. Use a token that has it.", needs.Words())
}

func readOnlyToken(role schema.Role) error {
	return wrongToken("An access token with the role %s cannot change anything. Use a token with the role admin.", role)
}
