package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
)

type schema struct {
	Ref        string             `json:"$ref"`
	Type       typeNames          `json:"type"`
	Format     string             `json:"format"`
	Enum       []any              `json:"enum"`
	Examples   []any              `json:"examples"`
	OneOf      []*schema          `json:"oneOf"`
	AllOf      []*schema          `json:"allOf"` // one named type, of which Required has more properties
	Items      *schema            `json:"items"`
	Properties map[string]*schema `json:"properties"`
	Additional *schema            `json:"additionalProperties"`
	Required   []string           `json:"required"`
	ReadOnly   bool               `json:"readOnly"`
	WriteOnly  bool               `json:"writeOnly"`
	NullClears bool               `json:"x-null-clears"`
}

// UnmarshalJSON takes the schemas true and false as one without constraints.
func (s *schema) UnmarshalJSON(data []byte) error {
	if json.Unmarshal(data, new(bool)) == nil {
		return nil
	}
	type plain schema
	return json.Unmarshal(data, (*plain)(s))
}

// typeNames is one name or a list, such as ["string", "null"].
type typeNames []string

func (t *typeNames) UnmarshalJSON(data []byte) error {
	var one string
	if json.Unmarshal(data, &one) == nil {
		*t = typeNames{one}
		return nil
	}
	return json.Unmarshal(data, (*[]string)(t))
}

// requires reports whether a property is in both requests and responses, which share one type.
func (s *schema) requires(name string) bool {
	p := s.Properties[name]
	return slices.Contains(s.Required, name) && !p.ReadOnly && !p.WriteOnly
}

// language spells types. name is what an object without a name may be called.
type language struct {
	scalars    map[string]string
	unknown    string
	literal    string // formats, each with one %s
	list, dict string
	ref        func(name string) string
	object     func(name string, s *schema) string
	having     func(named string, required []string) string // nil: the named type stands for it
}

func (l *language) spell(name string, s *schema) string {
	switch {
	case s == nil:
		return l.unknown
	case s.NullClears:
		value := *s
		value.NullClears = false
		null := " | " + l.scalars["null"]
		return strings.TrimSuffix(l.spell(name, &value), null) + null
	case s.Ref != "":
		return l.ref(path.Base(s.Ref))
	case len(s.AllOf) == 1 && l.having != nil:
		return l.having(l.spell(name, s.AllOf[0]), s.Required)
	case len(s.AllOf) == 1:
		return l.spell(name, s.AllOf[0])
	}
	var union []string
	for _, one := range s.OneOf {
		union = append(union, l.spell(name+"Object", one))
	}
	for _, t := range s.Type {
		switch {
		case t == "string" && len(s.Enum) > 0:
			for _, value := range s.Enum {
				if text, ok := value.(string); ok {
					union = append(union, fmt.Sprintf(l.literal, strconv.Quote(text)))
				}
			}
		case t == "array":
			union = append(union, fmt.Sprintf(l.list, l.spell(name+"Item", s.Items)))
		case t == "object" && len(s.Properties) > 0:
			union = append(union, l.object(name, s))
		case t == "object":
			union = append(union, fmt.Sprintf(l.dict, l.spell(name+"Value", s.Additional)))
		default:
			union = append(union, l.scalars[t])
		}
	}
	if slices.Contains(union, l.scalars["string"]) { // which includes every literal
		opening, _, _ := strings.Cut(l.literal, "%s")
		union = slices.DeleteFunc(union, func(t string) bool { return strings.HasPrefix(t, opening+`"`) })
	}
	if len(union) == 0 {
		return l.unknown
	}
	return strings.Join(slices.Compact(union), " | ")
}

func sorted[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
