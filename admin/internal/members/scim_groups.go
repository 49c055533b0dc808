package members

import (
	"net/http"
	"slices"
	"strings"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/admin/scim"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/internal/modelcall/bidi"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// scimGroups are the groups of the calling directory. It implements scim.Handler.
type scimGroups struct{ h *Handlers }

// Create makes a group.
func (h scimGroups) Create(r *http.Request, attributes scim.Resource) (scim.Resource, error) {
	c := replacedGroup(attributes)
	c.ID, c.Fresh = "grp_"+ulid.Make().String(), true
	return h.change(r, c)
}

// Get returns a group.
func (h scimGroups) Get(r *http.Request, id string) (x scim.Resource, err error) {
	found := false
	h.h.Machine().View(func(v *fsm.View) {
		if g := people.Of(v).Group(directory(r).account, id); g != nil {
			x, found = scimGroup(v, g, withMembers(r)), true
		}
	})
	if !found {
		return x, scim.NotFound(id)
	}
	return x, nil
}

// withMembers reports whether the directory wants to see members. Entra leaves them out, because there may be many.
func withMembers(r *http.Request) bool { return !scim.Excludes(r, "members") }

// List lists groups in the order in which they came.
func (h scimGroups) List(r *http.Request, q scim.Query) (page scim.Page, err error) {
	h.h.Machine().View(func(v *fsm.View) {
		groups := slices.DeleteFunc(candidateGroups(people.Of(v), directory(r).account, q), func(g *people.Group) bool {
			return !matchesGroup(v, g, q)
		})
		members := withMembers(r)
		page = scim.PageOf(groups, q, func(g *people.Group) scim.Resource { return scimGroup(v, g, members) })
	})
	return page, nil
}

// candidateGroups returns the groups that may match a query.
func candidateGroups(s *people.State, account string, q scim.Query) (groups []*people.Group) {
	var ids []string
	if id, ok := q.Requires("id"); ok {
		ids = []string{id}
	} else if name, ok := q.Requires("displayName"); ok {
		ids = s.GroupsNamed(account, name)
	} else if id, ok := q.Requires("externalId"); ok {
		ids = s.GroupsWithExternalID(account, id)
	} else if member, ok := q.Requires("members"); ok {
		ids = sorting.Collect(slices.Values(groupsOf(s, account, member)))
	} else {
		return s.Groups(account)
	}
	for _, id := range ids {
		if g := s.Group(account, id); g != nil {
			groups = append(groups, g)
		}
	}
	return groups
}

func groupsOf(s *people.State, account, member string) []string {
	if l := s.Listed(account, member); l != nil {
		return l.Groups
	}
	return nil
}

// matchesGroup reads only those of a group's members that the filter asks about.
func matchesGroup(v *fsm.View, g *people.Group, q scim.Query) bool {
	if q.Filter == nil {
		return true
	}
	if p, name, ok := q.Filter.Equality(); ok && strings.EqualFold(p.Name, "displayName") {
		return strings.EqualFold(bidi.Strip(g.Name), bidi.Strip(name))
	}
	member, asksForOne := q.Requires("members")
	if !asksForOne || q.Mentions("members") > 1 {
		return q.Matches(scimGroup(v, g, q.Mentions("members") > 0))
	}
	s, x := people.Of(v), scimGroup(v, g, false)
	if slices.Contains(groupsOf(s, g.Account, member), g.ID) {
		x["members"] = []any{scimMember(s.Listed(g.Account, member))}
	}
	return q.Matches(x)
}

// Replace changes a group with all its members.
func (h scimGroups) Replace(r *http.Request, id string, attributes scim.Resource) (scim.Resource, error) {
	c := replacedGroup(attributes)
	c.ID = id
	return h.change(r, c)
}

// Patch changes a group, or who is in it. It returns the group only if attributes are asked for (RFC 7644, 3.5.2).
func (h scimGroups) Patch(r *http.Request, id string, ops []scim.Operation) (scim.Resource, error) {
	c, err := patchGroup(ops)
	if err != nil {
		return nil, scimError(err)
	}
	c.ID = id
	if r.URL.Query().Has("attributes") {
		return h.change(r, c)
	}
	c.Digest = directory(r).digest
	return nil, h.h.proposeSCIM(r, c)
}

func (h scimGroups) change(r *http.Request, c people.PutGroup) (scim.Resource, error) {
	c.Digest = directory(r).digest
	if err := h.h.proposeSCIM(r, c); err != nil {
		return nil, err
	}
	return h.Get(r, c.ID)
}

// Delete deletes a group. Its members lose what it gave.
func (h scimGroups) Delete(r *http.Request, id string) error {
	return h.h.proposeSCIM(r, people.PutGroup{Digest: directory(r).digest, ID: id, Gone: true})
}

func scimGroup(v *fsm.View, g *people.Group, withMembers bool) scim.Resource {
	attributes := scim.Resource{"displayName": g.Name}
	if withMembers {
		members, s := []any{}, people.Of(v)
		for _, id := range s.GroupMembers(g.Account, g.ID) {
			members = append(members, scimMember(s.Listed(g.Account, id)))
		}
		attributes["members"] = members
	}
	return scimResource(g.ID, g.ExternalID, attributes, g.CreatedAt, g.UpdatedAt)
}

func scimMember(l *people.Listed) scim.Resource {
	return scim.Resource{"value": l.Member, "display": l.UserName, "type": "User"}
}
