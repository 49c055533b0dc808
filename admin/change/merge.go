package change

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/message"
)

// KeptSecret stands for the stored value of a secret header, which an edit cannot read. No header may have this value.
const KeptSecret = "\x00kept"

// Merge returns the body of a PUT that changes only some fields of a stored resource, which may be nil. only has their
// paths, which Find must know, and given has their values. A named field that given lacks is cleared.
func (s *Setting) Merge(stored, given Object, only []string) Object {
	if stored == nil {
		return s.withoutOptionsForAll(given)
	}
	merged := ObjectOf(stored)
	s.mergeObject(merged, given, only)
	return s.withoutUnchanged(merged, stored)
}

// below returns the paths that lead into a field, without the field's name.
func below(paths []string, name string) (inner []string) {
	for _, path := range paths {
		if rest, ok := strings.CutPrefix(path, name+"."); ok {
			inner = append(inner, rest)
		}
	}
	return inner
}

// mergeObject changes o in place.
func (s *Setting) mergeObject(o, given Object, only []string) {
	before := maps.Clone(o)
	for _, f := range s.Fields {
		named, inner := slices.Contains(only, f.Name), below(only, f.Name)
		if !named && len(inner) == 0 {
			continue
		}
		if f.Secret && f.Shape == Map {
			o[f.Name] = keptHeaders(Texts(o[f.Tag("shownBy")]), given[f.Name])
		}
		o[f.Name] = f.mergeValue(o[f.Name], given[f.Name], named, inner)
	}
	s.follow(before, o, only)
}

// mergeValue returns the value of a field that is named, or that has named fields in it.
func (s *Setting) mergeValue(stored, given any, named bool, inner []string) any {
	givenObject, isObject := given.(Object)
	_, isList := given.([]any)
	addsToList := s.Shape == List && s.Tag("merge") == "add"
	hasParts := isList && s.Shape == Items
	if isObject {
		hasParts = s.Shape == Group || s.Shape == Map
	}
	isReplaced := !hasParts || isEmpty(given) || s.Tag("merge") == "whole"
	isListOrMissing := isList || given == nil // any other value is passed on, so that the write refuses it
	switch {
	case addsToList && isListOrMissing:
		return slices.Concat([]any{}, listOf[any](stored), without(given, stored))
	case named && isReplaced:
		return given
	case s.Shape == Items:
		return s.mergeItems(Objects(stored), Objects(given), named, inner)
	}
	o, _ := stored.(Object)
	if o == nil && givenObject == nil {
		return stored
	} else if o == nil {
		o = s.required(givenObject)
	}
	if named {
		inner = slices.AppendSeq(inner, maps.Keys(givenObject))
	}
	if s.Shape == Group {
		s.mergeObject(o, givenObject, inner)
		return s.withUndeclared(o, givenObject)
	}
	for _, key := range inner {
		if o[key] = givenObject[key]; o[key] == nil {
			delete(o, key)
		}
	}
	return o
}

// required returns the fields of a new object without which the API refuses it.
func (s *Setting) required(given Object) Object {
	o := Object{}
	for _, f := range s.Fields {
		isOptional := f.Tag("required") == "false" || strings.Contains(f.Tag("json"), ",omit")
		if value, ok := given[f.Name]; ok && !isOptional {
			o[f.Name] = value
		}
	}
	return o
}

// withUndeclared passes a mistyped field on, so that the write refuses it.
func (s *Setting) withUndeclared(o, given Object) Object {
	for name, value := range given {
		if s.Field(name) == nil {
			o[name] = value
		}
	}
	return o
}

// keptHeaders returns the stored headers that an edit does not give again in some letter case.
func keptHeaders(names []string, given any) Object {
	kept := Object{}
	for _, name := range names {
		kept[name] = KeptSecret
	}
	headers, _ := given.(Object)
	for other := range headers {
		maps.DeleteFunc(kept, func(name string, _ any) bool { return strings.EqualFold(name, other) })
	}
	return kept
}

