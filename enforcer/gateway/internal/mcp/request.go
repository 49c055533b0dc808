package mcp

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/bursar-dev/bursar/internal/modelcall/jsonbound"
	"github.com/bursar-dev/bursar/internal/modelcall/jsonscan"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// The hazard: a gateway judges what it reads, and the server runs what it reads. So a message that two parsers may
// read differently is refused.

// The headers of the protocol, in canonical form.
const (
	HeaderSession   = "Mcp-Session-Id"
	HeaderVersion   = "Mcp-Protocol-Version"
	HeaderName      = "Mcp-Name"
	HeaderLastEvent = "Last-Event-Id"
	headerParam     = "Mcp-Param-" // and the name of an argument, which the header mirrors
	headerMethod    = "Mcp-Method"
)

const (
	methodCall   = "tools/call"
	methodList   = "tools/list"
	methodCancel = "notifications/cancelled"

	// maxNameBytes bounds a tool's name and a method, so that mcp/SERVER/TOOL fits the ledger's 256 bytes.
	maxNameBytes = 180
)

// Request is a message of a client: a request, a notification, or a response to a request of the server. The zero
// value stands for a GET or a DELETE.
type Request struct {
	ID      []byte // of a request, as it was sent; nil: no response is due
	Method  string // empty: it is a response
	Tool    string // that it calls; empty: it calls none
	Cancels []byte // the id of the request that it cancels; nil: it cancels none
	Task    string // the server's id of the task that it asks about, which Tasks.Open sets; empty: there is none
}

// Read reads the body of a POST. If it fails, the request still has the id that the error is for.
func Read(body []byte, h http.Header) (r Request, _ *Error) {
	if !isObject(body) || !utf8.Valid(body) {
		if bytes.HasPrefix(bytes.TrimLeft(body, spaces), []byte("[")) {
			return r, badRequest(codeInvalidRequest, "Batches of JSON-RPC messages are not accepted. Send each message in a request of its own.")
		}
		if jsonbound.Measure(body).Depth > jsonbound.MaxDepth {
			return r, badRequest(codeParse, "The body is nested more than %d levels deep.", jsonbound.MaxDepth)
		}
		return r, badRequest(codeParse, "The body is not a JSON object in UTF-8.")
	}
	envelope, err := pick(body, "id", "method", "params", "result", "error")
	id, method, params := envelope[0], envelope[1], envelope[2]
	isResponse := envelope[3] != nil || envelope[4] != nil
	if method != nil && isID(id) {
		r.ID = id
	}
	switch r.Method, err = jsonscan.Text(method), cmp.Or(err, checkNames(body)); {
	case err != nil:
		return r, err
	case isResponse == (method != nil) || method != nil && (!isName(r.Method) || id != nil && r.ID == nil):
		return r, badRequest(codeInvalidRequest, "The body is not a valid JSON-RPC message. Check that it has either a method or a response (result or error), and that any id is a string or a number.")
	case strings.EqualFold(r.Method, methodCall) && (r.Method != methodCall || r.ID == nil):
		return r, badRequest(codeInvalidRequest, "This is not a valid tool call. Send the method tools/call in lower case, with an id.")
	}
	if r.Method == methodCancel {
		if named, _ := pick(params, "requestId"); isID(named[0]) { // whatever else it has is the server's business
			r.Cancels = named[0]
		}
	}
	named, err := pick(params, "name", "uri")
	if err == nil {
		err = r.checkHeaders(h, named[0], named[1])
	}
	if err == nil && r.Method == methodCall {
		if r.Tool = jsonscan.Text(named[0]); !isName(r.Tool) {
			err = badRequest(CodeInvalidParams, "The tool name in params.name is missing or invalid. Send a name of 1 to %d bytes, with no control characters and no leading or trailing spaces.", maxNameBytes)
		}
	}
	return r, err
}

// pick returns the members of an object that have these names. Go's servers would also read them in other cases.
func pick(object []byte, names ...string) (values [5][]byte, err *Error) {
	for name, value := range items(object) {
		switch i := slices.IndexFunc(names, func(want string) bool { return strings.EqualFold(name, want) }); {
		case i < 0:
		case name != names[i]:
			err = ambiguous(names[i])
		default:
			values[i] = value
		}
	}
	return values, err
}

