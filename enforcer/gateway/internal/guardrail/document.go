package guardrail

import (
	"encoding/base64"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"mime"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
)

// Why a body cannot be scanned.
var (
	errTokens  = errors.New("its input is a list of token ids. Send the text instead")
	errTooMany = errors.New("it has more than 100,000 strings")
)

const (
	maxFields    = 100_000 // of one body, with those in its tools' arguments
	fieldBytes   = 256     // of memory
	fieldsAtOnce = 128     // whose memory is counted together
)

// text is what a guardrail judges. A verdict may change now.
type text struct {
	was, now    string
	reasoning   bool      // of a kind that a provider may sign
	instruction bool      // the application has written it: a system prompt, a tool's description or a schema
	signed      bool      // it must not be changed
	inner       *document // it is JSON, as a tool's arguments are, and stands for the texts in that
	token       *token    // inner is the payload of a reasoning token
}

func newText(s string) *text { return &text{was: s, now: s} }

// newArguments returns the text of a tool's arguments. Their strings are scanned one by one, so that escapes hide
// nothing and a mask leaves valid JSON. They count as fields of the document d.
func (d *document) newArguments(s string) (t *text, err error) {
	if t = newText(s); isObject(s) {
		t.inner, err = readJSON(s, place{free: true, memory: d.memory}, d.count)
		d.count = t.inner.count
	}
	return t, err
}

func isObject(s string) bool {
	return strings.HasPrefix(strings.TrimSpace(s), "{") && json.Valid([]byte(s))
}

func (t *text) appendTo(all []*text) []*text {
	if t.token != nil && isProse(t.token.head.was) {
		all = append(all, t.token.head)
	}
	if t.inner != nil {
		return t.inner.appendTo(all)
	}
	return append(all, t)
}

func (t *text) result() string {
	if t.token != nil {
		return t.token.encode(t.inner)
	}
	if t.inner != nil {
		return t.inner.render(false)
	}
	return t.now
}

// encoding is how a text stands in its document.
type encoding int

const (
	inString  encoding = iota // of JSON; the field is without the quotes
	inNumber                  // of JSON, which a mask turns into a string
	inBase64                  // in a JSON string, after head
	verbatim                  // in a form, or in a body that is no JSON
	tokenList                 // no text; see tokenLists
)

// field is the place of a text in a document.
type field struct {
	*text
	start, end int
	encoding   encoding
	head       string
	ofError    bool   // it is part of a stream's error event
	piece      *piece // in a stream; nil: the text is whole
}

// document is a body and its fields, in their order.
type document struct {
	body   string
	fields []field
	count  int           // towards maxFields
	memory *bodies.Lease // grows with count
	signs  bool          // it has a provider's signature of reasoning
}

// appendTo appends the texts that are whole.
func (d *document) appendTo(all []*text) []*text {
	for _, f := range d.fields {
		if f.encoding != tokenList && f.piece == nil {
			all = f.appendTo(all)
		}
	}
	return all
}

// render returns the body with the texts as they are now.
func (d *document) render(dropTokens bool) string {
	var out []byte
	from := 0
	for _, f := range d.fields {
		now := f.result()
		if now == f.was && (f.encoding != tokenList || !dropTokens) {
			continue
		}
		out, from = append(out, d.body[from:f.start]...), f.end
		switch f.encoding {
		case inString:
			out = splice(out, d.body[f.start:f.end], diff(f.was, now))
		case inNumber:
			out = append(escape(append(out, '"'), now), '"')
		case inBase64:
			out = base64.StdEncoding.AppendEncode(escape(out, f.head), []byte(now))
		case verbatim:
			out = append(out, now...)
		case tokenList:
			out = append(out, emptied(d.body[f.start])...)
		}
	}
	if from == 0 {
		return d.body
	}
	return string(append(out, d.body[from:]...))
}

func emptied(first byte) string {
	if first == '[' {
		return "[]"
	}
	return "null"
}

func changed(texts []*text) bool {
	return slices.ContainsFunc(texts, func(t *text) bool { return t.now != t.was })
}

// asGoReads accepts what encoding/json does.
var asGoReads = []jsontext.Options{jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true)}

// readBody finds the texts of JSON or of a form. Any other body is one text.
func readBody(contentType string, body []byte, at place) (*document, error) {
	if jsontext.Value(body).IsValid(asGoReads...) {
		return readJSON(string(body), at, 0)
	}
	if media, params, _ := mime.ParseMediaType(contentType); media == "multipart/form-data" && params["boundary"] != "" {
		return readForm(string(body), "--"+params["boundary"]), nil
	}
	d := &document{body: string(body)}
	d.addVerbatim(0, len(body))
	return d, nil
}

func (d *document) addVerbatim(start, end int) {
	d.fields = append(d.fields, field{text: newText(strings.ToValidUTF8(d.body[start:end], "\uFFFD")), start: start, end: end, encoding: verbatim})
}

// readForm reads a form that package provider has accepted, so its boundary stands only between parts.
func readForm(body, boundary string) *document {
	d, start := &document{body: body}, 0
	for part := range strings.SplitSeq(body, boundary) {
		head, value, ok := strings.Cut(strings.TrimSuffix(part, "\r\n"), "\r\n\r\n")
		_, name, _ := strings.Cut(head, "name=")
		name, _, _ = strings.Cut(name, "\r\n")
		isFile := strings.Contains(name, ";")
		if at := start + len(head) + len("\r\n\r\n"); ok && (isFile && isText([]byte(value)) || !isFile && !isSetting("", strings.Trim(name, `"`), value)) {
			d.addVerbatim(at, at+len(value))
		}
		start += len(part) + len(boundary)
	}
	return d
}
