package provider

import (
	"slices"

	"github.com/bursar-dev/bursar/internal/modelcall/attachment"
)

// maxToolLimit keeps sums of limits from overflowing.
const maxToolLimit = 1 << 30

// toolLimits has the bounds that a request sets on the uses of hosted tools.
type toolLimits struct {
	all    int64            // max_tool_calls of the Responses API; 0: none
	added  bool             // the gateway has set all; see LimitTools
	byType map[string]int64 // the sum of max_uses; 0: a tool of that type has none

	none        bool  // tool_choice says so
	fetchTokens int64 // of one web_fetch; from maxToolLimit on, there is no limit
}

func (l *toolLimits) add(toolType string, uses int64) {
	before, seen := l.byType[toolType]
	switch {
	case !seen && len(l.byType) >= maxTools:
	case uses <= 0 || seen && before == 0:
		l.set(toolType, 0)
	default:
		l.set(toolType, before+min(uses, maxToolLimit))
	}
}

func (l *toolLimits) set(toolType string, uses int64) {
	if l.byType == nil {
		l.byType = map[string]int64{}
	}
	l.byType[toolType] = min(uses, maxToolLimit)
}

// ToolLimit returns how often the provider may run the hosted tools of a type for one choice; 0: the request sets
// no limit. For an empty type it returns the limit of all hosted tools together.
func (r *Request) ToolLimit(toolType string) int64 {
	switch {
	case toolType == attachment.WebPlugin: // max_tool_calls does not count it
	case r.Endpoint.kind == responses:
		return max(0, min(r.toolLimits.all, maxToolLimit))
	case toolType == "web_search" && r.searchesOnce(r.Model):
		return 1
	}
	return r.toolLimits.byType[toolType]
}

// LimitTools gives a request of the Responses API that many uses of hosted tools, if it offers one with a fee and
// sets no limit. Its Body then has max_tool_calls.
func (r *Request) LimitTools(uses int64) {
	hasFee := slices.ContainsFunc(r.Tools, func(t Tool) bool { return t.Usage != "" })
	if r.Endpoint.kind == responses && r.Endpoint.Path != compactPath && hasFee && r.toolLimits.all <= 0 {
		r.toolLimits.all, r.toolLimits.added = uses, true
	}
}
