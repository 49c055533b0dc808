package mcp

import (
	"encoding/json"
	"fmt"
	"net/http"
)

// The codes of JSON-RPC errors.
const (
	codeParse          = -32700
	codeInvalidRequest = -32600
	codeNoMethod       = -32601
	CodeInvalidParams  = -32602 // also that of a tool which does not exist for the caller
	CodeInternal       = -32603
	codeHeaderMismatch = -32020
	CodeRefused        = -32000 // the range from here to -32019 is each implementation's own
)

// Error is a JSON-RPC error of the gateway's own.
type Error struct {
	Status  int    `json:"-"` // of HTTP
	Code    int    `json:"code"`
	Message string `json:"message"`
}

func (e *Error) Error() string { return e.Message }

func badRequest(code int, format string, a ...any) *Error {
	return &Error{http.StatusBadRequest, code, fmt.Sprintf(format, a...)}
}

// Failure returns the response that ends the request with an error.
func (r *Request) Failure(e *Error) []byte { return r.response("error", e) }

// ToolFailure returns the result of a call that has failed. Clients show it to the model, unlike an error.
func (r *Request) ToolFailure(message string) []byte {
	return r.response("result", map[string]any{
		"content": []any{map[string]string{"type": "text", "text": message}}, "isError": true,
		"resultType": "complete", // the earlier revisions ignore it
	})
}

func (r *Request) response(member string, value any) []byte {
	id := r.ID
	if id == nil {
		id = []byte("null")
	}
	encoded, _ := json.Marshal(value) // strings and integers do not fail
	return fmt.Appendf(nil, `{"jsonrpc":"2.0","id":%s,%q:%s}`, id, member, encoded)
}
