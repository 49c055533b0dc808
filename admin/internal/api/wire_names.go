package api

import (
	"cmp"
	"context"
	"slices"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/embed"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/request"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// WireOwner names a member, or returns nil if there is none with the id.
func WireOwner(v *fsm.View, account, member string) *client.Owner {
	m := people.Of(v).Member(account, member)
	if m == nil {
		return nil
	}
	return &client.Owner{ID: m.ID, Name: people.Of(v).NameOf(m), Email: people.Of(v).Address(m), LedgerEmail: LedgerEmail(m)}
}

// ownerName returns a member's name, or else the email.
func ownerName(o *client.Owner) string { return cmp.Or(o.Name, o.Email) }

// MemberOrKeyName returns what people call a member or a key, or "".
func MemberOrKeyName(v *fsm.View, account, id string) string {
	if owner := WireOwner(v, account, id); owner != nil {
		return ownerName(owner)
	}
	k := access.Of(v).Key(account, id)
	if k == nil {
		return ""
	}
	return OwnedKeyName(v, k, k.Name)
}

// OwnedKeyName puts the name of a key's member, if it has one, before what the key is called.
func OwnedKeyName(v *fsm.View, k *access.Key, name string) string {
	if owner := WireOwner(v, k.Account, k.Member); owner != nil {
		return ownerName(owner) + " (" + name + ")"
	}
	return name
}

// DistinctKeyName returns a key's name with what tells it from its namesakes: its place, and then its hint.
// It is not for an embedded view, which must not learn what other customers call their keys.
func DistinctKeyName(v *fsm.View, k *access.Key) string {
	inAccount, atEntity := access.Of(v).HasNamesake(k)
	name := k.Name
	if inAccount {
		name += " · " + EntityName(v, k.Account, k.Entity)
	}
	if atEntity {
		name += " · " + k.Hint
	}
	return name
}

// ListedName returns DistinctKeyName for a key, and the given name for any other id and for an embedded view.
func ListedName(ctx context.Context, v *fsm.View, account, id, name string) string {
	if k := access.Of(v).Key(account, id); k != nil && !Caller(ctx).IsView() {
		return cmp.Or(DistinctKeyName(v, k), name)
	}
	return name
}

// MemberName returns the name of the member with an email, or "". The caller must be that member, or read the members at
// one of their places, or the audit trail, which names everybody.
func MemberName(ctx context.Context, v *fsm.View, account, email string) string {
	m := people.Of(v).MemberByAnyAddress(account, email)
	if m == nil || Caller(ctx).actor.Type == fsm.ActorEmbed {
		return ""
	}
	may := Sees(ctx, v, account, "member:read")
	isSeen := may == nil || slices.ContainsFunc(m.Grants, func(g people.Grant) bool { return may(g.Entity) })
	if who := Caller(ctx); !isSeen && !who.Is(m.ID) && Sees(ctx, v, account, "audit:read") != nil {
		return ""
	}
	return people.Of(v).NameOf(m)
}

// KeyOwnerName returns the name of the member whose key an entity is, or "". Every member's logins spend through keys
// of the same name, so that alone tells nobody apart. An embedded view is for outsiders, and learns none.
func KeyOwnerName(ctx context.Context, v *fsm.View, account, id string) string {
	k := access.Of(v).Key(account, id)
	if k == nil || Caller(ctx).actor.Type == fsm.ActorEmbed {
		return ""
	}
	if owner := WireOwner(v, account, k.Member); owner != nil {
		return ownerName(owner)
	}
	return ""
}

// EntityName returns an entity's name, or its id if it has none. The root has the account's.
func EntityName(v *fsm.View, account, id string) string {
	if x := v.Account(account); x != nil && id == account {
		return cmp.Or(x.Name, id)
	}
	if e := v.Entity(account, id); e != nil {
		return cmp.Or(e.Name, id)
	}
	return id
}

// FirstProject is the project that the setup creates, for members who have no team.
const FirstProject = "general"

// RoleName returns what mails and sentences call a role at a place, which may be nil. An admin is named after the type
// of the place. A company that has only teams also has FirstProject, so that does not count as a project. The API keeps
// the names that were released.
func RoleName(r *people.Role, place *schema.Entity) string {
	isBuiltIn := r.Account == ""
	isAtProject := place != nil && place.Type == people.TierProject && place.ID != FirstProject
	switch {
	case isBuiltIn && r.ID == people.OrgAdmin:
		return "Organization admin"
	case isBuiltIn && r.ID == people.ProjectAdmin && !isAtProject:
		return "Team admin"
	}
	return cmp.Or(r.Name, r.ID)
}

// WirePlace converts an entity at which a member may make keys.
func WirePlace(e *schema.Entity) client.KeyPlace {
	return client.KeyPlace{ID: e.ID, Name: e.Name, Type: e.Type}
}

// AskerInView returns who has made a request in an embedded view: the token's user_name, or else the entity that is to get
// more, if the token's creator is no person. It returns "" for any other request. Call it outside any view of the state.
func AskerInView(m *fsm.Machine, account, requestID string) (name string) {
	var token string
	m.View(func(v *fsm.View) {
		r := request.Of(v).Request(account, requestID)
		if r == nil {
			return
		}
		token = r.View
		if e := v.Entity(account, r.Entity); e != nil && r.IsOfOutsider(v) {
			name = cmp.Or(e.Name, e.ID)
		}
	})
	if token == "" {
		return name
	}
	user, _ := embed.UserName(m, account, token) // if the store fails, the entity's name will do
	return cmp.Or(user, name)
}
