package meter

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/internal/modelcall/attachment"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// The hazard: what a hosted tool finds is billed as input, and reported only at the end. A search brings in a hundred times
// the tokens of a short question.

// useTokens is the input that one use of a tool brings in. The figures round up those of calls that the tests of Pydantic AI
// and RubyLLM have recorded; file searches had none. Google does not bill what its Search and Maps retrieve.
var useTokens = map[string]int64{
	"web_search": 10_000, "web_search_preview": 10_000, "openrouter:web_search": 10_000, "file_search": 10_000, "fileSearch": 10_000,
	"web_fetch": 25_000, "urlContext": 5_000, "code_execution": 7_000, attachment.WebPlugin: 10_000,
	"tool_search": 500, "tool_search_tool_bm25": 1_500, "tool_search_tool_regex": 1_500,
	"googleSearch": 0, "googleSearchRetrieval": 0, "googleMaps": 0, "clock": 0, "wait": 0,
	"advisor": 0, "image_generation": 0, // reserved as runs of their own models
}

const (
	claudeSearchTokens = 16_000
	otherUseTokens     = 4_000 // MCP servers, code interpreters and unknown tools
	fetchOverhead      = 2_000 // allows for the tool's definition and its call, beside a page of max_content_tokens

	// assumedUses is the worst case of a tool without a fee whose request has no limit of uses.
	assumedUses   = 10
	maxToolTokens = 16 << 20
)

// takesMaxUses has the billed tools to which the Messages API can give a limit of uses.
var takesMaxUses = []string{"web_search", "advisor"}

func isChat(r *provider.Request) bool      { return r.Endpoint.Path == "/v1/chat/completions" }
func isResponses(r *provider.Request) bool { return r.Endpoint.Path == "/v1/responses" }
func isMessages(r *provider.Request) bool  { return r.Endpoint.CachesOnRequest() }

// runnable returns the hosted tools that a request lets the provider run.
func runnable(r *provider.Request) []provider.Tool {
	if attachment.Of(r).ToolsOff {
		return nil
	}
	return r.Tools
}

// statedTokens returns the most that a request lets one use of a tool bring in; 0: it does not say.
func statedTokens(r *provider.Request, tool string) int64 {
	if page := attachment.Of(r).FetchTokens; tool == "web_fetch" && page > 0 {
		return page + fetchOverhead
	}
	return 0
}

func tokensOfUse(r *provider.Request, tool string) int64 {
	tokens, known := useTokens[tool]
	switch {
	case r.Tentative: // a session's tool gives its result to the next response
		return 0
	case tool == "web_search" && isChat(r): // the fee of a search model includes it
		return 0
	case tool == "web_search" && isMessages(r):
		return claudeSearchTokens
	case !known:
		return otherUseTokens
	}
	return tokens
}

// toolInput returns the input that the call reserves for its hosted tools: of one use, or of all that are allowed.
//
// Claude reads the whole context again after each use. With a prompt of 1,000 tokens, five of its searches reserve
// 5 × 16,000 for the results, 10 × 8,000 for reading earlier results again, and 5 × 1,000 for the prompt.
func (c *Call) toolInput() (tokens int64) {
	r := c.Request
	for _, tool := range runnable(r) {
		each, uses := tokensOfUse(r, tool.Type), min(r.ToolLimit(tool.Type), MaxRuns)
		again := each / 2 // of a result, when it is read again
		if stated := statedTokens(r, tool.Type); stated > 0 && c.Full() {
			each, again = stated, stated
		}
		switch {
		case each == 0:
		case !c.Full():
			tokens = max(tokens, each)
		case isMessages(r) && uses > 0:
			tokens += uses*(each+c.input()) + uses*(uses-1)/2*again
		case isResponses(r): // its limit is for all tools together
			tokens = max(tokens, cmp.Or(uses, assumedUses)*each)
		default:
			tokens += cmp.Or(uses, assumedUses) * each
		}
	}
	return min(tokens*r.Choices, maxToolTokens)
}

// WithUsualTools returns Reserved with as much input as tools have brought into any of the account's latest calls of the
// model, and has every later offer of the call include that. more is false if it adds nothing.
func (c *Call) WithUsualTools() (m Amount, more bool) {
	m, reserved := c.Reserved, c.toolInput()
	if c.Full() || !c.Budgeted || reserved == 0 {
		return m, false
	}
	c.usualTools = max(0, c.Guess.toolInput-reserved)
	m.input += c.usualTools
	return m, c.usualTools > 0
}

// HalveUsualTools lowers what WithUsualTools has added, for a budget that cannot cover it even for one call.
//
// The tools may not run at all, so such a call is admitted. But the first amount that fits is over half of what remains,
// so no second call runs beside it: with $0.60 left, a search that usually takes $1.10 reserves about $0.55.
func (c *Call) HalveUsualTools() {
	const leastTokens = 1_000
	c.usualTools /= 2
	if c.usualTools < leastTokens {
		c.usualTools = 0
	}
}

