package translate

import (
	"bytes"
	"hash/maphash"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/modelcall/failover"
)

// A native response has its reasoning as the provider has encrypted it, so nothing in a later request says who can read
// which piece. After a refusal, all of it is removed. Each gateway then makes the same request, and that of the next
// turn begins with it, so the provider's prompt cache goes on working.
//
// Invariant: a compaction stays, because it is the only copy of the conversation's beginning.

// MayHaveReasoning is a quick test for the names of encrypted reasoning. Its words begin with a rare byte, which makes the search fast.
func MayHaveReasoning(api API, body []byte) bool {
	has := func(word string) bool { return bytes.Contains(body, []byte(word)) }
	switch api {
	case Responses:
		return has(`ypted_content"`)
	case Chat:
		return has(`gnature"`) || has(`ypted"`)
	}
	return has(`gnature"`) || has(`"redacted`)
}

// EncryptedContent returns what the history of a request in any API has that only its issuer can read.
func EncryptedContent(body []byte) (found failover.Content) {
	eachEncrypted(body, func(_ value, isReasoning bool) {
		found.Reasoning = found.Reasoning || isReasoning
		found.Essential = found.Essential || !isReasoning
	})
	return found
}

var digestSeed = maphash.MakeSeed()

// EncryptedDigests returns a digest for each encrypted item of a history, which covers the items before it too. So a later
// turn's digests begin with an earlier one's. They are valid within this process.
func EncryptedDigests(body []byte) (digests []uint64) {
	var hash maphash.Hash
	hash.SetSeed(digestSeed)
	eachEncrypted(body, func(content value, _ bool) {
		hash.WriteString(content.str())
		digests = append(digests, hash.Sum64())
	})
	return digests
}

func eachEncrypted(body []byte, found func(content value, isReasoning bool)) {
	d := documents.Get().(*document)
	defer d.release()
	root, _ := d.parse(body) // one that is too complex has no members
	for _, history := range []string{"input", "messages", "contents"} {
		findEncrypted(root.get(history), found)
	}
}

func findEncrypted(v value, found func(content value, isReasoning bool)) {
	for element := range v.elements() {
		findEncrypted(element, found)
	}
	kind := v.get("type").str()
	isReasoning := kind == "" || kind == "thought" || strings.HasSuffix(kind, "thinking") || strings.HasPrefix(kind, "reasoning")
	for member, content := range v.members() {
		switch name := member.str(); {
		case slices.Contains(toolData, name), content.empty():
		case !content.isString():
			findEncrypted(content, found)
		case !isEncrypted(kind, name), content.str() == unsigned:
		default:
			found(content, isReasoning)
		}
	}
}

// toolData names the arguments and results of tools, whose members may have any name.
var toolData = []string{"input", "args", "arguments", "response", "result", "json", "tools"}

// isEncrypted reports whether a member of an object of that type is encrypted, or a signature.
func isEncrypted(kind, member string) bool {
	switch member {
	case "signature", "thoughtSignature", "thought_signature", "redactedContent":
		return true
	case "data":
		return kind == "redacted_thinking" || kind == "reasoning.encrypted"
	}
	return strings.HasPrefix(member, "encrypted_")
}

// WithoutReasoning returns a request without its encrypted or signed reasoning, and the names of what it has removed.
// It returns nil if there is none. body must be valid JSON.
func WithoutReasoning(api API, body []byte) (plain []byte, dropped []string) {
	d := documents.Get().(*document)
	defer d.release()
	root, _ := d.parse(body) // one that is too complex has no members
	var e edits
	switch api {
	case Responses:
		dropped = e.removeReasoningItems(root.get("input"))
	case Chat:
		dropped = e.replaceCallSignatures(root.get("messages"))
	case Messages:
		dropped = e.removeThinking(root.get("messages"), root)
	case Converse:
		dropped = e.removeThinking(root.get("messages"), root.get("additionalModelRequestFields"))
	case Gemini:
		if steps := root.get("input"); steps.set() {
			dropped = e.removeThoughts(steps)
		} else {
			dropped = e.replaceSignatures(root.get("contents"))
		}
	}
	if len(e) == 0 {
		return nil, nil
	}
	return e.apply(body), dropped
}

