package accounts

import (
	"cmp"
	"context"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// The hazard: an entity that observes is free of its limits. So its switch belongs to those who set its own budgets.

// keepSwitches gives each entity of a body that omits observe its stored value.
func (h *Handlers) keepSwitches(ctx context.Context, account string, body *client.Entities) error {
	var switched client.Entities
	h.Machine().View(func(v *fsm.View) {
		for _, e := range body.Entities {
			if stored := v.Entity(account, e.ID); stored != nil && stored.Observe != schema.SwitchUnset {
				switched.Entities = append(switched.Entities, wireEntity(stored))
			}
		}
	})
	if len(switched.Entities) == 0 {
		return nil
	}
	return api.KeepOmitted(ctx, body, switched)
}

// turnSwitches adds the switches that a body changes to its command, unless the caller may not change them.
func (h *Handlers) turnSwitches(ctx context.Context, put *fsm.PutEntities, body []client.Entity) error {
	var existing, parentsOfNew []string
	h.Machine().View(func(v *fsm.View) {
		for i := range put.Items {
			item := &put.Items[i]
			stored := v.Entity(put.Account, item.ID)
			position := switchOf(body[i].Observe)
			switch {
			case stored == nil && position != schema.SwitchUnset:
				item.Observe = position
				parentsOfNew = append(parentsOfNew, cmp.Or(item.Parent, put.Account))
			case stored != nil && position != stored.Observe:
				item.Observe = cmp.Or(position, schema.SwitchClear)
				existing = append(existing, item.ID)
			}
		}
	})
	if err := h.Allow(ctx, put.Account, "assignment:write", existing...); err != nil {
		return err
	}
	return h.AllowBelow(ctx, put.Account, "assignment:write", parentsOfNew...)
}

func switchOf(observe *bool) schema.Switch {
	switch {
	case observe == nil:
		return schema.SwitchUnset
	case *observe:
		return schema.SwitchObserve
	}
	return schema.SwitchEnforce
}

// allowMoveToObserved judges a move that ends the enforcement of an entity's limits as a change of its switch.
func (h *Handlers) allowMoveToObserved(ctx context.Context, account, id, parent string) error {
	becomesObserved := false
	h.Machine().View(func(v *fsm.View) {
		if e := v.Entity(account, id); e != nil && e.Observe == schema.SwitchUnset {
			becomesObserved = v.Observes(account, parent) && !v.Observes(account, id)
		}
	})
	switch {
	case !becomesObserved:
		return nil
	case api.Caller(ctx).IsView():
		return api.Forbidden("You cannot move anything under %s, because budget limits are not enforced there. Ask your vendor to make the move.", message.Entity(parent))
	}
	return h.Allow(ctx, account, "assignment:write", id)
}