func ambiguous(name string) *Error {
	return badRequest(codeInvalidRequest, "The field %.64q is repeated or has the wrong capitalization. Send it once, spelled as in the MCP specification.", name)
}

func isID(value []byte) bool {
	return isString(value) || len(value) > 0 && (value[0] == '-' || value[0] >= '0' && value[0] <= '9')
}

func isName(s string) bool {
	return s != "" && len(s) <= maxNameBytes && strings.TrimSpace(s) == s &&
		!strings.ContainsFunc(s, func(r rune) bool { return !unicode.IsGraphic(r) || r == utf8.RuneError })
}

// checkHeaders refuses headers that contradict the body. Whether they are required is the server's business.
func (r *Request) checkHeaders(h http.Header, name, uri []byte) *Error {
	if err := checkMirror(h, headerMethod, r.Method); err != nil {
		return err
	}
	switch r.Method {
	case methodCall, "prompts/get":
		return checkMirror(h, HeaderName, jsonscan.Text(name))
	case "resources/read":
		return checkMirror(h, HeaderName, jsonscan.Text(uri))
	}
	return nil
}

func checkMirror(h http.Header, header, want string) *Error {
	if values := h[header]; len(values) > 1 || len(values) == 1 && Decoded(values[0]) != want {
		return badRequest(codeHeaderMismatch, "The header %s does not match the body, which has %.64q. Send the same in both.", header, want)
	}
	return nil
}

// Encoded returns the value of a header that mirrors a text of the body.
func Encoded(text string) string {
	needsEncoding := strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' })
	looksEncoded := Decoded(text) != text
	if needsEncoding || looksEncoded {
		return "=?base64?" + base64.StdEncoding.EncodeToString([]byte(text)) + "?="
	}
	return text
}

// Decoded returns the value of a header that mirrors the body, which may be written as =?base64?…?=.
func Decoded(value string) string {
	if rest, ok := strings.CutPrefix(value, "=?base64?"); ok && strings.HasSuffix(rest, "?=") {
		if plain, err := base64.StdEncoding.DecodeString(strings.TrimSuffix(rest, "?=")); err == nil {
			return string(plain)
		}
	}
	return value
}

// MirroredArguments returns the values of the headers that mirror arguments as a JSON object, or nil if there are none.
func MirroredArguments(h http.Header) []byte {
	var values []string
	for _, name := range sorting.Keys(h) {
		for _, value := range h[name] {
			if strings.HasPrefix(name, headerParam) {
				values = append(values, Decoded(value))
			}
		}
	}
	if values == nil {
		return nil
	}
	object, _ := json.Marshal(map[string][]string{"arguments": values}) // strings do not fail
	return object
}

// Forwarded reports whether a server gets a client's header as it is. name is in canonical form.
func Forwarded(name string) bool {
	switch name {
	case "Accept", "User-Agent", "Traceparent", "Tracestate", HeaderVersion, headerMethod, HeaderName:
		return true
	}
	return strings.HasPrefix(name, headerParam)
}

// discovery has the methods by which a client learns what a server has. They change nothing.
var discovery = []string{"initialize", "server/discover", "ping", methodList}

// upkeep has the methods that only steer what another message has begun.
var upkeep = []string{"logging/setLevel", "subscriptions/listen", "tasks/get", "tasks/result", "tasks/update", "tasks/cancel"}

// Discovers reports whether the request only asks what the server has, so that it may be sent twice.
func (r *Request) Discovers() bool { return slices.Contains(discovery, r.Method) }

// Listens reports whether the response is a stream without an end.
func (r *Request) Listens() bool { return r.Method == "subscriptions/listen" }

// Permission returns the name under which policies judge the request at a server: SERVER/TOOL for a call, SERVER/
// for what every client needs, and SERVER/method:METHOD for resources, prompts and whatever else a server has.
func (r *Request) Permission(server string) string {
	switch {
	case r.Tool != "":
		return server + "/" + r.Tool
	case r.Method == "", r.Discovers(), slices.Contains(upkeep, r.Method), r.ID == nil && strings.HasPrefix(r.Method, "notifications/"):
		return server + "/"
	}
	return server + "/method:" + r.Method
}
