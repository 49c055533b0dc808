package api

import (
	"bytes"
	"net/http"

	"github.com/danielgtaylor/huma/v2"
)

// readInput checks a request's query against op, and reads and checks its body. An empty body
// counts as an empty object. The result fits op's schema.
func (a *API) readInput(rt *Route, op *huma.Operation, w http.ResponseWriter, r *http.Request) ([]byte, error) {
	wrong := checkQuery(op, r.URL)
	var body []byte
	if takesBody(op) {
		var err error
		if body, err = ReadBody(w, r, r.PathValue("account"), rt.bodyLimit()); err != nil {
			return nil, err
		}
		if len(bytes.TrimSpace(body)) == 0 {
			body = []byte("{}")
		}
		if !rt.verbatim {
			wrong = append(wrong, checkDocument(a.openapi.Components.Schemas, bodySchema(op), body)...)
		}
	}
	if len(wrong) > 0 {
		return nil, InvalidFields(wrong)
	}
	return body, nil
}
