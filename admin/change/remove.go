package change

import (
	"encoding/json"
	"errors"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// ErrNotSet says that a resource lacks the field that was to be removed.
var ErrNotSet error = message.New("This field is not set, so there is nothing to remove.")

// Merged returns a copy of a resource with the named fields of given. Unlike Merge, it returns the whole resource.
func (s *Setting) Merged(stored, given Object, only []string) Object {
	merged := ObjectOf(stored)
	s.mergeObject(merged, given, only)
	return merged
}

// Spell writes an item of the setting's list as commands name it: o3*, usd/day, or project_admin=chatbot.
func (s *Setting) Spell(item any) string {
	o, isObject := item.(Object)
	if !isObject {
		return plain(item)
	}
	if s.Shape == Items {
		return s.NameOf(o)
	}
	var parts []string
	for _, f := range s.Fields {
		text := Text(o[f.Name]) + strings.Join(Texts(o[f.Name]), ",")
		if text != "" && !f.ReadOnly {
			parts = append(parts, text)
		}
	}
	return strings.Join(parts, "=")
}

// limitInItem matches the limit in a budget or a rate as it was set, such as usd=5/day.
var limitInItem = regexp.MustCompile(`^([^=/]+)=[^/]*/`)

// WithoutLimit turns usd=5/day into usd/day.
func WithoutLimit(item string) string { return limitInItem.ReplaceAllString(item, "$1/") }

// Choose returns the name that a person means: the equal one, or else the only one that goes on after the same words.
// So usd/day is enough for usd/day (Europe/Berlin).
func Choose(names []string, typed string) (string, error) {
	if slices.Contains(names, typed) {
		return typed, nil
	}
	longer := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return !strings.HasPrefix(name, typed+" ") && !strings.HasPrefix(name, typed+"=")
	})
	switch {
	case len(longer) == 1:
		return longer[0], nil
	case len(longer) > 1:
		return "", message.New("Several items match: %s. Enter the full name of the one to remove.", Some(longer))
	}
	return "", noSuchItem(names)
}

func noSuchItem(names []string) error {
	if len(names) == 0 {
		return ErrNotSet
	}
	return message.New("There is no such item. Choose from %s.", Some(names))
}

// Remove takes the field at a path, which Find must know, out of a resource. If item is not empty, it takes only that
// item out of the field's list or map. A path into a list of items is for all of them.
func (s *Setting) Remove(o Object, path, item string) error {
	name, rest, isNested := strings.Cut(path, ".")
	f := s.Field(name)
	switch {
	case f.Identifies:
		return message.New("This field identifies the item, so it cannot be removed.")
	case f.Secret:
		return f.removeSecret(o, item)
	case isNested && f.Shape == Map:
		return f.removeItem(o, rest)
	case isNested:
		return f.removeInside(o, rest, item)
	case item != "":
		return f.removeItem(o, item)
	case !f.Says(o[name]) || plain(o[name]) == f.unset(o, ""):
		return ErrNotSet
	}
	o[name] = f.clearing()
	return nil
}

// removeInside is Remove for the object, or each of the objects, that is the setting's value in o.
func (s *Setting) removeInside(o Object, path, item string) error {
	inner, isGroup := o[s.Name].(Object)
	if isGroup {
		err := s.Remove(inner, path, item)
		hasMore := slices.ContainsFunc(s.Fields, func(f *Setting) bool { return f.Says(inner[f.Name]) })
		if err == nil && !hasMore && s.Type.Kind() == reflect.Pointer {
			o[s.Name] = s.clearing()
		}
		return err
	}
	result := ErrNotSet
	for _, each := range Objects(o[s.Name]) {
		if err := s.Remove(each, path, item); !errors.Is(err, ErrNotSet) {
			result = err
		}
	}
	return result
}

func (s *Setting) removeItem(o Object, item string) error {
	if s.Shape == Value || s.Shape == Group {
		return message.New("This field is not a list, so it has no items to remove. To clear the whole field, give only the field's name.")
	}
	if entries, isMap := o[s.Name].(Object); isMap {
		if _, exists := entries[item]; !exists {
			return noSuchItem(sorting.Keys(entries))
		}
		delete(entries, item)
		return nil
	}
	if s.Shape == Items {
		item = WithoutLimit(item)
	}
	list, _ := o[s.Name].([]any)
	var names []string
	for _, each := range list {
		names = append(names, s.Spell(each))
	}
	name, err := Choose(names, item)
	if err == nil {
		o[s.Name] = slices.DeleteFunc(list, func(each any) bool { return s.Spell(each) == name })
	}
	return err
}

// removeSecret removes one secret header, or all if name is empty. A write can only replace any other secret.
func (s *Setting) removeSecret(o Object, name string) error {
	if s.Shape != Map {
		return message.New("You cannot remove this secret. Replace it with a new value, or delete the item that it belongs to.")
	}
	shown := s.Tag("shownBy")
	names := Texts(o[shown])
	left := slices.DeleteFunc(slices.Clone(names), func(each string) bool { return name == "" || strings.EqualFold(each, name) })
	if len(left) == len(names) {
		return ErrNotSet
	}
	o[s.Name] = keptHeaders(left, nil)
	o[shown] = Decode(Encode(Object{shown: left}))[shown]
	return nil
}

// clearing returns the value with which an edit clears the setting.
func (s *Setting) clearing() any {
	switch {
	case s.Shape == List || s.Shape == Items:
		return []any{}
	case !s.alwaysStays():
		return nil
	case s.Shape != Value:
		return Object{}
	}
	switch indirect(s.Type).Kind() {
	case reflect.Bool:
		return s.Tag("unset") == "true"
	case reflect.String:
		return ""
	case reflect.Int, reflect.Int64, reflect.Uint64:
		return json.Number("0")
	}
	return nil
}

// DefaultsOfKind returns the fields that have the default of a resource's kind, and would have another with a new kind.
func (s *Setting) DefaultsOfKind(stored, given Object) (names []string) {
	for _, f := range s.Fields {
		by, _, depends := strings.Cut(f.Tag("unset"), ": ")
		if !depends || Text(given[by]) == "" {
			continue
		}
		was := f.unset(stored, "")
		if plain(stored[f.Name]) == was && f.unset(given, "") != was {
			names = append(names, f.Name)
		}
	}
	return names
}
