package mock

import (
	"cmp"
	"slices"
	"strings"
)

// readChat is as strict as the chat templates of open models. Their reasoning has no signature, so its text is one.
func (r *Request) readChat() {
	r.limit("max_tokens", 1)
	r.need(r.body["stream_options"] == nil || r.body["stream"] == true, "stream_options needs stream")
	r.need(r.body["tool_choice"] == nil && r.body["parallel_tool_calls"] == nil || r.body["tools"] != nil, "tool_choice and parallel_tool_calls need tools")
	for _, t := range Items(r.body, "tools") {
		r.tool(Dig(t, "function"), "parameters")
	}
	for i, m := range Items(r.body, "messages") {
		role := Text(m, "role")
		r.need(role == "user" || role == "assistant" || role == "tool" || role == "system" && i == 0, "a message has the role %q", role)
		r.need(Dig(m, "content") != nil || len(Items(m, "tool_calls")) > 0, "a message has no content")
		if role == "tool" {
			r.need(Items(m, "content") == nil || r.takesCacheMarks(), "a tool's result is no string")
			r.result(Text(m, "tool_call_id"), Text(m, "content")+Text(m, "content.0.text"))
			continue
		}
		r.need(len(r.open) == 0, "a message comes before the result of a tool call")
		if thought := strings.TrimSpace(Text(m, "reasoning_content")); thought != "" {
			r.thought(role, thought)
		}
		r.text(role, Text(m, "content"))
		for _, part := range Items(m, "content") {
			if Text(part, "type") == "text" {
				r.text(role, Text(part, "text"))
			} else if Text(part, "type") == "thinking" && r.is("stral") {
				r.thought(role, Text(part, "thinking.0.text"))
			} else {
				r.media(role, cmp.Or(Dig(part, "image_url.url"), Dig(part, "file.file_data")))
			}
		}
		for _, c := range Items(m, "tool_calls") {
			r.call(role, Text(c, "id"), Text(c, "function.name"), Dig(c, "function.arguments"))
		}
	}
}

func (r *Request) readResponses() {
	r.limit("max_output_tokens", 16)
	for _, t := range Items(r.body, "tools") {
		r.tool(t, "parameters")
		r.need(Dig(t, "strict") != nil, "a tool does not say whether it is strict")
	}
	for _, item := range Items(r.body, "input") {
		switch role := Text(item, "role"); Text(item, "type") {
		case "message":
			r.text(role, Text(item, "content"))
			for _, part := range Items(item, "content") {
				r.need(role != "assistant", "the assistant's message has a part of an input")
				if Text(part, "type") == "input_text" {
					r.text(role, Text(part, "text"))
				} else {
					r.media(role, cmp.Or(Dig(part, "image_url"), Dig(part, "file_data"), Dig(part, "file_url")))
				}
			}
		case "reasoning":
			r.need(Text(item, "id") == reasoningID && Dig(item, "summary") != nil, "a reasoning item lacks its own id, or a summary")
			r.thought("assistant", Text(item, "encrypted_content"))
		case "function_call":
			r.call("assistant", Text(item, "call_id"), Text(item, "name"), Dig(item, "arguments"))
		case "function_call_output":
			r.result(Text(item, "call_id"), encode(Dig(item, "output")))
		default:
			r.need(false, "an item has the type %q", Text(item, "type"))
		}
	}
}

