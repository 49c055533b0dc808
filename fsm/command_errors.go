package fsm

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/internal/amount"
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

// amountWriter writes the amounts of a capability in a rejection. Under replay.RefusalWordsAreSummed a rejection's words are part of the
// checksum, so there an amount stays a number of the smallest unit.
type amountWriter struct {
	capability string
	decimals   int
	asStored   bool
}

func (s *state) amounts(capability string) amountWriter {
	w := amountWriter{capability: capability, asStored: s.old(replay.RefusalWordsAreSummed)}
	if c := s.caps[capability]; c != nil {
		w.decimals = int(c.Decimals)
	}
	return w
}

// text writes an amount. before is what preceded the capability under that old rule; empty: it was left out.
func (w amountWriter) text(n int64, before string) string {
	switch {
	case !w.asStored:
		return amount.Words(w.capability, n, w.decimals)
	case before == "":
		return strconv.FormatInt(n, 10)
	}
	return strconv.FormatInt(n, 10) + before + w.capability
}

// AmountText writes an amount for a rejection: $1,250.50.
func (v *View) AmountText(capability string, n int64) string {
	return v.s.amounts(capability).text(n, "")
}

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
