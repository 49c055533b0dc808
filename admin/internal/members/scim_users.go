package members

import (
	"net/http"
	"slices"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/scim"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/internal/mail"
)

// scimUsers are the members of the calling directory's account. It implements scim.Handler.
type scimUsers struct{ h *Handlers }

// Create invites somebody.
func (h scimUsers) Create(r *http.Request, attributes scim.Resource) (scim.Resource, error) {
	secret, digest := api.NewSecret(InvitationPrefix)
	c := people.ListMember{
		Digest: directory(r).digest, Member: "mem_" + ulid.Make().String(), Fresh: true, Person: "per_" + ulid.Make().String(),
		Invitation: people.Invitation{Digest: digest, ExpiresAt: time.Now().Add(invitationTTL).UnixMilli()},
		Set:        userSet(attributes),
	}
	if err := h.h.proposeSCIM(r, c); err != nil {
		return nil, err
	}
	account, id := directory(r).account, ""
	needsLink := false
	h.h.Machine().View(func(v *fsm.View) {
		s := people.Of(v)
		id = s.MemberNamed(account, *c.Set.UserName)
		needsLink = len(s.Providers(account)) == 0 // else the provider signs them in
	})
	if needsLink { // a directory can do nothing about a mail, so it does not wait
		go h.h.mailInvitation(r.Context(), secret, mail.Message{})
	}
	return h.Get(r, id)
}

// Get returns a member.
func (h scimUsers) Get(r *http.Request, id string) (x scim.Resource, err error) {
	found := false
	h.h.Machine().View(func(v *fsm.View) {
		if l := people.Of(v).Listed(directory(r).account, id); l != nil {
			x, found = scimUser(v, l), true
		}
	})
	if !found {
		return x, scim.NotFound(id)
	}
	return x, nil
}

// List lists members in the order in which they came.
func (h scimUsers) List(r *http.Request, q scim.Query) (page scim.Page, err error) {
	account := directory(r).account
	h.h.Machine().View(func(v *fsm.View) {
		s := people.Of(v)
		ids := candidateUsers(s, account, q)
		if q.Filter != nil {
			ids = slices.DeleteFunc(ids, func(id string) bool {
				l := s.Listed(account, id)
				return l == nil || !q.Matches(scimUser(v, l))
			})
		}
		page = scim.PageOf(ids, q, func(id string) scim.Resource { return scimUser(v, s.Listed(account, id)) })
	})
	return page, nil
}

// candidateUsers returns the ids of the members who may match a query. Directories look one up before every change.
func candidateUsers(s *people.State, account string, q scim.Query) []string {
	if id, ok := q.Requires("id"); ok {
		return []string{id}
	}
	if name, ok := q.Requires("userName"); ok {
		return []string{s.MemberNamed(account, name)}
	}
	if id, ok := q.Requires("externalId"); ok {
		return s.MembersWithExternalID(account, id)
	}
	if email, ok := q.Requires("emails"); ok {
		return s.MembersWithEmail(account, email)
	}
	return s.MemberIDs(account)
}

// Replace changes a member. What the directory leaves out is kept, but for nothing: it sends all that it knows.
func (h scimUsers) Replace(r *http.Request, id string, attributes scim.Resource) (scim.Resource, error) {
	return h.change(r, people.ListMember{Member: id, Set: userSet(attributes)})
}

// Patch changes a part of a member.
func (h scimUsers) Patch(r *http.Request, id string, ops []scim.Operation) (scim.Resource, error) {
	h.h.Machine().View(func(v *fsm.View) {
		if l := people.Of(v).Listed(directory(r).account, id); l != nil {
			ops = withoutOtherEmails(ops, scimEmail(l))
		}
	})
	return h.change(r, people.ListMember{Member: id, Set: patchUser(ops)})
}

func (h scimUsers) change(r *http.Request, c people.ListMember) (scim.Resource, error) {
	c.Digest = directory(r).digest
	if err := h.h.proposeSCIM(r, c); err != nil {
		return nil, err
	}
	return h.Get(r, c.Member)
}

// Delete suspends a member and takes him off the list.
func (h scimUsers) Delete(r *http.Request, id string) error {
	return h.h.proposeSCIM(r, people.ListMember{Digest: directory(r).digest, Member: id, Gone: true})
}

// scimUser converts a member.
func scimUser(v *fsm.View, l *people.Listed) scim.Resource {
	groups := []any{}
	for _, id := range l.Groups {
		if g := people.Of(v).Group(l.Account, id); g != nil {
			groups = append(groups, map[string]any{"value": g.ID, "display": g.Name})
		}
	}
	attributes := scim.Resource{
		"userName": l.UserName, "displayName": l.Display, "active": l.Active, "groups": groups,
		"emails": []any{scimEmail(l)},
	}
	if l.Given != "" || l.Family != "" {
		attributes["name"] = map[string]any{"formatted": l.Display, "givenName": l.Given, "familyName": l.Family}
	}
	for name, bit := range removable {
		if l.Unset&bit != 0 {
			delete(attributes, name)
		}
	}
	return scimResource(l.Member, l.ExternalID, attributes, l.CreatedAt, l.UpdatedAt)
}

func scimResource(id, external string, attributes scim.Resource, created, updated int64) scim.Resource {
	attributes["id"], attributes["externalId"] = id, external
	attributes["meta"] = scim.Resource{
		"created": api.Moment(created).Format(time.RFC3339Nano), "lastModified": api.Moment(updated).Format(time.RFC3339Nano),
	}
	return attributes
}
