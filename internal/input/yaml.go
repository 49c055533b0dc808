package input

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"reflect"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/bursar-dev/bursar/internal/message"
)

// ErrEmpty is returned for a file with nothing in it but space and comments.
var ErrEmpty error = message.New("The file is empty.")

// YAML decodes the one document of text into v, and refuses unknown fields.
//
// The type of a field says what a scalar means, and YAML's guess does not: 0100 is a hundred in an
// integer and "0100" in a string, 91.5 in an integer is an error, and an interface gets the text.
func YAML(text []byte, v any) error {
	doc, err := document(text, v, "yaml")
	if err != nil {
		return err
	}
	return Explain(doc.Decode(v))
}

// YAMLLastWins is YAML for another program's file, whose parser takes the last of a repeated key. It returns the lines of
// the keys that do not count.
func YAMLLastWins(text []byte, v any) (replaced []int, err error) {
	doc, err := onlyDocument(text)
	if err != nil {
		return nil, err
	}
	replaced = dropReplaced(doc)
	if err := expand(doc); err != nil {
		return nil, err
	}
	if doc, err = newTyper("yaml").node(doc, reflect.TypeOf(v)); err != nil {
		return nil, err
	}
	return replaced, Explain(doc.Decode(v))
}

// dropReplaced takes out the members whose keys come again, at every level, and returns their lines.
func dropReplaced(n *yaml.Node) (lines []int) {
	for _, child := range n.Content {
		lines = append(lines, dropReplaced(child)...)
	}
	if n.Kind != yaml.MappingNode {
		return lines
	}
	last := map[string]int{}
	for i := 0; i < len(n.Content); i += 2 {
		last[n.Content[i].Value] = i
	}
	var kept []*yaml.Node
	for i := 0; i < len(n.Content); i += 2 {
		key := n.Content[i]
		isName := key.Kind == yaml.ScalarNode && key.ShortTag() != "!!merge" // a second merge adds to the first
		if isName && last[key.Value] != i {
			lines = append(lines, key.Line)
		} else {
			kept = append(kept, key, n.Content[i+1])
		}
	}
	n.Content = kept
	return lines
}

// YAMLAsJSON is YAML for a type whose fields have json tags.
func YAMLAsJSON(text []byte, v any) error {
	doc, err := document(text, v, "json")
	if err != nil {
		return err
	}
	var tree any
	if err := doc.Decode(&tree); err != nil {
		return Explain(err)
	}
	data, err := json.Marshal(tree)
	if err != nil {
		return err
	}
	return JSON(data, v)
}

// document returns the only document that is not empty, with its scalars tagged for v.
func document(text []byte, v any, tag string) (*yaml.Node, error) {
	doc, err := Tree(text)
	if err != nil {
		return nil, err
	}
	return newTyper(tag).node(doc, reflect.TypeOf(v))
}

func onlyDocument(text []byte) (*yaml.Node, error) {
	if start := bytes.TrimSpace(text); len(start) > 0 && (start[0] == '{' || start[0] == '[') && json.Valid(text) {
		return jsonNode(text)
	}
	var only *yaml.Node
	for d := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var doc yaml.Node
		switch err := d.Decode(&doc); {
		case errors.Is(err, io.EOF) && only == nil:
			return nil, ErrEmpty
		case errors.Is(err, io.EOF):
			return only, nil
		case err != nil:
			return nil, Explain(err)
		case len(doc.Content) == 0 || doc.Content[0].ShortTag() == "!!null":
		case only != nil:
			return nil, fmt.Errorf("it has more than one document: remove the --- before line %d", doc.Content[0].Line)
		default:
			only = doc.Content[0]
		}
	}
}

// typer gives the scalars of a document the types of the fields that they go into.
type typer struct {
	tag    string
	fields map[reflect.Type]map[string]reflect.Type
	shared int // anchors around the present node
}

func newTyper(tag string) *typer {
	return &typer{tag: tag, fields: map[reflect.Type]map[string]reflect.Type{}}
}

var (
	anyType     = reflect.TypeFor[any]()
	unmarshaler = reflect.TypeFor[yaml.Unmarshaler]()
)

