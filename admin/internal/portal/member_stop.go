package portal

import (
	"cmp"
	"context"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/budgets"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
)

// stopOfMember returns why no own key of a member works, and no new one would; or nil. It names only a place that the
// caller may read. A member whose roles are not for making calls is not stopped.
func (h *Handlers) stopOfMember(ctx context.Context, v *fsm.View, m *people.Member) *client.Stop {
	owner := api.WireOwner(v, m.Account, m.ID)
	name := cmp.Or(owner.Name, owner.Email)
	if m.HasLeft() {
		return &client.Stop{Code: client.Code(enforcer.CodeMemberBlocked), Reason: name + " is suspended."}
	}
	reads := api.Sees(ctx, v, m.Account, "assignment:read")
	readsAll := reads == nil || api.Caller(ctx).Is(m.ID)
	var first *client.Stop
	note := func(stop *client.Stop, place string) {
		isReadable := readsAll || reads(place)
		allowsMore := first != nil && stop.GatewayOnly && !first.GatewayOnly
		if isReadable && (first == nil || allowsMore) {
			first = stop
		}
	}

	rights := &people.Rights{Account: m.Account, ID: m.ID, Grants: m.Grants} // as if they had accepted their invitation
	for _, place := range people.Of(v).Places(v, rights, people.KeyOwn) {
		if m.IsSuspendedIn(v, place) {
			note(&client.Stop{Code: client.Code(enforcer.CodeKeyDisabled), Reason: name + " is suspended."}, place)
			continue
		}
		stop := budgets.StopAt(ctx, h.API, v, m.Account, place, api.HeldAbove(v, m.Account, place, place, m.ID))
		if stop == nil {
			return nil
		}
		note(stop, place)
	}
	// A key may work where its owner can make none, as when a trust has placed it there.
	for k := range access.Of(v).Owned(m.Account, m.ID) {
		stop := budgets.StopOf(ctx, h.API, v, m.Account, k.ID)
		switch {
		case stop == nil:
			return nil
		case k.OwnerRole == access.RoleLost:
			place := v.Entity(m.Account, k.Entity)
			note(withoutRole(name+" no longer has a role in "+cmp.Or(place.Name, place.ID)+"."), k.Entity)
		case k.Status(api.Now()) == access.Active: // or else the key has ended by itself, which says nothing of its owner
			note(stop, k.Entity)
		}
	}
	if len(slices.Concat(m.Grants, m.Unconfirmed)) == 0 {
		note(withoutRole(name+" has no role."), m.Account)
	}
	return first
}

func withoutRole(reason string) *client.Stop {
	return &client.Stop{Code: client.Code(enforcer.CodeKeyDisabled), Reason: reason}
}
