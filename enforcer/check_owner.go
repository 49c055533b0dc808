package enforcer

import (
	"fmt"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
)

// Whose a call is follows from its key, and not from what the caller says. A member's own key spends
// where it was made and for that member: other entities that the call names are not charged, and
// bring no policy and no scope.

// key returns the key that a level is, or nil.
func (at *compiled) key() *access.Key {
	if at.guard == nil {
		return nil
	}
	return at.guard.key
}

// isChild reports whether a level is a child key.
func (at *compiled) isChild() bool {
	k := at.key()
	return k != nil && k.Parent != ""
}

// owner returns the email of the member whose own key begins the path, or nil.
func (sc *scratch) owner() []byte {
	if len(sc.path) == 0 || sc.path[0].guard == nil {
		return nil
	}
	return sc.path[0].guard.member
}

// member returns whom a call counts for, if it names a member.
func (sc *scratch) member(named []byte) []byte {
	if owner := sc.owner(); len(owner) > 0 {
		return owner
	}
	return named
}

// addNamed adds the entities that an event names beyond those of its reservation, unless its key is a member's own.
// Errors: those of addKey.
func (sc *scratch) addNamed(e *Enforcer, cat *catalog, ap *accountPlans, ev *fsm.Event) error {
	if len(sc.owner()) > 0 {
		return nil
	}
	for _, id := range ev.Entities {
		if slices.ContainsFunc(sc.path[:sc.reserved.count[1]], func(at *compiled) bool { return at.id == id }) {
			continue
		}
		if ev.Key != "" || !strings.HasPrefix(id, access.IDPrefix) { // a holder must not charge, unchecked, the parent of a key that is gone
			sc.addEntity(e, cat, ap, []byte(id))
		} else if err := sc.addKey(e, cat, ap, id); err != nil {
			return err
		}
	}
	return nil
}

// addKey adds a key to the path of an event. In place of a child key that has been removed it
// takes the nearest key that was above it. Errors: ErrUnavailable.
func (sc *scratch) addKey(e *Enforcer, cat *catalog, ap *accountPlans, key string) error {
	levels, named := len(sc.path), len(sc.named)
	whole := func(id string) bool {
		sc.path, sc.named = sc.path[:levels], sc.named[:named]
		sc.addEntity(e, cat, ap, []byte(id))
		return !slices.ContainsFunc(sc.path[levels:], func(at *compiled) bool { return !at.provisioned })
	}
	if whole(key) {
		return nil
	}
	above, err := access.GoneAbove(e.m, ap.id, key)
	if err != nil {
		return fmt.Errorf("%w: read a removed key: %w", ErrUnavailable, err)
	}
	for _, id := range above {
		if whole(id) {
			break
		}
	}
	return nil
}

// goneLevel is the level of an entity that has been removed. A call that began below it just before
// is refused, because it would miss the budgets above.
func goneLevel(ap *accountPlans, id string) *compiled {
	if id == ap.id { // the account is being purged
		return &compiled{id: id, guard: &guard{archived: true}}
	}
	return &compiled{id: id, up: ap.levels.put(ap.id, nil), guard: &guard{archived: true}}
}

// maxGone bounds the removed entities of which a catalog still has a trace. Beyond it, a new one begins.
const maxGone = 1 << 16

// ownerLeft returns the detail of a refusal with a code, if a key of the call has stopped with its owner.
func (sc *scratch) ownerLeft(code Code) string {
	for _, at := range sc.path {
		switch k := at.key(); {
		case code != CodeKeyDisabled || k == nil || !k.Stopped():
		case k.OwnerStatus == access.OwnerRemoved:
			return "its owner was removed from the account"
		default:
			return "its owner is suspended"
		}
	}
	return ""
}

// identifiesKey reports whether a check only asks whose a key is, as gateways do: it uses nothing and
// names no model. A policy that refuses it has refused no call.
func (c *Call) identifiesKey() bool {
	return c.Explain && len(c.key) > 0 && c.ReserveTTL == 0 && len(c.Model) == 0 && len(c.Usage) == 1 && c.Usage[0].Amount == 0 && c.others() == 0
}

// onlyAsks reports whether a check is no call, and only asks what applies to one, as gateways do once the call is
// admitted. A rate limit must not hide the answer: that very call may have used it up.
func (c *Call) onlyAsks() bool {
	if !c.Explain || c.ReserveTTL != 0 || c.others() > 0 {
		return false
	}
	_, counted := givenOf(c.Usage, fsm.CapRequests)
	return counted && !slices.ContainsFunc(c.Usage, func(u Usage) bool { return u.Amount != 0 })
}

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
