package guardrail

import (
	"bytes"
	"encoding/base64"
	"slices"
	"strings"
	"unicode/utf8"
)

// This file lists what a guardrail does not scan, and the manual has examples. No exemption applies within a tool's
// arguments or another free-form object. An id, a setting or an opaque value is still scanned if it has a space or a
// character outside ASCII. A message between Codex's agents in encrypted_content is scanned unless OpenAI has encrypted it.

// nameSet has names by their length. Every member of every event is looked up in several sets, and hashing took a fifth of a scan.
type nameSet struct {
	byLength [48][]string
	size     int
}

func setOf(names string) *nameSet {
	set := new(nameSet)
	for name := range strings.FieldsSeq(names) {
		set.byLength[len(name)] = append(set.byLength[len(name)], name)
		set.size++
	}
	return set
}

func (s *nameSet) has(name string) bool {
	return len(name) < len(s.byLength) && slices.Contains(s.byLength[len(name)], name)
}

var (
	// settings choose or name something, or are opaque. A mask would break the call.
	settings = setOf(`id type model models modelVersion role name namespace object status phase format detail mode ttl
		include required $schema $ref tool_choice service_tier serviceTier reasoning_effort effort verbosity
		anthropic_version anthropic_beta conversation container prompt_cache_key
		finish_reason finishReason stop_reason stopReason system_fingerprint obfuscation p
		signature thoughtSignature thought_signature encrypted_content encrypted_index redactedContent
		authorization authorization_token
		created updated continuation_token thinking_level thinking_summaries
		jsonrpc method version cacheScope progressToken requestState io.modelcontextprotocol/protocolVersion io.modelcontextprotocol/logLevel`)
	settingSuffixes = []string{"_id", "Id", "_ids", "_type", "Type"}

	// payloads have a file in base64, and links have one if they are data URLs.
	payloads = setOf(`data bytes blob file_data b64_json partial_image_b64 image images`)
	links    = setOf(`url image_url`)

	// freeForm are objects whose names the caller or the model chooses.
	freeForm = setOf(`arguments args input json inputResponses metadata requestMetadata labels variables`)

	// signedReasoning is scanned but never changed if it has a signature, because the provider would refuse it.
	signedReasoning = setOf(`reasoningContent reasoning_details thinking_blocks`)

	// echoes are members of a response that count, or that repeat the request.
	echoes = setOf(`usage usageMetadata metrics metadata instructions tools user safety_identifier billing truncation prompt_cache_retention`)
	// echoedObjects are such members if they are objects.
	echoedObjects = setOf(`reasoning text prompt`)

	// tokenLists repeat the text of a response token by token. They are emptied if a text is changed.
	tokenLists = setOf(`logprobs logprobsResult`)
)

// isSetting reports whether a string is exempt. Prose is not, wherever it stands.
func isSetting(parent, name, value string) bool {
	if isProse(value) || parent == "messages" && name == "name" {
		return false
	}
	for _, suffix := range settingSuffixes {
		if strings.HasSuffix(name, suffix) {
			return true
		}
	}
	return settings.has(name)
}

const encryptedContent = "encrypted_content"

// isAgentMessage reports whether a string is what one of Codex's agents tells another. Whatever its name, it is plain
// text unless OpenAI has encrypted it, and translation hands it to the model. Too many kinds may hide the one that counts.
func isAgentMessage(name string, kinds []string, value string) bool {
	isPart := slices.Contains(kinds, encryptedContent) || len(kinds) == maxKinds
	return name == encryptedContent && isPart && !strings.HasPrefix(value, "gAAAA")
}

func isProse(value string) bool {
	return strings.ContainsFunc(value, func(r rune) bool { return r <= ' ' || r > '~' })
}

// minFileBytes keeps a word or a card number, which is valid base64 too, from passing as a binary file.
const minFileBytes = 24

// decodeFile returns the start of a data URL, if s is one, and the bytes of a file in base64. ok is false for any other s.
func decodeFile(s string) (head string, file []byte, ok bool) {
	const mark, maxHead = ";base64,", 128
	if at := strings.Index(s[:min(len(s), maxHead)], mark); at >= 0 && strings.HasPrefix(s, "data:") {
		head, s = s[:at+len(mark)], s[at+len(mark):]
	}
	encoding := base64.RawStdEncoding
	if strings.ContainsAny(s, "-_") { // Google's SDKs
		encoding = base64.RawURLEncoding
	}
	file, err := encoding.DecodeString(strings.TrimRight(s, "=\r\n"))
	return head, file, err == nil && (len(file) >= minFileBytes || isText(file))
}

// isText reports whether a file is plain text, whatever its media type claims.
func isText(file []byte) bool {
	return utf8.Valid(file) && bytes.IndexByte(file, 0) < 0 && !bytes.HasPrefix(file, []byte("%PDF-"))
}
