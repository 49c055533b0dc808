package server

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/valyala/fastjson"

	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
)

// Requests are read in two steps. First the body is checked as a whole document, JSON or msgpack.
// Then the schemas in parse_check.go and parse_ingest.go walk it field by field, without knowing
// the encoding. A null counts as a missing field.

// requestParser reads bodies. It is pooled. Its results point into the parser and into the body.
type requestParser struct {
	smallTree fastjson.Parser
	largeTree *fastjson.Parser // nil: the body has none
	values    int              // of the body
	trees     *bodies.Pool     // the memory for all trees; nil: there is no bound
	account   string           // of the token, whose share of that memory the request uses; empty: it covers all
	memory    bodies.Lease     // of the tree

	calls    []enforcer.Call
	ids      [][]byte            // of all calls, in order
	amounts  []enforcer.Usage    // of all calls, in order
	parts    []enforcer.CallPart // of all calls, in order
	subjects []byte              // of all calls, in order
	subject  schema.Subjects     // scratch: those of one call
	number   []byte              // scratch
	implied  []byte              // the token's account, for the calls that name none

	independent bool     // of a list of checks
	checkIDs    [][]byte // one for each of its checks, or none

	problems []schema.FieldError
	place    place
	inner    place // within place: a part of a call

	quoting bool             // an unknown tier is no problem
	oddTier []byte           // the unknown tier of the object that is being read
	missing enforcer.Missing // the first of them

	statedCost *int64 // in nano-dollars, by the usage object of a quote; nil: none
}

// place is the part of the body that the parser is at: an item of a list, or the body itself.
type place struct {
	list  string // empty: the body
	index int    // negative: list is one object
}

const (
	maxBodyDepth   = 9     // levels of nesting; the usage object in already_charged may have the last 5
	maxProblems    = 16    // reported for one request
	maxModelBytes  = 256   // model
	maxTierBytes   = 16    // service_tier
	maxMemberBytes = 256   // member
	maxKeyBytes    = 256   // key
	maxParsedKeep  = 4_096 // a pooled parser with memory for more ids or amounts drops it
	maxChecks      = 100
)

// The bodies with a list.
var (
	eventList = itemList{"events", enforcer.MaxIngestEvents}
	checkList = itemList{"checks", maxChecks}
	quoteList = itemList{"items", maxChecks}
)

// errMalformed is returned for a body that is not a document in its encoding.
var errMalformed = errors.New("the body is malformed")

var parserPool = sync.Pool{New: func() any { return new(requestParser) }}

func acquireParser() *requestParser {
	p := parserPool.Get().(*requestParser)
	p.reset()
	return p
}

func releaseParser(p *requestParser) {
	p.dropTree()
	if cap(p.ids) <= maxParsedKeep && cap(p.amounts) <= maxParsedKeep && cap(p.parts) <= maxParsedKeep {
		p.reset()
		parserPool.Put(p)
	}
}

// reset forgets the request, so that a pooled parser does not keep its body in memory.
func (p *requestParser) reset() {
	p.forgetCalls()
	p.trees = nil
	p.account = ""
	p.problems, p.place, p.inner = nil, place{}, place{}
	p.quoting, p.oddTier, p.missing = false, nil, enforcer.Missing{}
	p.statedCost = nil
}

// forgetCalls drops the calls that have been read.
func (p *requestParser) forgetCalls() {
	clear(p.checkIDs)
	clear(p.calls)
	clear(p.ids)
	clear(p.amounts)
	clear(p.parts)
	p.calls, p.ids, p.amounts, p.parts = p.calls[:0], p.ids[:0], p.amounts[:0], p.parts[:0]
	p.subjects = p.subjects[:0]
	p.independent = false
	p.checkIDs = p.checkIDs[:0]
}

// parse reads a body as one document. Its top level must be an object.
func (p *requestParser) parse(body []byte, msgpack bool) (value, error) {
	return p.parseList(body, msgpack, itemList{})
}

// parseList is parse for a body with a list. Msgpack is read in place, so only JSON has to be counted first.
func (p *requestParser) parseList(body []byte, msgpack bool, list itemList) (value, error) {
	var v value
	var err error
	if msgpack {
		v, err = parseMsgpack(body)
	} else {
		v, err = p.parseJSON(body, list)
	}
	if err == nil && v.kind() != kindObject {
		err = fmt.Errorf("%w: it must be an object", errMalformed)
	}
	return v, err
}

// problem notes an error in a field of the present place. The format's first verb gets the field's whole name.
func (p *requestParser) problem(field, format string, args ...any) {
	if len(p.problems) >= maxProblems {
		return
	}
	name := p.place.of(p.inner.of(field))
	text := fmt.Sprintf(format, append([]any{name}, args...)...)
	p.problems = append(p.problems, schema.FieldError{Field: name, Message: text})
}

// of returns the whole name of a field at the place.
func (at place) of(field string) string {
	name := at.list
	if name != "" && at.index >= 0 {
		name = indexed(name, at.index)
	}
	if name != "" && field != "" {
		name += "."
	}
	return name + field
}

// fieldSet has one bit for each known field of an object that was seen.
type fieldSet uint32

// once returns true for the first occurrence of a field, and notes a problem for a repeated one.
func (p *requestParser) once(seen *fieldSet, bit fieldSet, name []byte) bool {
	if *seen&bit != 0 {
		p.problem(printable(name), "The field %s is given twice. Send it only once.")
		return false
	}
	*seen |= bit
	return true
}

// unknown notes a field that the schema lacks.
func (p *requestParser) unknown(name []byte) {
	p.problem(printable(name), "The name %s is not a known field. Check its spelling, or remove it.")
}

func indexed(list string, i int) string { return list + "[" + strconv.Itoa(i) + "]" }

// maxShownBytes bounds how much of a caller's text an answer repeats.
const maxShownBytes = 64

// printable returns a field name or an id as an answer shows it. A long one is cut off and ends in
// an ellipsis.
func printable(text []byte) string {
	if len(text) > maxShownBytes {
		cut := maxShownBytes
		for !utf8.RuneStart(text[cut]) && cut > 0 {
			cut--
		}
		text = append(text[:cut:cut], "…"...)
	}
	return strings.ToValidUTF8(string(text), "\uFFFD")
}

// text reads a string of 1 to limit bytes without control characters. wrong says what is wrong with
// the value, as a format that takes the field's name; it is empty if nothing is.
func (v value) text(limit int) (s []byte, wrong string) {
	if v.kind() != kindString {
		return nil, "The value of %s must be a string."
	}
	s = v.bytes()
	return s, textProblem(s, limit)
}

func textProblem(s []byte, limit int) string {
	if len(s) == 0 {
		return "The value of %s must not be empty."
	}
	if len(s) > limit {
		return fmt.Sprintf("The value of %%s must have at most %d bytes.", limit)
	}
	for _, c := range s {
		if c < 0x20 || c == 0x7f {
			return "The value of %s must not contain control characters."
		}
	}
	return ""
}

// amount reads an integer from 0 to schema.MaxAmount.
func (v value) amount(scratch *[]byte) (n int64, wrong string) {
	n, whole := v.integer(scratch)
	switch {
	case v.kind() != kindNumber:
		return 0, "The value of %s must be an integer."
	case !whole:
		return 0, "The value of %s must be an integer of at most 10^18, without a fraction or an exponent."
	case n < 0:
		return 0, "The value of %s must not be negative."
	case n > schema.MaxAmount:
		return 0, "The value of %s must be at most 10^18."
	}
	return n, ""
}
