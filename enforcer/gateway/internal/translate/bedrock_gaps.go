package translate

import (
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/sorting"
)

// BedrockTarget is where a request of the Responses API goes at AWS.
type BedrockTarget struct {
	IsMantle bool   // otherwise it is the runtime
	Region   string // empty: it is not known
	IsGPT    bool   // the model is a closed one of OpenAI's
}

// searchRegions are those in which Bedrock's runtime searches the web.
var searchRegions = []string{"us-east-1", "us-east-2", "us-west-2", "us-gov-west-1"}

// bedrockGap is a type of tools or of input items for which Bedrock refuses the whole request.
type bedrockGap struct {
	list, kind string
	// isLacking reports whether a target refuses that element; nil: all do.
	isLacking func(at BedrockTarget, request, element value) bool
	// replace writes what Bedrock takes for the element. If it is nil or writes nothing, the element is removed.
	replace func(w *writer, element value)
}

// bedrockGaps has only what Codex sends unasked. Without any other tool, a call would mean something else, so Bedrock's refusal
// stands. The sources are LiteLLM 1.116.0 (codex_compat.py, and the Responses transformation of bedrock) and its pull request 38489.
var bedrockGaps = []bedrockGap{
	{"tools", "web_search", lacksSearch, nil},
	{"input", "agent_message", lacksAgentMessage, writeAgentMessage},
	{"input", "context_compaction", nil, writeCompaction},
	{"input", "local_shell_call", nil, writeShellCall},
}

func lacksSearch(at BedrockTarget, request, _ value) bool {
	isDemanded := strings.Contains(string(request.get("tool_choice").raw()), `"web_search`)
	return !at.IsMantle && at.Region != "" && !slices.Contains(searchRegions, at.Region) && !isDemanded
}

// lacksAgentMessage spares what GPT has encrypted, which only GPT can read. For other models that field has plain text.
func lacksAgentMessage(at BedrockTarget, _, item value) bool {
	for part := range item.get("content").elements() {
		if at.IsGPT && !part.get("encrypted_content").empty() {
			return false
		}
	}
	return true
}

func writeAgentMessage(w *writer, item value) {
	var parts writer
	for part := range item.get("content").elements() {
		if said := part.get("text").or(part.get("encrypted_content")); said.isString() {
			parts.put(`{"type":"input_text","text":%}`, said)
		}
	}
	if len(parts.b) > 0 {
		w.put(`{"type":"message","role":"user","content":[%]}`, raw(parts.b))
	}
}

func writeCompaction(w *writer, item value) {
	if content := item.get("encrypted_content"); !content.empty() {
		w.put(`{"type":"compaction","encrypted_content":%}`, content)
	}
}

// writeShellCall writes the call to which the history's function_call_output belongs.
func writeShellCall(w *writer, item value) {
	arguments := "{}"
	if action := item.get("action"); action.isObject() {
		arguments = string(action.raw())
	}
	if id := item.get("call_id"); !id.empty() {
		w.put(`{"type":"function_call","call_id":%,"name":"local_shell","arguments":%}`, id, arguments)
	}
}

// ForBedrock returns a request of Responses without what Bedrock lacks, and the names of what has changed.
// It returns body itself if nothing has.
func ForBedrock(body []byte, at BedrockTarget) (fitted []byte, dropped []string) {
	d := documents.Get().(*document)
	defer d.release()
	root, _ := d.parse(body) // one that is too complex has no members
	var changes edits
	for _, list := range []string{"tools", "input"} {
		changes.removeElements(root.get(list), func(element value) bool {
			gap := findBedrockGap(list, element.get("type").str())
			if gap == nil || gap.isLacking != nil && !gap.isLacking(at, root, element) {
				return false
			}
			dropped = append(dropped, list+"."+gap.kind)
			var w writer
			if gap.replace != nil {
				gap.replace(&w, element)
			}
			if len(w.b) == 0 {
				return true
			}
			changes.replace(element, w.b)
			return false
		})
	}
	if len(changes) == 0 {
		return body, nil
	}
	sorting.Strings(dropped)
	return changes.apply(body), slices.Compact(dropped)
}

// findBedrockGap also finds a type with a suffix, such as web_search_preview.
func findBedrockGap(list, kind string) *bedrockGap {
	for i, gap := range bedrockGaps {
		isVersion := list == "tools" && strings.HasPrefix(kind, gap.kind+"_")
		if gap.list == list && (kind == gap.kind || isVersion) {
			return &bedrockGaps[i]
		}
	}
	return nil
}
