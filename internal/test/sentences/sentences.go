package sentences

import (
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"strings"
)

// A message may begin with a name in quotes, an amount, a number, an address or a flag.
// It may end with a command after a colon, where a full stop would be copied with it.
var (
	beginning   = regexp.MustCompile(`^([\p{Lu}\p{Lo}"$\d]|\S+@|--[a-z])`)
	ending      = regexp.MustCompile(`([.?…]"?|https?://\S+|these symbols: \S+|\w: bursar [a-z].*)( There (is|are) \d+ more errors?\.)?$`)
	badVerb     = regexp.MustCompile(`%![a-zA-Z]?\(`)
	generatedID = regexp.MustCompile(`\b(key|mem|per|asg|tok|req)_[0-9A-Z]{26}\b|\bplan~\d`)
)

// Fault says what is wrong with a message's form, or returns "".
func Fault(message string) string {
	switch {
	case badVerb.MatchString(message):
		return "its format does not fit its arguments"
	case !beginning.MatchString(message):
		return "it begins with a fragment"
	case !ending.MatchString(message):
		return "it does not end as a sentence"
	}
	return ""
}

// HasGeneratedID reports whether a message has an id that Bursar has made up.
func HasGeneratedID(message string) bool { return generatedID.MatchString(message) }

// Faults judges each message of a response, if that is a problem. seesAll is whether the caller may see every name:
// then only a message about what does not exist may have a generated id.
func Faults(body []byte, seesAll bool) (faults []string) {
	var problem struct {
		Status       int
		Code, Detail string
		Errors       []struct{ Message string }
	}
	if json.Unmarshal(body, &problem) != nil || problem.Code == "" || problem.Status < http.StatusBadRequest {
		return nil
	}
	messages := []string{problem.Detail}
	for _, e := range problem.Errors {
		messages = append(messages, e.Message)
	}
	for _, message := range messages {
		fault := Fault(message)
		isOfUnknown := problem.Status == http.StatusNotFound || strings.HasPrefix(message, "There is no ")
		if seesAll && !isOfUnknown && HasGeneratedID(message) {
			fault = "it has a generated id"
		}
		if fault != "" {
			faults = append(faults, fmt.Sprintf("%s: %.300s", fault, message))
		}
	}
	return faults
}
