package schema

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/internal/message"
)

// Code classifies an Error. Each Code is also a problem code of the HTTP API. Codes are part of the log format, because
// a replica returns them in the outcomes of commands.
type Code string

// The codes with which a command can be rejected.
const (
	CodeInvalid   Code = "invalid_request" // A field of the request is wrong. Error.Fields says which field.
	CodeNotFound  Code = "not_found"       // A resource that the command names does not exist.
	CodeConflict  Code = "conflict"        // The present state does not allow the command.
	CodeForbidden Code = "forbidden"       // The caller lacks the permission for the command.
	CodeTooLarge  Code = "too_large"       // The command exceeds a documented size limit.
	CodeCorrupt   Code = "corrupt"         // The command could not be decoded.
)

// The sentinel errors for errors.Is. Each sentinel matches every rejection with the same code.
var (
	ErrInvalid  = &Error{Code: CodeInvalid}
	ErrNotFound = &Error{Code: CodeNotFound}
	ErrConflict = &Error{Code: CodeConflict}
	ErrTooLarge = &Error{Code: CodeTooLarge}
	ErrCorrupt  = &Error{Code: CodeCorrupt}
)

// ErrFormat is wrapped by every error about data in a format that this program does not know.
var ErrFormat = errors.New("a newer version of Bursar wrote it: start that version or a later one; " +
	"to go back, restore a backup from before the upgrade (see docs/upgrading.md)")

// UnknownFormat returns the error for stored data whose format this program cannot read. what names the data in the
// message, as in "a stored value".
func UnknownFormat(what string, format any) error {
	return fmt.Errorf("%s has format %v, which this program cannot read; %w", what, format, ErrFormat)
}

// FieldError names one field of a request and says what is wrong with it.
type FieldError struct {
	Field   string `msgpack:"f" json:"field"`
	Message string `msgpack:"m" json:"message"`
	// Text holds the message as a format string with typed arguments. It may be nil, and is never stored.
	Text *message.Text `msgpack:"t,omitempty" json:"-"`
}

// Error is the rejection of a command. Every replica returns the same Error for the same log entry. An Error never
// contains a secret.
type Error struct {
	Code    Code         `msgpack:"c"`
	Message string       `msgpack:"m"`
	Fields  []FieldError `msgpack:"f,omitempty"`
	// Numbers lists by name the figures that explain the rejection, such as a limit that was exceeded.
	Numbers map[string]int64 `msgpack:"n,omitempty"`
	// Text holds the message as a format string with typed arguments. It may be nil, and is never stored.
	Text *message.Text `msgpack:"t,omitempty"`
}

// Refusal returns a rejection with the given code. The format and its arguments follow the rules of package message.
func Refusal(code Code, format string, args ...any) *Error {
	text := message.New(format, args...)
	return &Error{Code: code, Message: text.Error(), Text: text}
}

// Invalid returns a rejection that says that one field of a request is wrong.
func Invalid(field, format string, args ...any) *Error {
	var f Faults
	f.Add(field, format, args...)
	return f.Err()
}

// NotFound returns a rejection that says that a resource named by the command does not exist.
func NotFound(format string, args ...any) *Error { return Refusal(CodeNotFound, format, args...) }

// Conflict returns a rejection that says that the present state does not allow the command.
func Conflict(format string, args ...any) *Error { return Refusal(CodeConflict, format, args...) }

// WithNumbers attaches the figures that explain a rejection, and returns the same rejection.
func (e *Error) WithNumbers(numbers map[string]int64) *Error {
	e.Numbers = numbers
	return e
}

// Error returns the rejection's code, the name of the first wrong field if there is one, and the message.
func (e *Error) Error() string {
	if len(e.Fields) > 0 {
		return string(e.Code) + ": " + e.Fields[0].Field + ": " + e.Message
	}
	return string(e.Code) + ": " + e.Message
}

// Is reports whether target is the sentinel error with the same code. So errors.Is(err, ErrNotFound) also works for a
// rejection that has crossed the network.
func (e *Error) Is(target error) bool {
	var t *Error
	return errors.As(target, &t) && t.Message == "" && t.Code == e.Code
}

// InFormerWords returns a copy of the rejection in the wording of old releases. Those releases included the wording in
// the state's checksum (replay.RefusalWordsAreSummed), so a replay of their entries must reproduce it.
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

// StoredWords returns a message in the wording that the given cluster version writes to the store. Older versions keep
// the older wording, so that the checksums of all replicas agree.
func StoredWords(version Version, text *message.Text) string {
	if replay.FormerWordsAreStored.HoldsAt(uint8(version)) {
		return text.Reworded(replay.FormerWords)
	}
	if replay.WordsOf13AreStored.HoldsAt(uint8(version)) {
		return text.WithFormats(replay.WordsOf13).Error()
	}
	return text.Error()
}

// AmountWriter formats the amounts of one capability, such as usd, for the message of a rejection.
type AmountWriter struct {
	Capability string
	Decimals   int
	// AsStored formats amounts as plain integers in the smallest unit. Old log entries need that format, because their
	// rejections' wording is part of the checksum (replay.RefusalWordsAreSummed).
	AsStored bool
}

// Text formats the amount n as an argument for a message. If AsStored is set, the result is n, separator and the
// capability's name, or n alone if separator is empty. Otherwise separator is ignored.
func (w AmountWriter) Text(n int64, separator string) fmt.Stringer {
	switch {
	case !w.AsStored:
		return message.Amount{Metric: w.Capability, N: n, Decimals: w.Decimals}
	case separator == "":
		return storedAmount(strconv.FormatInt(n, 10))
	}
	return storedAmount(strconv.FormatInt(n, 10) + separator + w.Capability)
}

// storedAmount is an amount that is formatted as a plain integer, as old releases wrote amounts in rejections.
type storedAmount string

func (a storedAmount) String() string { return string(a) }
