package input

import (
	"fmt"
	"slices"

	"go.yaml.in/yaml/v3"
)

// The decoder has two habits that a large document cannot afford. It compares each key of a map with every other, and it
// bounds aliases by a share that it cannot name. So it gets neither a large map nor an alias.

// MaxAliased is how many values the aliases of a document may stand for, in all. A key counts as one.
const MaxAliased = 1_000_000

// maxKeys is the size of the largest map that the decoder gets.
const maxKeys = 32

// expander prepares a document for the decoder.
type expander struct {
	sizes   map[*yaml.Node]int // of the anchored nodes, in values; 0 while one is being expanded
	aliased int
}

// expand puts in the place of each alias the node that it stands for, and divides large maps.
func expand(doc *yaml.Node) error {
	_, err := (&expander{sizes: map[*yaml.Node]int{}}).node(doc)
	return err
}

// node returns how many values n has.
func (e *expander) node(n *yaml.Node) (size int, err error) {
	if n.Anchor != "" {
		e.sizes[n] = 0
	}
	size = 1
	for i, child := range n.Content {
		var inner int
		if child.Kind == yaml.AliasNode {
			inner, err = e.alias(child)
			n.Content[i] = child.Alias
		} else {
			inner, err = e.node(child)
		}
		if err != nil {
			return 0, err
		}
		size += inner
	}
	if n.Anchor != "" {
		e.sizes[n] = size
	}
	if n.Kind == yaml.MappingNode && len(n.Content) > 2*maxKeys {
		return size, divide(n)
	}
	return size, nil
}

func (e *expander) alias(n *yaml.Node) (size int, err error) {
	size, isKnown := e.sizes[n.Alias]
	if !isKnown { // it is in a member that a later one has replaced
		if size, err = e.node(n.Alias); err != nil {
			return 0, err
		}
	}
	if size == 0 {
		return 0, fmt.Errorf("line %d: the anchor %s contains itself", n.Line, n.Value)
	}
	e.aliased += size
	if e.aliased > MaxAliased {
		return 0, fmt.Errorf("line %d: excessive aliasing: the aliases of a file may stand for at most %d values", n.Line, MaxAliased)
	}
	return size, nil
}

// divide turns a map into one that merges small ones. Its own merge comes last, since the first of a key counts.
func divide(n *yaml.Node) error {
	lines := map[string]int{}
	var members, merges []*yaml.Node
	for pair := range slices.Chunk(n.Content, 2) {
		key := pair[0]
		if line, isRepeated := lines[key.Value]; isRepeated && key.Kind == yaml.ScalarNode {
			return fmt.Errorf("line %d: mapping key %q already defined at line %d", key.Line, key.Value, line)
		}
		lines[key.Value] = key.Line
		switch {
		case key.ShortTag() == "!!merge":
			merges = pair
		case key.Value == "<<": // no merged map can have it
			return fmt.Errorf("line %d: a map of over %d keys cannot have the key \"<<\"", key.Line, maxKeys)
		default:
			members = append(members, pair...)
		}
	}
	parts := &yaml.Node{Kind: yaml.SequenceNode, Tag: "!!seq", Line: n.Line}
	for _, content := range append(slices.Collect(slices.Chunk(members, 2*maxKeys)), merges) {
		parts.Content = append(parts.Content, &yaml.Node{Kind: yaml.MappingNode, Tag: "!!map", Line: n.Line, Content: content})
	}
	n.Content = []*yaml.Node{{Kind: yaml.ScalarNode, Tag: "!!merge", Value: "<<", Line: n.Line}, parts}
	return nil
}
