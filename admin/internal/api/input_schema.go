package api

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/danielgtaylor/huma/v2"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/jsonescape"
	"github.com/bursar-dev/bursar/internal/modelcall/bidi"
)

// maxJSONDepth bounds the nesting of a request body. The deepest that we need is 4.
const maxJSONDepth = 16

// maxEntries bounds a map in a request body. A list that is refused anyway is counted only as far.
const maxEntries = 100_000

// typedField matches the paths of texts that people type for others to read. Secrets, files, and what callers have sent, such as
// a subject's value, must pass as they are.
var typedField = regexp.MustCompile(`(^|\.)(name|account_name|reason|text|unit|vendor|team|address|contact|tax_id|tax_note|prefix|number|aliases\..*)(\[\d+\])?$`)

// checkDocument reads a JSON document and returns every field that does not fit the schema:
// unknown, repeated, missing, of the wrong type, out of range. It uses the schema of the OpenAPI
// document, so what is documented is what is accepted. huma's own validator reads numbers as floats
// and ignores the case of names, so it is not used.
//
// An optional property may be null, which means that it is empty. A read-only property is accepted
// and ignored, so that an answer can be sent back.
func checkDocument(registry huma.Registry, s *huma.Schema, body []byte) []client.FieldError {
	if !utf8.Valid(body) {
		return []client.FieldError{misfit("", "is not valid UTF-8")}
	}
	c := checker{registry: registry, dec: json.NewDecoder(bytes.NewReader(body))}
	c.dec.UseNumber()
	err := c.value(s, "", 0)
	if err == errEnough {
		return c.fields
	}
	if err == nil {
		if _, end := c.dec.Token(); end != io.EOF {
			err = errors.New("has data after its end")
		}
	}
	if err == nil && !jsonescape.Whole(body) {
		err = errHalfSurrogate
	}
	if err != nil {
		return []client.FieldError{misfit("", malformed(err, c.dec.InputOffset()))}
	}
	return c.fields
}

// Bodies that are valid JSON and refused all the same.
var (
	errTooDeep       = fmt.Errorf("is nested deeper than %d levels", maxJSONDepth)
	errHalfSurrogate = errors.New("has an escape that is half of a surrogate pair")
)

// errEnough ends the walk of a body whose rest cannot change the refusal.
var errEnough = errors.New("enough is wrong")

// malformed says why a body is not one JSON document.
func malformed(err error, offset int64) string {
	if err == errTooDeep || err == errHalfSurrogate {
		return err.Error()
	}
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return "is not valid JSON: it ends too early"
	}
	if s, ok := errors.AsType[*json.SyntaxError](err); ok {
		return fmt.Sprintf("is not valid JSON at byte %d", s.Offset)
	}
	return fmt.Sprintf("is not valid JSON at byte %d", offset)
}

// checker walks a document and its schema side by side. Its methods return an error only if the
// document is not JSON, or errEnough. They collect the fields that do not fit.
type checker struct {
	registry huma.Registry
	dec      *json.Decoder
	fields   []client.FieldError
}

func (c *checker) wrong(path, format string, args ...any) {
	if len(c.fields) > maxFieldErrors {
		return
	}
	c.fields = append(c.fields, misfit(path, fmt.Sprintf(format, args...)))
}

// fieldInPath splits a path into the field's name within the innermost list's item, and an index after it.
var fieldInPath = regexp.MustCompile(`(?s)^(?:.*\]\.)?(.*?)(?:\[(\d{1,9})\])?$`)

// misfit writes the error of a field or a query parameter that does not fit its schema. The checks of a schema know no
// names, so they return a predicate such as "must be a whole number". The path of the body itself is empty.
func misfit(path, predicate string) client.FieldError {
	if path == "" {
		return client.FieldError{Field: "body", Message: "The request's body " + predicate + "."}
	}
	parts := fieldInPath.FindStringSubmatch(path)
	subject := fmt.Sprintf("The field %.100q", parts[1])
	if index, err := strconv.Atoi(parts[2]); err == nil {
		subject = fmt.Sprintf("Item %d of the field %.100q", index+1, parts[1])
	}
	return client.FieldError{Field: path, Message: subject + " " + predicate + "."}
}

// value checks the next value. A nil schema accepts anything.
func (c *checker) value(s *huma.Schema, path string, depth int) error {
	tok, err := c.dec.Token()
	if err != nil {
		return err
	}
	return c.token(s, tok, path, depth)
}

// token checks the value that starts with tok.
func (c *checker) token(s *huma.Schema, tok json.Token, path string, depth int) error {
	if depth > maxJSONDepth {
		return errTooDeep
	}
	if len(c.fields) > maxFieldErrors {
		return errEnough
	}
	s, fits := c.resolve(s, tok)
	if !fits {
		c.wrong(path, "must be %s", typeNames(s.OneOf))
		s = nil
	}
	switch tok {
	case json.Delim('{'):
		return c.object(s, path, depth)
	case json.Delim('['):
		return c.array(s, path, depth)
	}
	if s != nil {
		if m := checkScalar(s, tok); m != "" {
			c.wrong(path, "%s", m)
		}
		if text, _ := tok.(string); !s.ReadOnly && bidi.Strip(text) != text && typedField.MatchString(path) {
			c.wrong(path, "has a character that overrides the direction of text (U+202A to U+202E, or U+2066 to U+2069). Remove it")
		}
	}
	return nil
}

