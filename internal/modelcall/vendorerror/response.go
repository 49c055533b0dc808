package vendorerror

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
)

// Vendor is a vendor whose billing of errors is documented. Words need no vendor: a proxy may pass anybody's on.
type Vendor int

// The vendors.
const (
	AnyVendor   Vendor = iota
	Gemini             // Google's Gemini API
	Vertex             // Google's Vertex AI, with any maker's model
	AzureOpenAI        // its models for text
)

// GoogleService returns Gemini, Vertex or AnyVendor for a provider's host and its cloud's prefixes in the price book.
// The host reveals Google's OpenAI-compatible endpoints.
func GoogleService(host string, cloudPrefixes []string) Vendor {
	for _, prefix := range cloudPrefixes {
		switch prefix {
		case "gemini":
			return Gemini
		case "vertex_ai":
			return Vertex
		}
	}
	switch {
	case host == "generativelanguage.googleapis.com":
		return Gemini
	case strings.HasSuffix(host, "aiplatform.googleapis.com"):
		return Vertex
	}
	return AnyVendor
}

// Response is a provider's error response. Only Status is required.
type Response struct {
	Vendor Vendor
	Status int
	Header http.Header

	// Body returns the start of the body. It is called at most once, and only if a row needs words, so that a failover
	// does not wait for the body of an overloaded provider.
	Body func() []byte

	Added AddedLimit
}

// AddedLimit is an output limit that a strict policy has added to a request. The zero value means none.
type AddedLimit struct {
	Tokens int64
	Field  string // its name, if it could have another
	Prompt int64  // the estimated tokens of the request's input
}

// part is a part of an error's body in which a row looks for words.
type part int

const (
	inBody    part = iota // all of it, up to a copy of the request
	inMessage             // the message of an error in JSON
	inCodes               // its code, type and status, and the reasons in its details, one on a line
	partCount
)

// echoWords begin the copy of the request in an error of Pydantic's, as vLLM sends it.
var echoWords = regexp.MustCompile(`['"]input\\?['"]: ?\{`)

// unknownFieldWords follow a field's name in Pydantic's message. So the caller has chosen how that message begins.
const unknownFieldWords = ": Extra inputs are not permitted"

// split returns the parts of a body. One that is not JSON has neither a message nor codes.
func split(body []byte) *[partCount]string {
	var parts [partCount]string
	parts[inBody] = string(body)
	if at := echoWords.FindIndex(body); at != nil { // the copy names the limit whatever was wrong
		parts[inBody] = string(body[:at[0]])
	}

	// A field that is missing, or has another type, stays empty.
	var outer, inner errorObject
	first := bytes.TrimLeft(body, "[ \t\r\n") // Google may send a list of one error
	_ = json.NewDecoder(bytes.NewReader(first)).Decode(&outer)
	if json.Unmarshal(outer.Error, &inner.Message) != nil { // xAI's error is a string
		_ = json.Unmarshal(outer.Error, &inner)
	}
	if outer.isFlatError() {
		inner.Message = cmp.Or(inner.Message, outer.Message)
	}
	if !strings.Contains(inner.Message, unknownFieldWords) {
		parts[inMessage] = inner.Message
	}
	parts[inCodes] = strings.Join(append(inner.codes(), outer.codes()...), "\n")
	return &parts
}

// errorObject is an error, or the object around one.
type errorObject struct {
	Error                 json.RawMessage
	Message, Type, Object string
	Code, Status          any // a name or a number
	Details               errorDetails
}

// errorDetails has the codes in the details of an error: Google's list of reasons, or Anthropic's object.
type errorDetails []string

// UnmarshalJSON implements json.Unmarshaler. Details of any other form have no code.
func (d *errorDetails) UnmarshalJSON(text []byte) error {
	var google []struct{ Reason string }
	var anthropic struct {
		Code string `json:"error_code"`
	}
	_ = json.Unmarshal(text, &google)
	for _, detail := range google {
		*d = append(*d, detail.Reason)
	}
	if json.Unmarshal(text, &anthropic) == nil && anthropic.Code != "" {
		*d = append(*d, anthropic.Code)
	}
	return nil
}

// isFlatError reports whether the object is itself the error, as in a stream of Responses and at older vLLM.
func (e *errorObject) isFlatError() bool { return e.Type == "error" || e.Object == "error" }

func (e *errorObject) hasError() bool { return len(e.Error) > len("null") }

func (e *errorObject) codes() []string {
	codes := []string{e.Type}
	for _, code := range []any{e.Code, e.Status} {
		switch code.(type) {
		case string, float64:
			codes = append(codes, fmt.Sprint(code))
		}
	}
	return append(codes, e.Details...)
}

// unwrap returns the error of a failed response or interaction, and any other JSON as it is.
func unwrap(body []byte) (_ []byte, isError bool) {
	var e struct {
		errorObject
		Response, Interaction errorObject
	}
	_ = json.NewDecoder(bytes.NewReader(body)).Decode(&e) // what is malformed is no error
	failed := []errorObject{e.Response, e.Interaction}
	if e.Status == "failed" {
		failed = append(failed, e.errorObject)
	}
	for _, f := range failed {
		if f.hasError() {
			return slices.Concat([]byte(`{"error":`), f.Error, []byte("}")), true
		}
	}
	return body, e.hasError() || e.isFlatError()
}
