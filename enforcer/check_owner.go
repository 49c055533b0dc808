package enforcer

import (
	"bytes"
	"fmt"
	"slices"
	"unsafe"

	"github.com/bursar-dev/bursar/enforcer/policy"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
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

// isMembersKey reports whether a key is a member's own, or a child of one.
func (e *Enforcer) isMembersKey(account, id string) bool {
	var key *access.Key
	e.m.View(func(v *fsm.View) { key = access.Of(v).Key(account, id) })
	return key != nil && key.Member != ""
}

// member returns whom a call counts for, if it names a member.
func (sc *scratch) member(named []byte) []byte {
	if owner := sc.owner(); len(owner) > 0 {
		return owner
	}
	return named
}

// knownAs returns all addresses of a member who has changed theirs, or nil. Calls count for the first.
func (ap *accountPlans) knownAs(member string) []string {
	if len(ap.addresses) == 0 {
		return nil
	}
	var room [schema.MaxSubjectValueBytes]byte
	return ap.addresses[string(policy.FoldInto(room[:0], readOnlyBytes(member)))]
}

// readOnlyBytes is the reverse of view.
func readOnlyBytes(s string) []byte { return unsafe.Slice(unsafe.StringData(s), len(s)) }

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
	return &compiled{id: id, up: lookUpOrAdd(ap.levels, ap.id, nil), guard: &guard{archived: true}}
}

// maxGone bounds the removed entities of which a catalog still has a trace. Beyond it, a new one begins.
const maxGone = 1 << 16

// ownerLeft returns the detail of a refusal with a code, if a key of the call has stopped with its owner or their role.
func (sc *scratch) ownerLeft(code Code) string {
	for _, at := range sc.path {
		switch k := at.key(); {
		case code != CodeKeyDisabled || k == nil:
		case !k.Stopped() && k.OwnerRole == access.RoleLost:
			return "its owner no longer has a role in the team or project that pays for the key"
		case !k.Stopped():
		case k.OwnerStatus == access.OwnerRemoved:
			return "its owner was removed from the account"
		default:
			return "its owner is suspended"
		}
	}
	return ""
}

// refusesMember reports whether a call names a member who is suspended or removed, and says so in the decision. A member's
// own key is judged by its status.
func (sc *scratch) refusesMember(c *Call, d *Decision, ap *accountPlans) bool {
	if len(ap.stopped) == 0 || len(sc.owner()) > 0 {
		return false
	}
	// A company's chat names its users as members or as end users.
	if !sc.isStopped(ap, c.Member) && !sc.isStopped(ap, c.Subjects.Get(schema.SubjectEndUser)) {
		return false
	}
	d.Code, d.Detail = CodeMemberBlocked, "the member that it names is suspended or removed"
	return true
}

// isStopped reports whether an id, an email, or a text like "Ann <ann@x.test>" names a suspended or removed member.
func (sc *scratch) isStopped(ap *accountPlans, name []byte) bool {
	name = name[bytes.LastIndexByte(name, '<')+1:]
	name = bytes.TrimRight(bytes.TrimSpace(name), ">")
	sc.name = policy.FoldInto(sc.name[:0], name)
	return len(name) > 0 && ap.stopped[string(sc.name)] // an erased member's email is empty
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
	_, counted := givenOf(c.Usage, schema.CapRequests)
	return counted && !slices.ContainsFunc(c.Usage, func(u Usage) bool { return u.Amount != 0 })
}

// AmongMany notes that a check has come in a list. If it only asks about a provider's model, a gateway is listing the
// models that a key may use. A policy that refuses one has refused no call.
func (c *Call) AmongMany(list *CheckList) {
	c.asked = len(c.Provider) > 0 && c.onlyAsks()
	c.list = list
}
