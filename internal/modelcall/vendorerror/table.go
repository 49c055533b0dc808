package vendorerror

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// row is one kind of error. It applies if all the conditions that it has hold.
type row struct {
	vendor   Vendor
	statuses []int
	limit    limitCondition
	in       part
	words    *regexp.Regexp
	codes    *regexp.Regexp // one of the error's codes and types

	// names is no condition. It has the codes and types that stand for the first of statuses within a response with success.
	names *regexp.Regexp

	cause   Cause
	billing Billing
	// numbers takes the place of cause where the numbers in the words decide.
	numbers func(r Response, groups []string) Reading

	source string // the vendor's documentation, or a public report with the response
}

// limitCondition is what a row requires of an added output limit.
type limitCondition int

const (
	anyRequest limitCondition = iota
	limitAdded                // the request has one
	limitNamed                // and the error has its number, or one of its names
	fieldNamed                // and the error has the name under which it was sent
)

// These stand for a whole class in a row's statuses.
const (
	any4xx = 4
	any5xx = 5
)

var (
	invalid  = []int{400, 413, 422}
	timeouts = []int{408, 504, 524}

	// anyMessage tells a vendor's own timeout from the page of a proxy, behind which the vendor may finish and bill.
	anyMessage = regexp.MustCompile(`.`)

	wrongNameWords = regexp.MustCompile(`(?i)unrecognized|unsupported parameter|unknown (field|param)|extra_forbidden`)
)

const (
	azureFAQ = "https://github.com/MicrosoftDocs/azure-ai-docs/blob/016eedc9fcc4/articles/ai-services/openai/faq.yml"

	anthropicErrors  = "https://platform.claude.com/docs/en/api/errors"
	googleErrors     = "https://ai.google.dev/gemini-api/docs/api-errors"
	openAIErrors     = "https://github.com/openai/openai-python/blob/main/src/openai/types/responses/response_error.py"
	groqErrors       = "https://console.groq.com/docs/errors"
	openRouterErrors = "https://openrouter.ai/docs/api-reference/errors"
)

// oneOf matches a whole code, in any case.
func oneOf(codes ...string) *regexp.Regexp {
	return regexp.MustCompile(`(?im)^(` + strings.Join(codes, "|") + `)$`)
}

// partOf matches a part of a code, since vendors add words of their own to the same stem.
func partOf(stems ...string) *regexp.Regexp {
	return regexp.MustCompile(`(?i)` + strings.Join(stems, "|"))
}

