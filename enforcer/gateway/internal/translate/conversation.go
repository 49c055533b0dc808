package translate

import (
	"crypto/sha256"
	"hash"
)

// ConversationOf returns what all requests of a conversation have in common, in any API and on any gateway: their
// prompt_cache_key, or else a hash of the first user message. It is empty if there is neither. body must be valid JSON.
func ConversationOf(body []byte) string {
	d := documents.Get().(*document)
	defer d.release()
	root, _ := d.parse(body) // one that is too complex has no members
	if key := root.get("prompt_cache_key").str(); key != "" {
		return key
	}
	first := firstUserMessage(root.get("messages").or(root.get("input")).or(root.get("contents")))
	if !first.set() {
		return ""
	}
	sum := sha256.New()
	hashContent(sum, first)
	return string(sum.Sum(nil))
}

func firstUserMessage(history value) value {
	if !history.isArray() {
		return history
	}
	for message := range history.elements() {
		role := message.get("role")
		impliesUser := !role.set() && message.get("parts").or(message.get("content")).set()    // as Google's APIs allow
		isBarePart := message.get("text").or(message.get("data")).or(message.get("uri")).set() // of an interaction
		if role.str() == "user" || impliesUser || isBarePart {
			return message
		}
	}
	return value{}
}

// hashContent leaves out what changes between turns: clients move their cache marks, and make a list of a marked string.
func hashContent(sum hash.Hash, v value) {
	if v.isString() {
		sum.Write(v.word())
	}
	for element := range v.elements() {
		hashContent(sum, element)
	}
	for name, member := range v.members() {
		switch string(name.word()) {
		case "role", "type", "id", "status", "cache_control", "cachePoint", "prompt_cache_breakpoint":
		default:
			hashContent(sum, member)
		}
	}
}