func (r *Request) readMessages() {
	r.limit("max_tokens", 1)
	r.need(r.body["max_tokens"] != nil, "max_tokens is missing")
	r.need(r.number("temperature") <= 1 && (r.body["temperature"] == nil || r.body["top_p"] == nil), "temperature is over 1, or comes with top_p")
	if kind, choice := Text(r.body, "thinking.type"), Text(r.body, "tool_choice.type"); kind == "enabled" || kind == "adaptive" {
		budget := r.number("thinking.budget_tokens")
		r.need(kind == "adaptive" || budget >= 1024 && budget < r.number("max_tokens"), "budget_tokens is out of range")
		r.need(r.body["temperature"] == nil && choice != "any" && choice != "tool", "thinking excludes a temperature and a forced tool")
	}
	for _, t := range Items(r.body, "tools") {
		r.tool(t, "input_schema")
	}
	for _, block := range Items(r.body, "system") {
		r.text("system", Text(block, "text"))
	}
	r.alternating(func(role string, block any) {
		switch Text(block, "type") {
		case "text":
			r.text(role, Text(block, "text"))
		case "thinking":
			r.thought(role, Text(block, "signature"))
		case "redacted_thinking":
			n := len(r.Items)
			r.need(n > 0 && Text(block, "data") == "R"+r.Items[n-1].Text, "redacted thinking is changed, or not in its place")
		case "tool_use":
			r.call(role, Text(block, "id"), Text(block, "name"), Dig(block, "input"))
		case "tool_result":
			r.result(Text(block, "tool_use_id"), encode(Dig(block, "content")))
		default:
			r.media(role, Dig(block, "source"))
		}
	})
}

// unsigned stands for the signature of a call that Gemini has not made.
const unsigned = "skip_thought_signature_validator"

func (r *Request) readGemini() {
	r.limit("generationConfig.maxOutputTokens", 1)
	for _, t := range Items(r.body, "tools.0.functionDeclarations") {
		r.tool(t, "parametersJsonSchema")
	}
	r.text("system", Text(r.body, "systemInstruction.parts.0.text"))
	for i, content := range Items(r.body, "contents") {
		role, parts := map[string]string{"user": "user", "model": "assistant"}[Text(content, "role")], Items(content, "parts")
		r.need(len(parts) > 0 && (role == "user" || role == "assistant" && i > 0), "a content is empty, or has a bad role")
		if first := slices.IndexFunc(parts, func(part any) bool { return Dig(part, "functionCall") != nil }); first >= 0 {
			if signature := Text(parts[first], "thoughtSignature"); signature != unsigned {
				r.thought(role, signature)
			}
		}
		for _, part := range parts {
			switch call, response := Dig(part, "functionCall"), Dig(part, "functionResponse"); {
			case call != nil:
				r.call(role, Text(call, "id"), Text(call, "name"), Dig(call, "args"))
			case response != nil:
				r.need(len(r.open) > 0 && r.open[0].Name == Text(response, "name"), "function responses are not in the order of their calls")
				r.result(Text(response, "id"), encode(Dig(response, "response")))
			case Dig(part, "text") != nil:
				r.text(role, Text(part, "text"))
			default:
				r.media(role, cmp.Or(Dig(part, "inlineData.data"), Dig(part, "fileData.fileUri")))
			}
		}
		r.need(role == "assistant" || len(r.open) == 0, "a content lacks the response to a call before it")
	}
}

func (r *Request) readConverse() {
	r.limit("inferenceConfig.maxTokens", 1)
	r.need(r.number("inferenceConfig.temperature") <= 1, "temperature is over 1")
	for _, t := range Items(r.body, "toolConfig.tools") {
		r.tool(Dig(t, "toolSpec"), "inputSchema.json")
		r.need(Dig(t, "toolSpec.description") != "", "a tool's description is empty")
	}
	for _, block := range Items(r.body, "system") {
		if Dig(block, "cachePoint") == nil {
			r.text("system", Text(block, "text"))
		}
	}
	r.alternating(func(role string, block any) {
		switch call, result := Dig(block, "toolUse"), Dig(block, "toolResult"); {
		case call != nil:
			r.need(len(r.Tools) > 0, "a tool call needs toolConfig")
			r.call(role, Text(call, "toolUseId"), Text(call, "name"), Dig(call, "input"))
		case result != nil:
			r.need(strings.TrimSpace(Text(result, "content.0.text")) != "", "a tool's result is blank")
			r.result(Text(result, "toolUseId"), encode(Dig(result, "content")))
		case Dig(block, "reasoningContent") != nil:
			r.thought(role, Text(block, "reasoningContent.reasoningText.signature"))
		case Dig(block, "text") != nil:
			r.text(role, Text(block, "text"))
		case Dig(block, "cachePoint") == nil:
			r.media(role, cmp.Or(Dig(block, "image.source.bytes"), Dig(block, "document.source.bytes")))
		}
	})
}
