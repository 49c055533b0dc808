package admin

import (
	"slices"
	"strings"

	"github.com/elimity-com/scim"
	"github.com/scim2/filter-parser/v2"

	"github.com/bursar-dev/bursar/fsm/people"
)

// Directories send the same change in many shapes:
//
//	Okta    {"op":"replace","value":{"active":false}}
//	Entra   {"op":"Replace","path":"active","value":"False"}
//	Entra   {"op":"replace","value":{"name.familyName":"Lovelace"}}
//	Entra   {"op":"Add","path":"emails[type eq \"work\"].value","value":"ada@acme.test"}
//
// flatten turns all of them into pairs of a dotted name and a value. What is not known to us is left out: a
// directory sends all that it has, and an error would keep the rest from us.

// flatten calls set for each attribute in a value, by its dotted name in lower case.
func flatten(name string, value any, set func(name string, value any)) {
	switch v := value.(type) {
	case map[string]any:
		for key, x := range v {
			full := strings.ToLower(key)
			if name != "" {
				full = name + "." + full
			}
			flatten(full, x, set)
		}
	case []any:
		flatten(name, primary(v), set)
	default:
		set(name, v)
	}
}

// primary returns the value of a list that counts where there can be only one.
func primary(list []any) any {
	for _, x := range list {
		if m, ok := x.(map[string]any); ok && m["primary"] == true {
			return x
		}
	}
	if len(list) == 0 {
		return nil
	}
	return list[0]
}

// userSet returns what attributes change of a member.
func userSet(name string, value any) (c people.ListedSet) {
	flatten(name, value, func(name string, value any) { setUser(&c, name, value) })
	return c
}

func setUser(c *people.ListedSet, name string, value any) {
	text, _ := value.(string) // null takes a text away
	switch name {
	case "username":
		c.UserName = &text
	case "externalid":
		c.ExternalID = &text
	case "displayname":
		c.Display = &text
	case "name.formatted":
		if c.Display == nil {
			c.Display = &text
		}
	case "name.givenname":
		c.Given = &text
	case "name.familyname":
		c.Family = &text
	case "emails", "emails.value":
		c.Email = &text
	case "active":
		active := value == true || strings.EqualFold(text, "true")
		c.Active = &active
	}
}

// patchUser adds up the operations of a PATCH.
func patchUser(ops []scim.PatchOperation) (c people.ListedSet) {
	for _, op := range ops {
		value := op.Value
		if op.Op == scim.PatchOperationRemove {
			value = nil
		}
		name := pathName(op.Path)
		if name == "active" && value == nil {
			continue // nobody is suspended by a default
		}
		flatten(name, value, func(name string, value any) { setUser(&c, name, value) })
	}
	return c
}

// pathName returns the dotted name that a path stands for, without filters.
func pathName(p *filter.Path) string {
	if p == nil {
		return ""
	}
	name := p.AttributePath.AttributeName
	for _, sub := range []*string{p.AttributePath.SubAttribute, p.SubAttribute} {
		if sub != nil {
			name += "." + *sub
		}
	}
	return strings.ToLower(name)
}

// patchGroup adds up the operations of a PATCH.
func patchGroup(ops []scim.PatchOperation) (c people.PutGroup, err error) {
	for _, op := range ops {
		name := pathName(op.Path)
		if object, ok := op.Value.(map[string]any); ok && name == "" {
			for key, value := range object {
				if err := changeGroup(&c, op.Op, strings.ToLower(key), value, nil); err != nil {
					return c, err
				}
			}
			continue
		}
		var only filter.Expression
		if op.Path != nil {
			only = op.Path.ValueExpression
		}
		if err := changeGroup(&c, op.Op, name, op.Value, only); err != nil {
			return c, err
		}
	}
	return c, nil
}

func changeGroup(c *people.PutGroup, op, name string, value any, only filter.Expression) error {
	text, _ := value.(string)
	switch name {
	case "displayname":
		c.Name = &text
	case "externalid":
		c.ExternalID = &text
	case "members":
		return changeMembers(c, op, memberIDs(value), only)
	}
	return nil
}

func changeMembers(c *people.PutGroup, op string, ids []string, only filter.Expression) error {
	if only != nil { // Okta's way to name one
		x, ok := only.(*filter.AttributeExpression)
		id, isText := "", false
		if ok {
			id, isText = x.CompareValue.(string)
		}
		if !ok || !isText || x.Operator != filter.EQ || !strings.EqualFold(x.AttributePath.AttributeName, "value") {
			return invalidField("path", "is members[%v]; members are named as members[value eq \"mem_…\"]", only)
		}
		ids = []string{id}
	}
	switch {
	case op == scim.PatchOperationReplace:
		c.All, c.Add, c.Remove = true, ids, nil
	case op == scim.PatchOperationAdd:
		c.Add = append(c.Add, ids...)
	case ids == nil: // all of them
		c.All, c.Add, c.Remove = true, nil, nil
	default:
		c.Add = slices.DeleteFunc(c.Add, func(id string) bool { return slices.Contains(ids, id) }) // the later operation counts
		c.Remove = append(c.Remove, ids...)
	}
	return nil
}

// memberIDs returns the ids in a list of members. nil: there is no list.
func memberIDs(value any) (ids []string) {
	list, ok := value.([]any)
	if !ok {
		if value == nil {
			return nil
		}
		list = []any{value}
	}
	ids = []string{}
	for _, x := range list {
		if m, ok := x.(map[string]any); ok {
			x = m["value"]
		}
		if id, ok := x.(string); ok {
			ids = append(ids, id)
		}
	}
	return ids
}

// matches returns the text with which a filter compares an attribute, such as userName eq "ada". Directories ask
// this before every change, so it has to be quick.
func matches(e filter.Expression) (attribute, text string, ok bool) {
	x, simple := e.(*filter.AttributeExpression)
	if !simple || x.Operator != filter.EQ || x.AttributePath.SubAttribute != nil {
		return "", "", false
	}
	text, ok = x.CompareValue.(string)
	return strings.ToLower(x.AttributePath.AttributeName), text, ok
}