// resolve follows references, and picks the alternative with the token's type. fits is false if
// there is none.
func (c *checker) resolve(s *huma.Schema, tok json.Token) (resolved *huma.Schema, fits bool) {
	if s != nil && len(s.OneOf) == 2 && s.OneOf[1].Type == typeNull { // see describeNulls
		if tok == nil {
			return nil, true
		}
		s = s.OneOf[0]
	}
	for s != nil && s.Ref != "" {
		s = c.registry.SchemaFromRef(s.Ref)
	}
	if s != nil && s.Type == "" && len(s.OneOf)+len(s.Properties) == 0 {
		return nil, true // it says nothing, as of a document whose form others decide
	}
	if s == nil || len(s.OneOf) == 0 {
		return s, true
	}
	want := ""
	if _, ok := tok.(string); ok {
		want = huma.TypeString
	} else if tok == json.Delim('{') {
		want = huma.TypeObject
	}
	i := slices.IndexFunc(s.OneOf, func(o *huma.Schema) bool { return o.Type == want })
	if i < 0 {
		return s, false
	}
	return s.OneOf[i], true
}

func (c *checker) object(s *huma.Schema, path string, depth int) error {
	if s != nil && s.Type != huma.TypeObject && s.Type != "" {
		c.wrong(path, "must be %s", typeName(s))
		s = nil
	}
	seen := map[string]bool{}
	for {
		tok, err := c.dec.Token()
		if err != nil {
			return err
		}
		if tok == json.Delim('}') {
			break
		}
		key := tok.(string) // the decoder allows nothing else here
		at := JoinPath(path, key)
		if seen[key] {
			c.wrong(at, "is given more than once")
		}
		seen[key] = true
		if len(seen) > maxEntries {
			c.wrong(path, "must have at most %d entries", maxEntries)
			return errEnough
		}
		if err := c.property(s, key, at, depth); err != nil {
			return err
		}
	}
	if s == nil {
		return nil
	}
	for _, name := range s.Required {
		if !seen[name] && !s.Properties[name].ReadOnly {
			c.wrong(JoinPath(path, name), "%s", c.required(s.Properties[name]))
		}
	}
	given := func(one *huma.Schema) bool { return seen[one.Required[0]] }
	if len(s.AnyOf) > 0 && !slices.ContainsFunc(s.AnyOf, given) { // as in the schema of an account
		name := s.AnyOf[0].Required[0]
		c.wrong(JoinPath(path, name), "%s", c.required(s.Properties[name]))
	}
	return nil
}

// required returns the message for a missing property, with what it should be.
func (c *checker) required(s *huma.Schema) string {
	for s.Ref != "" {
		s = c.registry.SchemaFromRef(s.Ref)
	}
	description := strings.TrimSuffix(s.Description, ".")
	switch {
	case len(s.Enum) > 0:
		return "is required, and must be " + choices(s)
	case strings.HasPrefix(description, "required "): // it says when
		return "is " + description
	case description != "":
		return "is required (" + description + ")"
	}
	return "is required"
}

// property checks the value of one key of an object.
func (c *checker) property(s *huma.Schema, key, at string, depth int) error {
	tok, err := c.dec.Token()
	if err != nil {
		return err
	}
	if s == nil {
		return c.token(nil, tok, at, depth+1)
	}
	p, known := s.Properties[key]
	if !known {
		if more, ok := s.AdditionalProperties.(*huma.Schema); ok {
			return c.token(more, tok, at, depth+1)
		}
		c.wrong(at, "is unknown. Check its spelling, or leave it out")
		return c.token(nil, tok, at, depth+1)
	}
	if tok == nil && !slices.Contains(s.Required, key) {
		return nil
	}
	clearsText := tok == "" && p.Type == huma.TypeString && p.Extensions[extensionNullClears] != nil
	if clearsText { // also where it is none of the choices
		return nil
	}
	return c.token(p, tok, at, depth+1)
}

func (c *checker) array(s *huma.Schema, path string, depth int) error {
	var items *huma.Schema
	if s != nil {
		if s.Type != huma.TypeArray && s.Type != "" {
			c.wrong(path, "must be %s", typeName(s))
			s = nil
		} else {
			items = s.Items
		}
	}
	n := 0
	for ; c.dec.More(); n++ {
		if s != nil && s.MaxItems != nil && n >= *s.MaxItems {
			items = nil // only counted from here on, because the list is refused as a whole
			if n > maxEntries {
				c.wrong(path, "must have at most %d items", *s.MaxItems)
				return errEnough
			}
		}
		if err := c.value(items, path+"["+strconv.Itoa(n)+"]", depth+1); err != nil {
			return err
		}
	}
	if _, err := c.dec.Token(); err != nil { // the closing bracket
		return err
	}
	switch {
	case s == nil:
	case s.MinItems != nil && *s.MinItems == 1 && n == 0:
		c.wrong(path, "must not be empty")
	case s.MinItems != nil && n < *s.MinItems:
		c.wrong(path, "must have at least %d items", *s.MinItems)
	case s.MaxItems != nil && n > *s.MaxItems:
		c.wrong(path, "must have at most %d items, not %d", *s.MaxItems, n)
	}
	return nil
}

