package schema

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/internal/message"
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
	// Text is Message with its typed arguments, or nil. It is never stored.
	Text *message.Text `msgpack:"t,omitempty" json:"-"`
}

// Error is a deterministic rejection: every replica returns the same one for the same log entry. It
// never contains a secret.
type Error struct {
	Code    Code             `msgpack:"c"`
	Message string           `msgpack:"m"`
	Fields  []FieldError     `msgpack:"f,omitempty"`
	Numbers map[string]int64 `msgpack:"n,omitempty"` // the amounts behind a conflict
	// Text is Message with its typed arguments, or nil. It is never stored.
	Text *message.Text `msgpack:"t,omitempty"`
}

// Refusal returns a rejection with a message, as package message describes it.
func Refusal(code Code, format string, args ...any) *Error {
	text := message.New(format, args...)
	return &Error{Code: code, Message: text.Error(), Text: text}
}

// WithNumbers gives a rejection the amounts behind it, and returns the rejection.
func (e *Error) WithNumbers(numbers map[string]int64) *Error {
	e.Numbers = numbers
	return e
}

func (e *Error) Error() string {
	if len(e.Fields) > 0 {
		return string(e.Code) + ": " + e.Fields[0].Field + ": " + e.Message
	}
	return string(e.Code) + ": " + e.Message
}

// InFormerWords returns the rejection as the releases under replay.RefusalWordsAreSummed wrote it.
func (e *Error) InFormerWords() *Error {
	former := &Error{Code: e.Code, Message: formerWords(e.Text, e.Message), Numbers: e.Numbers}
	for _, f := range e.Fields {
		former.Fields = append(former.Fields, FieldError{Field: f.Field, Message: formerWords(f.Text, f.Message)})
	}
	return former
}

func formerWords(text *message.Text, plain string) string {
	if text == nil {
		return plain
	}
	return text.Reworded(replay.FormerWords)
}

// StoredWords returns a sentence that an entry of a cluster version writes into the state.
func StoredWords(version Version, text *message.Text) string {
	if replay.FormerWordsAreStored.HoldsAt(uint8(version)) {
		return text.Reworded(replay.FormerWords)
	}
	return text.Error()
}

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

// AmountWriter writes the amounts of a capability in a rejection. Under replay.RefusalWordsAreSummed a rejection's words are part of the
// checksum, so there an amount stays a number of the smallest unit.
type AmountWriter struct {
	Capability string
	Decimals   int
	AsStored   bool
}

// storedAmount is an amount under that old rule.
type storedAmount string

func (a storedAmount) String() string { return string(a) }

// Text returns an amount as a message's argument. before is what preceded the capability under that old rule; empty: it was left out.
func (w AmountWriter) Text(n int64, before string) fmt.Stringer {
	switch {
	case !w.AsStored:
		return message.Amount{Metric: w.Capability, N: n, Decimals: w.Decimals}
	case before == "":
		return storedAmount(strconv.FormatInt(n, 10))
	}
	return storedAmount(strconv.FormatInt(n, 10) + before + w.Capability)
}

// Invalid returns the rejection of one wrong field.
func Invalid(field, format string, args ...any) *Error {
	var f Faults
	f.Add(field, format, args...)
	return f.Err()
}

func NotFound(format string, args ...any) *Error { return Refusal(CodeNotFound, format, args...) }

func Conflict(format string, args ...any) *Error { return Refusal(CodeConflict, format, args...) }

// ErrFormat is wrapped by every error about data in a format that this program does not know.
var ErrFormat = errors.New("a newer version of Bursar wrote it: start that version or a later one; " +
	"to go back, restore a backup from before the upgrade (see docs/upgrading.md)")

// UnknownFormat returns the error for something stored, named by what, that has an unknown format.
func UnknownFormat(what string, format any) error {
	return fmt.Errorf("%s has format %v, which this program cannot read; %w", what, format, ErrFormat)
}