// table has the rows in the order in which they are tried.
var table = []row{
	// Errors after which the provider has worked. They come first, so that no other row has the request sent again.
	{
		vendor: AzureOpenAI, statuses: []int{400}, codes: oneOf("content_filter"),
		cause: Blocked, billing: BillsPrompt,
		source: azureFAQ,
	},
	{ // OpenAI's words, which the source has, and Groq's
		statuses: []int{400}, words: regexp.MustCompile(`output limit was reached|max completion tokens reached`),
		cause: OutputRefused, billing: BillsLimit,
		source: "https://github.com/nextlevelbuilder/goclaw/issues/245",
	},
	{ // Groq
		statuses: invalid, words: regexp.MustCompile(`"failed_generation"`),
		cause: OutputRefused, billing: BillsUnknown,
		source: "https://github.com/lucagrippa/obsidian-ai-tagger/issues/34",
	},
	{
		statuses: invalid, codes: oneOf("malformed_(function|tool)_call", "unexpected_tool_call", "too_many_tool_calls", "no_image"),
		cause: OutputRefused, billing: BillsUnknown,
		source: googleErrors,
	},

	// Content filters. To ask another provider would be to get around one.
	{
		statuses: invalid,
		codes: oneOf("(image_)?(safety|recitation|prohibited_content)", "language", "spii", "blocklist", "jailbreak",
			"image_other", "content_blocked"),
		cause:  Blocked,
		source: googleErrors,
	},
	{
		statuses: []int{400, 403},
		codes:    partOf("invalid_prompt", "content_(filter|policy)", "(cyber|bio|misalignment)_policy"),
		cause:    Blocked,
		source:   openAIErrors,
	},
	{
		statuses: []int{400}, codes: oneOf("moderation_blocked"),
		cause:  Blocked,
		source: "https://developers.openai.com/api/docs/guides/image-generation",
	},
	{ // Claude, also at the clouds
		statuses: []int{400}, words: regexp.MustCompile(`Output blocked by content filtering policy`),
		cause:  Blocked,
		source: "https://github.com/anthropics/claude-code/issues/6195",
	},
	{ // xAI
		statuses: []int{400, 403}, in: inMessage, words: regexp.MustCompile(`^Content violates usage guidelines`),
		cause:  Blocked,
		source: "https://github.com/UKGovernmentBEIS/inspect_ai/pull/2267",
	},
	{statuses: []int{403}, words: regexp.MustCompile(`"flagged_input"|input was flagged`), cause: Blocked, source: openRouterErrors},

	// Timeouts. Only a vendor's own statement makes one free.
	{
		vendor: Gemini, statuses: timeouts, in: inMessage, words: anyMessage,
		cause: Timeout, billing: BillsNothing,
		source: "https://ai.google.dev/gemini-api/docs/billing",
	},
	{
		vendor: Vertex, statuses: timeouts, in: inMessage, words: anyMessage,
		cause: Timeout, billing: BillsNothing,
		source: "https://cloud.google.com/vertex-ai/generative-ai/pricing",
	},
	{vendor: AzureOpenAI, statuses: []int{408}, cause: RequestTimeout, billing: BillsPrompt, source: azureFAQ},
	{statuses: []int{408}, cause: RequestTimeout, billing: BillsUnknown, source: openRouterErrors},
	{statuses: []int{504, 524}, cause: Timeout, billing: BillsUnknown, source: "https://http.dev/524"},

	// A 400 for what others say with 401 or 402. Only the start of a message counts: the rest may quote the request.
	{ // Google
		statuses: []int{400}, codes: oneOf("API_KEY_INVALID"),
		cause:  KeyRejected,
		source: "https://github.com/continuedev/continue/issues/11336",
	},
	{ // Google, without the details
		statuses: []int{400}, in: inMessage, words: regexp.MustCompile(`^API [Kk]ey (not valid|not found|expired)`),
		cause:  KeyRejected,
		source: "https://github.com/google-gemini/gemini-cli/issues/4690",
	},
	{ // xAI, which may escape the spaces
		statuses: []int{400}, in: inMessage, words: regexp.MustCompile(`^Incorrect( |%20)API( |%20)key`),
		cause:  KeyRejected,
		source: "https://github.com/i-am-bee/beeai-framework/issues/447",
	},
	{ // Anthropic
		statuses: []int{400}, in: inMessage, words: regexp.MustCompile(`^Your credit balance is too low`),
		cause:  OutOfCredit,
		source: "https://github.com/anthropics/claude-code/issues/4684",
	},
	{ // Anthropic's spend limits
		statuses: []int{400}, in: inMessage, words: regexp.MustCompile(`^You have reached your specified`),
		cause:  OutOfCredit,
		source: "https://github.com/anthropics/claude-code/issues/55998",
	},
	{ // Anthropic
		statuses: []int{400}, in: inMessage, words: regexp.MustCompile(`^This organization has been disabled`),
		cause:  KeyRejected,
		source: "https://github.com/anthropics/claude-code/issues/8327",
	},
	{ // Groq
		statuses: []int{400}, codes: oneOf("organization_restricted"),
		cause:  KeyRejected,
		source: "https://github.com/NVIDIA-NeMo/Guardrails/issues/563",
	},
	{
		statuses: []int{400}, codes: oneOf("blocked_api_access"),
		cause:  OutOfCredit,
		source: "https://console.groq.com/docs/spend-limits",
	},
	{
		statuses: []int{400}, codes: oneOf("failed_precondition"),
		in: inMessage, words: regexp.MustCompile(`^Billing |enable billing`),
		cause:  OutOfCredit,
		source: googleErrors,
	},
	{statuses: []int{400}, codes: oneOf("failed_precondition"), cause: UnmetPrecondition, source: googleErrors},

	// An added limit against a plan or a balance.
	{ // Groq with 413, OpenAI with 429
		statuses: []int{any4xx}, limit: limitAdded,
		words:   regexp.MustCompile(`\(TPM\): Limit (\d+), (?:Used \d+, )?Requested ~?(\d+)`),
		numbers: totalPerMinute,
		source:  "https://github.com/ITSpecialist111/ai_automation_suggester/issues/61",
	},
	{ // Groq; the source has the allowance, whose refusal is worded like the one above
		statuses: []int{any4xx}, limit: limitAdded,
		words:   regexp.MustCompile(`\(OTPM\): Limit (\d+), (?:Used \d+, )?Requested ~?(\d+)`),
		numbers: outputPerMinute,
		source:  "https://console.groq.com/docs/rate-limits",
	},
	{ // Cerebras
		statuses: []int{429}, limit: limitAdded, words: regexp.MustCompile(`Tokens per minute limit exceeded`),
		numbers: unstatedPerMinute,
		source:  "https://github.com/continuedev/continue/issues/9800",
	},
	{ // OpenRouter
		statuses: []int{any4xx}, limit: limitAdded, words: regexp.MustCompile(`can only afford (\d+)`),
		numbers: statedCredit,
		source:  "https://github.com/QwenLM/qwen-code/issues/73",
	},

	// An added limit against a model or a server.
	{ // Bedrock
		statuses: invalid, limit: limitAdded,
		words:   regexp.MustCompile(`maximum tokens you requested exceeds the model limit(?: of (\d+))?`),
		numbers: statedMaximum,
		source:  "https://github.com/vercel/ai/issues/2772",
	},
	{ // vLLM, OpenAI
		statuses: invalid, limit: limitNamed, words: regexp.MustCompile(`maximum context length is +(\d+)`),
		numbers: statedWindow,
		source:  "https://github.com/vllm-project/vllm/issues/20409",
	},
	{ // OpenAI
		statuses: invalid, limit: limitNamed, words: regexp.MustCompile(`supports at most (\d+) completion`),
		numbers: statedMaximum,
		source:  "https://github.com/ChatGPTNextWeb/NextChat/issues/3195",
	},
	{ // Groq
		statuses: invalid, limit: limitNamed, words: regexp.MustCompile("less than or equal to `?(\\d+)"),
		numbers: statedMaximum,
		source:  "https://github.com/anomalyco/opencode/issues/1000",
	},
	{ // Azure, OpenAI, older vLLM
		statuses: invalid, limit: fieldNamed, words: wrongNameWords,
		cause:  WrongLimitName,
		source: "https://github.com/tailcallhq/forgecode/issues/1081",
	},
	{ // the same about another field, which no lower limit cures
		statuses: invalid, limit: limitNamed, words: wrongNameWords,
		cause:  BadRequest,
		source: "https://github.com/voideditor/void/issues/128",
	},
	{ // any other words about the limit, such as Ollama's
		statuses: invalid, limit: limitNamed,
		cause:  LimitTooLarge,
		source: "https://github.com/DaviRain-Su/hyper-grok-build/issues/44",
	},

	// Faults of the request that have nothing to do with its encrypted content. An agent compacts after an overflow.
	{statuses: invalid, words: overflowWords, cause: RequestFault, source: "https://github.com/anomalyco/opencode/pull/45834"},
	{statuses: []int{400, 416}, codes: oneOf("parameter_unknown", "out_of_range"), cause: RequestFault, source: googleErrors},
	{statuses: invalid, codes: partOf("image_", "_image", "context_length"), cause: RequestFault, source: openAIErrors},

	// What the statuses mean everywhere. The sources are examples. OpenAI gives most errors the type of a 400, and
	// Bedrock's come to Anthropic's clients with that of a 500, so those two are last.
	{statuses: []int{401}, names: partOf("authenticat", "invalid_api_key"), cause: KeyRejected, source: azureFAQ},
	{statuses: []int{402}, names: partOf("payment_required", "billing"), cause: OutOfCredit, source: openRouterErrors},
	{statuses: []int{403}, names: partOf("permission", "accessDenied"), cause: Forbidden, source: groqErrors},
	{statuses: []int{404}, names: partOf("not_?found"), cause: NotFound, source: groqErrors},
	{statuses: []int{413}, names: partOf("too_large"), cause: RequestFault, source: anthropicErrors},
	{
		statuses: []int{429}, names: partOf("rate_?limit", "quota", "too_many_requests", "throttling", "resource_exhausted"),
		cause:  RateLimited,
		source: azureFAQ,
	},
	{statuses: []int{498}, names: partOf("capacity"), cause: ServerError, source: "https://console.groq.com/docs/flex-processing"},
	{
		statuses: []int{400}, names: partOf("invalid", "bad_?request", "validation", "missing_", "already_exists"),
		cause:  BadRequest,
		source: googleErrors,
	},
	{
		statuses: []int{500, any5xx},
		names:    partOf("server", "api_error", "internal", "overloaded", "unavailable", "timeout", "deadline", "modelStreamError"),
		cause:    ServerError,
		source:   groqErrors,
	},
}

