package translate

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/bursar-dev/bursar/internal/sorting"
)

// A quirk is one way in which a server or a family of models differs from the rest of its API. Codecs ask for quirks,
// and never for a model's name. The provider's own setting counts first, then the price book, then knownQuirks.

// The quirks. Those that the price book has, too, have the names of LiteLLM's price map.
const (
	QuirkFamily        = "family"                  // a name by which knownQuirks are looked up, beside the model's
	QuirkLiteLLMFields = "supports_litellm_fields" // native calls keep them

	quirkCallIDs          = "call_ids"
	quirkUserAfterTool    = "supports_user_after_tool"
	quirkLateSystem       = "supports_late_system_messages"
	quirkPrefill          = "supports_assistant_prefill"
	quirkPhase            = "supports_message_phase"
	quirkReasoning        = "supports_reasoning"
	quirkAdaptive         = "supports_adaptive_thinking"
	quirkAlwaysThinks     = "thinking_always_on"
	quirkSummaries        = "supports_reasoning_summaries"
	quirkReasoningControl = "reasoning_control"
	quirkReasoningHistory = "reasoning_history"
	quirkForcedTool       = "supports_forced_tool_use"
	quirkForcedThinking   = "supports_forced_tool_use_with_thinking"
	quirkSchemas          = "supports_native_structured_output"
	quirkJSONWithTools    = "supports_json_with_tools"
	quirkRootUnions       = "supports_root_unions"
	quirkMediaURLs        = "supports_media_urls"
	quirkResultMedia      = "supports_media_in_tool_response"
	quirkSampling         = "supports_sampling_params"
	quirkBothSamplers     = "supports_temperature_with_top_p"
	quirkStops            = "max_stop_sequences"
	quirkBlankStops       = "supports_blank_stop_sequences"
	quirkLimitField       = "output_limit_field"
	quirkDefaultLimit     = "default_output_tokens"
	quirkCachePoints      = "cache_points"
	quirkEmbeddings       = "embeddings"
	quirkEmbeddingInputs  = "max_embedding_inputs"
	quirkOverflow         = "overflow_message"
	quirkNormalEnding     = "normal_finish_reason"
	quirkIssuer           = "reasoning_issuer" // no setting: it decides who gets another provider's reasoning

	// These are no settings either: cache_points turns marks on and off.
	quirkCaching    = "supports_prompt_caching"
	quirkCacheMarks = "cache_marks" // the field in which a client's own marks are passed on
	quirkHourCache  = "supports_1h_cache"

	// Nor are these, which narrow quirkSchemas.
	quirkStrictTools      = "supports_strict_tools"
	quirkSchemaProperties = "max_schema_properties"
)

// The kinds of values that are no list of words.
const (
	aBoolean = "true false"
	aNumber  = "a whole number"
	aText    = "a text"
)

// quirkValues has the quirks that a provider's settings may have, each with its values.
var quirkValues = map[string]string{
	QuirkFamily: aText, quirkOverflow: aText, quirkNormalEnding: aText,
	quirkStops: aNumber, quirkDefaultLimit: aNumber, quirkEmbeddingInputs: aNumber,

	quirkCallIDs:          "any nine_characters function_index",
	quirkReasoningControl: "effort thinking_type budget reasoning_config",
	quirkReasoningHistory: "as_received required omitted",
	quirkLimitField:       "max_tokens max_completion_tokens",
	quirkCachePoints:      "none after_text anywhere",
	quirkEmbeddings:       "titan nova cohere predict embed_content",

	QuirkLiteLLMFields: aBoolean, quirkUserAfterTool: aBoolean, quirkLateSystem: aBoolean, quirkPrefill: aBoolean, quirkPhase: aBoolean,
	quirkReasoning: aBoolean, quirkAdaptive: aBoolean, quirkAlwaysThinks: aBoolean, quirkSummaries: aBoolean, quirkForcedTool: aBoolean,
	quirkForcedThinking: aBoolean, quirkSchemas: aBoolean, quirkJSONWithTools: aBoolean, quirkRootUnions: aBoolean, quirkMediaURLs: aBoolean,
	quirkResultMedia: aBoolean, quirkSampling: aBoolean, quirkBothSamplers: aBoolean, quirkBlankStops: aBoolean,
}

