package meter

import "strings"

// Why a call has used more than it had reserved.
const (
	MoreInput  = "input"  // its prompt had more tokens than estimated, or was written to a cache, or missed it
	MoreOutput = "output" // its output outran its reservation
	MoreTools  = "tools"  // hosted tools or further models ran that were not reserved
	OtherPrice = "price"  // another model, tier or region served it, or the provider has stated its cost
)

// inputWeight is the cost of some input in plain tokens, with the dearest cache that any provider has. It only tells
// whether asking for real prices is worth it.
func inputWeight(u Usage) int64 {
	return u["input_tokens"] + u["cache_creation_tokens"]/4 + u["cache_creation_1h_tokens"] + u["cache_creation_12h_tokens"] - u["cached_tokens"]/2
}

// Overrun returns the likeliest reason why usage may cost more than is reserved; nothing if its amounts give none.
func (m *Amount) Overrun(used Usage) string {
	reserved := m.Usage()
	beyond := Beyond(used, reserved)
	for name := range beyond {
		isFee := reserved[name] == 0 || m.fees[name] > 0
		if !isTokens(name) && isFee && m.media == nil {
			return MoreTools
		}
	}
	input := max(beyond["input_tokens"], inputWeight(used)-inputWeight(reserved))
	switch output := beyond["output_tokens"]; {
	case output > 0 && output >= input:
		return MoreOutput
	case input > 0:
		return MoreInput
	case m.media != nil && len(beyond) > 0:
		return MoreOutput
	}
	return ""
}

func isTokens(name string) bool { return strings.HasSuffix(name, "tokens") || name == "usd" }
