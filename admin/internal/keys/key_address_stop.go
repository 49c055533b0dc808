package keys

import (
	"context"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm"
)

// Only real calls show whether an IP list stops a key, because that depends on where the key is used. So a key is stopped
// if a list refused its latest call. The stop ends with the key's next event, or when the policy is changed or unbound.

// maxAddressRefusals bounds the refusals that are read for a page of keys. Each node lists one for each key.
const maxAddressRefusals = 5000

// addCallHistory gives keys what their latest calls show.
func (h *Handlers) addCallHistory(ctx context.Context, account string, keys []client.Key) error {
	if err := h.addLastUses(ctx, account, keys); err != nil {
		return err
	}
	h.addAddressStops(ctx, account, keys)
	return nil
}

// addAddressStops marks the keys that an IP list stops. It asks the nodes only if a key has such a list.
func (h *Handlers) addAddressStops(ctx context.Context, account string, keys []client.Key) {
	restricted := map[string]*client.Key{}
	h.Machine().View(func(v *fsm.View) {
		for i := range keys {
			key := &keys[i]
			isStopped := key.Stop != nil && !key.Stop.GatewayOnly
			if !isStopped && len(addressLists(v, account, key.ID)) > 0 {
				restricted[key.ID] = key
			}
		}
	})
	if len(restricted) == 0 {
		return
	}
	query := enforcer.RefusalsRequest{Account: account, Code: enforcer.CodeIPBlocked, PerCaller: 1, Limit: maxAddressRefusals}
	if len(keys) == 1 {
		query.Key = keys[0].ID
	}
	refusals, _ := h.refusals(ctx, query) // a silent node must not fail a list of keys
	h.Machine().View(func(v *fsm.View) {
		for i := range refusals {
			refusal := &refusals[i].Refusal
			key := restricted[refusal.Key]
			if key == nil || !stillStops(v, account, key, refusal) {
				continue
			}
			key.Stop = &client.Stop{Code: client.CodeIPBlocked, Reason: addressReason(ctx, v, account, key, refusal)}
			delete(restricted, key.ID) // the newest refusal comes first
		}
	})
}

// addressLists returns the policies of a key that refuse some addresses.
func addressLists(v *fsm.View, account, key string) []met {
	all, _ := policiesMet(v, account, key) // a key that is gone has none
	return slices.DeleteFunc(all, func(p met) bool { return p.Observe || len(p.IPs.Allow)+len(p.IPs.Block) == 0 })
}

// stillStops reports whether a refusal is by an IP list, is the key's latest call, and would be repeated now.
func stillStops(v *fsm.View, account string, key *client.Key, refusal *enforcer.Refusal) bool {
	if refusal.Code != enforcer.CodeIPBlocked || refusal.Observed {
		return false
	}
	wasUsedSince := key.LastUsedAt != nil && key.LastUsedAt.UnixMilli() > refusal.At
	isUnchanged := func(p met) bool { return p.ID == refusal.Policy && p.UpdatedAt <= refusal.At }
	return !wasUsedSince && slices.ContainsFunc(addressLists(v, account, key.ID), isUnchanged)
}

// addressReason names the address only to the key's owner, and to those who may read the key's refusals. An embedded view
// never gets it, because the key may have been another customer's.
func addressReason(ctx context.Context, v *fsm.View, account string, key *client.Key, refusal *enforcer.Refusal) string {
	const reason = "An IP list refused this key's latest call"
	who := api.Caller(ctx)
	isOwner := key.Member != nil && who.Is(*key.Member)
	readsRefusals := api.Sees(ctx, v, account, "ledger:read")
	isReader := readsRefusals == nil || readsRefusals(key.ID)
	mayKnow := isOwner || isReader
	if !mayKnow || who.IsView() || refusal.Detail == "" {
		return reason + "."
	}
	return reason + ": " + refusal.Detail + "."
}
