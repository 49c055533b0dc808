package mcp

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"
	"strconv"

	"github.com/bursar-dev/bursar/internal/modelcall/jsonscan"
)

// Reply says what a message of a server means for a request.
type Reply int

// The replies. Those from Result on end the request.
const (
	Unrelated     Reply = iota // a notification, or the response to another request
	Question                   // a request to the client, whose user may take a while
	Result                     // also the handle of a task
	ToolError                  // a result with isError
	InputRequired              // the client is to call again, with more input
	ProtocolError
)

// Ends reports whether the message is the request's response.
func (r Reply) Ends() bool { return r >= Result }

// ErrMalformed says that a server has sent something else than a JSON-RPC message.
var ErrMalformed = errors.New("it is not a JSON-RPC message")

// maxResultMembers bounds the members of a result, of which the protocol has a few. Each may be edited, even if it
// repeats a name.
const maxResultMembers = 1000

// Unwrap returns the message in a response or an event. As in the SDK for TypeScript, a byte order mark may precede
// it, and it may be in a list, of which only the request's reply is kept.
func (r *Request) Unwrap(body []byte) []byte {
	body = withFiniteNumbers(bytes.TrimPrefix(body, []byte("\ufeff")))
	if !bytes.HasPrefix(bytes.TrimLeft(body, spaces), []byte("[")) || !json.Valid(body) {
		return body
	}
	for _, message := range items(body) {
		if reply, _ := r.ReplyIn(message); reply.Ends() { // what is malformed ends nothing
			return message
		}
	}
	return body
}

// withFiniteNumbers writes null for NaN and Infinity, as JavaScript does. They are not JSON, but Python's json module
// writes them, and the SDK for Python reads them.
func withFiniteNumbers(body []byte) []byte {
	var out []byte
	from, quoted := 0, false
	for i := 0; i < len(body); i++ {
		switch c := body[i]; {
		case c == '"':
			quoted = !quoted
		case c == '\\':
			i++
		case !quoted && (c == 'N' || c == 'I' || c == '-'):
			for _, word := range [...]string{"NaN", "Infinity", "-Infinity"} {
				if bytes.HasPrefix(body[i:], []byte(word)) {
					out, from = append(append(out, body[from:i]...), "null"...), i+len(word)
					i = from - 1
					break
				}
			}
		}
	}
	if out == nil {
		return body
	}
	return append(out, body[from:]...)
}

// ReplyIn reads a message of the server. Errors: ErrMalformed.
func (r *Request) ReplyIn(message []byte) (Reply, error) {
	if !isObject(message) {
		return Unrelated, ErrMalformed
	}
	var id, method, result, failure []byte
	members := 0
	for name, value := range items(message) {
		switch name {
		case "id":
			id = value
		case "method":
			if string(value) != "null" { // some servers write every member
				method = value
			}
		case "result":
			result = value
			for range items(result) {
				members++
			}
		case "error":
			failure = value
		}
	}
	failed := len(failure) > 0 && failure[0] == '{' && (result == nil || result[0] == 'n')
	switch {
	case members > maxResultMembers:
		return Unrelated, ErrMalformed
	case method != nil && id != nil:
		return Question, nil
	case method != nil:
		return Unrelated, nil
	case result == nil && !failed:
		return Unrelated, ErrMalformed
	case r.ID == nil:
		return Unrelated, nil
	case failed && (!isID(id) || sameID(id, r.ID)): // without an id, the server could not read the request
		return ProtocolError, nil
	case !sameID(id, r.ID):
		return Unrelated, nil
	}
	return replyOf(result), nil
}

func replyOf(result []byte) Reply {
	reply := Result
	for name, value := range items(result) {
		switch {
		case name == "resultType" && jsonscan.Text(value) == "input_required":
			return InputRequired
		case name == "isError" && string(value) == "true":
			reply = ToolError
		}
	}
	return reply
}

// sameID reports whether two values are ids, and equal however a server spells them.
func sameID(a, b []byte) bool {
	return bytes.Equal(a, b) || isID(a) && isID(b) && Canonical(a) == Canonical(b)
}

// Canonical returns one spelling for all ids that clients take as equal. The official SDKs let "4" answer 4.
func Canonical(id []byte) string {
	spelled := string(id)
	if isString(id) {
		spelled = jsonscan.Text(id)
	}
	if n, err := strconv.ParseFloat(spelled, 64); err == nil {
		return strconv.FormatFloat(n, 'g', -1, 64)
	}
	return spelled
}

// Answered returns the request that a message which ReplyIn has accepted responds to. Its ID is nil if there is none.
func Answered(message []byte) (r Request) {
	for name, value := range items(message) {
		switch name {
		case "method":
			if string(value) != "null" {
				return Request{}
			}
		case "id":
			if isID(value) {
				r.ID = value
			}
		}
	}
	return r
}

// EditInstructions returns a message that ReplyIn has accepted, with the server's instructions for the model as change
// returns them. change gets and returns a JSON object with the member text; nil keeps them.
func EditInstructions(message []byte, change func(object []byte) ([]byte, error)) ([]byte, error) {
	var edits []edit
	found := false
	for name, result := range items(message) {
		for inner, value := range items(result) {
			if name != "result" || inner != "instructions" {
				continue
			}
			if found {
				return nil, ErrMalformed // each would be scanned by itself
			}
			found = true
			changed, err := change(slices.Concat([]byte(`{"text":`), value, []byte("}")))
			if err != nil {
				return nil, err
			}
			for _, by := range items(changed) {
				edits = append(edits, edit{value, by})
				break
			}
		}
	}
	return splice(message, edits), nil
}
