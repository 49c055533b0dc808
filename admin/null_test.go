package admin

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/danielgtaylor/huma/v2"
)

var documented = sync.OnceValue(describedAPI)

// conforms fails a test whose response has a status or a null that the OpenAPI document does not allow.
// Every request of a plane or a browser passes through it.
func conforms(t testing.TB, req *http.Request, r reply) {
	t.Helper()
	a := documented()
	_, pattern := a.mux.Handler(req)
	method, path, _ := strings.Cut(strings.Replace(pattern, "...}", "}", 1), " ")
	item := a.openapi.Paths[path]
	if item == nil || r.status == http.StatusInternalServerError {
		return
	}
	op := map[string]*huma.Operation{"GET": item.Get, "PUT": item.Put, "POST": item.Post, "PATCH": item.Patch, "DELETE": item.Delete}[method]
	if op == nil || op.Extensions["x-permission"] == nil {
		return
	}
	response := op.Responses[strconv.Itoa(r.status)]
	if response == nil {
		t.Errorf("%s: status %d is not in the OpenAPI document", pattern, r.status)
		return
	}
	var body any
	if media := response.Content[r.header.Get("Content-Type")]; media != nil && json.Unmarshal(r.body, &body) == nil {
		for _, at := range strayNulls(a.openapi.Components.Schemas, media.Schema, body, "") {
			t.Errorf("%s: %s is null, which the OpenAPI document does not allow", pattern, at)
		}
	}
}

func strayNulls(registry huma.Registry, s *huma.Schema, v any, at string) (found []string) {
	if s == nil {
		return nil
	}
	if s.Ref != "" {
		return strayNulls(registry, registry.SchemaFromRef(s.Ref), v, at)
	}
	if len(s.AllOf) > 0 { // see responseSchema
		object, _ := v.(map[string]any)
		for _, name := range s.Required {
			if object[name] == nil {
				found = append(found, at+"."+name)
			}
		}
		return append(found, strayNulls(registry, s.AllOf[0], v, at)...)
	}
	if len(s.OneOf) > 0 {
		for _, form := range s.OneOf {
			if found = strayNulls(registry, form, v, at); found == nil {
				break
			}
		}
		return found
	}
	switch v := v.(type) {
	case nil:
		if !s.Nullable && s.Type != "" && s.Type != typeNull {
			return []string{at}
		}
		return nil
	case []any:
		for _, x := range v {
			found = append(found, strayNulls(registry, s.Items, x, at+"[]")...)
		}
	case map[string]any:
		for name, x := range v {
			p := s.Properties[name]
			if p == nil {
				p, _ = s.AdditionalProperties.(*huma.Schema)
			}
			found = append(found, strayNulls(registry, p, x, at+"."+name)...)
		}
	}
	if s.Type == typeNull {
		return []string{at + " or a part of it"}
	}
	return slices.Compact(found)
}

// The zero value is the response with the most nils.
func TestNoTypeOfTheDocumentEncodesANullThatItForbids(t *testing.T) {
	registry := documented().openapi.Components.Schemas
	for name, s := range registry.Map() {
		zero, _ := withoutNulls(reflect.Zero(registry.TypeFromRef("#/components/schemas/" + name)))
		var text bytes.Buffer
		var v any
		if err := writeJSON(&text, zero.Interface()); err != nil || json.Unmarshal(text.Bytes(), &v) != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if found := strayNulls(registry, s, v, name); found != nil {
			t.Errorf("null at %v", found)
		}
	}
}

func TestNullsAreReplacedInACopy(t *testing.T) {
	type leaf struct {
		List     []int          `json:"list" nullable:"false"`
		Map      map[string]int `json:"map"`
		Nullable []int          `json:"nullable"`
	}
	type tree struct {
		Items []leaf           `json:"items"`
		ByID  map[string]*leaf `json:"by_id"`
		None  *leaf            `json:"none"`
	}
	given := tree{Items: []leaf{{}, {List: []int{1}}}, ByID: map[string]*leaf{"a": {}}}
	before, _ := json.Marshal(given)
	filled, _ := withoutNulls(reflect.ValueOf(given))
	const empty = `{"list":[],"map":{},"nullable":null}`
	got, _ := json.Marshal(filled.Interface())
	if want := fmt.Sprintf(`{"items":[%s,{"list":[1],"map":{},"nullable":null}],"by_id":{"a":%[1]s},"none":null}`, empty); string(got) != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	if after, _ := json.Marshal(given); !bytes.Equal(before, after) {
		t.Errorf("the handler's value has changed: %s", after)
	}
}

func TestAnObjectThatMayBeNullIsStillChecked(t *testing.T) {
	p := newPlane(t)
	p.must("PUT", "/v1/accounts/acme/invoice", `{"numbers":null}`)
	for body, field := range map[string]string{`{"numbers":{"colour":1}}`: "numbers.colour", `{"numbers":"7"}`: "numbers"} {
		if r := p.call(p.root, "PUT", "/v1/accounts/acme/invoice", body); r.status != 400 || r.field() != field {
			t.Errorf("%s: %d %s", body, r.status, r.body)
		}
	}
}
