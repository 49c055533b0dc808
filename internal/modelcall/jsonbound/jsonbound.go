package jsonbound

import (
	"encoding/json"
	"errors"

	"github.com/bursar-dev/bursar/internal/modelcall/jsonstring"
)

// ErrTooMany says that a document has more values than its limit.
var ErrTooMany = errors.New("the JSON has too many values")

// MaxDepth is how deeply encoding/json and jsontext let lists and objects nest.
const MaxDepth = 10_000

// Shape is how much a document has.
type Shape struct {
	Values int // objects, lists and scalars, without the names of members
	Depth  int // levels of objects and lists

	// Longest is the longest list directly in the top level.
	Longest List
}

// List is a list in a document.
type List struct {
	At    int // the offset of its bracket
	Items int
}

// Measure returns the shape of a document. It allocates nothing, and does not validate.
func Measure(data []byte) Shape {
	const belowTop = 2 // the depth inside a member of the top level
	shape := Shape{Values: 1}
	var member List
	depth := 0
	for i := 0; i < len(data); i++ {
		switch data[i] {
		case '"':
			end := jsonstring.End(data, i)
			if end < 0 {
				return shape
			}
			i = end - 1
		case '{', '[':
			depth++
			shape.Depth = max(shape.Depth, depth)
			first := firstItems(data[i+1:])
			shape.Values += first
			if depth == belowTop {
				member = List{At: i, Items: first}
			}
		case ',':
			shape.Values++
			if depth == belowTop {
				member.Items++
			}
		case '}', ']':
			endsList := depth == belowTop && data[i] == ']'
			if endsList && member.Items > shape.Longest.Items {
				shape.Longest = member
			}
			depth--
		}
	}
	return shape
}

// firstItems returns the number of items before the first comma, given what follows an opening bracket: 0 or 1.
func firstItems(rest []byte) int {
	for _, c := range rest {
		if c == '}' || c == ']' {
			return 0
		}
		if c > ' ' {
			break
		}
	}
	return 1
}

// Values returns how many values a document has.
func Values(data []byte) int { return Measure(data).Values }

// Unmarshal is json.Unmarshal for a document with at most maxValues values. Errors: ErrTooMany, json.Unmarshal's.
func Unmarshal(data []byte, v any, maxValues int) error {
	if Values(data) > maxValues {
		return ErrTooMany
	}
	return json.Unmarshal(data, v)
}