// Read returns what the first row that applies says of a response. Without one, its status decides, and it is unbilled.
func Read(r Response) Reading {
	if r.Body != nil {
		r.Body = sync.OnceValue(r.Body)
	}
	reading, isListed := readRows(r)
	if isListed || r.Status/100 != any4xx || slices.Contains(blameRequest, r.Status) {
		return reading
	}
	for _, r.Status = range []int{http.StatusBadRequest, http.StatusForbidden} { // the statuses by which filters are listed
		if byWords, _ := readRows(r); byWords.Cause == Blocked {
			return Reading{Cause: Blocked}
		}
	}
	return Reading{Cause: NotFound}
}

// blameRequest are the statuses that blame the request by themselves. Vendors use the others as they like: Fireworks 412 for a
// spending limit (https://github.com/pollinations/pollinations/issues/12136), and NVIDIA 410 for a retired model
// (https://github.com/ellipticmarketing/modelrelay/pull/68).
var blameRequest = []int{400, 409, 413, 415, 422, 451}

// noQuota has the codes of a 429 for an empty balance or a spend cap, at OpenAI (https://platform.openai.com/docs/guides/error-codes)
// and at Anthropic (https://platform.claude.com/docs/en/api/rate-limits).
var noQuota = oneOf("insufficient_quota", "enforced_spend_limit_reached")

