package translate

import (
	"cmp"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
	"github.com/bursar-dev/bursar/internal/modelcall/vendorerror"
)

// failure is the neutral form of an error.
type failure struct {
	status    int
	message   string
	code      string // in OpenAI's terms; empty: the status says it
	overflow  bool   // the input exceeds the context window
	malformed bool
	noBudget  bool // the gateway has ended the stream
}

const codeOverflow = "context_length_exceeded"

func (r *Reply) malformed(why string) {
	r.fail(failure{status: http.StatusBadGateway, malformed: true, message: "The provider's response cannot be used: " + why + "."})
}

// isError reports whether a body with success, or an event, is an error.
func isError(v value) bool {
	return !v.get("error").empty() || string(v.get("type").word()) == "error"
}

// vagueOverflowWords mean an overflow only with the status 400, because rate limits are worded alike.
var vagueOverflowWords = regexp.MustCompile(`(?i)too many tokens|token limit exceeded`)

// statusWords give an error within a stream its status, by a part of its type or code in lower case.
var statusWords = []struct {
	word   string
	status int
}{
	{"rate_limit", 429}, {"throttling", 429}, {"resource_exhausted", 429}, {"quota", 429}, {"overloaded", 503}, {"unavailable", 503},
	{"invalid", 400}, {"validation", 400}, {"authentication", 401}, {"permission", 403}, {"not_found", 404}, {"too_large", 413},
}

func statusOfName(name string) int {
	name = strings.ToLower(name)
	for _, w := range statusWords {
		if strings.Contains(name, w.word) {
			return w.status
		}
	}
	return 0
}

// failureOf reads any provider's error. status is 0 if it came with success. body is for one that is no JSON.
func (c *Call) failureOf(status int, v value, body []byte) failure {
	const maxMessage = 4 << 10
	v = v.head().or(v) // Google's is in a list where a stream was asked for
	outer := v.get("error").or(v)
	e := causeOf(outer)
	message := e.get("message").or(e.get("Message")).or(e.get("detail")).or(e)
	f := failure{status: status, message: message.str()}
	if !message.isString() && !strings.HasPrefix(strings.TrimSpace(string(body)), "<") { // a proxy's page says nothing
		f.message = cmp.Or(string(message.raw()), strings.TrimSpace(string(body)))
	}
	f.message = strings.ToValidUTF8(f.message[:min(len(f.message), maxMessage)], "")
	names := e.get("code").str() + " " + e.get("type").str() + " " + e.get("status").str()
	if code := int(cmp.Or(outer.get("code").count(), e.get("code").count())); f.status == 0 && code >= 400 && code < 600 {
		f.status = code
	}
	if f.status = cmp.Or(f.status, statusOfName(names)); f.status < http.StatusBadRequest {
		f.status = http.StatusBadGateway
	}
	if isPlain(e.get("code").str(), 64) {
		f.code = e.get("code").str()
	}
	said := names + " " + f.message
	hasOwnWords := c.overflowMessage != "" && strings.Contains(strings.ToLower(said), c.overflowMessage)
	hasVagueWords := f.status == http.StatusBadRequest && vagueOverflowWords.MatchString(said)
	if hasOwnWords || hasVagueWords || f.status != http.StatusTooManyRequests && vendorerror.SaysOverflow(said) {
		f.status, f.code, f.overflow = http.StatusBadRequest, codeOverflow, true
	}
	f.message = cmp.Or(f.message, "The provider responded with status "+strconv.Itoa(f.status)+".")
	return f
}

// lineEnds puts valid JSON on one line.
var lineEnds = strings.NewReplacer("\r", "", "\n", "")

// ErrorEvents returns the events that end a stream without other events, for a client that would have got an error response.
// id and created are as for Call.Reply.
func ErrorEvents(api API, id string, created int64, status int, body []byte) []byte {
	r := (&Call{From: api, stream: true}).Reply(id, created, 0)
	v, _ := parse(body) // then it is read as text
	isAnthropics := string(v.get("type").word()) == "error" && v.get("error", "type").isString()
	switch {
	case api == Messages && isAnthropics: // its type and details stay
		r.out.event("error")
		r.out.put(`%`, raw(lineEnds.Replace(string(v.raw()))))
		r.out.endEvent()
	case status/100 != 2:
		r.fail(r.failureOf(status, v, body))
	case isError(v):
		r.fail(r.failureOf(0, v, nil))
	default:
		r.malformed("it is not a stream")
	}
	return r.out.b
}