// mergeItems changes the items that given lists, and adds those that are new. whole says that the list itself is named,
// and with it all that an item gives. options are the named fields of items: they are for the listed items alone. Only
// an item without an identity gives its options to all.
func (s *Setting) mergeItems(stored, given []Object, whole bool, options []string) []any {
	listed := len(stored)
	for _, item := range given {
		if s.NameOf(item) == "" {
			for _, o := range stored[:listed] {
				s.mergeObject(o, item, options)
			}
			continue
		}
		i := s.Meant(stored[:listed], item)
		moves := false // to another time zone or anchor
		if i < 0 && s.IsBudget() {
			i = slices.IndexFunc(stored[:listed], func(o Object) bool {
				isGivenToo := slices.ContainsFunc(given, func(g Object) bool { return s.NameOf(g) == s.NameOf(o) })
				return BudgetOf(o).Kind() == BudgetOf(item).Kind() && !isGivenToo
			})
			moves = i >= 0
		}
		if i < 0 {
			stored = append(stored, item)
			continue
		}
		only := s.withoutIdentity(options)
		for _, f := range s.Fields {
			hasValue := item[f.Name] != nil || f.IsUnlimited(item)
			if whole && hasValue && !f.isInName() && !slices.ContainsFunc(options, f.contains) {
				only = append(only, f.Name)
			}
		}
		if moves {
			stored[i]["cadence"] = item["cadence"]
		}
		s.mergeObject(stored[i], item, only)
		s.withUndeclared(stored[i], item)
	}
	return anyList(stored)
}

// contains reports whether a path leads into the setting.
func (s *Setting) contains(path string) bool { return strings.HasPrefix(path, s.Name+".") }

// withoutIdentity returns the paths that are not of what has found an item.
func (s *Setting) withoutIdentity(paths []string) []string {
	return slices.DeleteFunc(slices.Clone(paths), func(path string) bool {
		name, _, _ := strings.Cut(path, ".")
		return s.Field(name).isInName()
	})
}

func anyList(objects []Object) []any {
	list := make([]any, len(objects))
	for i, o := range objects {
		list[i] = o
	}
	return list
}

// follow removes each field that had the value of the one beside it by default, so that it gets that one's new value.
func (s *Setting) follow(before, after Object, named []string) {
	for _, f := range s.Fields {
		beside, follows := strings.CutPrefix(f.Tag("unset"), "=")
		if follows && s.Field(beside) != nil && !slices.Contains(named, f.Name) && plain(before[f.Name]) == plain(before[beside]) {
			delete(after, f.Name)
		}
	}
}

// withoutOptionsForAll removes the items that only carry options for stored ones.
func (s *Setting) withoutOptionsForAll(o Object) Object {
	for _, f := range s.Fields {
		if items := Objects(o[f.Name]); f.Shape == Items && len(items) > 0 {
			o[f.Name] = anyList(slices.DeleteFunc(items, func(item Object) bool { return f.NameOf(item) == "" }))
		}
	}
	return o
}

// withoutUnchanged removes what a PUT keeps by itself, because sending it may need more permissions, or set a
// counter back.
func (s *Setting) withoutUnchanged(body, stored Object) Object {
	for _, f := range s.Fields {
		inner, isObject := body[f.Name].(Object)
		storedInner, _ := stored[f.Name].(Object)
		switch {
		case !f.alwaysStays() && f.Shape == Group && isObject:
			f.withoutUnchanged(inner, storedInner)
		case !f.alwaysStays():
		case reflect.DeepEqual(body[f.Name], stored[f.Name]):
			delete(body, f.Name)
		case f.Shape == Items:
			body[f.Name] = without(body[f.Name], stored[f.Name])
		}
	}
	return body
}

// Rebase returns the body of a PUT that makes, in a stored resource, the change from one body to another. What the
// two have alike stays as it is stored, also within a list or a map.
//
// It fails if that would leave nothing of a list of which the new body keeps some, because an empty list may mean all.
func (s *Setting) Rebase(stored, from, to Object) (Object, error) {
	rebased := s.rebaseObject(ObjectOf(stored), from, to)
	after := Scope{}.fields(s, rebased)
	for _, d := range (Scope{}).Diff(s, from, to) {
		list := d.To.Setting
		emptyMeansNone := list.Tag("rule") == "block" || list.Tag("merge") == "add"
		left, stays := after[d.Path]
		if list.Shape == List && !emptyMeansNone && d.To.exists() && stays && !left.exists() {
			return nil, message.New("Your change was not saved, because somebody else changed the %s while you were editing. Together, the two changes would leave the list empty. Reload, and then edit the current list.", d.To.Label)
		}
	}
	return s.withoutUnchanged(rebased, stored), nil
}

