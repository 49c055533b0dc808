package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
)

type schema struct {
	Ref        string             `json:"$ref"`
	Type       typeNames          `json:"type"`
	Enum       []any              `json:"enum"`
	OneOf      []*schema          `json:"oneOf"`
	Items      *schema            `json:"items"`
	Properties map[string]*schema `json:"properties"`
	Additional *schema            `json:"additionalProperties"`
	Required   []string           `json:"required"`
	ReadOnly   bool               `json:"readOnly"`
	WriteOnly  bool               `json:"writeOnly"`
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

func readSchemas(document io.Reader) (map[string]*schema, error) {
	var d struct {
		Components struct{ Schemas map[string]*schema }
	}
	if err := json.NewDecoder(document).Decode(&d); err != nil {
		return nil, fmt.Errorf("reading the OpenAPI document: %w", err)
	}
	if len(d.Components.Schemas) == 0 {
		return nil, errors.New("the OpenAPI document has no schemas")
	}
	return d.Components.Schemas, nil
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
}

func (l *language) spell(name string, s *schema) string {
	switch {
	case s == nil:
		return l.unknown
	case s.Ref != "":
		return l.ref(path.Base(s.Ref))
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
	if len(union) == 0 {
		return l.unknown
	}
	return strings.Join(union, " | ")
}

func sorted(m map[string]*schema) []string { return slices.Sorted(maps.Keys(m)) }
