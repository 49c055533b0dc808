package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"
)

const typeJSON = "application/json"

type parameter struct {
	Name     string
	In       string
	Required bool
	Schema   *schema
}

type content struct {
	Required bool
	Content  map[string]struct{ Schema *schema }
}

// operation is an operation of the OpenAPI document.
type operation struct {
	ID          string `json:"operationId"`
	Summary     string
	Parameters  []parameter
	RequestBody *content
	Responses   map[string]content
}

// resultKind says how a method returns its response. The values name the clients' functions that do so.
type resultKind string

const (
	jsonResult     resultKind = "json"
	textResult     resultKind = "text"
	noResult       resultKind = "send"
	itemsResult    resultKind = "iterate"  // the items of all pages
	downloadResult resultKind = "download" // the body as it arrives
)

// method is a method of the clients. An operation has up to three: its own, one for all pages, and a download.
type method struct {
	name          string // words with hyphens between them
	summary       string
	verb, path    string
	ids           []string // the parameters in path, in order
	query         []parameter
	body          *schema // nil: none
	needsBody     bool
	mayOnlyCreate bool // it takes If-None-Match: *
	repeatable    bool // sending it twice has the effect of once
	kind          resultKind
	result        *schema  // of the response or of an item
	accepts       []string // the media types of a download; empty: a query parameter chooses
}

// unrepeatablePuts return a secret only once, or use up what they were sent.
var unrepeatablePuts = []string{"put-directory", "put-my-password"}

var pathParameter = regexp.MustCompile(`\{([^}]+)\}`)

func readDocument(document io.Reader) (map[string]*schema, []method, error) {
	var d struct {
		Paths      map[string]map[string]*operation
		Components struct{ Schemas map[string]*schema }
	}
	if err := json.NewDecoder(document).Decode(&d); err != nil {
		return nil, nil, fmt.Errorf("reading the OpenAPI document: %w", err)
	}
	if len(d.Components.Schemas) == 0 {
		return nil, nil, errors.New("the OpenAPI document has no schemas")
	}
	var methods []method
	for route, operations := range d.Paths {
		for verb, op := range operations {
			methods = append(methods, op.methods(strings.ToUpper(verb), route, d.Components.Schemas)...)
		}
	}
	slices.SortFunc(methods, func(a, b method) int { return strings.Compare(a.name, b.name) })
	for i := 1; i < len(methods); i++ {
		if a, b := methods[i-1], methods[i]; a.name == b.name {
			return nil, nil, fmt.Errorf("%s and %s both give the method %s: rename an operation", a.path, b.path, a.name)
		}
	}
	return d.Components.Schemas, methods, nil
}

func (op *operation) methods(verb, route string, schemas map[string]*schema) (all []method) {
	m := op.request(verb, route)
	subject := strings.TrimPrefix(strings.TrimPrefix(op.ID, "list-"), "get-")
	responses := op.Responses["200"].Content
	if responses == nil {
		responses = op.Responses["202"].Content
	}
	if _, mayBeEmpty := op.Responses["204"]; mayBeEmpty {
		responses = nil
	}
	others := slices.DeleteFunc(sorted(responses), func(media string) bool { return media == typeJSON })
	response, isJSON := responses[typeJSON]
	switch {
	case isJSON:
		own := m.without("format")
		own.kind, own.result = jsonResult, response.Schema
		all = append(all, own)
		if item := itemOf(response.Schema, schemas); item != nil && verb == "GET" && (m.has("after") || strings.HasPrefix(op.ID, "list-")) {
			own.name, own.kind, own.result = "iter-"+subject, itemsResult, item
			own.summary = "Iterates over the items of all pages. " + own.summary
			all = append(all, own)
		}
	case len(others) == 0:
		m.kind = noResult
		return []method{m}
	case slices.Equal(others, []string{"text/html"}): // a step of a browser's sign-in
		return nil
	case slices.Equal(others, []string{"text/plain"}):
		m.kind = textResult
		return []method{m}
	}
	if len(others) > 0 {
		m = m.without("limit")
		m.name, m.kind, m.summary = "download-"+subject, downloadResult, "Streams the response as a file. "+m.summary
		if !m.has("format") {
			m.accepts = others
		}
		all = append(all, m)
	}
	return all
}

// request returns a method with all but its result.
func (op *operation) request(verb, route string) method {
	m := method{name: op.ID, summary: strings.TrimSuffix(op.Summary, ".") + ".", verb: verb, path: route}
	for _, match := range pathParameter.FindAllStringSubmatch(route, -1) {
		m.ids = append(m.ids, match[1])
	}
	for _, p := range op.Parameters {
		if p.In == "query" {
			m.query = append(m.query, p)
		}
		if p.Name == "If-None-Match" {
			m.mayOnlyCreate = true
		}
	}
	if op.RequestBody != nil {
		m.body, m.needsBody = op.RequestBody.Content[typeJSON].Schema, op.RequestBody.Required
	}
	reads := verb == "GET" || m.has("consistency")
	m.repeatable = reads || verb == "DELETE" || verb == "PUT" && !slices.Contains(unrepeatablePuts, op.ID)
	return m
}

func (m method) has(name string) bool {
	return slices.ContainsFunc(m.query, func(p parameter) bool { return p.Name == name })
}

func (m method) without(name string) method {
	m.query = slices.DeleteFunc(slices.Clone(m.query), func(p parameter) bool { return p.Name == name })
	return m
}

// itemOf returns the schema of a page's items, or nil if s is no page.
func itemOf(s *schema, schemas map[string]*schema) *schema {
	if s == nil {
		return nil
	}
	page := schemas[path.Base(s.Ref)]
	if page == nil || page.Properties["items"] == nil || page.Properties["next"] == nil {
		return nil
	}
	return page.Properties["items"].Items
}

// enumOf returns the schema of one of these strings.
func enumOf(values []string) *schema {
	s := &schema{Type: typeNames{"string"}}
	for _, value := range values {
		s.Enum = append(s.Enum, value)
	}
	return s
}

// capitalized joins the words of a name, such as not_found, as NotFound.
func capitalized(name string) string {
	var out strings.Builder
	for word := range strings.FieldsFuncSeq(name, func(c rune) bool { return c == '-' || c == '_' }) {
		out.WriteString(strings.ToUpper(word[:1]) + word[1:])
	}
	return out.String()
}

// largestPage is a limit that every list allows.
const largestPage = "1000"

// asksForLargestPages reports whether a method's limit is largestPage by default, since it reads all pages.
func (m method) asksForLargestPages() bool {
	return m.kind == itemsResult && m.has("after") && m.has("limit")
}
