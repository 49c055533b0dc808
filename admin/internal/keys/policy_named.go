package keys

import (
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
)

const (
	// typeCustomer is the entity type that the guides give customers.
	typeCustomer = "customer"
	// maxKeyPages bounds the search for a customer's key.
	maxKeyPages = 10
)

// customersNameOthers reports whether a customer has a key that may name entities outside its own part of the tree.
func (h *Handlers) customersNameOthers(account string) (found bool, err error) {
	after := ""
	for range maxKeyPages {
		var keys []access.Key
		if keys, after, err = access.List(h.Machine(), account, "", after, fsm.MaxPage, api.Now()); err != nil {
			return false, err
		}
		h.Machine().View(func(v *fsm.View) {
			found = slices.ContainsFunc(keys, func(k access.Key) bool {
				return k.Member == "" && k.Status(api.Now()) == access.Active && !keptToOwnNames(v, &k) && isCustomers(v, &k)
			})
		})
		if found || after == "" {
			break
		}
	}
	return found, nil
}

func keptToOwnNames(v *fsm.View, k *access.Key) bool {
	for p := range access.Of(v).Enforced(v, k.Account, k.ID) {
		if p.OwnNames {
			return true
		}
	}
	return false
}

// isCustomers reports whether a key is at or below a customer: an entity of that type, or one with credit grants.
func isCustomers(v *fsm.View, k *access.Key) bool {
	hasCredits := func(a *fsm.Assignment) bool {
		start, _ := v.Period(a.Cadence, api.Now())
		return a.Cadence.Every == fsm.EveryNever && v.Budget(a, start).Credits != nil
	}
	return slices.ContainsFunc(access.Chain(v, k.Account, k.ID), func(id string) bool {
		return id != k.Account && (v.Entity(k.Account, id).Type == typeCustomer || slices.ContainsFunc(v.Assignments(k.Account, id), hasCredits))
	})
}
