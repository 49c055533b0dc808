package translate

import "strings"

// stopReason says why the model has stopped. Of two that a response gives, the later in this list counts.
type stopReason int

const (
	notStopped stopReason = iota
	stopEnd
	stopTool
	stopLength
	stopRefused
)

// endings has the words, in lower case, with which a response ends well enough to be passed on. Compatible servers
// repeat the words of the vendor behind them, so one table serves every API. Any other word is a failure: that
// includes Claude's schema_enforcement_failed, Gemini's MALFORMED_FUNCTION_CALL and Z.ai's network_error.
var endings = map[string]stopReason{
	// OpenAI's OpenAPI document.
	"stop": stopEnd, "tool_calls": stopTool, "function_call": stopTool, "length": stopLength, "content_filter": stopRefused,
	// StopReason in Anthropic's SDK. A paused turn is not finished.
	"end_turn": stopEnd, "stop_sequence": stopEnd, "tool_use": stopTool, "max_tokens": stopLength, "pause_turn": stopLength,
	"model_context_window_exceeded": stopLength, "refusal": stopRefused,
	// FinishReason in Google's SDK.
	"continuation": stopLength, "safety": stopRefused, "recitation": stopRefused, "language": stopRefused, "blocklist": stopRefused,
	"prohibited_content": stopRefused, "spii": stopRefused, "model_armor": stopRefused, "escalation": stopRefused,
	// Converse, in botocore's service definition.
	"content_filtered": stopRefused, "guardrail_intervened": stopRefused,
	// Z.ai: https://github.com/mozilla-ai/any-llm/pull/1204
	"sensitive": stopRefused,
	// Together, TGI, Mistral and Cohere, in LiteLLM's map of finish reasons.
	"eos": stopEnd, "eos_token": stopEnd, "model_length": stopLength, "complete": stopEnd, "tool_call": stopTool, "error_toxic": stopRefused,
}

// readEnding reads a provider's stop reason, if an event has one.
func (r *Reply) readEnding(reason value) {
	if reason.empty() {
		return
	}
	word := strings.ToLower(reason.str())
	switch stop, known := endings[word]; {
	case known:
		r.stop = max(r.stop, stop)
	case word != "" && word == r.normalEnding:
		r.stop = max(r.stop, stopEnd)
	case word != "finish_reason_unspecified" && word != "null": // Gemini's and DashScope's words for none
		r.malformed("the model stopped with " + label(reason))
	}
}
