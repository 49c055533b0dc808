package input

import (
	"reflect"

	"go.yaml.in/yaml/v3"
)

// Tree returns the one document of a YAML or JSON text, for a caller that walks it with Members and Part. It has no
// aliases: a node may be in several places.
func Tree(text []byte) (*yaml.Node, error) {
	doc, err := onlyDocument(text)
	if err != nil {
		return nil, err
	}
	return doc, expand(doc)
}

// Members returns the members of an object in a Tree, those of its merge keys included.
func Members(n *yaml.Node) (members map[string]yaml.Node, err error) {
	err = n.Decode(&members)
	return members, Explain(err)
}

// Part decodes a part of a Tree into v, as YAML does a document.
func Part(n *yaml.Node, v any) error {
	t := newTyper("yaml")
	t.shared = 1 // an alias may need the part as another type
	typed, err := t.node(n, reflect.TypeOf(v))
	if err != nil {
		return err
	}
	return Explain(typed.Decode(v))
}
