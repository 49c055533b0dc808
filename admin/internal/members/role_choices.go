package members

import (
	"context"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func (h *Handlers) roleChoices(ctx context.Context, in *api.AccountInput) (*api.Response[client.Choices], error) {
	who := api.Caller(ctx)
	rights := who.In(in.Account)
	if token := who.Token(); token != nil {
		rights = &people.Rights{Account: in.Account}
		if tokenGives(token.Role, "member:write") {
			rights.Grants = []people.Grant{{Role: people.Owner, Entity: in.Account}}
		}
	}
	var roles []*people.Role
	var places []string
	err := h.viewAccount(in.Account, func(v *fsm.View) {
		roles = people.Of(v).Roles(in.Account)
		places = people.Of(v).Places(v, rights, "member:write")
	})
	out := &api.Response[client.Choices]{Index: h.Applied()}
	if len(places) == 0 {
		return out, err
	}
	for _, role := range roles {
		if choice := h.whereToGive(rights, role, places); len(choice.Types) > 0 {
			out.Body.Roles = append(out.Body.Roles, choice)
		}
	}
	return out, nil
}

// whereToGive asks the state machine's own rule about the places whose members rights manage, and about what is below them.
func (h *Handlers) whereToGive(rights *people.Rights, role *people.Role, places []string) client.RoleChoice {
	choice := client.RoleChoice{Role: role.ID}
	var found []string // two say that there is a choice
	for _, entityType := range slices.Compact([]string{role.Tier, people.TypeTeam}) {
		if !role.HeldAt(h.Machine().Version(), entityType) {
			continue
		}
		before := len(found)
		candidates := fsm.EntityQuery{Account: rights.Account, Part: places, Type: entityType}
		h.Machine().EachEntity(candidates, func(v *fsm.View, e *schema.Entity) bool {
			if !e.Archived && people.Of(v).MayAppoint(v, rights, role, e) {
				found = append(found, e.ID)
			}
			return len(found) < before+2 && e.ID != rights.Account
		})
		if len(found) > before {
			choice.Types = append(choice.Types, entityType)
		}
	}
	isLikely := func(id string) bool { return len(found) == 1 || slices.Contains(places, id) }
	if i := slices.IndexFunc(found, isLikely); i >= 0 {
		choice.Entity = found[i]
	}
	return choice
}
