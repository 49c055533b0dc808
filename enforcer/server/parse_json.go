package server

import (
	"encoding/json"
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/valyala/fastjson"

	"github.com/bursar-dev/bursar/internal/jsonescape"
	"github.com/bursar-dev/bursar/internal/modelcall/jsonstring"
)

// parseJSON reads a body that is exactly one JSON document (RFC 8259). fastjson is lenient where
// that makes it fast, so the body is checked first.
func parseJSON(p *fastjson.Parser, body []byte) (value, error) {
	if isTooDeep(body) {
		return value{}, fmt.Errorf("%w: it is nested more than %d levels deep", errMalformed, maxBodyDepth)
	}
	if !jsonescape.Whole(body) {
		return value{}, malformedJSON(body)
	}
	v, err := p.ParseBytes(body)
	if err != nil {
		return value{}, malformedJSON(body)
	}
	return value{json: v}, nil
}

// malformedJSON says why a body is refused, and at which byte it stops being JSON. It does not show the body.
func malformedJSON(body []byte) error {
	if !utf8.Valid(body) {
		return fmt.Errorf("%w: it is not valid UTF-8", errMalformed)
	}
	var raw json.RawMessage
	var syntax *json.SyntaxError
	if errors.As(json.Unmarshal(body, &raw), &syntax) {
		return fmt.Errorf("%w: it is not valid JSON at byte %d", errMalformed, syntax.Offset)
	}
	return fmt.Errorf("%w: an escape is half of a surrogate pair", errMalformed)
}

// isTooDeep reports whether a value is nested deeper than maxBodyDepth. The body need not be valid JSON.
func isTooDeep(body []byte) bool {
	depth := 0
	for i := 0; i < len(body) && depth <= maxBodyDepth; i++ {
		switch body[i] {
		case '{', '[':
			depth++
		case '}', ']':
			depth--
		case '"':
			end := jsonstring.End(body, i)
			if end < 0 {
				return false
			}
			i = end - 1
		}
	}
	return depth > maxBodyDepth
}
