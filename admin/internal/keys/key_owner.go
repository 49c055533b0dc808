package keys

import (
	"context"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// ownerOfNew returns the member whose own a key will be, or "". It refuses a key with which a member
// would spend a colleague's budget.
func (h *Handlers) ownerOfNew(ctx context.Context, account string, x *client.Key) (member string, err error) {
	who := api.Caller(ctx)
	if h.Allow(ctx, account, "key:write", x.Entity) == nil {
		switch {
		case !x.Own:
			return "", nil
		case who.AccessToken() != nil || !who.Is(who.Actor().ID):
			return "", api.InvalidField("own", "You cannot create a personal key with this token, because the token does not belong to a member. Sign in, or use a personal token.")
		}
		return who.Actor().ID, nil
	}
	if who.AccessToken() != nil {
		return "", api.MayNot("key:write", x.Entity)
	}
	h.Machine().View(func(v *fsm.View) {
		if s, rights := people.Of(v), who.In(account); !s.MayOwnKeyAt(v, rights, x.Entity) {
			err = mayNotOwnKeyAt(x.Entity, s.Places(v, rights, people.KeyOwn))
		}
	})
	return who.Actor().ID, err
}

// mayNotOwnKeyAt refuses a key for an entity. allowed are the entities at which the caller may have personal keys.
func mayNotOwnKeyAt(entity string, allowed []string) error {
	if len(allowed) == 0 {
		return api.MayNot("key:write", entity)
	}
	names := message.New("%s", message.Entity(allowed[0]))
	for _, id := range allowed[1:] {
		names = message.New("%s or %s", names, message.Entity(id))
	}
	return api.Forbidden("You do not have permission to create keys in %s. You can create a personal key in %s instead.", message.Entity(api.Shown(entity)), names)
}

// hasLostRole reports whether a key is refused only because its owner has no role at its place.
func hasLostRole(v *fsm.View, k *access.Key) bool {
	top := access.Of(v).Key(k.Account, k.TopID())
	return top != nil && k.RevokedAt == 0 && !top.Stopped() && top.OwnerRole == access.RoleLost
}

// allowBudgetsOfNew refuses a budget with which a key would have more than a default for keys gives it,
// unless the caller may write budgets there. A key's own budget replaces the default of the same kind.
func (h *Handlers) allowBudgetsOfNew(ctx context.Context, account, entity string, budgets []schema.Assignment) (err error) {
	if len(budgets) == 0 || h.AllowBelow(ctx, account, "assignment:write", entity) == nil {
		return nil
	}
	h.Machine().View(func(v *fsm.View) {
		for i := range budgets {
			own := &budgets[i]
			if d, b := replacedDefault(v, account, entity, own); d != nil && b.Leased() && (!own.Leased() || own.Limit > b.Limit) {
				err = api.Forbidden("You cannot give this key more than %[2]s, the limit in the default budget %[1]q. Give the key a hard limit of that amount or less, or ask for more budget.", d.ID, v.Amount(b.Capability, b.Limit))
			}
		}
	})
	return err
}

// replacedDefault returns the nearest default for an entity's keys that has a budget of x's kind.
func replacedDefault(v *fsm.View, account, entity string, x *schema.Assignment) (*schema.Default, *schema.Assignment) {
	own := schema.Assignment{Capability: x.Capability, Cadence: x.Cadence, Models: schema.NewModels(x.Models)}
	for e := v.Entity(account, entity); e != nil; e = v.Entity(account, e.Parent) {
		for _, d := range v.DefaultsUnder(account, e.ID) {
			if d.Type != schema.TypeKey {
				continue
			}
			for i := range d.Budgets {
				if b := &d.Budgets[i]; own.Alike(b) || own.Alike(v.OnBillingDay(account, entity, b)) {
					return d, b
				}
			}
		}
	}
	return nil, nil
}

func (h *Handlers) handOverKey(ctx context.Context, in *api.ObjectInput) (*api.Response[client.Key], error) {
	_, err := h.View(func(v *fsm.View) error { // a key that is handed over works again
		who, k := api.Caller(ctx), access.Of(v).Key(in.Account, in.ID)
		if who.Token() != nil || k == nil {
			return nil
		}
		if owner := people.Of(v).Member(in.Account, k.Member); owner != nil {
			if tooLow := people.Of(v).MayEndSuspensionIn(v, who.In(in.Account), owner, k.Entity); tooLow != nil {
				return api.Forbidden("%s", api.ProblemOf(tooLow).Text())
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return h.writeKey(ctx, in.Account, in.ID, access.HandOverKey{Account: in.Account, ID: in.ID, By: api.Caller(ctx).Actor().ID})
}

// ownerStatus says how the owner of a key has left, or returns "".
func ownerStatus(v *fsm.View, k *access.Key) string {
	top := access.Of(v).Key(k.Account, k.TopID())
	if top == nil || top.RevokedAt != 0 {
		return ""
	}
	return string(top.OwnerStatus)
}
