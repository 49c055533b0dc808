package portal

import (
	"slices"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// A member with keys in two projects can spend what the better one leaves. So each key has the least of its own budgets
// and those above it, and the member has the most of their places.

// addRemaining says how many dollars a member and each of their keys can spend. above has the budgets of each place.
func addRemaining(out *client.Home, places []string, above [][]client.Allowance) {
	for i := range out.Keys {
		key := &out.Keys[i]
		at := slices.Index(places, key.Key.Entity)
		if at < 0 || at >= len(above) {
			continue // the key does not work, or the caller may not know its limits
		}
		if least := leastDollars(slices.Concat(key.Budgets, above[at])); least != nil {
			key.Remaining = least.Remaining
		}
	}
	var most *client.Allowance
	for _, at := range placesInUse(out.Keys, places[:len(above)]) {
		least := leastDollars(above[at])
		if least == nil {
			return
		}
		if most == nil || *least.Remaining > *most.Remaining {
			most = least
		}
	}
	out.Remaining = most
}

// placesInUse returns the indexes of the places in which a key works. Without such a place it returns those with an active
// key, and without those all, because any may get the next key.
func placesInUse(keys []client.HomeKey, places []string) []int {
	var working, active, all []int
	for at, place := range places {
		isActiveHere := func(k client.HomeKey) bool { return k.Key.Entity == place && k.Key.Status == string(access.Active) }
		worksHere := func(k client.HomeKey) bool { return isActiveHere(k) && k.Key.Stop == nil }
		all = append(all, at)
		if slices.ContainsFunc(keys, isActiveHere) {
			active = append(active, at)
		}
		if slices.ContainsFunc(keys, worksHere) {
			working = append(working, at)
		}
	}
	switch {
	case len(working) > 0:
		return working
	case len(active) > 0:
		return active
	}
	return all
}

// leastDollars returns the hard dollar budget for all models that has the least left, or nil.
func leastDollars(all []client.Allowance) (least *client.Allowance) {
	for i := range all {
		a := &all[i]
		limitsEveryCall := a.Capability == schema.CapUSD && a.Remaining != nil && !a.Soft && len(a.Models) == 0
		if !limitsEveryCall {
			continue
		}
		if least == nil || *a.Remaining < *least.Remaining {
			least = a
		}
	}
	return least
}
