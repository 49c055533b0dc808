package price

import (
	"strings"

	"github.com/bursar-dev/bursar/internal/modelname"
)

// A gap is a key about money that is no price field. It stays with its entry, and a call that it
// applies to is marked as uncertain.

// gapRule says which calls a key applies to: those with one of the usages. A key that applies to
// none is irrelevant.
type gapRule struct {
	pattern string // a star stands for any text
	applies usageSet
	why     string
}

var (
	imagesMade = setOf(OutputImages, OutputPixels, OutputImageTokens)
	videosMade = setOf(OutputSeconds, OutputVideoSeconds, OutputVideoTokens)
	searches   = setOf(SearchQueries, SearchQueriesLow, SearchQueriesHigh, MapsQueries)
)

// gapRules has the keys that somebody has looked at. The first rule that matches counts.
var gapRules = []gapRule{
	{"*_dbu_cost_per_token", 0, "the same price in Databricks' own unit"},
	{"*_decisions", 0, "for the Decisions API, which the gateway does not serve"},
	{"*_balanced", 0, "for a tier that a call cannot name; the gateway marks it as unknown"},
	{"guardrail_cost_per_unit", 0, "for Bedrock's guardrail API, which is no model"},
	{"*_cost_per_gb_per_day", 0, "for storage, which belongs to no call"},
	{providerEntry + ".realtime_ga_only", 0, "a setting of the protocol"},
	{providerEntry + ".transcription_*", 0, "a setting of the protocol"},
	{providerEntry + ".bedrock_invocation_schema", 0, "a setting of the protocol"},
	{providerEntry + ".dashscope_video_reference_input", 0, "a setting of the protocol"},
	{providerEntry + ".gnani_*", 0, "settings of the protocol"},

	{providerEntry + ".minimax_free_input_images", setOf(InputImages), "some input images are free"},
	{providerEntry + ".volcengine_image", imagesMade, "prices by layer and resolution"},
	{providerEntry + ".runwayml_image", imagesMade, "prices by resolution"},
	{providerEntry + ".volcengine_video_frames", videosMade, "tokens by resolution"},
	{fieldSearchUnit, searches, "a unit other than a query or a prompt"},
	{"search_free_requests", searches, "a free allowance of the provider's account, which a call cannot know"},
	{"explicit_cache_read_input_token_cost", setOf(CachedTokens), "usage does not say which cache was read"},
	{"output_cost_per_image_*", imagesMade, "prices by a named resolution"},
	{"output_cost_per_second_*", videosMade, "prices by resolution"},
	{"output_cost_per_video*", videosMade, "prices for a whole clip"},
	{"input_cost_per_video_per_second_above_*", setOf(InputVideoSeconds), "prices by sampling interval"},
	{"annotation_cost_per_page*", setOf(Pages), "usage does not say which pages were annotated"},
	{"ocr_cost_per_credit", everyUsage, "credits are not counted"},
	{"output_cost_per_billable_unit", everyUsage, "the unit is known to the provider only"},
	{"citation_cost_per_token", everyUsage, "citation tokens are not counted"},
	{"input_cost_per_request", everyUsage, "a fee for each request"},
	{"input_cost_per_text_message", everyUsage, "messages are not counted"},
	{"cost_per_additional_result", everyUsage, "search results are not counted"},
	{"cost_per_second", everyUsage, "reserved capacity, billed by time"},
	{fieldOffPeak, everyUsage, "prices by the hour in a form that is not known"},
	{fieldSchedule, everyUsage, "announced changes in a form that is not known"},
	{fieldTiered, everyUsage, "tiers by something other than thousands of input tokens"},
}

// ruleOf returns the rule of a key. A key without one may apply to any call.
func ruleOf(key string) gapRule {
	for _, r := range gapRules {
		if modelname.MatchCase(r.pattern, key) {
			return r
		}
	}
	return gapRule{applies: everyUsage}
}

// KnownGap reports whether somebody has decided which calls a key applies to.
func KnownGap(key string) bool { return ruleOf(key).why != "" }

// maxMarkBytes bounds the part of a mark that comes from a price map or a call.
const maxMarkBytes = 58

// markText returns text in a form that is safe in a mark, a metric and the compact form.
func markText(text string) string {
	return strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '.' || r == '-' {
			return r
		}
		return '_'
	}, text[:min(len(text), maxMarkBytes)])
}