// LargeToolResults is the detail of a refusal that only the usual input of hosted tools has caused. A retry halves that input.
const LargeToolResults = "This request's estimate includes the input that hosted tools have added to recent requests. Retry the request."

// HasUsualTools reports whether the call's offers include anything that WithUsualTools has added.
func (c *Call) HasUsualTools() bool { return c.usualTools > 0 }

// MayReserveLess reports whether a new reservation could be smaller than the present one, because that includes a guess.
func (c *Call) MayReserveLess() bool { return c.LimitReserved > 0 || c.HasUsualTools() }

// LatestCallConfirmsUsualTools reports whether hosted tools have brought at least half of their usual input into the
// latest call that has ended. It reads the history anew, for a call that has waited.
func (c *Call) LatestCallConfirmsUsualTools() bool {
	now := c.History.of(c.key(c.Model))
	return now.latestToolInput >= now.toolInput/2
}

// broughtIn returns how much of the reported input hosted tools have added; 0: nothing shows that any has run.
func (c *Call) broughtIn(u provider.Usage) int64 {
	counted := u.Searches+u.FileSearches+u.CodeExecutions+u.Containers > 0
	if counted || u.Input > 2*c.input() {
		return min(max(0, u.Input-c.input()), maxToolTokens)
	}
	return 0
}

// toolFees returns the uses that the call reserves of tools with a fee: one of each, or all that are allowed.
func (c *Call) toolFees() (fees Usage) {
	r := c.Request
	for _, tool := range runnable(r) {
		uses := min(r.ToolLimit(tool.Type), MaxRuns)
		if !c.Full() {
			uses = 1
		}
		if tool.Usage == "" || uses == 0 {
			continue
		}
		if fees == nil {
			fees = Usage{}
		}
		name := tool.Usage
		hasOwnPrice := r.SearchContext == "low" || r.SearchContext == "high"
		if name == "search_queries" && hasOwnPrice {
			name += "_" + r.SearchContext
		}
		fees[name] += uses * r.Choices
	}
	return fees
}

// Unbounded refuses a request that lets the provider run a billed tool any number of times. If strict, it also refuses
// input of unknown size. The error is a *provider.BodyError, whose remedy exists in the request's API.
func Unbounded(r *provider.Request, strict bool) error {
	for _, tool := range runnable(r) {
		uses := r.ToolLimit(tool.Type)
		fetches := strict && tool.Type == "web_fetch" && isMessages(r)
		hasLimit := 0 < uses && uses <= MaxRuns
		if bounded := hasLimit && statedTokens(r, tool.Type) > 0; fetches && !bounded {
			return &provider.BodyError{Param: "tools", Message: fmt.Sprintf(unboundedFetch, MaxRuns)}
		}
		if tool.Usage != "" && !hasLimit {
			return unlimitedTool(r, tool.Type, slices.Contains(takesMaxUses, tool.Type))
		}
	}
	for _, o := range r.Others {
		runs := MostRuns(r, o)
		if hasLimit := 0 < runs && runs <= MaxRuns; o.Extra && !hasLimit {
			return unlimitedTool(r, o.Model, true)
		}
	}
	if !strict || r.Tentative {
		return nil
	}
	if links := attachment.LinksOf(r.PlainBody(r.Model)); links.Files > 0 {
		return &provider.BodyError{Param: links.Field, Message: "A strict policy reserves the most that a request can cost, and " + links.Field +
			" names content of unknown size. Send the content in the request, as text or in base64, or use a key without a strict policy."}
	}
	return nil
}

const unboundedFetch = `A strict policy reserves the most that a request can cost, and "web_fetch" may fetch any amount of content. ` +
	"Set the tool's max_content_tokens, and its max_uses to at most %d, or leave the tool out."

// interactionTools has the Interactions API's names for the tools with a fee.
var interactionTools = map[string]string{"googleSearch": "google_search", "googleMaps": "google_maps"}

func unlimitedTool(r *provider.Request, name string, hasMaxUses bool) error {
	remedy := "This API cannot limit how often the tool runs, so leave the tool out, or use a key without that policy."
	switch {
	case r.Endpoint.Path == "/interactions":
		name = cmp.Or(interactionTools[name], name)
	case isResponses(r):
		remedy = fmt.Sprintf("Set the request's max_tool_calls to at most %d, or leave the tool out.", MaxRuns)
	case isMessages(r) && hasMaxUses:
		remedy = fmt.Sprintf("Set the tool's max_uses to at most %d, or leave the tool out.", MaxRuns)
	}
	const why = "A policy reserves the most that a request can cost, and %q may run any number of times. %s"
	return &provider.BodyError{Param: "tools", Message: fmt.Sprintf(why, name, remedy)}
}
