package enforcer

import "slices"

// The hazard: the holder of a key can name any entity. If that brought the entity's privileges along, a header would
// lift the key's limits.
//
// So what a caller names can only tighten. Every level of the path adds its budgets and restrictions. What loosens
// counts only where mayLoosen says so: an allocation in place of the rest, allow_unpriced, and fallbacks.

// mayLoosen reports whether a level of the path is the caller's own: it is in the key's chain, or in that of an entity
// below the key's. Another key is not, because its id is no secret. A call without a key comes with a service token,
// which may spend for everybody.
func (sc *scratch) mayLoosen(n int) bool {
	if len(sc.named) == 1 {
		return true
	}
	key, isKey := sc.path[0].key(), sc.path[n].key() != nil
	for n > 0 && sc.path[n-1].up != nil { // back to where its chain begins, after the root of the one before
		n--
	}
	if key == nil || n == 0 {
		return true
	}
	if isKey {
		return false
	}
	for _, at := range sc.path[n:] {
		if at.id == key.Entity {
			return true
		}
		if at.up == nil {
			break
		}
	}
	return false
}

// loosens reports whether one of the call's policies may loosen its limits.
func (sc *scratch) loosens(b *bound) bool { return !b.rules.Observe && !slices.Contains(sc.foreign, b) }
