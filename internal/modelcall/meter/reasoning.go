package meter

import (
	"regexp"
	"strings"
)

// The hazard: silence that counts as reasoning empties a budget with tokens that nobody made, and reasoning that counts as
// silence exceeds it. The price book says which models can reason, but not which do so unasked. And its entries for
// resellers often say nothing at all. So names decide what it leaves open.
var (
	// offByDefault has the models that can reason, and do not unless they are asked to. LiteLLM's price map has
	// default_reasoning_effort "none" for these GPTs, and thinking_on_by_default for Claude only from version 5 on.
	// For Gemini, see https://ai.google.dev/gemini-api/docs/thinking
	offByDefault = regexp.MustCompile(`gpt-5[.-][124](-mini|-nano)?(-[\d-]{10})?$|claude-(3|4|(haiku|sonnet|opus)-4)|gemini-2[.-]5-flash-lite`)

	// mayReason has the families that reason, and the routers that may choose one.
	mayReason = regexp.MustCompile(`\b(o[1-9]|r1|qwq|qvq|auto|router)\b|gpt-([5-9]|oss)|claude-[a-z]+-[5-9]|gemini-(2[.-]5|[3-9])|` +
		`grok-[3-9]|qwen-?[3-9]|glm-?(4[.p-][5-9]|[5-9])|deepseek-v[4-9]|kimi-k|minimax-m|magistral`)

	// A variant's name may say that it always reasons, or never.
	alwaysReasons = regexp.MustCompile(`think|reason|research`)
	neverReasons  = regexp.MustCompile(`non-reasoning|instruct|coder`)
)

// ReasonsOnlyIfAsked reports whether a model is known to make no reasoning unless a request asks for it. names are the
// model's, and maxOutput and features are the price book's facts about it. It is false for a model without facts.
func ReasonsOnlyIfAsked(names []string, maxOutput int64, features map[string]bool) bool {
	isListed := maxOutput > 0 || len(features) > 0
	if !isListed || features["thinking_always_on"] {
		return false
	}
	canReason, isOff := features["supports_reasoning"], false
	for _, name := range names {
		switch name = strings.ToLower(name); {
		case neverReasons.MatchString(name):
		case alwaysReasons.MatchString(name):
			return false
		case offByDefault.MatchString(name):
			isOff = true
		case mayReason.MatchString(name):
			return false
		}
	}
	return isOff || !canReason
}
