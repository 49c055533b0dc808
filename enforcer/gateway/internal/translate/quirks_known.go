package translate

import (
	"regexp"
	"strings"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// Client says what a client of the Responses API sends back of earlier output, by default.
type Client int

// The kinds of clients.
const (
	EchoingClient   Client = iota // the items themselves
	ReferringClient               // their ids, unless store is false; see references.go
	ForgetfulClient               // no reasoning, unless it has asked for encrypted_content
)

// ClientOf tells a client by its User-Agent. Ids that carry content are long, so only those that need them get them.
func ClientOf(userAgent string) Client {
	switch {
	case strings.Contains(userAgent, "ai-sdk"), userAgent == "": // a proxy may have removed it
		return ReferringClient
	case strings.Contains(userAgent, "pydantic-ai"): // for a model that it does not know as OpenAI's
		return ForgetfulClient
	}
	return EchoingClient
}

func atOpenAI(t *Target) bool      { return t.OpenAI }
func atVertex(t *Target) bool      { return t.Vertex }
func outsideVertex(t *Target) bool { return !t.Vertex }
func atCloud(t *Target) bool       { return t.Vertex || t.Bedrock }
func atDeepSeek(t *Target) bool    { return t.Host == "api.deepseek.com" }
func atBedrock(t *Target) bool     { return t.Bedrock }

func atOpenRouter(t *Target) bool {
	return strings.Contains(t.Host+" "+t.Provider+" "+t.Seller, "openrouter")
}

const openRouterCaching = "https://openrouter.ai/docs/guides/best-practices/prompt-caching"

// OpenAI serves some models only in the Responses API: those with the mode responses in LiteLLM's price map. From GPT-5.4
// on, Chat Completions refuses tools together with reasoning, which is the default from GPT-5.6 on:
// https://github.com/maximhq/bifrost/issues/3039
var (
	onlyInResponses  = regexp.MustCompile(`^(gpt-5[.\d]*-(pro|codex)|o[13]-pro|o(3|4-mini)-deep-research|codex-mini)\b`)
	toolsOrReasoning = regexp.MustCompile(`^gpt-(5\.([4-9]|\d\d)|[6-9])\b`)
	reasonsByDefault = regexp.MustCompile(`^gpt-(5\.([6-9]|\d\d)|[6-9])\b`)
)

// NeedsResponses reports whether OpenAI would refuse a chat with one of its models, and takes it in the Responses API.
// chat may be nil.
func NeedsResponses(model string, chat *provider.Request) bool {
	if onlyInResponses.MatchString(model) {
		return true
	}
	if chat == nil || !chat.OffersTools() || chat.Reasoning == provider.ReasoningOff {
		return false
	}
	return reasonsByDefault.MatchString(model) || chat.Reasoning == provider.ReasoningOn && toolsOrReasoning.MatchString(model)
}

// knownQuirks is the one place that knows models and servers by name. A later row wins over an earlier one.
// docs/reference/quirks.md is generated from it.
var knownQuirks = []quirkRow{
	// What holds for a whole API.
	{apis: []API{Responses}, quirks: quirks{quirkLateSystem: "true", quirkStops: "0"}, source: "OpenAI's OpenAPI document"},
	{apis: []API{Gemini}, quirks: quirks{quirkStops: "5"}, source: "the Gemini API's discovery document"},
	{apis: []API{Converse}, quirks: quirks{quirkMediaURLs: "false"}, source: "botocore's definition of bedrock-runtime"},
	{apis: []API{Messages, Converse}, quirks: quirks{quirkRootUnions: "false"}, source: "https://github.com/Kilo-Org/kilocode/issues/12905"},
	{apis: []API{Messages, Converse}, quirks: quirks{quirkBlankStops: "false"}, source: "https://github.com/BerriAI/litellm/issues/3286"},

	// OpenAI and xAI.
	{apis: []API{Chat}, where: atOpenAI, quirks: quirks{quirkLateSystem: "true", quirkStops: "4", quirkLimitField: "max_completion_tokens"},
		source: "OpenAI's OpenAPI document"},
	{apis: []API{Chat}, models: []string{"gpt-5"}, quirks: quirks{quirkStops: "0"}, source: "https://github.com/BerriAI/litellm/pull/15244"},
	{apis: []API{Chat}, models: []string{"grok-4", "grok-3-mini"}, quirks: quirks{quirkStops: "0"}, source: "https://github.com/huggingface/smolagents/pull/1766"},
	{apis: []API{Responses}, models: []string{"gpt-5.3-codex", "gpt-5.4", "gpt-5.5", "gpt-5.6", "gpt-6"}, where: atOpenAI, quirks: quirks{quirkPhase: "true"},
		source: "OpenAI's SDK, and Pydantic AI's profiles for the models"},
	{apis: []API{Converse}, models: []string{"gpt-oss"}, quirks: quirks{quirkReasoningControl: "effort"}, source: "LiteLLM's converse_transformation.py"},

	// Claude.
	{apis: []API{Messages}, models: []string{"claude"}, quirks: quirks{quirkIssuer: "claude", quirkBothSamplers: "false", quirkDefaultLimit: "32000"},
		source: "LiteLLM's transformation for Anthropic"},
	{apis: []API{Messages}, models: []string{"claude"}, where: (*Target).unlisted, quirks: quirks{quirkAdaptive: "true"},
		source: "LiteLLM's price map, in which every recent model has it"},
	{apis: []API{Messages}, where: atCloud, quirks: quirks{quirkMediaURLs: "false"}, source: "https://platform.claude.com/docs/en/build-with-claude/vision"},
	{apis: []API{Converse}, models: []string{"claude"}, quirks: quirks{quirkCachePoints: "anywhere"}, source: "LiteLLM's converse_transformation.py"},
	{apis: []API{Messages}, models: []string{"opus-4-8", "opus-5", "sonnet-5", "haiku-5", "fable-5"}, where: atBedrock,
		quirks: quirks{quirkSchemaProperties: "64"}, source: "LiteLLM's bedrock/common_utils.py"},
	{apis: []API{Messages}, models: []string{"opus-4-8", "opus-5", "sonnet-5", "haiku-5"}, where: atBedrock,
		quirks: quirks{quirkStrictTools: "false"}, source: "LiteLLM's price map"},

	// Prompt caches.
	{apis: []API{Chat}, models: []string{"claude"}, quirks: quirks{quirkCachePoints: "anywhere"}, source: "https://github.com/maximhq/bifrost/pull/7521"},
	{apis: []API{Responses}, models: []string{"claude"}, where: atOpenRouter, quirks: quirks{quirkCachePoints: "anywhere"}, source: openRouterCaching},
	{apis: []API{Messages}, quirks: quirks{quirkHourCache: "true"}, source: "Anthropic's SDK"},
	{apis: []API{Chat, Responses, Converse}, models: []string{"claude"}, quirks: quirks{quirkHourCache: "true"},
		source: openRouterCaching + ", and LiteLLM's converse_transformation.py"},
	{apis: []API{Messages, Converse}, models: []string{"claude-3", "-4-2025", "opus-4-1"}, where: atBedrock, quirks: quirks{quirkHourCache: "false"},
		source: "LiteLLM's transformations for Bedrock"},
	{apis: []API{Chat}, models: []string{"gemini", "qwen", "minimax", "glm"}, where: atOpenRouter, quirks: quirks{quirkCacheMarks: "cache_control"},
		source: openRouterCaching + ", and LiteLLM's transformation for OpenRouter"},
	{apis: []API{Chat, Responses}, models: []string{"gpt-5.6", "gpt-6"}, quirks: quirks{quirkCacheMarks: "prompt_cache_breakpoint"}, source: "OpenAI's SDK"},

	// Gemini.
	{apis: []API{Gemini}, models: []string{"gemini-2"}, quirks: quirks{quirkReasoningControl: "budget", quirkResultMedia: "false"}, source: "LiteLLM's transformation for Gemini, and its price map"},
	{apis: []API{Gemini}, models: []string{"gemini-2.5-pro"}, quirks: quirks{quirkAlwaysThinks: "true"}, source: "LiteLLM's transformation for Gemini"},
	{apis: []API{Gemini}, models: []string{"gemini-2"}, quirks: quirks{quirkJSONWithTools: "false"}, source: "https://github.com/googleapis/python-genai/issues/867"},
	{apis: []API{Gemini}, where: outsideVertex, quirks: quirks{quirkEmbeddingInputs: "100"}, source: "https://github.com/lancedb/lancedb/pull/3618"},
	{apis: []API{Gemini}, models: []string{"gemini-embedding-2"}, where: atVertex, quirks: quirks{quirkEmbeddings: "embed_content"}, source: "https://github.com/vercel/ai/pull/16238"},

	// Mistral's models: Mistral, Mixtral, Ministral, Magistral, Codestral, Devstral, Pixtral.
	{apis: []API{Chat, Converse}, models: []string{"stral", "xtral"}, quirks: quirks{quirkCallIDs: "nine_characters"},
		source: "the validator of mistral-common, and https://github.com/vercel/ai/issues/11802"},
	{apis: []API{Chat, Converse}, models: []string{"stral", "xtral"}, quirks: quirks{quirkUserAfterTool: "false"}, source: "https://github.com/mistralai/mistral-common/issues/169"},

	// DeepSeek, Kimi and GLM.
	{apis: []API{Chat}, models: []string{"deepseek", "kimi"}, quirks: quirks{quirkReasoningHistory: "required"}, source: "LiteLLM's transformations for DeepSeek and Moonshot"},
	{apis: []API{Chat}, models: []string{"deepseek", "kimi"}, quirks: quirks{quirkReasoningControl: "thinking_type", quirkForcedThinking: "false"},
		source: "https://github.com/BerriAI/litellm/pull/37470, and LiteLLM's transformation for Moonshot"},
	{apis: []API{Chat}, models: []string{"glm-"}, quirks: quirks{quirkReasoningControl: "thinking_type"}, source: "LiteLLM's transformation for Z.ai"},
	{apis: []API{Chat}, models: []string{"kimi"}, quirks: quirks{quirkCallIDs: "function_index"}, source: "https://github.com/MoonshotAI/kimi-code/pull/2503"},
	{apis: []API{Chat}, where: atDeepSeek, quirks: quirks{quirkSchemas: "false"}, source: "https://github.com/llm-exe/llm-exe/issues/662"},

	// Bedrock's other models.
	{apis: []API{Converse}, models: []string{"llama"}, quirks: quirks{quirkUserAfterTool: "false"}, source: "https://github.com/strands-agents/harness-sdk/issues/1223"},
	{apis: []API{Converse}, models: []string{"llama"}, quirks: quirks{quirkForcedTool: "false", quirkSchemas: "false"},
		source: "https://github.com/strands-agents/harness-sdk/issues/1241, https://github.com/maximhq/bifrost/pull/3196"},
	{apis: []API{Converse}, models: []string{"llama"}, quirks: quirks{quirkStops: "0"}, source: "https://github.com/langchain-ai/langchain-aws/issues/62"},
	{apis: []API{Converse}, models: []string{"nova"}, quirks: quirks{quirkReasoningControl: "reasoning_config", quirkCachePoints: "after_text"}, source: "LiteLLM's converse_transformation.py"},
	{apis: []API{Invoke}, models: []string{"titan-embed-text"}, quirks: quirks{quirkEmbeddings: "titan"}, source: "LiteLLM's bedrock/embed"},
	{apis: []API{Invoke}, models: []string{"nova"}, quirks: quirks{quirkEmbeddings: "nova"}, source: "LiteLLM's bedrock/embed"},
	{apis: []API{Invoke}, models: []string{"cohere"}, quirks: quirks{quirkEmbeddings: "cohere"}, source: "LiteLLM's bedrock/embed"},
}
