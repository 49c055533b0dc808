package input

import (
	"bytes"
	"encoding/json"
	"fmt"

	"go.yaml.in/yaml/v3"
)

// jsonNodes reads valid JSON as YAML's nodes. YAML's own parser refuses some of it, such as the escapes \/ and \ud83d.
type jsonNodes struct {
	*json.Decoder
	text    []byte
	counted int // bytes whose lines are in line
	line    int
}

func jsonNode(text []byte) (*yaml.Node, error) {
	r := jsonNodes{Decoder: json.NewDecoder(bytes.NewReader(text)), text: text, line: 1}
	r.UseNumber()
	return r.next()
}

// next returns the next value or name. It returns nil at the end of a list or an object.
func (r *jsonNodes) next() (*yaml.Node, error) {
	token, err := r.Token()
	if err != nil {
		return nil, Explain(err)
	}
	end := int(r.InputOffset())
	r.line, r.counted = r.line+bytes.Count(r.text[r.counted:end], []byte("\n")), end
	n := &yaml.Node{Kind: yaml.ScalarNode, Line: r.line}
	switch token := token.(type) {
	case nil:
		n.Value = "null"
	case string:
		n.Tag, n.Style, n.Value = "!!str", yaml.DoubleQuotedStyle, token
	case json.Delim:
		switch token {
		case '{':
			n.Kind, n.Tag = yaml.MappingNode, "!!map"
		case '[':
			n.Kind, n.Tag = yaml.SequenceNode, "!!seq"
		default:
			return nil, nil
		}
		for {
			item, err := r.next()
			if item == nil {
				return n, err
			}
			n.Content = append(n.Content, item)
		}
	default:
		n.Value = fmt.Sprint(token)
	}
	n.Tag = n.ShortTag()
	return n, nil
}
