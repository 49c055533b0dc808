package provider

import (
	"bytes"
	"net/url"
	"strings"
	"unicode"

	"github.com/bursar-dev/bursar/internal/modelcall/jsonstring"
)

// A provider stores objects under its credential, and any request with that credential can name them.
// References finds those names in a body of any dialect. It reads a name as the most lenient parser
// would: escaped, in any case, with or without underscores, and each time that it is there.

// ObjectKind says what a provider stores.
type ObjectKind string

// The kinds of stored objects.
const (
	ObjectResponse     ObjectKind = "" // also a message of a thread
	ObjectItem         ObjectKind = "item"
	ObjectContainer    ObjectKind = "container"
	ObjectFile         ObjectKind = "file"
	ObjectConversation ObjectKind = "conversation"
	ObjectBatch        ObjectKind = "batch"
	ObjectOther        ObjectKind = "other" // vector stores, prompts, skills, caches, buckets: no request that can be priced makes one
)

// Reference is a stored object that a request names.
type Reference struct {
	Kind  ObjectKind
	ID    string
	Param string // the member that names it
	// Replayed: the id comes with content that the client has kept, as in a transcript. The provider
	// need not have the object.
	Replayed bool
}

// Bounds of a body.
const (
	maxReferences = 10_000
	maxNesting    = 100
)

// naming says how the strings under a name, folded, refer to an object. A name of the form parent.name counts
// only in that place.
var naming = map[string]struct {
	kind     ObjectKind
	replayed bool
	only     func(value string) bool // nil: every value
}{
	"fileid":               {kind: ObjectFile, only: notPublic},
	"fileids":              {kind: ObjectFile},
	"container":            {kind: ObjectContainer, only: func(v string) bool { return v != "auto" }},
	"container.id":         {kind: ObjectContainer},
	"containerid":          {kind: ObjectContainer},
	"audio.id":             {kind: ObjectItem, replayed: true},
	"comparisonresponseid": {kind: ObjectResponse, replayed: true},
	"previousmessageid":    {kind: ObjectResponse, replayed: true}, // a thread's is Request.Previous, too

	"vectorstoreids": {kind: ObjectOther},
	"prompt.id":      {kind: ObjectOther},
	"voice.id":       {kind: ObjectOther},
	"tunnelid":       {kind: ObjectOther},
	"skillid":        {kind: ObjectOther, only: func(v string) bool { return strings.HasPrefix(v, "skill") }}, // the others are built in

	// The clouds read buckets and indexes with the provider's credential.
	"cachedcontent":        {kind: ObjectOther},
	"filesearchstorenames": {kind: ObjectOther},
	"ragcorpus":            {kind: ObjectOther},
	"ragcorpora":           {kind: ObjectOther},
	"datastore":            {kind: ObjectOther},
	"datastores":           {kind: ObjectOther},
	"outputuriprefix":      {kind: ObjectOther},
	"input.uri":            {kind: ObjectOther, only: notPublic}, // the parts of an interaction
	"content.uri":          {kind: ObjectOther, only: notPublic},
	"result.uri":           {kind: ObjectOther, only: notPublic},
	"summary.uri":          {kind: ObjectOther, only: notPublic},
	"engine":               {kind: ObjectOther, only: func(v string) bool { return strings.Contains(v, "projects/") }},
	"fileuri":              {kind: ObjectOther, only: notPublic},
	"indexname":            {kind: ObjectOther}, // of Azure's data_sources
	"gcsuri":               {kind: ObjectOther},
	"s3location.uri":       {kind: ObjectOther},
	"url":                  {kind: ObjectOther, only: inCloud},
	"imageurl":             {kind: ObjectOther, only: inCloud},
	"fileurl":              {kind: ObjectOther, only: inCloud},
}

// opaque has the members whose content is the caller's or the model's own data, or only describes an earlier
// result. A provider looks nothing up that stands in them. "input" is opaque below the top level.
var opaque = map[string]bool{
	"input": true, "arguments": true, "args": true, "json": true, "response": true,
	"parameters": true, "parametersjsonschema": true, "schema": true, "inputschema": true, "outputschema": true, "inputexamples": true,
	"responseschema": true, "responsejsonschema": true,
	"metadata": true, "clientmetadata": true, "requestmetadata": true, "labels": true, "headers": true, "filters": true,
	"annotations": true, "citations": true, "results": true,
}

