package provider

import (
	"bytes"
	"slices"
	"strings"
)

// isHybridQwen reports whether a model is a Qwen whose reasoning can be turned off.
func isHybridQwen(model string) bool {
	name := strings.ToLower(model[strings.LastIndexByte(model, '/')+1:])
	return strings.HasPrefix(name, "qwen") && !strings.Contains(name, "thinking")
}

// MayPassLimit reports whether a model is known to bill output beyond the request's limit. By xAI's and Alibaba Cloud's
// references, that limit is for the text alone, and DeepSeek reads only max_tokens. reasons: the call has shown reasoning.
func (r *Request) MayPassLimit(model string, reasons bool) bool {
	model = strings.ToLower(model)
	has := func(words ...string) bool {
		return slices.ContainsFunc(words, func(word string) bool { return strings.Contains(model, word) })
	}
	return r.onlyMaxCompletionTokens && has("deepseek") || has("grok", "qwen", "qwq", "qvq") &&
		(reasons || r.Reasoning == ReasoningOn || r.MayReasonSilently() && !has("non-reasoning", "instruct", "coder"))
}

// readThinkingSwitch reads a boolean or a budget by which Qwen, vLLM and OpenRouter turn reasoning on.
func (r *Request) readThinkingSwitch(value []byte) {
	if string(value) == "true" || len(value) > 0 && '1' <= value[0] && value[0] <= '9' {
		r.Reasoning = ReasoningOn
	}
}

// ReasonsUnannounced reports whether a pause after text can be reasoning. In the APIs that usually announce that, a hosted
// tool is the likelier cause.
func (r *Request) ReasonsUnannounced() bool {
	_, isGemini := r.Endpoint.format.(gemini)
	return r.Endpoint.converses() && (isGemini || r.Endpoint.kind == chat || len(r.Tools)+len(r.Others) == 0)
}

// sayDelta adds the output of a chat's delta. Servers repeat reasoning under several names, so only the first counts.
func (s *Stream) sayDelta(delta []byte) {
	made, shown, thinking, shows := s.made, s.ShownReasoning, s.Thinking, false
	thought := bytes.Contains(delta, []byte(`"thought":`)) // Gemini marks the whole delta
	_ = members(delta, func(name, value []byte) bool {
		if isEmpty(value) && (len(value) < 3 || value[0] != '"') { // a space is output
			return true
		}
		s.Thinking = thought || isReasoning(name, value)
		switch shows = shows || s.Thinking; {
		case s.Thinking && s.ShownReasoning > shown:
		case value[0] != '"':
			if s.sayAll(value); s.made == made && string(name) == "tool_calls" && !bytes.Contains(value, []byte(`""`)) {
				s.say([]byte(" a")) // a piece of an unknown kind of tool call is at least a token
			}
		case isOutput(name):
			s.say(inner(value))
		}
		return true
	})
	s.Thinking = (shows || thinking) && s.made-made == s.ShownReasoning-shown
}

func isReasoning(name, value []byte) bool {
	switch string(name) {
	case "reasoning", "reasoning_content", "reasoning_details", "thinking_blocks":
		return true
	case "content": // Mistral's is a list of blocks
		return value[0] == '[' && bytes.Contains(value, []byte(`"thinking":`))
	}
	return false
}
