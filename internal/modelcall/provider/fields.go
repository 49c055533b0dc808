package provider

// These tables say what each member of a usage object means. They serve both dialects, because
// compatible servers mix them. A non-zero member that has no row makes the call uncertain.

// field is a row of a table.
type field struct {
	kind    fieldKind
	slot    slot
	members fields // if the value is an object
	why     string // it changes no price
}

type fields map[string]field

type fieldKind uint8

const (
	isUnknown  fieldKind = iota
	isAmount             // of its slot; of several members for one slot the largest counts
	isObject             // only
	isIgnored            // whatever it holds
	isUnpriced           // billed, but the price book has no name for it: uncertain unless a cost is stated
	isText               // a term or a list that report.read takes
)

func amount(s slot) field         { return field{kind: isAmount, slot: s} }
func object(members fields) field { return field{kind: isObject, members: members} }
func ignored(why string) field    { return field{kind: isIgnored, why: why} }

var (
	unpriced  = field{kind: isUnpriced}
	text      = field{kind: isText}
	remainder = ignored("what is left of a total after its priced parts")
	included  = ignored("part of a total, at the total's price")
	repeated  = ignored("other members report the same")
	timing    = ignored("a duration or a speed")
	freeUse   = ignored("the tool has no fee")
)

var usageFields = fields{
	// OpenAI
	"prompt_tokens":             amount(slotInput),
	"input_tokens":              amount(slotInput),
	"completion_tokens":         amount(slotOutput),
	"output_tokens":             amount(slotOutput),
	"total_tokens":              amount(slotTotal),
	"prompt_tokens_details":     object(inputFields),
	"input_tokens_details":      object(inputFields),
	"input_token_details":       object(inputFields),
	"completion_tokens_details": object(outputFields),
	"output_tokens_details":     object(outputFields),
	"output_token_details":      object(outputFields),
	"cached_tokens":             amount(slotCached), // also Moonshot and Together
	"cached_tokens_details":     object(cachedFields),
	"reasoning_tokens":          amount(slotReasoning), // also SGLang and Together
	"seconds":                   amount(slotMillis),
	"type":                      text,
	"model":                     text,

	// Anthropic
	"cache_read_input_tokens":     amount(slotCached),
	"cache_creation_input_tokens": amount(slotWritten),
	"cache_creation":              object(lifetimeFields),
	"server_tool_use":             object(toolUseFields),
	"service_tier":                text,
	"speed":                       text,
	"inference_geo":               text,
	"iterations":                  text,
	"fallback_credit":             ignored("the token counts already have the credit"),

	// DeepSeek
	"prompt_cache_hit_tokens":  amount(slotCached),
	"prompt_cache_miss_tokens": remainder,

	// Mistral
	"num_cached_tokens":    amount(slotCached),
	"prompt_token_details": object(inputFields),
	"prompt_audio_seconds": amount(slotMillis),
	"request_count":        ignored("every call counts as one request"),

	// xAI
	"cost_in_usd_ticks":              amount(slotTicks),
	"server_side_tool_usage_details": object(toolUseFields),
	"num_server_side_tools_used":     repeated,
	"num_sources_used":               unpriced,
	"context_details":                ignored("the size of the last context, which is part of the totals"),

	// OpenRouter; Perplexity's cost is an object
	"cost":                    {kind: isAmount, slot: slotCredits, members: costFields},
	"cost_details":            object(costFields),
	"is_byok":                 text,
	"server_tool_use_details": object(toolUseFields),

	// Perplexity
	"citation_tokens":     unpriced,
	"num_search_queries":  amount(slotSearches),
	"search_context_size": ignored("it repeats the request"),

	// Groq, Azure and SambaNova
	"queue_time": timing, "prompt_time": timing, "completion_time": timing, "total_time": timing,
	"latency_checkpoint": timing,
	"start_time":         timing, "end_time": timing, "time_to_first_token": timing, "total_latency": timing, "acceptance_rate": timing,
	"total_tokens_per_sec": timing, "completion_tokens_per_sec": timing,
	"completion_tokens_after_first_per_sec": timing, "completion_tokens_after_first_per_sec_first_ten": timing,

	// DeepInfra and Pydantic's gateway
	"estimated_cost":      ignored("an estimate, not the bill"),
	"pydantic_ai_gateway": ignored("an estimate, not the bill"),
}

