package scim

import (
	"net/http"
	"strings"

	"github.com/bursar-dev/bursar/internal/sorting"
)

// Kinds of operations.
const (
	Add     = "add"
	Replace = "replace"
	Remove  = "remove"
)

// Operation changes one attribute. Directories send the same change in many shapes:
//
//	Okta    {"op":"replace","value":{"active":false}}
//	Entra   {"op":"Replace","path":"active","value":"False"}
//	Entra   {"op":"replace","value":{"name.familyName":"Lovelace"}}
//	Entra   {"op":"Add","path":"emails[type eq \"work\"].value","value":"ada@acme.test"}
//
// A handler gets each of them with a path, spelled as the resource type spells it, and a checked value.
type Operation struct {
	Op    string
	Path  Path
	Value any // of Remove: nil, or the values to take from a list, as Entra names members
}

// operations reads the body of a PATCH.
func (t *ResourceType) operations(r *http.Request) (ops []Operation, err error) {
	var body struct {
		Operations []struct {
			Op, Path string
			Value    any
		}
	}
	if err := read(r, &body); err != nil {
		return nil, err
	}
	if len(body.Operations) == 0 {
		return nil, badRequest(InvalidValue, "The list Operations is empty. Send at least one operation.")
	}
	for _, o := range body.Operations {
		op := strings.ToLower(o.Op)
		changes, isObject := o.Value.(Resource)
		switch {
		case op != Add && op != Replace && op != Remove:
			return nil, badRequest(InvalidSyntax, "The operation %.20q is not supported. Use add, replace or remove.", o.Op)
		case o.Path != "":
			changes = Resource{o.Path: o.Value}
		case op == Remove:
			return nil, badRequest(NoTarget, "The operation remove needs a path.")
		case !isObject:
			return nil, badRequest(InvalidValue, "The operation %s needs a path, or an object as its value.", op)
		}
		for _, key := range sorting.Keys(changes) {
			p, err := ParsePath(key)
			if err != nil && o.Path != "" {
				return nil, err
			}
			a := t.target(&p)
			if err != nil || a == nil {
				continue
			}
			if op == Remove && a.Required {
				return nil, badRequest(Mutability, "The attribute %s is required, so it cannot be removed.", a.Name)
			}
			value, err := a.accept(changes[key])
			if err != nil {
				return nil, err
			}
			ops = append(ops, Operation{op, p, value})
		}
	}
	return ops, nil
}

// target returns the attribute that a path changes, and corrects the path's spelling. nil: it is not kept.
// Okta repeats a group's id when it renames it, so an attribute that is read-only is no error either.
func (t *ResourceType) target(p *Path) *Attribute {
	a := t.attribute(*p)
	if a == nil || a.ReadOnly {
		return nil
	}
	if p.Name = a.Name; p.Sub == "" {
		return a
	}
	if a = find(a.Sub, p.Sub); a != nil {
		p.Sub = a.Name
	}
	return a
}