// causeOf returns the error that a router has wrapped in e, or e. OpenRouter has it in metadata.raw, as text or JSON:
// https://github.com/diegosouzapw/OmniRoute/issues/3044
func causeOf(e value) value {
	const maxWrappers = 4
	for range maxWrappers {
		cause := e.get("metadata", "raw")
		if cause.empty() {
			break
		}
		if inner, _ := parse(cause.word()); inner.isObject() || inner.isArray() {
			cause = inner
		}
		cause = cause.head().or(cause)
		e = cause.get("error").or(cause)
	}
	return e
}

// refusalOf reads the event with which the gateway itself ends a provider's stream.
func refusalOf(v value) failure {
	kind := provider.Kind(v.get("kind").count())
	f := failure{status: http.StatusBadGateway, message: v.get("message").str()}
	switch kind {
	case provider.NoBudget:
		f.status, f.code, f.noBudget = http.StatusTooManyRequests, "insufficient_quota", true
	case provider.TooFast:
		f.status = http.StatusTooManyRequests
	case provider.NoDecision:
		f.status = http.StatusServiceUnavailable
	case provider.NotAllowed, provider.BadKey:
		f.status = http.StatusForbidden
	}
	return f
}

// openAINames returns the type and the code by which OpenAI's clients know the error.
func (f failure) openAINames() (kind, code string) {
	switch {
	case f.code == "insufficient_quota":
		return f.code, f.code
	case f.status == http.StatusTooManyRequests:
		return "rate_limit_error", "rate_limit_exceeded"
	case f.status >= http.StatusInternalServerError:
		return "server_error", cmp.Or(f.code, "server_error")
	}
	return "invalid_request_error", f.code
}

func (f failure) writeOpenAIObject(w *writer) {
	kind, code := f.openAINames()
	w.put(`"error":{"message":%,"type":%,"param":null,"code":%}`, f.message, kind, orNull(code))
}

// How providers name the size of the input, and that of the context window.
var (
	inputCount  = regexp.MustCompile(`(?i)(?:resulted in|requested(?: about)?|contains|too long:|token count|request) \(?(\d[\d,]{0,11})`)
	windowCount = regexp.MustCompile(`(?i)(?:(?:context|prompt) (?:window|size|limit|length)(?: is| of)?|tokens allowed|>) \(?(\d[\d,]{0,11})`)
)

// countIn returns the number that a pattern finds in a message, or 0.
func countIn(message string, pattern *regexp.Regexp) (n int) {
	if found := pattern.FindStringSubmatch(message); found != nil {
		n, _ = strconv.Atoi(strings.ReplaceAll(found[1], ",", "")) // they are digits
	}
	return n
}

// anthropicMessage words an overflow as Anthropic does: Claude Code compacts its history on those words, by the numbers.
func (f failure) anthropicMessage() string {
	if !f.overflow {
		return f.message
	}
	input, window := countIn(f.message, inputCount), countIn(f.message, windowCount)
	if window == 0 || input <= window {
		return "prompt is too long: " + f.message
	}
	return fmt.Sprintf("prompt is too long: %d tokens > %d maximum", input, window)
}

var anthropicTypes = map[int]string{
	401: "authentication_error", 402: "billing_error", 403: "permission_error", 404: "not_found_error", 408: "timeout_error",
	413: "request_too_large", 429: "rate_limit_error", 503: "overloaded_error", 504: "timeout_error", 529: "overloaded_error",
}

func (f failure) anthropicType() string {
	if f.status >= http.StatusInternalServerError {
		return cmp.Or(anthropicTypes[f.status], "api_error")
	}
	return cmp.Or(anthropicTypes[f.status], "invalid_request_error")
}
