package scim

import (
	"cmp"
	"net/http"
	"strings"
)

// The beginnings of the standard's schema URIs.
const (
	core     = "urn:ietf:params:scim:schemas:core:2.0:"
	messages = "urn:ietf:params:scim:api:messages:2.0:"
)

// Resource is a JSON object. Its values are strings, booleans, objects (map[string]any) and lists ([]any).
type Resource = map[string]any

// ResourceType is a kind of resource of the core schema, with the attributes that are kept of it.
type ResourceType struct {
	Name        string // "User" is served at /Users
	Description string
	Attributes  []Attribute // without id, externalId and meta, which all have
	Handler     Handler
}

// Handler keeps the resources of one type. What it is given has only attributes of the type, under their
// names as the type spells them, with values of the right kind. What it returns needs "id", and may have
// "meta" with "created" and "lastModified". Its errors are of type *Error.
type Handler interface {
	Create(r *http.Request, attributes Resource) (Resource, error)
	Get(r *http.Request, id string) (Resource, error)
	List(r *http.Request, q Query) (Page, error)
	Replace(r *http.Request, id string, attributes Resource) (Resource, error)
	// Patch may return no resource, which the client gets as 204.
	Patch(r *http.Request, id string, ops []Operation) (Resource, error)
	Delete(r *http.Request, id string) error
}

// Types of attributes.
const (
	String    = "string"
	Boolean   = "boolean"
	DateTime  = "dateTime"
	Complex   = "complex"
	Reference = "reference"
)

// Attribute describes an attribute (RFC 7643, 7).
type Attribute struct {
	Name        string
	Description string
	Type        string // empty: String
	Multi       bool   // a list
	Required    bool
	CaseExact   bool
	ReadOnly    bool
	Unique      bool
	Canonical   []string    // the values that it has
	RefersTo    string      // of a Reference, named "$ref": the type of the resource whose id is in "value"
	Sub         []Attribute // of a Complex one
}

// common are the attributes of every resource (RFC 7643, 3.1).
var common = []Attribute{
	{Name: "id", CaseExact: true, ReadOnly: true},
	{Name: "externalId", CaseExact: true},
	{Name: "meta", Type: Complex, ReadOnly: true, Sub: []Attribute{{Name: "created", Type: DateTime}, {Name: "lastModified", Type: DateTime}}},
}

func (t *ResourceType) schema() string   { return core + t.Name }
func (t *ResourceType) endpoint() string { return "/" + t.Name + "s" }

// attribute returns the attribute that a path begins with, or nil.
func (t *ResourceType) attribute(p Path) *Attribute {
	if p.Schema != "" && !strings.EqualFold(p.Schema, t.schema()) {
		return nil
	}
	return cmp.Or(find(t.Attributes, p.Name), find(common, p.Name))
}

func find(list []Attribute, name string) *Attribute {
	for i := range list {
		if strings.EqualFold(list[i].Name, name) {
			return &list[i]
		}
	}
	return nil
}

// accept returns what is kept of a resource that a client sends whole.
func (t *ResourceType) accept(body Resource) (Resource, error) {
	kept := Resource{}
	for key, value := range body {
		p, err := ParsePath(key)
		a := t.attribute(p)
		if err != nil || a == nil || a.ReadOnly || p.Sub != "" || p.Filter != nil || value == nil {
			continue
		}
		if kept[a.Name], err = a.accept(value); err != nil {
			return nil, err
		}
	}
	for _, a := range t.Attributes {
		if a.Required && kept[a.Name] == nil {
			return nil, badRequest(InvalidValue, "The attribute %s is required.", a.Name)
		}
	}
	return kept, nil
}

// accept checks a value. It forgives one value in place of a list.
func (a *Attribute) accept(value any) (any, error) {
	if !a.Multi || value == nil {
		return a.acceptOne(value)
	}
	list := []any{}
	for _, x := range values(value) {
		x, err := a.acceptOne(x)
		if err != nil {
			return nil, err
		}
		if x != nil {
			list = append(list, x)
		}
	}
	return list, nil
}

func (a *Attribute) acceptOne(value any) (any, error) {
	kind := cmp.Or(a.Type, String)
	switch v := value.(type) {
	case nil:
		return nil, nil
	case bool:
		if kind == Boolean {
			return v, nil
		}
	case string:
		yes := strings.EqualFold(v, "true")
		switch {
		case kind == String || kind == Reference:
			return v, nil
		case kind == Boolean && (yes || strings.EqualFold(v, "false")): // Entra sends "False" by default
			return yes, nil
		case kind == Complex && find(a.Sub, "value") != nil:
			return Resource{"value": v}, nil
		}
	case Resource:
		if kind == Complex {
			return a.acceptObject(v)
		}
	}
	return nil, badRequest(InvalidValue, "The attribute %s must have a value of type %s.", a.Name, kind)
}

func (a *Attribute) acceptObject(object Resource) (kept Resource, err error) {
	kept = Resource{}
	for key, value := range object {
		if sub := find(a.Sub, key); sub != nil {
			if kept[sub.Name], err = sub.accept(value); err != nil {
				return nil, err
			}
		}
	}
	return kept, nil
}

// values returns a value as a list.
func values(value any) []any {
	if list, ok := value.([]any); ok || value == nil {
		return list
	}
	return []any{value}
}
