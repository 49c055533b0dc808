package change

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"
)

// Shape says how a setting is compared and merged.
type Shape int

// The shapes.
const (
	Value Shape = iota // a text, a number, a switch or a time
	Group              // an object with declared fields
	Map                // an object with keys of the user's choice
	List               // of values, or of objects without an identity
	Items              // a list of objects with an identity
)

// Setting is the declaration of a resource, or of one of its fields. The package's comment explains the tags.
type Setting struct {
	Name   string // in JSON
	Shape  Shape
	Type   reflect.Type
	Index  []int      // of its Go field
	Fields []*Setting // of a Group, or of each object in a Map or a list

	Identifies bool
	Stays      bool // a PUT that leaves it out keeps it
	NullClears bool // it stays, but a whole replacement sends null for it
	ReadOnly   bool
	Secret     bool
	SecretURL  bool

	tag reflect.StructTag
}

// Of returns the declaration of a wire type. Callers share it, and must not change it.
func Of[T any]() *Setting { return OfType(reflect.TypeFor[T]()) }

// OfType is Of for a type that is known only at run time.
func OfType(t reflect.Type) *Setting {
	s, isKnown := declarations.Load(t)
	if !isKnown {
		s, _ = declarations.LoadOrStore(t, declare(reflect.StructField{Type: t}))
	}
	return s.(*Setting)
}

// declarations has the Setting of each type that has been asked for.
var declarations sync.Map

func declare(f reflect.StructField) *Setting {
	s := &Setting{
		Type: f.Type, Index: f.Index, tag: f.Tag,
		Stays: f.Tag.Get("omitted") == "stays", ReadOnly: f.Tag.Get("readOnly") == "true", Secret: f.Tag.Get("writeOnly") == "true",
	}
	s.Name, _, _ = strings.Cut(f.Tag.Get("json"), ",")
	s.SecretURL = isSecretURL(f)
	_, s.Identifies = f.Tag.Lookup("identity")
	s.NullClears = NullClears(f.Tag)
	object := indirect(f.Type)
	switch object.Kind() {
	case reflect.Map:
		s.Shape, object = Map, indirect(object.Elem())
	case reflect.Slice:
		s.Shape, object = List, indirect(object.Elem())
	}
	if object.Kind() != reflect.Struct || object == reflect.TypeFor[time.Time]() {
		return s
	}
	for _, field := range reflect.VisibleFields(object) {
		if name := field.Tag.Get("json"); name != "" && name != "-" {
			s.Fields = append(s.Fields, declare(field))
		}
	}
	switch {
	case s.Shape == Value:
		s.Shape = Group
	case s.Shape == List && slices.ContainsFunc(s.Fields, func(f *Setting) bool { return f.Identifies }):
		s.Shape = Items
	}
	return s
}

// NullClears reports whether a field's tags say that it stays when it is left out, and that a whole replacement clears it.
func NullClears(tag reflect.StructTag) bool {
	return tag.Get("omitted") == "stays" && tag.Get("replace") != "keeps"
}

func indirect(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}

// Tag returns the value of one of the setting's tags.
func (s *Setting) Tag(key string) string { return s.tag.Get(key) }

// alwaysStays reports whether the setting stays even if a whole replacement leaves it out.
func (s *Setting) alwaysStays() bool { return s.Stays && !s.NullClears }

// Field returns the declaration of one of the setting's fields, or nil.
func (s *Setting) Field(name string) *Setting {
	for _, f := range s.Fields {
		if f.Name == name {
			return f
		}
	}
	return nil
}

// Find returns the declaration at a path such as models.block, or nil. For a key of a map it is the map's.
func (s *Setting) Find(path string) *Setting {
	name, rest, nested := strings.Cut(path, ".")
	f := s.Field(name)
	switch {
	case f == nil || !nested || f.Shape == Map:
		return f
	case f.Shape == List: // its items cannot be told apart
		return nil
	}
	return f.Find(rest)
}

// fieldOf is Field for a value of a document, which may have more than is declared, as those of the audit trail do.
func (s *Setting) fieldOf(name string, values ...any) *Setting {
	if f := s.Field(name); f != nil {
		return f
	}
	f := &Setting{Name: name, Type: reflect.TypeFor[any]()}
	for _, value := range values {
		switch value.(type) {
		case Object:
			f.Shape = Group
		case []any:
			f.Shape = List
		}
	}
	return f
}

// CapabilityOf returns the capability of which the setting is an amount, or "". around is the capability of the object
// that has it, and key its key if the setting is a map.
func (s *Setting) CapabilityOf(around, key string) string {
	switch unit := s.Tag("unit"); unit {
	case "capability":
		return around
	case "key":
		return key
	case "usd":
		return unit
	}
	return ""
}

// unset returns, as text, what the setting of an object gets if a write leaves it out.
func (s *Setting) unset(o Object, account string) string {
	declared := s.Tag("unset")
	if declared == "=account" {
		return account
	}
	if beside, ok := strings.CutPrefix(declared, "="); ok {
		return plain(o[beside])
	}
	by, cases, depends := strings.Cut(declared, ": ")
	if !depends {
		return declared
	}
	for choice := range strings.FieldsSeq(cases) {
		when, then, conditional := strings.Cut(choice, "=")
		if !conditional || when == o[by] {
			return cmp.Or(then, when)
		}
	}
	return ""
}

// shows reports whether a field is all that responses have of one of the setting's secrets.
func (s *Setting) shows(name string) bool {
	return slices.ContainsFunc(s.Fields, func(f *Setting) bool { return f.Tag("shownBy") == name })
}

// Writable removes from a resource, at every depth, what no write can set. What shows a secret stays, because its
// change is the only sign that a write has dropped the secret.
func (s *Setting) Writable(o Object) Object {
	for _, f := range s.Fields {
		if f.ReadOnly && !s.shows(f.Name) {
			delete(o, f.Name)
			continue
		}
		if manager := f.Tag("managedBy"); manager != "" && o[f.Name] != nil {
			o[f.Name] = anyList(slices.DeleteFunc(Objects(o[f.Name]), func(item Object) bool { return item[manager] != nil }))
		}
		inner, _ := o[f.Name].(Object)
		for _, item := range append(Objects(o[f.Name]), inner) {
			f.Writable(item)
		}
	}
	return o
}
