package meter

import (
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/modelcall/jsonscan"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// The hazard: most vendors let a request without an output limit run to the model's maximum, but some stop it far
// below. There, an added limit of the maximum would allow a longer response than the client gets without a gateway.
const (
	unknownModelLimit = 16_384 // if the price book does not have the model's maximum

	// A higher limit turns long decoding on: https://ai.google.dev/gemini-api/docs/generate-content/long-decode
	geminiLimit           = 65_536
	geminiUnstreamedLimit = 32_768

	// https://docs.x.ai/developers/rest-api-reference/inference/chat
	xAILimit = 128_000

	// https://api-docs.deepseek.com/api/create-chat-completion
	deepSeekPlainLimit     = 8_192
	deepSeekThinkingLimit  = 65_536
	deepSeekMaxEffortLimit = 131_072
)

// LongestOutput is what a model whose maximum is not known may write, unless it is given a limit.
const LongestOutput = 131_072

// DefaultLimit returns the output limit of one choice for a request that sets none. names are its model's in the price
// book, and most is that model's maximum, or 0.
func DefaultLimit(r *provider.Request, names []string, most int64) int64 {
	namesGemini := func(name string) bool { return strings.Contains(name, "gemini-") }
	isGemini := namesGemini(r.Model) || slices.ContainsFunc(names, namesGemini)
	decodesLong := isGemini && most > geminiLimit
	isAt := func(vendor string) bool { return slices.Contains(names, vendor+"/"+r.Model) }
	var limit int64
	switch {
	case most == 0:
		return unknownModelLimit
	case decodesLong && !r.Stream && r.Endpoint.Path != "/interactions":
		limit = geminiUnstreamedLimit
	case decodesLong:
		limit = geminiLimit
	case isAt("xai"):
		limit = xAILimit
	case isAt("deepseek"):
		limit = deepSeekLimit(r)
	default:
		return most
	}
	return min(most, max(limit, r.LeastLimit()))
}

func deepSeekLimit(r *provider.Request) int64 {
	if r.Reasoning == provider.ReasoningOff {
		return deepSeekPlainLimit
	}
	body := r.PlainBody(r.Model)
	for _, effort := range [][]byte{member(body, "reasoning_effort"), member(member(body, "reasoning"), "effort")} {
		if string(effort) == `"max"` || string(effort) == `"ultra"` {
			return deepSeekMaxEffortLimit
		}
	}
	return deepSeekThinkingLimit
}

// member returns a value of a JSON object, or nil.
func member(object []byte, name string) (found []byte) {
	_ = jsonscan.Members(object, func(key, value []byte) bool { // what is no object has no members
		if string(key) == name {
			found = value
		}
		return true
	})
	return found
}
