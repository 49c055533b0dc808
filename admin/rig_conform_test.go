package admin

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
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

// document fetches /openapi.json.
func document(t *testing.T) map[string]any {
	t.Helper()
	a := New(Config{Machine: openMachine(t)})
	rec := httptest.NewRecorder()
	a.ServeHTTP(rec, httptest.NewRequest(http.MethodGet, "/openapi.json", nil))
	if rec.Code != http.StatusOK {
		t.Fatalf("GET /openapi.json: %d %s", rec.Code, rec.Body)
	}
	var doc map[string]any
	if err := json.Unmarshal(rec.Body.Bytes(), &doc); err != nil {
		t.Fatal(err)
	}
	return doc
}
