package api

import (
	"reflect"
	"strings"
	"sync"

	"github.com/danielgtaylor/huma/v2"
)

// encoding/json writes null for a nil map, slice or pointer. Two rules keep that within the OpenAPI document:
// where it promises a list or an object, a response has an empty one; and a pointer to a struct is
// documented as nullable.

// withoutNulls returns a response with empty maps and slices where the document allows no null. It copies
// what it changes, because a handler's output may share memory with the state.
func withoutNulls(v reflect.Value) (out reflect.Value, changed bool) {
	out = v
	own := func() reflect.Value {
		if !changed {
			out, changed = shallowCopy(v), true
		}
		return out
	}
	switch v.Kind() {
	case reflect.Pointer:
		if x, ok := withoutNulls(v.Elem()); ok {
			own().Elem().Set(x)
		}
	case reflect.Slice:
		for i := 0; i < v.Len() && mayHaveFields(v.Type().Elem()); i++ {
			if x, ok := withoutNulls(v.Index(i)); ok {
				own().Index(i).Set(x)
			}
		}
	case reflect.Map:
		for i := v.MapRange(); mayHaveFields(v.Type().Elem()) && i.Next(); {
			if x, ok := withoutNulls(i.Value()); ok {
				own().SetMapIndex(i.Key(), x)
			}
		}
	case reflect.Struct:
		for _, f := range nestedFields(v.Type()) {
			if x := v.Field(f.index); f.empty.IsValid() && x.IsNil() {
				own().Field(f.index).Set(f.empty)
			} else if x, ok := withoutNulls(x); ok {
				own().Field(f.index).Set(x)
			}
		}
	}
	return out, changed
}

func shallowCopy(v reflect.Value) reflect.Value {
	switch v.Kind() {
	case reflect.Pointer:
		return reflect.New(v.Type().Elem()) // its only element is about to be set
	case reflect.Slice:
		return reflect.AppendSlice(reflect.MakeSlice(v.Type(), 0, v.Len()), v)
	case reflect.Map:
		m := reflect.MakeMapWithSize(v.Type(), v.Len())
		for i := v.MapRange(); i.Next(); {
			m.SetMapIndex(i.Key(), i.Value())
		}
		return m
	}
	x := reflect.New(v.Type()).Elem()
	x.Set(v)
	return x
}

func mayHaveFields(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map:
		return mayHaveFields(t.Elem())
	}
	return t.Kind() == reflect.Struct
}

// nestedField is a field that withoutNulls has to look at.
type nestedField struct {
	index int
	empty reflect.Value // what replaces nil; invalid: nil stays
}

var nestedFieldsByType sync.Map // reflect.Type → []nestedField

func nestedFields(t reflect.Type) (fields []nestedField) {
	if known, ok := nestedFieldsByType.Load(t); ok {
		return known.([]nestedField)
	}
	for i := range t.NumField() {
		f, x := t.Field(i), nestedField{index: i}
		_, always := jsonName(f)
		switch kind, nullable := f.Type.Kind(), f.Tag.Get("nullable"); { // as huma reads the tag
		case !f.IsExported():
			continue
		case always && kind == reflect.Map && nullable != "true":
			x.empty = reflect.MakeMap(f.Type)
		case always && kind == reflect.Slice && nullable == "false":
			x.empty = reflect.MakeSlice(f.Type, 0, 0)
		case !mayHaveFields(f.Type):
			continue
		}
		fields = append(fields, x)
	}
	nestedFieldsByType.Store(t, fields)
	return fields
}

// jsonName returns the name of a field in JSON, and whether it is written even if it is nil.
func jsonName(f reflect.StructField) (name string, always bool) {
	name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
	return name, name != "-" && !strings.Contains(options, "omit")
}

const typeNull = "null"

// describeNulls documents the objects that may be null, which huma has no tag for.
func describeNulls(registry huma.Registry) {
	for name, s := range registry.Map() {
		t := registry.TypeFromRef("#/components/schemas/" + name)
		if t == nil || t.Kind() != reflect.Struct {
			continue
		}
		for _, f := range reflect.VisibleFields(t) {
			name, always := jsonName(f)
			if p := s.Properties[name]; p != nil && p.Ref != "" && always && f.Type.Kind() == reflect.Pointer {
				p.Ref, p.OneOf = "", []*huma.Schema{{Ref: p.Ref}, {Type: typeNull}}
			}
		}
	}
}
