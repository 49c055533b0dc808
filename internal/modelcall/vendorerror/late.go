package vendorerror

import (
	"bytes"
	"net/http"
	"regexp"
	"strconv"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

var (
	// statusCode is a status that an error has as its code.
	statusCode = regexp.MustCompile(`(?m)^[45]\d\d$`)

	// exceptionName finds one of Bedrock's exceptions: in a frame's header, as an event's name, or before a message.
	exceptionName = regexp.MustCompile(`(?s)(?::exception-type\x07\x00.|^event: |"message":")([A-Za-z]+Exception)`)
)

// ReadLate reads an error that has come with the status of success: in a whole body, or among whole events or frames.
// Its code or type takes the place of the status.
func ReadLate(response []byte) Reading {
	body, names := findError(response)
	readAs := func(status int) Reading { return Read(Response{Status: status, Body: func() []byte { return body }}) }
	status, byWords := statusOf(names), readAs(http.StatusBadRequest)
	switch {
	case byWords.Cause != BadRequest && status != http.StatusTooManyRequests: // a rate limit may be worded like an overflow
		return byWords
	case status == 0:
		return Reading{Cause: Unnamed}
	case status == http.StatusRequestTimeout, status >= http.StatusInternalServerError: // no proxy's timeout comes in a response
		return Reading{Cause: ServerError}
	}
	return readAs(status)
}

// statusOf returns the status for which an error's codes and types stand, or 0.
func statusOf(names string) int {
	if status, err := strconv.Atoi(statusCode.FindString(names)); err == nil {
		return status
	}
	for i := range table {
		if row := &table[i]; row.names != nil && row.names.MatchString(names) {
			return row.statuses[0]
		}
	}
	return 0
}

// findError returns the JSON of the first error in a response, and its codes and types, one on a line.
func findError(response []byte) (body []byte, names string) {
	if at := bytes.Index(response, []byte(":exception-type\x07")); at >= 0 {
		return errorIn(response[at:])
	}
	if isStream, _ := provider.Sniff(response); !isStream {
		return errorIn(response)
	}
	var events provider.Events
	events.Write(response)
	for event := events.Next(); event != nil; event = events.Next() {
		if body, names = errorIn(event); body != nil {
			return body, names
		}
	}
	return errorIn(events.Rest())
}

// errorIn is findError for one event. The body is the error alone, because a failed response repeats its request.
func errorIn(event []byte) (body []byte, names string) {
	start := bytes.IndexByte(event, '{')
	if start < 0 {
		return nil, ""
	}
	body, isError := unwrap(bytes.ReplaceAll(event[start:], []byte("\ndata:"), []byte("\n")))
	if exception := exceptionName.FindSubmatch(event); exception != nil {
		isError, names = true, string(exception[1])+"\n"
	}
	if !isError {
		return nil, ""
	}
	return body, names + split(body)[inCodes]
}