// LacksCredit reports whether the body of a 429 says that money is lacking, which no wait cures. Read does not wait for that body.
func LacksCredit(body []byte) bool {
	byWords := Read(Response{Status: http.StatusBadRequest, Body: func() []byte { return body }})
	return byWords.Cause == OutOfCredit || noQuota.MatchString(split(body)[inCodes])
}

func readRows(r Response) (_ Reading, isListed bool) {
	var parts *[partCount]string
	text := func(p part) string {
		if r.Body == nil {
			return ""
		}
		if parts == nil {
			parts = split(r.Body())
		}
		return parts[p]
	}
	for i := range table {
		row := &table[i]
		if !row.covers(r) || !row.limit.holds(r.Added, text) {
			continue
		}
		if row.codes != nil && !row.codes.MatchString(text(inCodes)) {
			continue
		}
		var groups []string
		if row.words != nil {
			if groups = row.words.FindStringSubmatch(text(row.in)); groups == nil {
				continue
			}
		}
		if row.numbers != nil {
			return row.numbers(r, groups), true
		}
		return Reading{Cause: row.cause, Billing: row.billing}, true
	}
	return Reading{}, false
}

// covers reports whether a row is for a response's vendor and status.
func (w *row) covers(r Response) bool {
	if w.vendor != AnyVendor && w.vendor != r.Vendor {
		return false
	}
	class := min(r.Status/100, any5xx) // a status that HTTP does not define is the server's fault, too
	return slices.Contains(w.statuses, r.Status) || slices.Contains(w.statuses, class)
}

func (c limitCondition) holds(added AddedLimit, text func(part) string) bool {
	switch {
	case c == anyRequest:
		return true
	case added.Tokens == 0:
		return false
	case c == limitNamed: // the row has judged the status
		return provider.RejectsLimit(http.StatusBadRequest, []byte(text(inBody)), added.Tokens)
	case c == fieldNamed:
		return added.Field != "" && strings.Contains(text(inBody), added.Field)
	}
	return true
}
