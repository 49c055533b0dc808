package server

import (
	"encoding/json"
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/valyala/fastjson"

	"github.com/bursar-dev/bursar/internal/jsonescape"
)

// parseJSON reads a body that is exactly one JSON document (RFC 8259). fastjson is lenient where
// that makes it fast. So the grammar is checked first, and then what the grammar leaves open:
// depth, UTF-8, and escapes of half a character.
func parseJSON(p *fastjson.Parser, body []byte) (value, error) {
	if !utf8.Valid(body) {
		return value{}, fmt.Errorf("%w: it is not valid UTF-8", errMalformed)
	}
	deep, control := survey(body)
	if deep {
		return value{}, fmt.Errorf("%w: it is nested more than %d levels deep", errMalformed, maxBodyDepth)
	}
	if control || fastjson.ValidateBytes(body) != nil {
		return value{}, malformedJSON(body)
	}
	if !jsonescape.Whole(body) {
		return value{}, fmt.Errorf("%w: an escape is half of a surrogate pair", errMalformed)
	}
	v, err := p.ParseBytes(body)
	if err != nil {
		return value{}, malformedJSON(body)
	}
	return value{json: v}, nil
}

// malformedJSON says at which byte a body stops being JSON. It does not show the body.
func malformedJSON(body []byte) error {
	var raw json.RawMessage
	var syntax *json.SyntaxError
	if errors.As(json.Unmarshal(body, &raw), &syntax) {
		return fmt.Errorf("%w: it is not valid JSON at byte %d", errMalformed, syntax.Offset)
	}
	return fmt.Errorf("%w: it is not valid JSON", errMalformed)
}

// survey walks once over a body, which need not be valid JSON. deep says that a value is nested deeper
// than maxBodyDepth; brackets within strings do not count. control says that a string has a control
// character that is not escaped. JSON forbids that, and fastjson overlooks it in keys that have an escape.
func survey(body []byte) (deep, control bool) {
	depth := 0
	for i := 0; i < len(body); i++ {
		switch body[i] {
		case '{', '[':
			if depth++; depth > maxBodyDepth {
				return true, control
			}
		case '}', ']':
			depth--
		case '"':
			for i++; i < len(body) && body[i] != '"'; i++ {
				if body[i] == '\\' {
					i++
				} else if body[i] < ' ' {
					control = true
				}
			}
		}
	}
	return false, control
}
