package server

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/valyala/fastjson"

	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/jsonescape"
	"github.com/bursar-dev/bursar/internal/modelcall/jsonbound"
)

// The hazard: the tree of a body takes up to 200 times the body's size. So the values are counted first. A body that
// cannot be valid is refused unbuilt, and any other waits until the memory for its tree is free.

const (
	// maxBodyValues is more than any valid body has. Lists of ids are the densest, with four bytes for "a",.
	maxBodyValues = maxListBodyBytes / 4

	valueBytes      = 400       // of a tree, with the arrays that fastjson has outgrown
	treeMemoryBytes = 192 << 20 // for the trees of ingests, and as many for those of other requests
	treePatience    = time.Second

	maxSmallValues  = 128    // of a body whose tree is not counted, so that the usual check never waits
	maxPooledValues = 40_000 // of a body whose tree is reused, such as a full ingest
)

// largeTrees has the memory of bodies that are not small.
var largeTrees = sync.Pool{New: func() any { return new(fastjson.Parser) }}

// itemList describes a body that is an object with one list of 1 to limit items.
type itemList struct {
	name  string
	limit int
}

// parseJSON reads a body that is exactly one JSON document (RFC 8259). fastjson is lenient where
// that makes it fast, so the body is checked first. list is zero for a body that has none.
func (p *requestParser) parseJSON(body []byte, list itemList) (value, error) {
	shape := jsonbound.Measure(body)
	if shape.Depth > maxBodyDepth {
		return value{}, fmt.Errorf("%w: it is nested more than %d levels deep", errMalformed, maxBodyDepth)
	}
	if !jsonescape.Whole(body) {
		return value{}, malformedJSON(body)
	}
	if list.isExceededBy(body, shape.Longest) {
		return value{}, invalidFields([]schema.FieldError{{Field: list.name, Message: fmt.Sprintf(wrongLength, list.name, shape.Longest.Items, list.limit)}})
	}
	if err := p.admitValues(shape.Values); err != nil {
		return value{}, err
	}
	tree := &p.smallTree
	if shape.Values > maxSmallValues || len(body) > maxBodyBytes {
		p.largeTree = largeTrees.Get().(*fastjson.Parser)
		tree = p.largeTree
	}
	v, err := tree.ParseBytes(body)
	if err != nil {
		return value{}, malformedJSON(body)
	}
	return value{json: v}, nil
}

// isExceededBy reports whether a list in a body has l's name and too many items.
func (l itemList) isExceededBy(body []byte, found jsonbound.List) bool {
	if l.name == "" || found.Items <= l.limit {
		return false
	}
	before := bytes.TrimRight(body[:found.At], ": \t\r\n")
	return bytes.HasSuffix(before, []byte(`"`+l.name+`"`))
}

// wrongLength takes a list's name, its length and its limit.
const wrongLength = "The field %s has %d items. Send 1 to %d."

// admitValues takes the memory that the values of a body become, until dropTree. The error is a *problem.
func (p *requestParser) admitValues(values int) error {
	if values > maxBodyValues {
		return newProblem(codeTooLarge, fmt.Sprintf("The body has %d values, and the limit is %d. Split it into smaller requests.", values, maxBodyValues))
	}
	p.values = values
	if values <= maxSmallValues || p.trees == nil {
		return nil
	}
	p.memory = *p.trees.Lease(p.account, treePatience)
	if p.memory.Resize(valueBytes*int64(values)) != nil {
		return problemOf(enforcer.ErrOverloaded, "")
	}
	return nil
}

// dropTree gives up the tree of the body. No value may be used afterwards.
func (p *requestParser) dropTree() {
	if p.largeTree != nil && p.values <= maxPooledValues {
		largeTrees.Put(p.largeTree)
	}
	p.largeTree = nil
	p.memory.Release()
}

// malformedJSON says why a body is refused, and at which byte it stops being JSON. It does not show the body.
func malformedJSON(body []byte) error {
	if !utf8.Valid(body) {
		return fmt.Errorf("%w: it is not valid UTF-8", errMalformed)
	}
	var raw json.RawMessage
	if syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(body, &raw)); ok {
		return fmt.Errorf("%w: it is not valid JSON at byte %d", errMalformed, syntax.Offset)
	}
	return fmt.Errorf("%w: a \\u escape in a string is only half of a surrogate pair", errMalformed)
}
