package admin

import (
	"context"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
)

// ownerOfNew returns the member whose own a key will be, or "". It refuses a key with which a member
// would spend a colleague's budget.
func (a *api) ownerOfNew(ctx context.Context, account string, x *client.Key) (member string, err error) {
	who := whoAsks(ctx)
	if a.allow(ctx, account, "key:write", x.Entity) == nil {
		switch {
		case !x.Own:
			return "", nil
		case who.token != nil || !who.is(who.actor.ID):
			return "", invalidField("own", "is for members, and this token is nobody's; sign in, or use a personal token")
		}
		return who.actor.ID, nil
	}
	a.machine.View(func(v *fsm.View) {
		if s, rights := people.Of(v), who.in(account); !s.MayOwnKeyAt(v, rights, x.Entity) {
			err = forbidden("your own keys are made where you hold your role: %s. A key for %q needs key:write",
				strings.Join(s.Places(v, rights, people.KeyOwn), ", "), shown(x.Entity))
		}
	})
	return who.actor.ID, err
}

// wireOwner names a member, or returns nil if there is none with the id.
func wireOwner(v *fsm.View, account, member string) *client.Owner {
	m := people.Of(v).Member(account, member)
	if m == nil {
		return nil
	}
	p := people.Of(v).Person(m.Person)
	return &client.Owner{ID: m.ID, Name: p.Name, Email: p.Email}
}
