package api

import (
	"bytes"
	"cmp"
	"io"
	"net/http"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/bursar-dev/bursar/client"
)

// readInput checks a request's query against op, and reads and checks its body. An empty body
// counts as an empty object. The result fits op's schema.
func (a *API) readInput(rt *Route, op *huma.Operation, w http.ResponseWriter, r *http.Request) ([]byte, error) {
	wrong := checkQuery(op, r.URL)
	var body []byte
	if takesBody(op) {
		var err error
		if body, err = readBody(w, r, cmp.Or(rt.MaxBody, maxBodyBytes)); err != nil {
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

// readBody reads at most limit bytes within BodyTimeout. The server lifts the deadline at the end
// of the body, so a write that waits for the cluster is not cut off.
func readBody(w http.ResponseWriter, r *http.Request, limit int64) ([]byte, error) {
	tooLarge := NewProblem(http.StatusRequestEntityTooLarge, codeTooLarge, "a request body may have at most %d bytes", limit)
	http.NewResponseController(w).SetReadDeadline(time.Now().Add(BodyTimeout)) // only recorders in tests do not support it
	body, err := []byte(nil), error(nil)
	if r.ContentLength <= limit {
		body, err = io.ReadAll(io.LimitReader(r.Body, limit+1))
	}
	if r.ContentLength > limit || int64(len(body)) > limit {
		// If the connection ended now, a caller that is still sending would never see the reason.
		io.CopyN(io.Discard, r.Body, maxBodyDiscarded)
		return nil, tooLarge
	}
	if err != nil {
		return nil, InvalidFields([]client.FieldError{{Field: "body", Message: "was not received completely"}})
	}
	if encoding := r.Header.Get("Content-Encoding"); encoding != "" && encoding != "identity" {
		return nil, InvalidField("Content-Encoding", "is %q, which is not accepted: send the body uncompressed", encoding)
	}
	return body, nil
}
