package scim

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// The grammar (RFC 7644, 3.4.2.2 and 3.5.2). Words are compared without case.
//
//	filter = all {"or" all}
//	all    = term {"and" term}
//	term   = ["not"] "(" filter ")" | path "pr" | path operator value | name "[" filter "]"
//	path   = [uri ":"] name ["[" filter "]"] ["." name]
//
// Entra compares a path with brackets, emails[type eq "work"].value eq "…", which the standard has for PATCH only.

// Bounds of a filter or a path. A filter is evaluated for every resource of a list.
const (
	maxFilterBytes = 4 << 10
	maxFilterDepth = 16 // of parentheses and brackets
	maxFilterTerms = 64
)

var comparisons = []string{"eq", "ne", "co", "sw", "ew", "gt", "ge", "lt", "le"}

// Path names an attribute, or a part of one.
type Path struct {
	Schema string // URI; usually empty
	Name   string
	Filter *Filter // chooses among the values of a list
	Sub    string
}

// Dotted returns the name and the sub-attribute, as in "name.givenName".
func (p Path) Dotted() string { return strings.TrimSuffix(p.Name+"."+p.Sub, ".") }

// Filter is a condition on a resource.
type Filter struct {
	op    string // a comparison, "pr", "and", "or" or "not"
	path  Path
	value any // string, bool, float64 or nil
	terms []*Filter
}

// ParseFilter parses a filter. Its error is an *Error.
func ParseFilter(text string) (*Filter, error) {
	return parse(text, "filter", InvalidFilter, (*parser).filter)
}

// ParsePath parses the path of a PATCH operation. Its error is an *Error.
func ParsePath(text string) (Path, error) { return parse(text, "path", InvalidPath, (*parser).path) }

func parse[T any](text, what, kind string, rule func(*parser) T) (none T, err error) {
	if len(text) > maxFilterBytes {
		return none, badRequest(kind, "The %s has %d bytes, and the limit is %d. Shorten it.", what, len(text), maxFilterBytes)
	}
	p := parser{text: text}
	x := rule(&p)
	if p.peek() != "" {
		p.fail("expected the end")
	}
	if p.fault != "" {
		return none, badRequest(kind, "The %s is invalid %s.", what, p.fault)
	}
	return x, nil
}

// parser descends the grammar. After the first fault it sees the end of the text, so every rule returns.
type parser struct {
	text         string
	at           int
	depth, terms int
	inBrackets   bool
	fault        string
}

func (p *parser) fail(format string, args ...any) {
	if p.fault == "" {
		p.fault = fmt.Sprintf("at byte %d: ", p.at+1) + fmt.Sprintf(format, args...)
	}
	p.at = len(p.text)
}

// peek returns the next token: a bracket, a quoted string or a word. It is empty at the end.
func (p *parser) peek() string {
	rest := strings.TrimLeft(p.text[p.at:], " ")
	p.at = len(p.text) - len(rest)
	end := strings.IndexAny(rest, ` ()[]"`)
	switch {
	case end < 0:
		return rest
	case end > 0:
		return rest[:end]
	case rest[0] != '"':
		return rest[:1]
	}
	for i := 1; i < len(rest); i++ {
		switch rest[i] {
		case '\\':
			i++
		case '"':
			return rest[:i+1]
		}
	}
	return rest
}

// take consumes the next token if it is word.
func (p *parser) take(word string) bool {
	token := p.peek()
	if !strings.EqualFold(token, word) {
		return false
	}
	p.at += len(token)
	return true
}

func (p *parser) filter() *Filter {
	return p.joined("or", func() *Filter { return p.joined("and", p.term) })
}

func (p *parser) joined(word string, next func() *Filter) *Filter {
	terms := []*Filter{next()}
	for p.take(word) {
		terms = append(terms, next())
	}
	if len(terms) == 1 {
		return terms[0]
	}
	return &Filter{op: word, terms: terms}
}

// nested parses a filter after an opening bracket, and the closing one.
func (p *parser) nested(closing string) *Filter {
	if p.depth++; p.depth > maxFilterDepth {
		p.fail("it is nested more than %d deep", maxFilterDepth)
	}
	f := p.filter()
	if !p.take(closing) {
		p.fail("expected %q", closing)
	}
	p.depth--
	return f
}

func (p *parser) term() *Filter {
	if p.take("not") {
		if !p.take("(") {
			p.fail(`expected "("`)
		}
		return &Filter{op: "not", terms: []*Filter{p.nested(")")}}
	}
	if p.take("(") {
		return p.nested(")")
	}
	if p.terms++; p.terms > maxFilterTerms {
		p.fail("it has more than %d comparisons", maxFilterTerms)
	}
	f := &Filter{op: "pr", path: p.path()}
	if f.path.Filter != nil && f.path.Sub == "" || p.take("pr") {
		return f
	}
	i := slices.IndexFunc(comparisons, p.take)
	if i < 0 {
		p.fail("expected pr or one of %s", strings.Join(comparisons, ", "))
		return f
	}
	f.op, f.value = comparisons[i], p.value()
	if _, isBool := f.value.(bool); (isBool || f.value == nil) && f.op != "eq" && f.op != "ne" {
		p.fail("true, false and null work only with eq or ne")
	}
	return f
}

func (p *parser) value() (v any) {
	token := p.peek()
	text := token
	if !strings.HasPrefix(text, `"`) {
		text = strings.ToLower(text) // Entra writes True
	}
	if strings.HasPrefix(text, "{") || json.Unmarshal([]byte(text), &v) != nil {
		p.fail("expected a string in double quotes, a number, true, false or null")
		return nil
	}
	p.at += len(token)
	return v
}

func (p *parser) path() (x Path) {
	token := p.peek()
	colon := strings.LastIndexByte(token, ':')
	x.Schema = token[:max(colon, 0)]
	var dotted bool
	x.Name, x.Sub, dotted = strings.Cut(token[colon+1:], ".")
	if !isName(x.Name) || dotted && !isName(x.Sub) {
		p.fail("expected the name of an attribute")
		return x
	}
	if p.at += len(token); dotted || p.inBrackets || !p.take("[") {
		return x
	}
	p.inBrackets = true
	x.Filter = p.nested("]")
	p.inBrackets = false
	if sub, ok := strings.CutPrefix(p.peek(), "."); ok && isName(sub) {
		x.Sub = sub
		p.at += 1 + len(sub)
	}
	return x
}

func isName(s string) bool {
	for i, c := range s {
		letter := 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z'
		if !letter && (i == 0 || c != '-' && c != '_' && (c < '0' || c > '9')) {
			return s == "$ref"
		}
	}
	return s != ""
}