// checkScalar returns why a string, number, boolean or null does not fit s, or "".
func checkScalar(s *huma.Schema, tok json.Token) string {
	if tok == nil {
		if s.Nullable || s.Type == "" {
			return ""
		}
		return "must be " + typeName(s)
	}
	switch s.Type {
	case "":
		return ""
	case huma.TypeBoolean:
		if _, ok := tok.(bool); ok {
			return ""
		}
	case huma.TypeInteger:
		if n, ok := tok.(json.Number); ok {
			return checkInteger(s, n.String())
		}
	case huma.TypeNumber:
		if n, ok := tok.(json.Number); ok {
			return checkNumber(s, n)
		}
	case huma.TypeString:
		if v, ok := tok.(string); ok {
			return checkString(s, v)
		}
	}
	return "must be " + typeName(s)
}

// checkInteger accepts plain decimal notation within s's bounds. It refuses fractions and exponents
// even if the value is whole.
func checkInteger(s *huma.Schema, text string) string {
	if strings.ContainsAny(text, ".eE") {
		return "must be a whole number, without fraction or exponent"
	}
	n, err := strconv.ParseInt(text, 10, 64)
	outside := errors.Is(err, strconv.ErrRange)
	if err != nil && !outside {
		return "must be a whole number"
	}
	negative := strings.HasPrefix(text, "-")
	if s.Minimum != nil && (n < int64(*s.Minimum) || outside && negative) {
		return fmt.Sprintf("must be at least %d", int64(*s.Minimum))
	}
	if s.Maximum != nil && (n > int64(*s.Maximum) || outside) {
		return fmt.Sprintf("must be at most %d", int64(*s.Maximum))
	}
	if outside {
		return "is out of range"
	}
	return ""
}

// checkNumber accepts any notation within s's bounds.
func checkNumber(s *huma.Schema, n json.Number) string {
	v, err := n.Float64()
	switch {
	case s.Minimum != nil && v < *s.Minimum:
		return fmt.Sprintf("must be at least %v", *s.Minimum)
	case s.Maximum != nil && v > *s.Maximum:
		return fmt.Sprintf("must be at most %v", *s.Maximum)
	case err != nil:
		return "is out of range"
	}
	return ""
}

func checkString(s *huma.Schema, v string) string {
	if len(s.Enum) > 0 && !slices.ContainsFunc(s.Enum, func(e any) bool { return e == v }) {
		return "must be " + choices(s)
	}
	if s.MinLength != nil && *s.MinLength == 1 && v == "" {
		return "must not be empty"
	}
	if s.MinLength != nil && utf8.RuneCountInString(v) < *s.MinLength {
		return fmt.Sprintf("must have at least %d characters", *s.MinLength)
	}
	if s.MaxLength != nil && utf8.RuneCountInString(v) > *s.MaxLength {
		return fmt.Sprintf("must have at most %d characters", *s.MaxLength)
	}
	if s.Format == "date-time" {
		if _, err := time.Parse(time.RFC3339, v); err != nil {
			return "must be a time in RFC 3339 form, such as 2026-11-22T10:00:00Z"
		}
	}
	return ""
}

// choices lists the allowed values of an enumeration.
func choices(s *huma.Schema) string {
	names := make([]string, len(s.Enum))
	for i, e := range s.Enum {
		names[i] = fmt.Sprint(e)
	}
	return "one of " + strings.Join(names, ", ")
}

// typeNames lists the types of all alternatives.
func typeNames(alternatives []*huma.Schema) string {
	names := make([]string, len(alternatives))
	for i, s := range alternatives {
		names[i] = typeName(s)
		if len(s.Enum) > 0 {
			names[i] = choices(s)
		}
	}
	return strings.Join(names, ", or ")
}

// typeName returns the name of a schema's type for messages.
func typeName(s *huma.Schema) string {
	name := map[string]string{
		huma.TypeBoolean: "true or false",
		huma.TypeInteger: "a whole number",
		huma.TypeNumber:  "a number",
		huma.TypeString:  "a string",
		huma.TypeArray:   "a list",
		huma.TypeObject:  "an object",
	}[s.Type]
	if s.Nullable {
		name += " or null"
	}
	return name
}

// JoinPath returns the name of a field within an object, as errors give it. The path of the body itself is empty.
func JoinPath(path, key string) string {
	if path == "" {
		return key
	}
	return path + "." + key
}
