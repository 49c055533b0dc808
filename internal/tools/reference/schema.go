package reference

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
)

// schema is the part of JSON Schema that the documents use.
type schema struct {
	Ref                             string `json:"$ref"`
	Type                            typeList
	Format, Description             string
	Default                         json.RawMessage
	Enum                            []any
	EnumDescriptions                map[string]string `json:"x-enumDescriptions"`
	Minimum, Maximum                json.Number
	MinLength, MaxLength            json.Number
	MinItems, MaxItems              json.Number
	MaxProperties                   json.Number
	ReadOnly, WriteOnly, Deprecated bool
	Stays                           bool `json:"x-stays-if-omitted"`
	NullClears                      bool `json:"x-null-clears"`
	Items, AdditionalProperties     *schema
	Properties                      map[string]*schema
	Required                        []string
	OneOf, AnyOf, AllOf             []*schema
}

// UnmarshalJSON reads true and false as a schema that says nothing.
func (s *schema) UnmarshalJSON(text []byte) error {
	type plain schema
	if text[0] != '{' {
		return nil
	}
	return json.Unmarshal(text, (*plain)(s))
}

type typeList []string

// UnmarshalJSON reads one type, or a list.
func (t *typeList) UnmarshalJSON(text []byte) error {
	if text[0] != '[' {
		text = []byte("[" + string(text) + "]")
	}
	return json.Unmarshal(text, (*[]string)(t))
}

// pageOf returns the items of a page of a list. Such types get no section.
func (s *schema) pageOf() *schema {
	if len(s.Properties) == 2 && s.Properties["next"] != nil && s.Properties["items"] != nil {
		return s.Properties["items"].Items
	}
	return nil
}

func (s *schema) heading(name string) string {
	if s.Enum != nil {
		return name + " values"
	}
	return name + " object"
}

// typeOf names a type, with links to the sections of named types.
func (d *document) typeOf(s *schema) string {
	if s == nil {
		return ""
	}
	if s.Ref != "" {
		name := path.Base(s.Ref)
		named := d.Components.Schemas[name]
		if items := named.pageOf(); items != nil {
			return "page of " + d.typeOf(items)
		}
		return d.link(name, d.typeFiles[name], named.heading(name))
	}
	if len(s.AllOf) == 1 { // a named type, with more required properties
		return d.typeOf(s.AllOf[0]) + ", always with `" + strings.Join(s.Required, "` and `") + "`"
	}
	var all []string
	for _, t := range s.Type {
		switch {
		case t == "array":
			t = join(" of ", "list", d.typeOf(s.Items))
		case t == "object" && d.typeOf(s.AdditionalProperties) != "":
			t = "map of " + d.typeOf(s.AdditionalProperties)
		case t == "string" && s.Format == "date-time":
			t = "time"
		}
		all = append(all, t)
	}
	for _, choice := range slices.Concat(s.OneOf, s.AnyOf) {
		all = append(all, d.typeOf(choice))
	}
	return join(" or ", all...)
}

// bounds says what a schema allows, in sentences.
func (s *schema) bounds() string {
	if s == nil {
		return ""
	}
	all := []string{
		between("", s.Minimum, s.Maximum, ""), between("length", s.MinLength, s.MaxLength, ""),
		between("", s.MinItems, s.MaxItems, "items"), between("", "", s.MaxProperties, "entries"),
	}
	if s.Enum != nil && s.EnumDescriptions == nil {
		all = append(all, "Values: "+codes(s.Enum)+".")
	}
	if each := cmp.Or(s.Items, s.AdditionalProperties).bounds(); each != "" {
		all = append(all, "Each: "+strings.ToLower(each[:1])+each[1:])
	}
	if s.Default != nil {
		all = append(all, "Default: "+code(strings.Trim(string(s.Default), `"`))+".")
	}
	return join(" ", all...)
}

func between(what string, least, most json.Number, unit string) string {
	var span string
	switch {
	case least != "" && most != "":
		span = number(least) + " to " + number(most)
	case most != "":
		span = "at most " + number(most)
	case least != "" && least != "0":
		span = "at least " + number(least)
	default:
		return ""
	}
	return capital(join(" ", what, span, unit)) + "."
}

// number groups the digits of an integer, or writes a large power of ten as such.
func number(n json.Number) string {
	text := n.String()
	if len(text) > 12 && strings.TrimRight(text, "0") == "1" {
		return fmt.Sprintf("10^%d", len(text)-1)
	}
	for i := len(text) - 3; i > 0 && !strings.ContainsAny(text, ".e-"); i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}

// fields returns a row for each field, the required ones first. The fields of an unnamed object follow its own.
func (d *document) fields(prefix string, s *schema) (rows [][]string) {
	if s == nil {
		return nil
	}
	for _, required := range []bool{true, false} {
		for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
			if f := s.Properties[name]; slices.Contains(s.Required, name) == required {
				kind := join(", ", d.typeOf(f), when(required, "required"), when(f.ReadOnly, "read-only"), when(f.WriteOnly, "write-only"), when(f.Deprecated, "deprecated"))
				kind = join(", ", kind, when(f.Stays, "stays if omitted"), when(f.NullClears, "null clears it"))
				rows = append(rows, []string{code(prefix + name), kind, join(" ", capital(sentence(f.Description)), f.bounds())})
				rows = slices.Concat(rows, d.fields(prefix+name+".", f), d.fields(prefix+name+"[].", f.Items))
			}
		}
	}
	for _, choice := range s.OneOf {
		rows = append(rows, d.fields(prefix, choice)...)
	}
	return rows
}

func when(condition bool, text string) string {
	if condition {
		return text
	}
	return ""
}

// namedTypes returns the named types that a schema refers to directly. A page of a list counts as its items.
func (d *document) namedTypes(s *schema) (names []string) {
	if s == nil {
		return nil
	}
	if s.Ref != "" {
		name := path.Base(s.Ref)
		if items := d.Components.Schemas[name].pageOf(); items != nil {
			return d.namedTypes(items)
		}
		return []string{name}
	}
	parts := slices.Concat(s.OneOf, s.AnyOf, s.AllOf, slices.Collect(maps.Values(s.Properties)))
	for _, part := range append(parts, s.Items, s.AdditionalProperties) {
		names = append(names, d.namedTypes(part)...)
	}
	return names
}

// typeNames returns the types that get a section, in order.
func (d *document) typeNames() []string {
	isPage := func(name string) bool { return d.Components.Schemas[name].pageOf() != nil }
	return slices.DeleteFunc(slices.Sorted(maps.Keys(d.Components.Schemas)), isPage)
}

// writeTypes describes the types of the page that is being written, if the page has any.
func (d *document) writeTypes(p *page) {
	names := slices.DeleteFunc(d.typeNames(), func(name string) bool { return d.typeFiles[name] != d.file })
	p.block(when(len(names) > 0, "## Types"))
	for _, name := range names {
		d.writeType(p, name)
	}
}

func (d *document) writeType(p *page, name string) {
	s := d.Components.Schemas[name]
	p.block("### " + s.heading(name))
	p.block(join(" ", capital(sentence(s.Description)), s.bounds()))
	p.table([]string{"Field", "Type", "Description"}, d.fields("", s))
	var values [][]string
	for _, value := range slices.Sorted(maps.Keys(s.EnumDescriptions)) {
		values = append(values, []string{code(value), sentence(s.EnumDescriptions[value])})
	}
	p.table([]string{"Value", "Meaning"}, values)
}