// node returns n as it is to be decoded into a value of type as. What is below an anchor is copied,
// since an alias may need it as another type.
func (t *typer) node(n *yaml.Node, as reflect.Type) (_ *yaml.Node, err error) {
	for as.Kind() == reflect.Pointer {
		as = as.Elem()
	}
	if reflect.PointerTo(as).Implements(unmarshaler) || as == reflect.TypeFor[time.Duration]() {
		return n, nil
	}
	if n.Anchor != "" {
		t.shared++
		defer func() { t.shared-- }()
	}
	if t.shared > 0 {
		own := *n
		own.Content = append([]*yaml.Node(nil), n.Content...)
		n = &own
	}
	switch n.Kind {
	case yaml.ScalarNode:
		err = scalar(n, as)
	case yaml.MappingNode:
		err = t.mapping(n, as)
	case yaml.SequenceNode:
		item := anyType
		if as.Kind() == reflect.Slice {
			item = as.Elem()
		}
		err = t.items(n, item)
	}
	return n, err
}

func (t *typer) items(n *yaml.Node, as reflect.Type) (err error) {
	for i := 0; i < len(n.Content) && err == nil; i++ {
		n.Content[i], err = t.item(n.Content[i], as)
	}
	return err
}

// item is node for an item of a list or a map.
func (t *typer) item(n *yaml.Node, as reflect.Type) (*yaml.Node, error) {
	if isNumber(as) && n.ShortTag() == "!!null" {
		return n, fmt.Errorf("line %d: %s", n.Line, nullIsNoNumber)
	}
	return t.node(n, as)
}

func (t *typer) mapping(n *yaml.Node, as reflect.Type) (err error) {
	for i := 0; i+1 < len(n.Content) && err == nil; i += 2 {
		key, value, field := n.Content[i], n.Content[i+1], anyType
		switch {
		case key.ShortTag() == "!!merge" && value.Kind == yaml.SequenceNode:
			list := *value
			list.Content = append([]*yaml.Node(nil), value.Content...)
			n.Content[i+1], err = &list, t.items(&list, as)
			continue
		case key.ShortTag() == "!!merge":
			n.Content[i+1], err = t.node(value, as)
			continue
		case as.Kind() == reflect.Map:
			field = as.Elem()
		case as.Kind() == reflect.Struct:
			if known, ok := t.fieldsOf(as)[key.Value]; ok {
				field = known
			} else if t.tag == "yaml" { // JSON's decoder has its own rules for names
				return fmt.Errorf("line %d: field %s not found", key.Line, key.Value)
			}
		}
		if n.Content[i], err = t.node(n.Content[i], anyType); err == nil && as.Kind() == reflect.Map {
			n.Content[i+1], err = t.item(value, field)
		} else if err == nil {
			n.Content[i+1], err = t.node(value, field)
		}
	}
	return err
}

// fieldsOf returns the types of a struct's fields, by their names in a file.
func (t *typer) fieldsOf(s reflect.Type) map[string]reflect.Type {
	if all, ok := t.fields[s]; ok {
		return all
	}
	all := map[string]reflect.Type{}
	for f := range s.Fields() {
		switch name, options, _ := strings.Cut(f.Tag.Get(t.tag), ","); {
		case f.Type.Kind() == reflect.Struct && (options == "inline" || t.tag == "json" && f.Anonymous):
			maps.Copy(all, t.fieldsOf(f.Type))
		case !f.IsExported() || name == "-":
		case name == "":
			all[strings.ToLower(f.Name)] = f.Type
		default:
			all[name] = f.Type
		}
	}
	t.fields[s] = all
	return all
}

func scalar(n *yaml.Node, as reflect.Type) error {
	switch kind := as.Kind(); {
	case n.ShortTag() == "!!null" || n.ShortTag() == "!!binary":
	case as == reflect.TypeFor[time.Time]():
		if usual, ok := rfc3339(n.Value); ok {
			n.Value = usual
		}
	case kind == reflect.String || kind == reflect.Interface:
		n.Tag = "!!str"
	case IsInteger(as) || kind == reflect.Float64:
		if digits, ok := Whole(strings.ReplaceAll(n.Value, "_", "")); ok {
			n.Tag, n.Style, n.Value = "!!int", 0, digits
		} else if IsInteger(as) && n.ShortTag() != "!!int" { // 0x10 says what it is
			return fmt.Errorf("line %d: %.40q must be a whole number, without a point or separators", n.Line, n.Value)
		}
	}
	return nil
}
