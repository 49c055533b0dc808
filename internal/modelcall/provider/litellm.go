package provider

import (
	"cmp"
	"encoding/json"
	"regexp"
	"strings"
)

// LiteLLMCustomer returns the customer that a LiteLLM proxy would read from the body, or "". It skips the JSON
// object that Claude Code sends as metadata.user_id, which differs for each session.
func (r *Request) LiteLLMCustomer() string {
	if r.boundary != "" {
		return strings.TrimSpace(r.user)
	}
	var user, litellmUser, metadataUser string
	_ = members(r.body, func(name, value []byte) bool { // the body is a valid object
		switch string(name) {
		case "user":
			user = customerID(value)
		case "litellm_metadata":
			litellmUser = customerID(member(decodedObject(value), "user"))
		case "metadata":
			metadataUser = userInMetadata(value)
		}
		return true
	})
	return cmp.Or(user, litellmUser, metadataUser, strings.TrimSpace(r.safetyID))
}

// olderClaudeCodeID is what Claude Code sent before its JSON object, as public recordings of its requests show.
var olderClaudeCodeID = regexp.MustCompile(`^user_[0-9a-f]{64}_account_[0-9a-f-]*_session_`)

// userInMetadata returns the user_id of a request's metadata, unless it is Claude Code's, which differs for each session.
func userInMetadata(metadata []byte) string {
	id := customerID(member(decodedObject(metadata), "user_id"))
	isObject := strings.HasPrefix(id, "{") && json.Valid([]byte(id))
	if isObject || olderClaudeCodeID.MatchString(id) {
		return ""
	}
	return id
}

// customerID returns a JSON string or number as text.
func customerID(value []byte) string {
	if len(value) > 0 && (value[0] == '-' || value[0] >= '0' && value[0] <= '9') {
		return string(value)
	}
	return strings.TrimSpace(unquote(value))
}

// decodedObject returns value, or the JSON that it holds if it is a string.
func decodedObject(value []byte) []byte {
	if text := []byte(strings.TrimSpace(unquote(value))); len(text) > 0 && valid(text) {
		return text
	}
	return value
}
