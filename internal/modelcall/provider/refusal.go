package provider

import "encoding/json"

// Kind is why a call is refused, in terms that every dialect can say.
type Kind int

// The kinds of refusals.
const (
	BadRequest  Kind = iota
	BadKey           // no key, or one that is unknown, revoked, expired or disabled
	NoBudget         // and trying again at once will not help
	TooFast          // a rate or concurrency limit
	NotAllowed       // the policy says no
	NotFound         //
	TooLarge         //
	NoDecision       // Bursar could not decide in time
	BadProvider      // the provider cannot be reached
)

// words are a refusal's status, type and code in each dialect.
var words = map[Kind][2]struct {
	status     int
	kind, code string
}{
	BadRequest:  {{400, "invalid_request_error", "invalid_request"}, {400, "invalid_request_error", ""}},
	BadKey:      {{401, "invalid_request_error", "invalid_api_key"}, {401, "authentication_error", ""}},
	NoBudget:    {{429, "insufficient_quota", "insufficient_quota"}, {429, "rate_limit_error", "enforced_spend_limit_reached"}},
	TooFast:     {{429, "requests", "rate_limit_exceeded"}, {429, "rate_limit_error", ""}},
	NotAllowed:  {{403, "invalid_request_error", "permission_denied"}, {403, "permission_error", ""}},
	NotFound:    {{404, "invalid_request_error", "not_found"}, {404, "not_found_error", ""}},
	TooLarge:    {{413, "invalid_request_error", "request_too_large"}, {413, "request_too_large", ""}},
	NoDecision:  {{503, "server_error", "unavailable"}, {529, "overloaded_error", ""}},
	BadProvider: {{502, "server_error", "provider_unavailable"}, {502, "api_error", ""}},
}

// openAIError and anthropicError are the companies' error objects.
type openAIError struct {
	Message string  `json:"message"`
	Type    string  `json:"type"`
	Param   *string `json:"param"`
	Code    *string `json:"code"`
}

type anthropicError struct {
	Type    string            `json:"type"`
	Message string            `json:"message"`
	Details map[string]string `json:"details,omitempty"`
}

// Refusal returns the status and body by which the clients of a dialect know a refusal. param may be empty.
func Refusal(d Dialect, k Kind, param, message string) (status int, body []byte) {
	status, v := dialects[d].refusal(k, param, message)
	body, _ = json.Marshal(v) // strings do not fail
	return status, body
}

// RefusalHeader returns the header by which the clients of a dialect know a refusal, or nothing.
func RefusalHeader(d Dialect, k Kind) (name, value string) { return dialects[d].refusalHeader(k) }

func refusal(d Dialect, k Kind, param, message string) any {
	w := words[k][d]
	if d == Anthropic {
		e := anthropicError{Type: w.kind, Message: message}
		if w.code != "" {
			e.Details = map[string]string{"error_code": w.code}
		}
		return struct {
			Type  string         `json:"type"`
			Error anthropicError `json:"error"`
		}{"error", e}
	}
	e := openAIError{Message: message, Type: w.kind, Code: &w.code}
	if param != "" {
		e.Param = &param
	}
	return struct {
		Error openAIError `json:"error"`
	}{e}
}

// ErrorEvent returns the event that ends a stream with a refusal, as the clients of r's endpoint know it.
func ErrorEvent(r *Request, k Kind, message string) []byte {
	if r.Translated {
		return refusalEvent(k, message)
	}
	return dialects[r.Endpoint.Dialect].errorEvent(r, k, message)
}

func errorEvent(r *Request, k Kind, message string) []byte {
	d := r.Endpoint.Dialect
	var v any = refusal(d, k, "", message)
	name := ""
	switch r.Endpoint.kind {
	case messages:
		name = "event: error\n"
	case responses:
		name = "event: error\n"
		w := words[k][d]
		v = struct {
			Type    string      `json:"type"`
			Code    string      `json:"code"`
			Message string      `json:"message"`
			Param   *string     `json:"param"`
			Error   openAIError `json:"error"`           // OpenAI's SDKs raise only for this member
			Number  int         `json:"sequence_number"` // the stream replaces it; see package sequence
		}{"error", w.code, message, nil, openAIError{Message: message, Type: w.kind, Code: &w.code}, 0}
	}
	body, _ := json.Marshal(v) // strings do not fail
	return []byte(name + "data: " + string(body) + "\n\n")
}
