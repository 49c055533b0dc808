package members

import (
	"strings"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/scim"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/internal/modelcall/bidi"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// userSet returns what a whole user changes of a member.
func userSet(attributes scim.Resource) (c people.ListedSet) {
	for _, name := range sorting.Keys(attributes) {
		setUser(&c, name, attributes[name])
	}
	return c
}

// removable are the attributes for which a member has a default.
var removable = map[string]people.Unset{"displayName": people.UnsetDisplay, "emails": people.UnsetEmail, "active": people.UnsetActive}

// patchUser adds up the operations of a PATCH.
func patchUser(ops []scim.Operation) (c people.ListedSet) {
	for _, op := range ops {
		if op.Op == scim.Remove {
			op.Value = nil
		}
		setUser(&c, op.Path.Dotted(), op.Value)
		if c.Unset &^= removable[op.Path.Name]; op.Value == nil {
			c.Unset |= removable[strings.TrimSuffix(op.Path.Dotted(), ".value")]
		}
	}
	return c
}

// setUser notes the value of an attribute, given by its dotted name. nil takes a text away.
func setUser(c *people.ListedSet, name string, value any) {
	switch v := value.(type) {
	case scim.Resource:
		for sub, x := range v {
			setUser(c, name+"."+sub, x)
		}
		return
	case []any: // emails are a user's only list
		if work := workEmails(v); len(work) > 0 || len(v) == 0 {
			setUser(c, name, primary(work))
		}
		return
	}
	text, _ := value.(string)
	if name == "displayName" || strings.HasPrefix(name, "name.") { // a directory could not correct a refusal
		text = bidi.Strip(text)
	}
	switch name {
	case "userName":
		c.UserName = &text
	case "externalId":
		c.ExternalID = &text
	case "displayName":
		c.Display = &text
	case "name":
		c.Given, c.Family = &text, &text
	case "name.formatted":
		if c.Display == nil {
			c.Display = &text
		}
	case "name.givenName":
		c.Given = &text
	case "name.familyName":
		c.Family = &text
	case "emails", "emails.value":
		c.Email = &text
	case "emails.primary":
		if primary, ok := value.(bool); ok {
			c.Primary = &primary
		}
	case "active":
		if active, ok := value.(bool); ok { // nobody is suspended by a default
			c.Active = &active
		}
	}
}

// primary returns the value of a list that counts where there can be only one.
func primary(list []any) any {
	for _, x := range list {
		if m, ok := x.(scim.Resource); ok && m["primary"] == true {
			return x
		}
	}
	if len(list) == 0 {
		return nil
	}
	return list[0]
}

// replacedGroup returns a group as a directory sends it whole. Without members it has none.
func replacedGroup(attributes scim.Resource) people.PutGroup {
	c := people.PutGroup{All: true, Add: memberIDs(attributes["members"])}
	for name, value := range attributes {
		nameGroup(&c, name, value)
	}
	return c
}

// patchGroup adds up the operations of a PATCH.
func patchGroup(ops []scim.Operation) (c people.PutGroup, err error) {
	cancelled := map[string]int{} // by member: how many of c.Add came before their last removal
	for _, op := range ops {
		switch {
		case op.Path.Dotted() == "members":
			if err := changeMembers(&c, op, cancelled); err != nil {
				return c, err
			}
		case op.Op == scim.Remove:
			nameGroup(&c, op.Path.Dotted(), nil)
		default:
			nameGroup(&c, op.Path.Dotted(), op.Value)
		}
	}
	added := c.Add
	c.Add = added[:0]
	for i, id := range added {
		if i >= cancelled[id] { // the later operation counts
			c.Add = append(c.Add, id)
		}
	}
	return c, nil
}

func nameGroup(c *people.PutGroup, name string, value any) {
	text, _ := value.(string)
	switch name {
	case "displayName":
		c.Name = new(bidi.Strip(text))
	case "externalId":
		c.ExternalID = &text
	}
}

func changeMembers(c *people.PutGroup, op scim.Operation, cancelled map[string]int) error {
	ids := memberIDs(op.Value)
	if op.Path.Filter != nil { // Okta's way to name one
		p, id, ok := op.Path.Filter.Equality()
		if !ok || !strings.EqualFold(p.Name, "value") {
			return api.InvalidField("path", "The path has a filter that is not supported. To select a member, use the path members[value eq \"ID\"], where ID is the member's ID.")
		}
		ids = []string{id}
	}
	switch {
	case op.Op == scim.Replace:
		c.All, c.Add, c.Remove = true, ids, nil
		clear(cancelled)
	case op.Op == scim.Add:
		c.Add = append(c.Add, ids...)
	case ids == nil: // all of them
		c.All, c.Add, c.Remove = true, nil, nil
		clear(cancelled)
	default:
		for _, id := range ids {
			cancelled[id] = len(c.Add)
		}
		c.Remove = append(c.Remove, ids...)
	}
	return nil
}

// memberIDs returns the ids in a list of members. nil: there is no list.
func memberIDs(value any) (ids []string) {
	list, ok := value.([]any)
	if !ok {
		return nil
	}
	ids = []string{}
	for _, x := range list {
		member, _ := x.(scim.Resource)
		if id, ok := member["value"].(string); ok {
			ids = append(ids, id)
		}
	}
	return ids
}
