package translate

import (
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/sorting"
)

// liteLLMFields are for a LiteLLM proxy, which keeps them from the provider (litellm/types/litellm_params.py). None of
// them changes what a model says. Those that do, such as guardrails and mock_response, are not listed, and so are refused.
var liteLLMFields = []string{
	"drop_params", "additional_drop_params", "allowed_openai_params", "cache", "caching", "ttl", "tags", "no-log", "no_log",
	"num_retries", "max_retries", "retry_policy", "timeout", "request_timeout", "stream_timeout",
	"fallbacks", "context_window_fallbacks", "content_policy_fallbacks", "disable_fallbacks",
}

func isLiteLLMField(name string) bool {
	return strings.HasPrefix(name, "litellm_") && name != "litellm_system_prompt" || slices.Contains(liteLLMFields, name)
}

// WithoutLiteLLMFields returns a native request without the fields that only a LiteLLM proxy knows, and their names. It
// returns nil if there are none. Everything else stays byte for byte.
func WithoutLiteLLMFields(api API, body []byte) (plain []byte, dropped []string) {
	d := documents.Get().(*document)
	defer d.release()
	root, _ := d.parse(body) // one that is too complex has no members
	var e edits
	e.removeMembers(root, func(name, v value) bool {
		field := label(name)
		// Anthropic has its own fallbacks, and OpenAI takes only strings as metadata. LiteLLM's has tags and objects.
		unwanted := isLiteLLMField(field) && !(api == Messages && field == "fallbacks") || api != Messages && field == "metadata" && isNested(v)
		if unwanted && len(dropped) < maxDropped && !slices.Contains(dropped, field) {
			dropped = append(dropped, field)
		}
		return unwanted
	})
	if len(e) == 0 {
		return nil, nil
	}
	sorting.Strings(dropped)
	return e.apply(body), dropped
}

func isNested(object value) bool {
	for _, v := range object.members() {
		if v.isObject() || v.isArray() {
			return true
		}
	}
	return false
}
