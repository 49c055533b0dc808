package api

import (
	"encoding/json"
	"net/http"
	"reflect"
	"strings"
	"sync"

	"github.com/danielgtaylor/huma/v2"

	"github.com/bursar-dev/bursar/client"
)

// newDocument returns the OpenAPI document without its operations.
func newDocument() *huma.OpenAPI {
	c := huma.DefaultConfig("Bursar control plane", "v1").OpenAPI
	c.Info.Description = "Configure budgets and read the ledger, on any node. Paths and fields call budgets assignments. Amounts are integers in a capability's smallest unit."
	c.Components.SecuritySchemes = map[string]*huma.SecurityScheme{
		"token": {Type: "http", Scheme: "bearer", Description: "an access token (bt_…); see /v1/tokens"},
	}
	describeCadence(c.Components.Schemas)
	c.Components.Schemas.RegisterTypeAlias(reflect.TypeFor[json.Number](), reflect.TypeFor[float64]())
	return c
}

// OpenAPI returns the document for reading. Other APIs may share it, so only Describe changes it.
func (a *API) OpenAPI() *huma.OpenAPI { return a.openapi }

// Describe has a package add to the document what the types of its routes cannot say. A borrowed document has
// that already, so add is not called.
func (a *API) Describe(add func()) {
	if !a.borrowed {
		add()
	}
}

// documented returns the operation of a method and a path of the document, or nil.
func (a *API) documented(method, path string) *huma.Operation {
	item := a.openapi.Paths[path]
	if item == nil {
		return nil
	}
	return map[string]*huma.Operation{
		http.MethodGet:    item.Get,
		http.MethodPut:    item.Put,
		http.MethodPatch:  item.Patch,
		http.MethodPost:   item.Post,
		http.MethodDelete: item.Delete,
	}[method]
}

// DescribeResponses has the routes that are registered from now on document their responses. A node needs only the
// requests, which take half the time.
func (a *API) DescribeResponses() { a.withResponses = true }

// Document returns the document of an API that describes its responses, as JSON.
func (a *API) Document() []byte {
	describeCodes(a.openapi.Components.Schemas)
	document, err := json.Marshal(a.openapi)
	if err != nil {
		panic("admin: the OpenAPI document cannot be encoded: " + err.Error()) // only if a route is declared wrongly
	}
	return document
}

const documentPath = "/openapi.json"

// ServeDocument registers the last route, which serves the document. encode is called once, at the first request.
func (a *API) ServeDocument(encode func() []byte) {
	a.DescribePlain(documentPath, "get-openapi", "This document", "application/json")
	a.Describe(func() {
		describeNulls(a.openapi.Components.Schemas)
		describeOmitted(a.openapi.Components.Schemas)
	})
	document := sync.OnceValue(encode)
	a.mux.HandleFunc("GET "+documentPath, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.Write(document())
	})
}

// DescribePlain documents a route without a token that is not registered as the others are.
func (a *API) DescribePlain(path, id, summary, contentType string) {
	if a.borrowed {
		return
	}
	a.openapi.AddOperation(&huma.Operation{
		Method: http.MethodGet, Path: path, OperationID: id, Summary: summary, Tags: []string{"node"}, Security: withoutToken,
		Parameters: pathParameters(path),
		Responses: map[string]*huma.Response{"200": {
			Description: http.StatusText(http.StatusOK),
			Content:     map[string]*huma.MediaType{contentType: {}},
		}},
	})
}

// withoutToken is what the document says of a route that needs none.
var withoutToken = []map[string][]string{{}}

func pathParameters(path string) (all []*huma.Param) {
	for part := range strings.SplitSeq(path, "/") {
		if name, ok := strings.CutPrefix(part, "{"); ok {
			all = append(all, &huma.Param{Name: strings.TrimSuffix(name, "}"), In: "path", Required: true, Schema: &huma.Schema{Type: huma.TypeString}})
		}
	}
	return all
}

// describeCadence documents the two forms in which a cadence may be sent.
func describeCadence(registry huma.Registry) {
	ref := registry.Schema(reflect.TypeFor[client.Cadence](), true, "")
	s := registry.SchemaFromRef(ref.Ref)
	object := *s
	*s = huma.Schema{
		Description: "when the budget resets; a bare string means that period in UTC",
		OneOf: []*huma.Schema{
			{Type: huma.TypeString, Enum: object.Properties["every"].Enum},
			&object,
		},
	}
}

// SchemaOf returns a reference to the schema of a wire type.
func SchemaOf[T any](a *API) *huma.Schema {
	return a.openapi.Components.Schemas.Schema(reflect.TypeFor[T](), true, "")
}