// CheckQuirk returns what is wrong with a provider's setting of a quirk.
func CheckQuirk(name, value string) error {
	const maxText = 200 // bytes
	switch values := quirkValues[name]; values {
	case "":
		return fmt.Errorf("%.64q is not a quirk. Give one of %s", name, strings.Join(sorting.Keys(quirkValues), ", "))
	case aNumber:
		if _, err := strconv.ParseUint(value, 10, 24); err != nil {
			return fmt.Errorf("%s must be a whole number from 0 to 16777215", name)
		}
	case aText:
		if strings.TrimSpace(value) == "" || len(value) > maxText || strings.ContainsFunc(value, func(c rune) bool { return c < ' ' }) {
			return fmt.Errorf("%s must be one line of 1 to %d bytes", name, maxText)
		}
		isKnown := func(row quirkRow) bool { return len(row.models) > 0 && row.hasModel(strings.ToLower(value)) }
		if name == QuirkFamily && !slices.ContainsFunc(knownQuirks, isKnown) {
			return fmt.Errorf("%s must be the name of a model with known quirks, such as kimi-k2, mistral-large or deepseek-v4", name)
		}
	default:
		if words := strings.Fields(values); !slices.Contains(words, value) {
			return fmt.Errorf("%s must be one of %s", name, strings.Join(words, ", "))
		}
	}
	return nil
}

// quirkRow has the quirks of the targets that meet all its conditions.
type quirkRow struct {
	apis   []API
	models []string           // parts of names, of which the model has one; empty: any model
	where  func(*Target) bool // nil: at any server
	quirks quirks
	source string
}

type quirks = map[string]string

func (row *quirkRow) hasModel(names string) bool {
	return len(row.models) == 0 || slices.ContainsFunc(row.models, func(part string) bool { return strings.Contains(names, part) })
}

// findRows notes which of knownQuirks apply to the target.
func (t *Target) findRows() {
	t.rows = make([]*quirkRow, 0, 8)
	for i := range knownQuirks {
		if row := &knownQuirks[i]; slices.Contains(row.apis, t.API) && row.hasModel(t.Family) && (row.where == nil || row.where(t)) {
			t.rows = append(t.rows, row)
		}
	}
}

// quirk returns the value of a quirk, or nothing if the target behaves as its API does.
func (t *Target) quirk(name string) string {
	if value, set := t.Quirks[name]; set {
		return value
	}
	if has, known := t.Features[name]; known {
		return strconv.FormatBool(has)
	}
	for _, row := range slices.Backward(t.rows) {
		if value, set := row.quirks[name]; set {
			return value
		}
	}
	return ""
}

// has and lacks are both false for a feature that is not known.
func (t *Target) has(feature string) bool   { return t.quirk(feature) == "true" }
func (t *Target) lacks(feature string) bool { return t.quirk(feature) == "false" }

// most returns a quirk that is a number, or otherwise.
func (t *Target) most(name string, otherwise int) int {
	n, err := strconv.Atoi(t.quirk(name))
	if err != nil {
		return otherwise
	}
	return n
}

// unlisted reports whether the price book says nothing about the model.
func (t *Target) unlisted() bool { return t.MaxOutput == 0 && len(t.Features) == 0 }

// mayReason is true for a model that is not listed, because dropping the effort would hide a setting that may work.
func (t *Target) mayReason() bool {
	return cmp.Or(t.quirk(quirkReasoning), strconv.FormatBool(t.unlisted())) == "true"
}

// EmbedsByContent reports whether a model on Vertex takes embedContent, and not predict.
func (t Target) EmbedsByContent() bool {
	t.findRows()
	return t.quirk(quirkEmbeddings) == "embed_content"
}
