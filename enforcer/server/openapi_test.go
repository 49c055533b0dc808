package server

import (
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// These tests hold the document to the parsers and the encoder. cmd/bursar/e2e/reference holds it to a running node.

type object = map[string]any

func loadDocument(t *testing.T) *openapi3.T {
	t.Helper()
	d, err := openapi3.NewLoader().LoadFromData(Document())
	mustDo(t, err)
	return d
}

func decoded(t *testing.T, text []byte) (v any) {
	t.Helper()
	mustDo(t, json.Unmarshal(text, &v))
	return v
}

// literals returns the strings in this package's source.
func literals(t *testing.T) (all []string) {
	names, err := filepath.Glob("*.go")
	mustDo(t, err)
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
		mustDo(t, err)
		for n := range ast.Preorder(file) {
			if l, ok := n.(*ast.BasicLit); ok && l.Kind == token.STRING {
				text, _ := strconv.Unquote(l.Value)
				all = append(all, text)
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func TestDocumentIsValidOpenAPI(t *testing.T) {
	mustDo(t, loadDocument(t).Validate(t.Context(), openapi3.EnableExamplesValidation(), openapi3.EnableSchemaDefaultsValidation()))
	if _, rest, found := strings.Cut(string(Document()), "${"); found {
		t.Errorf("documentLimits lacks ${%.30s", rest)
	}
	for name := range documentLimits {
		if !strings.Contains(documentSource, "${"+name+"}") {
			t.Errorf("openapi.yaml does not use ${%s}", name)
		}
	}
}

func TestDocumentHasEveryPublicPathAndHeader(t *testing.T) {
	d := loadDocument(t)
	for _, text := range literals(t) {
		isPath := len(text) > 1 && text[0] == '/' && text != pathReservations && !strings.HasPrefix(text, "/v1/gateway/")
		if isPath && d.Paths.Value(text) == nil || strings.HasPrefix(text, "X-") && !strings.Contains(documentSource, text) {
			t.Errorf("openapi.yaml lacks %s", text)
		}
	}
}

func TestDocumentHasEveryCode(t *testing.T) {
	schemas := loadDocument(t).Components.Schemas
	var decisions []string
	for code := range newMetrics(nil).checks {
		if code != codeUnavailable {
			decisions = append(decisions, string(code))
		}
	}
	for name, codes := range map[string][]string{
		"DecisionCode": decisions, "RejectionCode": enforcer.RejectCodes, "ErrorCode": slices.Collect(maps.Keys(problemStatus)),
	} {
		if got, want := fmt.Sprint(schemas[name].Value.Enum), fmt.Sprint(slices.Sorted(slices.Values(codes))); got != want {
			t.Errorf("%s has %s, want %s", name, got, want)
		}
	}
	for code, text := range schemas["ErrorCode"].Value.Extensions["x-enumDescriptions"].(object) {
		if !strings.HasPrefix(text.(string), strconv.Itoa(problemStatus[code])+": ") {
			t.Errorf("%s has status %d, not %q", code, problemStatus[code], text)
		}
	}
}

// requestObject is a kind of object in a request body.
type requestObject struct {
	valid object
	// read parses a body around the object, and returns what is wrong.
	read func(p *requestParser, o object) []string
}

func requestObjects(t *testing.T) map[string]requestObject {
	body := func(o object) []byte {
		text, err := json.Marshal(o)
		mustDo(t, err)
		return text
	}
	wrong := func(p *requestParser, err error) (all []string) {
		if early, isRefusal := errors.AsType[*problem](err); isRefusal {
			return []string{early.detail}
		}
		mustDo(t, err)
		for _, f := range p.problems {
			all = append(all, f.Field+" "+f.Message)
		}
		return all
	}
	check := func(p *requestParser, o object) []string { _, err := p.check(body(o), false); return wrong(p, err) }
	checks := func(p *requestParser, o object) []string { _, err := p.checks(body(o), false); return wrong(p, err) }
	quote := func(p *requestParser, o object) []string { _, err := p.quote(body(o), false); return wrong(p, err) }
	extend := func(p *requestParser, o object) []string { _, err := p.extend(body(o), false); return wrong(p, err) }
	events := func(p *requestParser, o object) []string {
		items, err := p.events(body(o), false, sampleTime.UnixMilli())
		all := wrong(p, err)
		for i := range items {
			if items[i].Code != "" {
				all = append(all, items[i].Detail)
			}
		}
		return all
	}
	call := object{"account": "acme", "entities": []any{"alice"}, "model": "m", "reserve_ttl_ms": 60_000}
	event := object{"id": "e", "account": "acme", "entities": []any{"alice"}, "model": "m", "usage": object{"usd": 1}}
	tokens := object{"tokens": 1}
	return map[string]requestObject{
		"Check":        {call, check},
		"Checks":       {object{"checks": []any{call}}, checks},
		"QuoteRequest": {object{"model": "m", "usage": tokens}, quote},
		"Extension":    {object{"ttl_ms": 60_000, "add": tokens}, extend},
		"Events":       {object{"events": []any{event}}, events},
		"Event":        {event, func(p *requestParser, o object) []string { return events(p, object{"events": []any{o}}) }},
		"EarlierReport": {object{"usage": tokens}, func(p *requestParser, o object) []string {
			return events(p, object{"events": []any{withField(event, "already_charged", o)}})
		}},
		"OnExpiry":    {object{"event_id": "e"}, func(p *requestParser, o object) []string { return check(p, withField(call, "on_expiry", o)) }},
		"Part":        {object{"usage": tokens}, func(p *requestParser, o object) []string { return check(p, withField(call, "parts", []any{o})) }},
		"Alternative": {object{}, func(p *requestParser, o object) []string { return check(p, withField(call, "alternatives", []any{o})) }},
	}
}

func withField(o object, name string, value any) object {
	o = maps.Clone(o)
	o[name] = value
	return o
}

// A parser can only know a field whose name is in its source.
func TestParsersKnowTheDocumentsFieldsAndNoOthers(t *testing.T) {
	objects, candidates := requestObjects(t), literals(t)
	for name, schema := range loadDocument(t).Components.Schemas {
		if closed := schema.Value.AdditionalProperties.Has; closed == nil || *closed {
			continue
		}
		o, ok := objects[name]
		if !ok {
			t.Fatalf("requestObjects lacks %s", name)
		}
		var known []string
		for _, field := range candidates {
			if !strings.Contains(fmt.Sprint(o.read(new(requestParser), withField(o.valid, field, nil))), "is not a known field") {
				known = append(known, field)
			}
		}
		if diff := cmp.Diff(known, slices.Sorted(maps.Keys(schema.Value.Properties))); diff != "" {
			t.Errorf("fields of %s (-parser +document):\n%s", name, diff)
		}
	}
}

var sampleTime = time.Date(2026, 11, 22, 10, 0, 0, 0, time.UTC)

// textSamples are for the strings whose form is not just a length.
var textSamples = map[string][]any{
	"ip": {"203.0.113.7", "2001:db8::1"}, "at": {sampleTime.Format(time.RFC3339), "today"}, "key": {"key_1"},
	"price_factor": {"0.85", "1000", "0.123456789", "0.1234567891", "1e2", ".5"}, "metadata": {"", "v"}, "provider_usage": {1.5, "1.5"},
}

// edges returns values for a field: a valid one first, then those on both sides of each limit, and one of another type.
func edges(t *testing.T, field string, ref *openapi3.SchemaRef, objects map[string]requestObject) (all []any) {
	s := ref.Value
	if o, ok := objects[strings.TrimPrefix(ref.Ref, "#/components/schemas/")]; ok {
		return []any{o.valid, "text"}
	}
	switch {
	case s.Enum != nil:
		return append(slices.Clone(s.Enum), "other", 1)
	case s.Type.Is("boolean"):
		return []any{true, false, 1}
	case field == "raw_usage":
		return []any{object{"prompt_tokens": 1}, "text", 1}
	case field == "ids": // as many as there are checks
		return []any{[]any{"chk_0123456789abcdef"}, []any{nil}, []any{1}, "text"}
	case field == "estimate":
		longest := "a=1," + strings.Repeat("x", int(*s.MaxLength)-6) + "=2"
		return []any{"input_tokens=1,output_tokens=2", "", "output_tokens=2", "a=1,b=-2", longest, "x" + longest, 1}
	case s.MaxLength != nil:
		return []any{"x", "", strings.Repeat("x", int(*s.MaxLength)), strings.Repeat("x", int(*s.MaxLength)+1), 1}
	case s.Type.Includes("string") && textSamples[field] != nil:
		return append(slices.Clone(textSamples[field]), true)
	case s.Type.Is("integer"):
		for _, r := range append(openapi3.SchemaRefs{ref}, s.AnyOf...) {
			if r.Value.Max != nil {
				least, most := int64(*r.Value.Min), int64(*r.Value.Max)
				all = append(all, least, least-1, most, most+1+most>>50) // the validator compares floats
			}
		}
	case s.MaxItems != nil:
		items := edges(t, field, s.Items, objects)
		for _, item := range items {
			all = append(all, []any{item})
		}
		for _, n := range []int{0, int(*s.MaxItems), int(*s.MaxItems) + 1} {
			all = append(all, slices.Repeat(items[:1], n))
		}
	case s.MaxProps != nil:
		values := edges(t, field, s.AdditionalProperties.Schema, objects)
		for _, value := range values {
			all = append(all, object{"n": value})
		}
		full := object{}
		for i := range int(*s.MaxProps) {
			full["n"+strconv.Itoa(i)] = values[0]
		}
		if field == fieldSubjects { // one place is the coding tool's
			delete(full, "n0")
			full[schema.SubjectTool] = values[0]
		}
		all = append(all, full, withField(full, "more", values[0]))
	}
	if all == nil {
		t.Fatalf("the document gives %s no limit", field)
	}
	return append(all, "text", 1.5)
}

func TestParsersAndDocumentAgreeAtEveryLimit(t *testing.T) {
	schemas, objects := loadDocument(t).Components.Schemas, requestObjects(t)
	for name, o := range objects {
		schema := schemas[name].Value
		compare := func(what string, body object) (accepted bool) {
			text, err := json.Marshal(body)
			mustDo(t, err)
			wrong, err := o.read(&requestParser{account: "acme"}, body), schema.VisitJSON(decoded(t, text))
			if (wrong == nil) != (err == nil) {
				t.Errorf("%s %.100s: the parser says %q, the document %.200v", name, what, wrong, err)
			}
			return wrong == nil
		}
		for field, ref := range schema.Properties {
			valid := o.valid
			if field == "remove" { // it takes the place of add, and needs a step
				valid = object{"ttl_ms": 60_000, "step": 1}
			}
			if field == "quiet" { // it reserves nothing
				valid = maps.Clone(valid)
				delete(valid, "reserve_ttl_ms")
			}
			if field == "output_limit" { // it needs an estimate
				valid = withField(valid, "usage", object{"output_tokens": 1})
			}
			for i, value := range edges(t, field, ref, objects) {
				if !compare(fmt.Sprintf("with %s = %v", field, value), withField(valid, field, value)) && i == 0 {
					t.Errorf("%s does not take %s = %v", name, field, value)
				}
			}
			without := maps.Clone(o.valid)
			delete(without, field)
			compare("without "+field, without)
		}
	}
}

// fillAll sets every exported field below v to something other than zero.
func fillAll(v reflect.Value) {
	switch kind := v.Kind(); {
	case !v.CanSet(), v.Type() == reflect.TypeFor[*enforcer.Decision](): // a decision has another within it
	case kind == reflect.Bool:
		v.SetBool(true)
	case kind == reflect.String:
		v.SetString("x")
	case v.CanInt():
		v.SetInt(1)
	case v.CanUint():
		v.SetUint('x')
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fillAll(v.Elem())
	case kind == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fillAll(v.Index(0))
	case kind == reflect.Array:
		fillAll(v.Index(0))
	case kind == reflect.Struct:
		for _, field := range v.Fields() {
			fillAll(field)
		}
	}
}

func TestDecisionsHaveTheDocumentsFieldsAndNoOthers(t *testing.T) {
	shape := loadDocument(t).Components.Schemas["Decision"].Value
	written, documented := map[string]bool{}, map[string]bool{}
	var note func(path string, s *openapi3.Schema, v any)
	note = func(path string, s *openapi3.Schema, v any) {
		if list, ok := v.([]any); ok {
			note(path, s.Items.Value, list[0])
		}
		for name := range s.Properties {
			documented[path+name] = true
		}
		if o, ok := v.(object); ok && len(s.Properties) > 0 {
			for name, value := range o {
				if written[path+name] = true; s.Properties[name] != nil {
					note(path+name+".", s.Properties[name].Value, value)
				}
			}
		}
	}
	for _, allowed := range []bool{true, false} {
		var d enforcer.Decision
		fillAll(reflect.ValueOf(&d).Elem())
		d.Allowed, d.Code = allowed, enforcer.CodeOK
		d.WouldRefuse = new(d)
		d.WouldRefuse.Allowed = false
		for _, r := range []*enforcer.Row{&d.Denied, &d.Chain[0]} {
			r.Assignment.Cadence.Every, r.Assignment.Enforcement, r.Assignment.Unlimited = schema.EveryMonth, schema.Hard, allowed
			r.Assignment.Cadence.Count = 3
			if allowed { // every null
				r.Parent, r.End = "", schema.Forever
			}
		}
		var w encoder
		w.decision(&d, true)
		mustDo(t, shape.VisitJSON(decoded(t, w.b)))
		note("", shape, decoded(t, w.b))
	}
	if diff := cmp.Diff(written, documented); diff != "" {
		t.Errorf("-encoder +document:\n%s", diff)
	}
}
