package main

import (
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"
)

// schema is the part of JSON Schema that a program depends on.
type schema struct {
	Ref                  string `json:"$ref"`
	Type                 any    // a name, or a list of names
	Enum                 []any
	Items                *schema
	OneOf, AllOf         []*schema
	Properties           map[string]*schema
	AdditionalProperties json.RawMessage // false, or a map's values
	Required             []string
	ReadOnly             bool
}

type content map[string]struct{ Schema *schema } // by media type

type operation struct {
	Parameters []struct {
		In, Name string
		Required bool
		Schema   *schema
	}
	RequestBody struct {
		Required bool
		Content  content
	}
	Responses map[string]struct {
		Content content
		Headers map[string]any
	}
}

// openAPI adds a document's routes, and the schemas of their requests and responses.
type openAPI struct {
	Paths      map[string]map[string]operation
	Components struct{ Schemas map[string]*schema }

	to surface
}

// The two directions in which a schema is used.
const (
	request  = "request"
	response = "response"
)

func describeOpenAPI(s surface, document []byte) error {
	d := &openAPI{to: s}
	if err := json.Unmarshal(document, d); err != nil {
		return fmt.Errorf("the OpenAPI document: %w", err)
	}
	for route, methods := range d.Paths {
		for method, op := range methods {
			d.operation("route "+strings.ToUpper(method)+" "+route, op)
		}
	}
	return nil
}

func (d *openAPI) operation(thing string, op operation) {
	d.to.add(thing)
	for _, p := range op.Parameters {
		if p.In == "path" {
			continue
		}
		d.value(thing, request, p.In+"."+p.Name, p.Schema)
		if p.Required {
			d.to.add(thing, requires+p.Name)
		}
	}
	if op.RequestBody.Required {
		d.to.add(thing, requires+"body")
	}
	for media, c := range op.RequestBody.Content {
		d.value(thing, request, "body."+path.Base(media), c.Schema)
	}
	for status, r := range op.Responses {
		if status >= "400" { // errors have one form, which client.Problem declares
			continue
		}
		d.to.add(thing, status)
		for media, c := range r.Content {
			d.value(thing, response, status+"."+path.Base(media), c.Schema)
		}
		for name := range r.Headers {
			d.to.add(thing, status+"."+name)
		}
	}
}

// value adds the type and the choices of what a thing has under a name.
func (d *openAPI) value(thing, direction, name string, v *schema) {
	switch {
	case v == nil:
		d.to.add(thing, name)
		return
	case v.Ref != "":
		d.to.add(thing, name+"="+path.Base(v.Ref))
		d.named(direction, path.Base(v.Ref))
	case v.Type != nil:
		names := strings.Fields(strings.Trim(fmt.Sprint(v.Type), "[]"))
		if direction == response { // one more type, such as null, is a break here
			names = []string{strings.Join(names, "|")}
		}
		for _, typ := range names {
			d.to.add(thing, name+"="+typ)
		}
	case name != "" && v.AllOf == nil:
		d.to.add(thing, name)
	}
	for _, choice := range v.Enum {
		d.to.add(thing, fmt.Sprintf("%s=%q", name, fmt.Sprint(choice)))
	}
	for _, form := range slices.Concat(v.OneOf, v.AllOf) {
		d.value(thing, direction, name, form)
	}
	if v.Items != nil {
		d.value(thing, direction, name+"[]", v.Items)
	}
	switch values := new(schema); {
	case v.Type == nil: // any value, whatever is said of its members
	case string(v.AdditionalProperties) == "true":
		d.to.add(thing, name+"{}")
	case json.Unmarshal(v.AdditionalProperties, values) == nil:
		d.value(thing, direction, name+"{}", values)
	}
	d.properties(thing, direction, name, v)
}

func (d *openAPI) properties(thing, direction, name string, v *schema) {
	for property, p := range v.Properties {
		if direction == request && p.ReadOnly {
			continue
		}
		full := strings.TrimPrefix(name+"."+property, ".")
		d.value(thing, direction, full, p)
		switch {
		case !slices.Contains(v.Required, property):
		case direction == request:
			d.to.add(thing, requires+full)
		default:
			d.to.add(thing, full+"!") // always present
		}
	}
}

func (d *openAPI) named(direction, name string) {
	thing := direction + " " + name
	if _, seen := d.to[thing]; !seen {
		d.to.add(thing)
		d.value(thing, direction, "", d.Components.Schemas[name])
	}
}