// rebaseObject changes o in place, and returns it.
func (s *Setting) rebaseObject(o, from, to Object) Object {
	before := maps.Clone(o)
	var changed []string
	for _, name := range unionOfKeys(from, to) {
		f := s.fieldOf(name, from[name], to[name])
		bothEmpty := isEmpty(from[name]) && isEmpty(to[name]) && !f.Secret // {} removes the stored headers
		if bothEmpty || reflect.DeepEqual(from[name], to[name]) {
			continue
		}
		changed = append(changed, name)
		if o[name] = f.rebaseValue(o[name], from[name], to[name]); s.Shape == Map && to[name] == nil {
			delete(o, name)
		}
	}
	s.follow(before, o, changed)
	return o
}

func (s *Setting) rebaseValue(stored, from, to any) any {
	storedObject, isObject := stored.(Object)
	fromObject, _ := from.(Object)
	toObject, staysObject := to.(Object)
	_, staysList := to.([]any)
	isEmptied := to == nil && s.hasOnlyParts()
	changesInside := staysObject || isEmptied
	switch {
	case s.Secret || s.Tag("merge") == "whole":
	case isObject && changesInside:
		return s.rebaseObject(storedObject, fromObject, toObject)
	case !staysList && to != nil:
	case s.Shape == Items:
		return s.rebaseItems(Objects(stored), Objects(from), Objects(to))
	case s.Shape == List && !reflect.DeepEqual(stored, from): // otherwise the new order counts, too
		kept := without(stored, without(from, to))
		return slices.Concat([]any{}, kept, without(without(to, from), kept))
	}
	return to
}

// hasOnlyParts reports whether leaving an object out means no more than leaving out all that is in it.
func (s *Setting) hasOnlyParts() bool {
	return s.Shape == Map || !slices.ContainsFunc(s.Fields, func(f *Setting) bool { return f.Shape != List })
}

func (s *Setting) rebaseItems(stored, from, to []Object) []any {
	for _, was := range from {
		stays := slices.ContainsFunc(to, func(o Object) bool { return s.NameOf(o) == s.NameOf(was) })
		if i := s.Meant(stored, was); !stays && i >= 0 {
			stored = slices.Delete(stored, i, i+1)
		}
	}
	listed := len(stored)
	for _, item := range to {
		var was Object
		if i := slices.IndexFunc(from, func(o Object) bool { return s.NameOf(o) == s.NameOf(item) }); i >= 0 {
			was = from[i]
		}
		switch i := s.Meant(stored[:listed], item); {
		case reflect.DeepEqual(was, item): // if it is gone, it stays so
		case i < 0:
			stored = append(stored, item)
		case was == nil:
			stored[i] = item
		default:
			s.rebaseObject(stored[i], was, item)
		}
	}
	return anyList(stored)
}

// KeepOmitted gives the body of a PUT the stored value of each field that it lacks, and that only null clears. It reports
// whether there was one.
func (s *Setting) KeepOmitted(body, stored Object) (kept bool) {
	for _, f := range s.Fields {
		_, given := body[f.Name]
		inner, isObject := body[f.Name].(Object)
		switch {
		case f.NullClears && !given && stored[f.Name] != nil:
			body[f.Name], kept = stored[f.Name], true
		case f.Shape == Group && isObject:
			storedInner, _ := stored[f.Name].(Object)
			kept = f.KeepOmitted(inner, storedInner) || kept
		case f.Shape == Items:
			items := Objects(stored[f.Name])
			for _, item := range Objects(body[f.Name]) {
				if i := f.Meant(items, item); i >= 0 {
					kept = f.KeepOmitted(item, items[i]) || kept
				}
			}
		}
	}
	return kept
}

// Replace returns what a whole replacement makes of a stored resource, as far as the declaration says that. The body's
// fields are not copied.
func (s *Setting) Replace(stored, body Object) Object {
	after := maps.Clone(body)
	for _, f := range s.Fields {
		value, given := body[f.Name]
		isZeroFalse := value == false && !f.Says(value) // Go sends it for a field that was not set
		isLeftOut := !given || isZeroFalse
		switch {
		case s.shows(f.Name), f.alwaysStays() && isLeftOut:
			after[f.Name] = stored[f.Name]
		case f.alwaysStays() && f.Shape == Items:
			items := Objects(body[f.Name])
			others := slices.DeleteFunc(Objects(stored[f.Name]), func(o Object) bool {
				return slices.ContainsFunc(items, func(item Object) bool { return f.NameOf(item) == f.NameOf(o) })
			})
			after[f.Name] = anyList(append(items, others...))
		}
	}
	return after
}
