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
		name, text := q.Equality()
		groups := slices.DeleteFunc(slices.Clone(people.Of(v).Groups(directory(r).account)), func(g *people.Group) bool {
			if name == "displayName" {
				return !strings.EqualFold(bidi.Strip(g.Name), bidi.Strip(text))
			}
			return q.Filter != nil && !q.Matches(scimGroup(v, g, true))
		})
		members := withMembers(r)
		page = scim.PageOf(groups, q, func(g *people.Group) scim.Resource { return scimGroup(v, g, members) })
	})
	return page, nil
}

// Replace changes a group with all its members.
func (h scimGroups) Replace(r *http.Request, id string, attributes scim.Resource) (scim.Resource, error) {
	c := replacedGroup(attributes)
	c.ID = id
	return h.change(r, c)
}

// Patch changes a group, or who is in it.
func (h scimGroups) Patch(r *http.Request, id string, ops []scim.Operation) (scim.Resource, error) {
	c, err := patchGroup(ops)
	if err != nil {
		return nil, scimError(err)
	}
	c.ID = id
	return h.change(r, c)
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
			members = append(members, map[string]any{"value": id, "display": s.Listed(g.Account, id).UserName, "type": "User"})
		}
		attributes["members"] = members
	}
	return scimResource(g.ID, g.ExternalID, attributes, g.CreatedAt, g.UpdatedAt)
}
