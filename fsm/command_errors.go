package fsm

import (
	"errors"
	"fmt"
)

// Code classifies an Error. It is part of the log format, because a replica returns it as the
// outcome of a command. Each Code is one problem code of the HTTP API.
type Code string

// The codes with which a command can be rejected.
const (
	CodeInvalid  Code = "invalid_request" // a field is wrong; Fields says which
	CodeNotFound Code = "not_found"       // a thing that the command names does not exist
	CodeConflict Code = "conflict"        // the state forbids it
	CodeForbid   Code = "forbidden"       // the one who asks has not the right to it
	CodeTooLarge Code = "too_large"       // it exceeds a documented limit
	CodeCorrupt  Code = "corrupt"         // the command could not be decoded
)

// FieldError names one field of a request and says what is wrong with it.
type FieldError struct {
	Field   string `msgpack:"f" json:"field"`
	Message string `msgpack:"m" json:"message"`
}

// Error is a deterministic rejection: every replica returns the same one for the same log entry. It
// never contains a secret.
type Error struct {
	Code    Code             `msgpack:"c"`
	Message string           `msgpack:"m"`
	Fields  []FieldError     `msgpack:"f,omitempty"`
	Numbers map[string]int64 `msgpack:"n,omitempty"` // the amounts behind a conflict
}

func (e *Error) Error() string { return string(e.Code) + ": " + e.Message }

// Is reports whether target is the sentinel with the same code. So errors.Is(err, ErrNotFound) also
// works for rejections that crossed the network.
func (e *Error) Is(target error) bool {
	var t *Error
	return errors.As(target, &t) && t.Message == "" && t.Code == e.Code
}

// Sentinels for errors.Is. They have a code and no message.
var (
	ErrInvalid  = &Error{Code: CodeInvalid}
	ErrNotFound = &Error{Code: CodeNotFound}
	ErrConflict = &Error{Code: CodeConflict}
	ErrTooLarge = &Error{Code: CodeTooLarge}
	ErrCorrupt  = &Error{Code: CodeCorrupt}
)

func invalid(field, format string, args ...any) *Error {
	m := fmt.Sprintf(format, args...)
	return &Error{Code: CodeInvalid, Message: field + ": " + m, Fields: []FieldError{{Field: field, Message: m}}}
}

func notFound(format string, args ...any) *Error {
	return &Error{Code: CodeNotFound, Message: fmt.Sprintf(format, args...)}
}

func conflict(format string, args ...any) *Error {
	return &Error{Code: CodeConflict, Message: fmt.Sprintf(format, args...)}
}
