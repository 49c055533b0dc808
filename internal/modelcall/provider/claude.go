package provider

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"slices"
	"strconv"
)

// Bedrock and Vertex take Anthropic's body with small changes: the model is in the path, the version in the
// body, and on Bedrock so are the betas. These functions are values for Request.Rewrite.

// ForBedrock returns what rewrites a request for Bedrock. version and betas are the client's headers.
func (r *Request) ForBedrock(version string, betas []string) func(body []byte) []byte {
	add := [][2]string{{"anthropic_version", cloudVersion(version, "bedrock-2023-05-31")}}
	if len(betas) > 0 {
		list, _ := json.Marshal(betas) // strings do not fail
		add = append(add, [2]string{"anthropic_beta", string(list)})
	}
	if r.Endpoint.kind != countTokens {
		return func(body []byte) []byte { return reshaped(body, add, "model", "stream") }
	}
	return func(body []byte) []byte {
		const leastLimit = 1024 // Bedrock wants a limit, and one above the budget for thinking
		limit := max(leastLimit, integer(at(body, "thinking", "budget_tokens"))+1)
		body = reshaped(body, append(add, [2]string{"max_tokens", strconv.FormatInt(limit, 10)}), "model", "stream")
		return append(base64.StdEncoding.AppendEncode([]byte(`{"input":{"invokeModel":{"body":"`), body), `"}}}`...)
	}
}

// ForVertex is ForBedrock for Vertex.
func (r *Request) ForVertex(version string) func(body []byte) []byte {
	add := [][2]string{{"anthropic_version", cloudVersion(version, "vertex-2023-10-16")}}
	if r.Endpoint.kind == countTokens {
		return func(body []byte) []byte { return reshaped(body, add) }
	}
	return func(body []byte) []byte { return reshaped(body, add, "model") }
}

// cloudVersion returns a version as JSON. Only the first has a name of its own at each cloud.
func cloudVersion(version, first string) string {
	if version == "" || version == "2023-06-01" {
		version = first
	}
	quoted, _ := json.Marshal(version) // a string does not fail
	return string(quoted)
}

// reshaped returns a valid object without some members, and with those of add that it lacks. The messages follow the tools,
// because Vertex chooses a prompt cache by a body's first bytes: https://github.com/maximhq/bifrost/issues/6406
func reshaped(object []byte, add [][2]string, drop ...string) []byte {
	add = slices.Clone(add)
	out := append(make([]byte, 0, len(object)+256), '{')
	put := func(name, value []byte) {
		if len(out) > 1 {
			out = append(out, ',')
		}
		out = append(append(append(append(out, '"'), name...), `":`...), value...)
	}
	var messages []byte
	_ = members(object, func(raw, value []byte) bool {
		name := string(unescaped(raw))
		add = slices.DeleteFunc(add, func(m [2]string) bool { return m[0] == name })
		if name == "messages" {
			messages = value
		} else if !slices.Contains(drop, name) {
			put(raw, value)
		}
		return true
	})
	if messages != nil {
		put([]byte("messages"), messages)
	}
	for _, m := range add {
		put([]byte(m[0]), []byte(m[1]))
	}
	return append(out, '}')
}

// TokenCountOfBedrock returns Anthropic's response for Bedrock's count of tokens.
func TokenCountOfBedrock(body []byte) []byte {
	if count := member(body, "inputTokens"); count != nil {
		return []byte(`{"input_tokens":` + strconv.FormatInt(integer(count), 10) + `}`)
	}
	return body
}

// AsAnthropicError returns a cloud's error in Anthropic's form, whose clients act on its type and message.
func AsAnthropicError(status int, body []byte) []byte {
	if string(typeOf(body)) == "error" {
		return body
	}
	types := map[int]Kind{400: BadRequest, 401: BadKey, 403: NotAllowed, 404: NotFound, 413: TooLarge, 429: TooFast, 503: NoDecision, 529: NoDecision}
	kind, known := types[status]
	if !known {
		kind = BadProvider
	}
	_, body = Refusal(Anthropic, kind, "", cmp.Or(errorMessage(body), "The provider responded with status "+strconv.Itoa(status)+"."))
	return body
}

// errorMessage returns the message in an error of AWS's or Google's.
func errorMessage(body []byte) string {
	_ = elements(body, func(first []byte) bool { body = first; return false }) // Google's, where a stream was asked for
	return cmp.Or(unquote(member(body, "message")), unquote(member(body, "Message")), unquote(at(body, "error", "message")))
}
