package client

import (
	"encoding/json"
	"maps"
	"slices"
)

// The hazard: a provider's usage knows nothing of the caller's own metrics. If it replaced all that was reserved, an action
// with a fixed price would be free. testdata/fixed_price.json holds the three clients to the same results.

// FixedUsage is amounts that CommitUsage charges as they are, beside a provider's usage. Use it for a fixed price in a
// metric that follows cost, or for another price than was reserved.
type FixedUsage Usage

// measuredMetrics are estimates in a reservation, which a provider's usage replaces even if it leaves them out.
var measuredMetrics = []string{
	"requests", "tokens", "usd", "input_tokens", "cached_tokens", "cache_creation_tokens", "cache_creation_1h_tokens",
	"input_audio_tokens", "cached_audio_tokens", "cache_creation_audio_tokens", "input_image_tokens", "output_tokens",
	"reasoning_tokens", "output_audio_tokens", "output_image_tokens", "output_video_tokens", "input_images",
	"output_images", "input_seconds", "output_seconds", "input_audio_seconds", "input_video_seconds", "input_characters",
	"output_characters", "search_queries", "search_queries_low", "search_queries_high", "cache_creation_12h_tokens",
	"cached_image_tokens", "input_video_tokens", "file_searches", "containers", "code_executions", "web_fetches",
	"maps_queries", "output_pixels", "output_video_seconds",
	// The providers' own names
	"prompt_tokens", "completion_tokens", "total_tokens", "cache_read_input_tokens", "cache_creation_input_tokens",
	"prompt_token_count", "total_token_count", "promptTokenCount", "totalTokenCount",
	"inputTokens", "outputTokens", "totalTokens", "promptTokens", "completionTokens",
}

func isOwnMetric(name string) bool { return !slices.Contains(measuredMetrics, name) }

// fixedPrice is what a reservation charges beside a provider's usage.
type fixedPrice struct {
	reserved Usage
	derived  map[string]int // as in CheckResponse
	stated   Usage          // by the caller, with the usage
}

// takeStated moves the amounts that the caller has added to a provider's usage out of its fields. It reports whether
// there were any.
func (f *fixedPrice) takeStated(fields map[string]any) (found bool) {
	for name, value := range fields {
		_, isReserved := f.reserved[name]
		_, isDerived := f.derived[name]
		isProviders := !isOwnMetric(name) || name == "seconds" || name == "cost"
		isKnown := isReserved || isDerived
		isCallers := isKnown && !isProviders
		isStated := isCallers || name == "usd"
		number, _ := value.(json.Number)
		amount, err := number.Int64()
		if isStated && err == nil {
			f.stated[name] = amount
			delete(fields, name)
			found = true
		}
	}
	return found
}

// addTo completes an event. A metric that follows cost is left to the node, unless the call has no cost to follow.
func (f *fixedPrice) addTo(e *Event, model string) {
	_, statesCost := f.stated["usd"]
	hasCost := model != "" || statesCost || e.RawUsage["cost"] != nil || e.RawUsage["cost_in_usd_ticks"] != nil
	for name, amount := range f.reserved {
		_, isDerived := f.derived[name]
		if followsCost := isDerived && hasCost; isOwnMetric(name) && !followsCost {
			e.Usage[name] = amount
		}
	}
	maps.Copy(e.Usage, f.stated)
	for _, part := range e.Parts {
		f.cover(part.Usage)
	}
}

// cover keeps the cost of a part from being added to a stated price.
func (f *fixedPrice) cover(part Usage) {
	for name := range f.stated {
		_, isInPart := part[name]
		if part != nil && isOwnMetric(name) && !isInPart {
			part[name] = 0
		}
	}
}
