package api

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/fold"
)

// maxParamBytes bounds a query parameter. The longest that we use is a list of ids.
const maxParamBytes = 8 << 10

// checkQuery returns an error for each query parameter that op does not declare, that is repeated,
// or that does not fit its schema.
func checkQuery(op *huma.Operation, u *url.URL) []client.FieldError {
	values, err := url.ParseQuery(u.RawQuery)
	if err != nil {
		return []client.FieldError{{Field: "query", Message: "The URL's query string cannot be read. Check its percent-encoding."}}
	}
	var wrong []client.FieldError
	known := 0
	for _, p := range op.Parameters {
		given, ok := values[p.Name]
		if p.In != "query" || !ok {
			continue
		}
		known++
		if m := checkParam(p.Schema, given); m != "" {
			wrong = append(wrong, misfit(p.Name, m))
		}
	}
	if known == len(values) {
		return wrong
	}
	const unknown = "The query parameter %.100q is unknown. Check its spelling, or leave it out."
	for name := range values {
		if !declares(op, name) {
			wrong = append(wrong, client.FieldError{Field: name, Message: fmt.Sprintf(unknown, name)})
		}
	}
	return wrong
}

func declares(op *huma.Operation, name string) bool {
	for _, p := range op.Parameters {
		if p.In == "query" && p.Name == name {
			return true
		}
	}
	return false
}

// checkParam returns why the values of a parameter do not fit its schema, or "".
func checkParam(s *huma.Schema, given []string) string {
	if len(given) > 1 {
		return "is given more than once"
	}
	v := given[0]
	switch {
	case v == "": // counts as left out, as programs and forms send what they have no value for
		return ""
	case len(v) > maxParamBytes:
		return "is too long"
	case s.Type == huma.TypeArray:
		for item := range strings.SplitSeq(v, ",") {
			if m := checkScalar(s.Items, item); m != "" {
				return m
			}
		}
		return ""
	case s.Type == huma.TypeInteger:
		return checkInteger(s, v)
	case s.Type == huma.TypeBoolean:
		if v == "true" || v == "false" {
			return ""
		}
		return "must be true or false"
	}
	return checkScalar(s, json.Token(v))
}

// noBody is the schema of a request without content: no body, or an empty object.
var noBody = &huma.Schema{Type: huma.TypeObject, AdditionalProperties: false}

// bodySchema returns the schema of op's request body.
func bodySchema(op *huma.Operation) *huma.Schema {
	if op.RequestBody == nil {
		return noBody
	}
	return op.RequestBody.Content["application/json"].Schema
}

// takesBody reports whether requests of op may carry a body at all.
func takesBody(op *huma.Operation) bool {
	return op.Method == http.MethodPut || op.Method == http.MethodPost || op.RequestBody != nil
}

// AccountInput is the input of a route whose path names an account.
type AccountInput struct {
	Account string `path:"account"`
}

// ObjectInput is the input of a route whose path names an object of an account.
type ObjectInput struct {
	Account string `path:"account"`
	ID      string `path:"id"`
}

// IDInput is the input of a route whose path names an object of the cluster.
type IDInput struct {
	ID string `path:"id"`
}

// TimeRange converts two optional times to the store's [from, to). An open end is zero.
func TimeRange(from, to time.Time) (fromMS, toMS int64, err error) {
	if !from.IsZero() {
		fromMS = from.UnixMilli()
	}
	if !to.IsZero() {
		toMS = to.UnixMilli()
	}
	if !from.IsZero() && !to.IsZero() && !to.After(from) {
		return 0, 0, InvalidField("to", "The end date must be after the start date.")
	}
	return fromMS, toMS, nil
}

// NameMatcher returns whether an id or a name has a text in it, in any case.
func NameMatcher(search string) func(id, name string) bool {
	lower := strings.ToLower(strings.TrimSpace(search))
	return func(id, name string) bool {
		return lower == "" || fold.Contains(id, lower) || fold.Contains(name, lower)
	}
}
