package provider

import (
	"cmp"
	"slices"
	"strings"
)

// tiers maps the providers' service tiers to the price book's. The standard tier has no name there.
var tiers = map[string]string{
	"": "", "auto": "", "default": "", "standard": "",
	"standard_only": "", // Anthropic, in a request
	"scale":         "", // OpenAI's prepaid capacity, valued at list prices
	"on_demand":     "", // Groq
	"batch":         "batch",
	"flex":          "flex",
	"priority":      "priority",
	"fast":          "priority", // OpenAI's newer name for it
	"ultrafast":     "ultrafast",

	"reserved": "", // Bedrock's prepaid capacity, valued at list prices

	// Google
	"unspecified": "", "TRAFFIC_TYPE_UNSPECIFIED": "", "ON_DEMAND": "", "ON_DEMAND_PRIORITY": "priority", "ON_DEMAND_FLEX": "flex",
	// ServiceTier in the discovery document of Vertex's v1beta1
	"SERVICE_TIER_UNSPECIFIED": "", "SERVICE_TIER_STANDARD": "", "SERVICE_TIER_FLEX": "flex", "SERVICE_TIER_PRIORITY": "priority",

	"PROVISIONED_THROUGHPUT": "", // prepaid, too
	tierOffPeak:              "flex",
}

// tierOffPeak is a discount of Vertex's that no price list has. Flex is the nearest, and the line is marked.
const tierOffPeak = "ON_DEMAND_OFFPEAK"

// TierOf returns a provider's service tier as the price book names it. An unknown tier keeps its name.
func TierOf(s string) (tier string, known bool) {
	if tier, known = tiers[s]; known {
		return tier, true
	}
	return s, false
}

// speeds maps Anthropic's speeds to the price book's.
var speeds = map[string]string{"": "", "standard": "", "fast": "fast"}

func speedOf(s string) string {
	if speed, known := speeds[s]; known {
		return speed
	}
	return s
}

// windowPrefix begins the speed of a background response with a completion window, as the price book names it.
const windowPrefix = "completion_window_"

// completeWindow makes a completion window the request's speed. No response repeats the window.
func (r *Request) completeWindow() {
	if r.HasCompletionWindow() { // the parameter speed must not claim the discount
		r.Speed = "malformed"
	}
	const maxWindowBytes = 16
	isPlain := len(r.window) <= maxWindowBytes && plainName(r.window) == r.window
	switch {
	case r.window == "" || r.window == "soonest":
	case r.Background && r.Speed == "" && isPlain:
		r.Speed = windowPrefix + r.window
	default:
		r.marks.add("background_options.completion_window")
	}
}

// HasCompletionWindow reports whether Speed is a completion window, which lowers the price of tokens.
func (r *Request) HasCompletionWindow() bool { return strings.HasPrefix(r.Speed, windowPrefix) }

// regionOf returns the region that may change a price, or nothing if the call can run anywhere.
func regionOf(s string) string {
	if s == "global" || s == "not_available" {
		return ""
	}
	return s
}

// chosen returns a setting, or nothing if it is left to the provider.
func chosen(s string) string {
	if s == "auto" {
		return ""
	}
	return s
}

// Part is a share of a call that is priced by one model, with all that decides its price.
type Part struct {
	Model string // as the provider reports it; empty: not reported
	Asked string // as the request names it, for when the price book lacks Model

	Tier, Speed, Region string // empty: standard
	Size, Quality       string // of images
	SearchContext       string // low, medium or high; empty: the provider's default
	Usage               Usage
}

// maxParts bounds the parts of a call, as the ledger does.
const maxParts = 32

// Parts returns what the response to r is billed for: the main part, and then a.Extra. A term that the
// response does not report is taken from the request.
func (a *Answer) Parts(r *Request) []Part {
	main := a.terms(r)
	main.Size, main.Quality = cmp.Or(chosen(a.Size), r.Size), cmp.Or(chosen(a.Quality), r.Quality)
	main.SearchContext, main.Usage = r.SearchContext, a.Usage
	return append([]Part{main}, a.Extra...)
}

// terms returns a part without usage at the main model's terms.
func (a *Answer) terms(r *Request) Part {
	tier, _ := TierOf(cmp.Or(a.Tier, r.Tier))
	return Part{Model: a.Model, Asked: r.Model, Tier: tier, Speed: speedOf(cmp.Or(a.Speed, r.Speed)), Region: regionOf(cmp.Or(a.Region, r.Region))}
}

// addPart adds to a.Extra. Parts stay apart while there is room, because each has its own context length.
func (a *Answer) addPart(p Part, m *marks) {
	if p.Usage == (Usage{}) {
		return
	}
	if len(a.Extra) == maxParts-1 {
		a.Extra = mergeParts(a.Extra)
		m.add("parts")
	}
	if len(a.Extra) < maxParts-1 {
		a.Extra = append(a.Extra, p)
		return
	}
	last := &a.Extra[len(a.Extra)-1]
	last.Usage = last.Usage.Add(p.Usage)
}

// mergeParts sums the parts that have the same terms.
func mergeParts(parts []Part) (merged []Part) {
	for _, p := range parts {
		i := slices.IndexFunc(merged, func(q Part) bool { q.Usage = p.Usage; return q == p })
		if i < 0 {
			merged = append(merged, p)
		} else {
			merged[i].Usage = merged[i].Usage.Add(p.Usage)
		}
	}
	return merged
}

// Total returns the usage of all parts together.
func (a *Answer) Total() Usage {
	total := a.Usage
	for _, p := range a.Extra {
		total = total.Add(p.Usage)
	}
	return total
}