var inputFields = fields{
	"cached_tokens":               amount(slotCached),
	"cached_tokens_details":       object(cachedFields),
	"cache_write_tokens":          amount(slotWritten),
	"cache_write_tokens_details":  object(lifetimeFields),
	"audio_tokens":                amount(slotInputAudio),
	"image_tokens":                amount(slotInputImage),
	"video_tokens":                amount(slotInputVideo),
	"text_tokens":                 remainder,
	"cache_creation_input_tokens": amount(slotWritten), // Alibaba
	"cache_creation":              object(lifetimeFields),

	// LiteLLM
	"cache_creation_tokens":        amount(slotWritten),
	"cache_creation_token_details": object(lifetimeFields),
	"web_search_requests":          amount(slotSearches),

	// vLLM
	"input_tokens_per_turn":  repeated,
	"cached_tokens_per_turn": repeated,
}

var outputFields = fields{
	"reasoning_tokens":           amount(slotReasoning),
	"thinking_tokens":            amount(slotReasoning),
	"audio_tokens":               amount(slotOutputAudio),
	"image_tokens":               amount(slotOutputImage),
	"text_tokens":                remainder,
	"accepted_prediction_tokens": included,
	"rejected_prediction_tokens": included,

	// vLLM
	"tool_output_tokens":          included,
	"output_tokens_per_turn":      repeated,
	"tool_output_tokens_per_turn": repeated,
}

var cachedFields = fields{
	"cached_image_tokens": amount(slotCachedImage),
	"image_tokens":        amount(slotCachedImage),
	"audio_tokens":        amount(slotCachedAudio),
	"cached_text_tokens":  remainder,
	"text_tokens":         remainder,
}

var lifetimeFields = fields{
	"ephemeral_5m_input_tokens": remainder,
	"ephemeral_1h_input_tokens": amount(slotWritten1h),
	"ttl_30m_tokens":            remainder,
	"ttl_12h_tokens":            amount(slotWritten12h),
}

var toolUseFields = fields{
	// Anthropic
	"web_search_requests":     amount(slotSearches),
	"code_execution_requests": amount(slotCodeExecutions),
	"web_fetch_requests":      freeUse,
	"tool_search_requests":    freeUse,

	// xAI
	"web_search_calls":       amount(slotSearches),
	"file_search_calls":      amount(slotFileSearches),
	"code_interpreter_calls": amount(slotCodeExecutions),
	"mcp_calls":              freeUse,
	"x_search_calls":         unpriced,
	"x_posts_fetched":        unpriced,
	"x_users_fetched":        unpriced,
	"document_search_calls":  unpriced,
	"image_generation_calls": unpriced,

	// OpenRouter
	"tool_calls_executed":  unpriced,
	"tool_calls_requested": ignored("only calls that were executed are billed"),
}

var costFields = fields{
	"total_cost":                          amount(slotDollars),
	"input_tokens_cost":                   repeated,
	"output_tokens_cost":                  repeated,
	"reasoning_tokens_cost":               repeated,
	"citation_tokens_cost":                repeated,
	"search_queries_cost":                 repeated,
	"request_cost":                        repeated,
	"upstream_inference_cost":             amount(slotUpstream),
	"upstream_inference_prompt_cost":      repeated,
	"upstream_inference_completions_cost": repeated,
	"upstream_inference_request_cost":     repeated,
}

// toolUsageFields are those of a response's tool_usage.
var toolUsageFields = fields{
	"image_gen":  text,
	"web_search": object(fields{"num_requests": amount(slotSearches)}),
}

// slotDecimals says by which power of ten a reported number becomes the unit of its slot.
var slotDecimals = [slots]int{slotMillis: 3, slotDollars: 9, slotTicks: -1, slotCredits: 9, slotUpstream: 9}