// notPublic reports whether a name is anything but a web address that is fetched without a credential.
func notPublic(name string) bool {
	u, err := url.Parse(name)
	if err != nil || u.Scheme != "https" && u.Scheme != "http" {
		return true
	}
	host := "." + strings.TrimRight(strings.ToLower(u.Hostname()), ".")
	return strings.HasSuffix(host, ".googleapis.com") || host == ".storage.cloud.google.com"
}

// isOwnData reports whether the result of an interaction's function, with which b begins, is an object that is no part of content.
func isOwnData(b []byte) bool { return bytes.HasPrefix(b, []byte("{")) && member(b, "type") == nil }

// inCloud reports whether an address that is usually public is one of a bucket or of Gemini's files.
func inCloud(address string) bool {
	scheme, rest, _ := strings.Cut(strings.TrimSpace(address), ":")
	host, _, _ := strings.Cut(strings.TrimLeft(rest, "/"), "/")
	return strings.EqualFold(scheme, "gs") || strings.EqualFold(scheme, "s3") || strings.Contains(strings.ToLower(host), "generativelanguage.googleapis.com")
}

// References returns the stored objects that the request names, besides Previous. The error is a *BodyError.
func (r *Request) References() ([]Reference, error) {
	if r.boundary != "" {
		return nil, nil // readForm refuses them
	}
	if r.references == nil {
		w := walkReferences(r.body, r.prompt.layout.cursor(r.body), r.prompt.layout.resumption)
		r.references = &w
		w.b, w.texts = nil, textCursor{}
	}
	return r.references.found, r.references.err
}

// References returns the stored objects that a JSON body names. The error is a *BodyError.
func References(body []byte) ([]Reference, error) {
	w := walkReferences(body, textCursor{}, nil)
	return w.found, w.err
}

func walkReferences(body []byte, texts textCursor, resume *resumption) referenceWalk {
	w := referenceWalk{b: body, texts: texts, names: new(nameCache), resume: resume}
	if w.value(space(body, 0), where{}) < 0 && w.err == nil {
		w.err = refuse("", "The body is not valid JSON.")
	}
	w.names, w.resume = nil, nil // the first refers to the body
	return w
}

// referenceWalk reads a body in one pass. Its methods return the index behind a value, or -1.
type referenceWalk struct {
	b     []byte
	texts textCursor
	names *nameCache
	found []Reference
	err   error

	resume *resumption
}

// where is the place of a value. An element of an array has the place of the array.
type where struct {
	parent, name string // folded; empty: of no interest
	param        []byte // name as it was sent
	depth        int    // in objects
	nesting      int    // in objects and arrays
	inItem       bool   // within an item of the Responses API
}

func (w *referenceWalk) value(i int, at where) int {
	if at.nesting++; at.nesting > maxNesting {
		w.err = refuse("", "The body is nested more than %d levels deep.", maxNesting)
	}
	if i >= len(w.b) || w.err != nil {
		return -1
	}
	switch w.b[i] {
	case '{':
		return w.object(i, at)
	case '[':
		return w.array(i+1, at)
	case '"':
		end, _ := w.texts.stringEnd(w.b, i)
		if end >= 0 && at.name != "" {
			w.text(w.b[i:end], at)
		}
		return end
	}
	return valueEnd(w.b, i)
}

// array reads the items that begin at start.
func (w *referenceWalk) array(start int, at where) int {
	i, messages, before := space(w.b, start), w.resume.at(start), len(w.found)
	if skip := messages.withoutObjects(); skip > 0 {
		i = next(w.b, start+skip, ']')
	}
	for i >= 0 && i < len(w.b) && w.b[i] != ']' {
		if i = w.value(i, at); i < 0 {
			return -1
		}
		if messages != nil && len(w.found) == before {
			messages.noObjects = i - start
		}
		i = next(w.b, i, ']')
	}
	if i < 0 {
		return -1
	}
	return w.closed(i)
}

func (w *referenceWalk) closed(i int) int {
	if i >= len(w.b) {
		return -1
	}
	return i + 1
}

// text looks at a string.
func (w *referenceWalk) text(value []byte, at where) {
	rule, ok := naming[at.name]
	if !ok && (at.name == "id" || at.name == "uri") {
		rule, ok = naming[at.parent+"."+at.name]
	}
	if !ok || bytes.HasPrefix(value, []byte(`"data:`)) {
		return
	}
	if id := unquote(value); id != "" && (rule.only == nil || rule.only(id)) {
		w.add(Reference{rule.kind, id, string(unescaped(at.param)), rule.replayed || at.inItem && at.name == "containerid"})
	}
}

