package scim

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"
)

// Types of errors (RFC 7644, 3.12).
const (
	InvalidFilter = "invalidFilter"
	InvalidPath   = "invalidPath"
	InvalidSyntax = "invalidSyntax"
	InvalidValue  = "invalidValue"
	Mutability    = "mutability"
	NoTarget      = "noTarget"
	Uniqueness    = "uniqueness"
)

// Error is an error that the client is shown.
type Error struct {
	Status int    // of HTTP
	Type   string // one of the constants above, or empty
	Detail string
}

func (e *Error) Error() string { return e.Detail }

// NotFound returns the error for an id that no resource has.
func NotFound(id string) error {
	return &Error{Status: http.StatusNotFound, Detail: fmt.Sprintf("There is no resource with the ID %.100q.", id)}
}

func badRequest(kind, format string, args ...any) error {
	return &Error{Status: http.StatusBadRequest, Type: kind, Detail: fmt.Sprintf(format, args...)}
}

// WriteError responds with err. Anything but an *Error is a 500 that reveals nothing.
func WriteError(w http.ResponseWriter, err error) {
	e := &Error{Status: http.StatusInternalServerError, Detail: "The request could not be completed. Retry it later."}
	errors.As(err, &e)
	body := Resource{"schemas": []string{messages + "Error"}, "status": strconv.Itoa(e.Status), "detail": e.Detail}
	if e.Type != "" {
		body["scimType"] = e.Type
	}
	if e.Status == http.StatusUnauthorized {
		w.Header().Set("WWW-Authenticate", "Bearer")
	}
	write(w, e.Status, body)
}
