package example

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"io/fs"
	"strings"
)

// File is the path of the story, from the top of the repository.
const File = "internal/tools/reference/example/story.json"

// RecordCommand writes the responses of a node into File.
const RecordCommand = "go test ./internal/test/producttest -run TestTheExamplesOfTheReferenceAreReal -record-examples"

// RootToken is the only variable that is set before the first step.
const RootToken = "ROOT_TOKEN"

// Step is one request with its response. The request's target and body may use variables, as in $KEY_ID.
type Step struct {
	// Title names the task, and Note explains the request or the response. Both are Markdown.
	Title string `json:"title"`
	Note  string `json:"note,omitempty"`

	// IsDataPlane is false for a request to the control plane.
	IsDataPlane bool `json:"data_plane,omitzero"`
	// Token is the variable that holds the bearer token. It is empty for a request without a token.
	Token string `json:"token,omitempty"`
	// Request is the method and the target, such as "GET /v1/accounts?limit=1".
	Request string `json:"request"`
	// Headers are further lines of the request's header, such as "If-None-Match: *".
	Headers []string       `json:"headers,omitempty"`
	Body    jsontext.Value `json:"body,omitzero"`
	// Saves sets variables for later steps.
	Saves []Saved `json:"saves,omitempty"`

	// Status is written by hand, so that recording cannot turn an example into an error.
	Status int `json:"status"`
	// Response is the recorded body if that is JSON, and Lines is any other recorded body.
	Response jsontext.Value `json:"response,omitzero"`
	Lines    []string       `json:"lines,omitempty"`
}

// Saved names a field of a response, and the variable that later steps use for the field's value. If several
// objects of the response have the field, the first object counts.
type Saved struct {
	Field    string `json:"field"`
	Variable string `json:"as"`
}

// Method returns the request's method.
func (s Step) Method() string {
	method, _, _ := strings.Cut(s.Request, " ")
	return method
}

// Target returns the request's path and query.
func (s Step) Target() string {
	_, target, _ := strings.Cut(s.Request, " ")
	return target
}

// Read returns the steps in their order.
func Read(repository fs.FS) ([]Step, error) {
	text, err := fs.ReadFile(repository, File)
	if err != nil {
		return nil, err
	}
	var steps []Step
	if err := json.Unmarshal(text, &steps, json.RejectUnknownMembers(true)); err != nil {
		return nil, fmt.Errorf("%s: %w", File, err)
	}
	return steps, nil
}

// Encode returns the content of File for the steps.
func Encode(steps []Step) (string, error) {
	text, err := json.Marshal(steps)
	if err != nil {
		return "", err
	}
	return Format(text) + "\n", nil
}