func (e *edits) removeReasoningItems(input value) (dropped []string) {
	e.removeElements(input, func(item value) bool { return item.get("type").str() == "reasoning" })
	if len(*e) == 0 {
		return nil
	}
	// An item with an id is refused without the reasoning before it: https://github.com/openai/codex/issues/6375
	for item := range input.elements() {
		kind := item.get("type").str()
		isMessage := kind != "reasoning" && item.get("role").set()
		isCall := kind == "function_call" || kind == "custom_tool_call" || kind == "web_search_call"
		if isMessage || isCall {
			e.removeMembers(item, func(name, _ value) bool { return name.str() == "id" })
		}
	}
	return []string{"input.reasoning"}
}

// removeThinking edits Claude's messages, also in Converse's form. settings is the object that turns its thinking on.
func (e *edits) removeThinking(messages, settings value) (dropped []string) {
	e.removeBlocks(messages, func(b value) bool {
		kind := b.get("type").str()
		return kind == "thinking" || kind == "redacted_thinking" || b.get("reasoningContent").set()
	})
	if len(*e) == 0 {
		return nil
	}
	dropped = []string{"messages.reasoning"}
	if settings.get("thinking", "type").str() != "enabled" || !endsWithToolResult(messages) {
		return dropped
	}
	// A model with a thinking budget refuses to think in a tool loop that has not begun with its thinking.
	e.replace(settings.get("thinking"), []byte(`{"type":"disabled"}`))
	e.removeElements(settings.get("context_management", "edits"), func(edit value) bool {
		return strings.HasPrefix(edit.get("type").str(), "clear_thinking")
	})
	return append(dropped, "thinking")
}

func endsWithToolResult(messages value) (ends bool) {
	for m := range messages.elements() {
		if m.get("role").str() == "user" {
			first := m.get("content").head()
			ends = first.get("type").str() == "tool_result" || first.get("toolResult").set()
		}
	}
	return ends
}

// replaceSignatures writes Google's placeholder, because Gemini refuses a function call without any signature.
func (e *edits) replaceSignatures(contents value) (dropped []string) {
	for content := range contents.elements() {
		for part := range content.get("parts").elements() {
			e.unsign(part.get("thoughtSignature").or(part.get("thought_signature")))
		}
	}
	return []string{"contents.reasoning"}
}

// replaceCallSignatures does the same in Google's Chat Completions, and removes OpenRouter's and LiteLLM's signed reasoning.
func (e *edits) replaceCallSignatures(messages value) (dropped []string) {
	for m := range messages.elements() {
		e.removeMembers(m, func(name, _ value) bool { return name.str() == "reasoning_details" || name.str() == "thinking_blocks" })
		e.unsign(m.get("extra_content", "google", "thought_signature"))
		for call := range m.get("tool_calls").elements() {
			e.unsign(call.get("extra_content", "google", "thought_signature"))
		}
	}
	return []string{"messages.reasoning"}
}

// removeThoughts edits the steps of an interaction. A function call's signature is in the thought before it, which stays.
func (e *edits) removeThoughts(steps value) (dropped []string) {
	var thought value
	signsCall := map[value]bool{}
	for step := range steps.elements() {
		switch step.get("type").str() {
		case "thought":
			thought = step
		case "function_call":
			signsCall[thought] = true
		}
	}
	e.removeElements(steps, func(step value) bool {
		if signsCall[step] {
			e.unsign(step.get("signature"))
			return false
		}
		return step.get("type").str() == "thought"
	})
	return []string{"input.reasoning"}
}

func (e *edits) unsign(signature value) {
	if signature.set() && signature.str() != unsigned {
		e.replace(signature, orNull(unsigned))
	}
}