func (w *referenceWalk) add(r Reference) {
	if w.found = append(w.found, r); len(w.found) > maxReferences {
		w.err = refuse(r.Param, "The request names more than %d stored objects. Name fewer.", maxReferences)
	}
}

func (w *referenceWalk) object(i int, at where) int {
	isItem := at.depth == 1 && (at.name == "input" || at.name == "items")
	var ids [][]byte
	var kind []byte
	var files []int // in w.found: the object's own file_id
	kinds, hasRole := 0, false
	for i = space(w.b, i+1); i < len(w.b) && w.b[i] != '}'; {
		end := jsonstring.End(w.b, i)
		if end < 0 {
			return -1
		}
		in := where{parent: at.name, param: w.b[i+1 : end-1], depth: at.depth + 1, nesting: at.nesting, inItem: at.inItem || isItem}
		isOpaque := false
		if at.name != "variables" { // their names are the caller's
			in.name, isOpaque = w.names.fold(in.param)
		}
		if i = space(w.b, end); i >= len(w.b) || w.b[i] != ':' {
			return -1
		}
		start, before := space(w.b, i+1), len(w.found)
		if isItem && in.name == "result" && isOwnData(w.b[start:]) {
			isOpaque = true
		}
		if isOpaque && (in.depth > 1 || in.name != "input") && at.name != "datasources" {
			end = valueEnd(w.b, start)
		} else {
			end = w.value(start, in)
		}
		if end < 0 {
			return -1
		}
		switch value := w.b[start:end]; {
		case isNull(value):
		case in.name == "type":
			kind, kinds = unescaped(inner(value)), kinds+1
		case in.name == "role":
			hasRole = true
		case in.name == "id" && isItem:
			ids = append(ids, value)
		case in.name == "fileid" && value[0] == '"' && len(w.found) > before:
			files = append(files, before)
		}
		if i = next(w.b, end, '}'); i < 0 {
			return -1
		}
	}
	if kinds == 1 && bytes.HasSuffix(kind, []byte("code_execution_output")) {
		for _, k := range files { // and nothing below: a provider may ignore a type that has no business there
			w.found[k].Replayed = true
		}
	}
	replayed := kinds == 0 && hasRole || kinds == 1 && len(kind) > 0 && !bytes.EqualFold(kind, []byte("item_reference"))
	for _, value := range ids {
		if id := unquote(value); id != "" {
			w.add(Reference{ObjectItem, id, string(unescaped(at.param)), replayed})
		}
	}
	return w.closed(i)
}

// foldedNames has every name that the walk looks for.
var foldedNames = func() map[string]string {
	all := map[string]string{"type": "type", "role": "role", "items": "items", "variables": "variables", "datasources": "datasources"}
	for name := range opaque {
		all[name] = name
	}
	for path := range naming {
		for name := range strings.SplitSeq(path, ".") {
			all[name] = name
		}
	}
	return all
}()

// nameCache has the names that were folded last. A conversation repeats a dozen of them in every message.
type nameCache [32]struct {
	raw    []byte
	name   string
	opaque bool
}

// fold is folded, and also says whether the name is in opaque.
func (c *nameCache) fold(raw []byte) (name string, isOpaque bool) {
	if len(raw) == 0 {
		return "", false
	}
	slot := &c[(len(raw)+int(raw[0])+int(raw[len(raw)-1]))%len(c)]
	if !bytes.Equal(slot.raw, raw) {
		slot.raw, slot.name = raw, folded(raw)
		slot.opaque = opaque[slot.name]
	}
	return slot.name, slot.opaque
}

// folded returns a name in lower case and without underscores and hyphens, or "" if it is of no interest.
func folded(raw []byte) string {
	var room [32]byte
	name := room[:0]
	for _, c := range string(unescaped(raw)) {
		if c > unicode.MaxASCII {
			c = unicode.ToLower(unicode.ToUpper(c)) // Go's parser reads ſ as s
		}
		switch {
		case c == '_' || c == '-':
		case c > unicode.MaxASCII || len(name) == len(room):
			return ""
		case c >= 'A' && c <= 'Z':
			name = append(name, byte(c)|0x20)
		default:
			name = append(name, byte(c))
		}
	}
	return foldedNames[string(name)]
}
