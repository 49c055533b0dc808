package admintest

import (
	"cmp"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/api"
)

// openAPI is what conforms reads of the OpenAPI document.
type openAPI struct {
	Paths map[string]map[string]struct {
		Permission string `json:"x-permission"`
		Responses  map[string]struct {
			Content map[string]struct{ Schema *jsonSchema }
		}
	}
	Components struct{ Schemas map[string]*jsonSchema }

	mux *http.ServeMux // finds a request's operation
}

// jsonSchema is a JSON Schema, as far as it says where null may stand.
type jsonSchema struct {
	Ref                  string `json:"$ref"`
	Type                 any    // a name, or a list of names
	AllOf, OneOf         []*jsonSchema
	Required             []string
	Items                *jsonSchema
	Properties           map[string]*jsonSchema
	AdditionalProperties *jsonSchema
}

// UnmarshalJSON also takes the schemas true and false, which say nothing of null.
func (s *jsonSchema) UnmarshalJSON(data []byte) error {
	if data[0] != '{' {
		return nil
	}
	type object jsonSchema
	return json.Unmarshal(data, (*object)(s))
}

var documented = sync.OnceValue(func() *openAPI {
	doc := &openAPI{mux: http.NewServeMux()}
	if err := json.Unmarshal(document(), doc); err != nil {
		panic(err)
	}
	for path, item := range doc.Paths {
		for method := range item {
			// OpenAPI cannot say that a model's name may have slashes.
			doc.mux.Handle(strings.ToUpper(method)+" "+strings.Replace(path, "{model}", "{model...}", 1), http.NotFoundHandler())
		}
	}
	return doc
})

// conforms fails a test whose response has a status or a null that the OpenAPI document does not allow.
// Every request of a plane or a browser passes through it.
func conforms(t testing.TB, req *http.Request, r Reply) {
	t.Helper()
	doc := documented()
	_, pattern := doc.mux.Handler(req)
	method, path, _ := strings.Cut(strings.Replace(pattern, "...}", "}", 1), " ")
	op := doc.Paths[path][strings.ToLower(method)]
	if op.Permission == "" || r.Status == http.StatusInternalServerError {
		return
	}
	response, ok := op.Responses[strconv.Itoa(r.Status)]
	if !ok {
		t.Errorf("%s: status %d is not in the OpenAPI document", pattern, r.Status)
		return
	}
	var body any
	if json.Unmarshal(r.Body, &body) == nil {
		for _, at := range response.Content[r.Header.Get("Content-Type")].Schema.strayNulls(body, "") {
			t.Errorf("%s: %s is null, which the OpenAPI document does not allow", pattern, at)
		}
	}
}

// StrayNulls returns where a value has a null that a schema of the OpenAPI document does not allow.
func StrayNulls(schema string, v any) []string {
	return documented().Components.Schemas[schema].strayNulls(v, schema)
}

func (s *jsonSchema) strayNulls(v any, at string) (found []string) {
	if s == nil {
		return nil
	}
	if s.Ref != "" {
		return documented().Components.Schemas[path.Base(s.Ref)].strayNulls(v, at)
	}
	if len(s.AllOf) > 0 { // a response that always has a secret
		object, _ := v.(map[string]any)
		for _, name := range s.Required {
			if object[name] == nil {
				found = append(found, at+"."+name)
			}
		}
		return append(found, s.AllOf[0].strayNulls(v, at)...)
	}
	if len(s.OneOf) > 0 {
		for _, form := range s.OneOf {
			if found = form.strayNulls(v, at); found == nil {
				break
			}
		}
		return found
	}
	switch v := v.(type) {
	case nil:
		types, _ := s.Type.([]any)
		if s.Type != nil && s.Type != "null" && !slices.Contains(types, any("null")) {
			return []string{at}
		}
		return nil
	case []any:
		for _, x := range v {
			found = append(found, s.Items.strayNulls(x, at+"[]")...)
		}
	case map[string]any:
		for name, x := range v {
			found = append(found, cmp.Or(s.Properties[name], s.AdditionalProperties).strayNulls(x, at+"."+name)...)
		}
	}
	if s.Type == "null" {
		return []string{at + " or a part of it"}
	}
	return slices.Compact(found)
}

// served has the response to the first request for the OpenAPI document, which takes long to make and never changes.
var served struct {
	sync.Once
	response *httptest.ResponseRecorder
}

// FetchDocument fetches /openapi.json.
func FetchDocument(t *testing.T) map[string]any {
	t.Helper()
	served.Do(func() {
		served.response = httptest.NewRecorder()
		handler := NewHandler(api.Config{Machine: OpenMachine(t)})
		handler.ServeHTTP(served.response, httptest.NewRequest(http.MethodGet, "/openapi.json", nil))
	})
	rec := served.response
	if rec.Code != http.StatusOK {
		t.Fatalf("GET /openapi.json: %d %s", rec.Code, rec.Body)
	}
	var doc map[string]any
	if err := json.Unmarshal(rec.Body.Bytes(), &doc); err != nil {
		t.Fatal(err)
	}
	return doc
}
