package provider

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
)

// The hazard: a usage object that an application reports comes without its request, so only its names say which API
// has made it. The forms disagree on whether the input includes the cache, and a wrong guess misprices the call several
// times over. So a form is recognized by names that only it has, and an object of no known form is not read at all.

// LibraryUsage is what the usage object of an SDK or a framework says about a call.
type LibraryUsage struct {
	// Parts has the main model's usage first. A part has only the terms that the object reports.
	Parts []Part
	// Requests is the number of requests that the object sums up; 0: it does not say.
	Requests int64
	// Cost is in nano-dollars, and counts only with CostStated.
	Cost       int64
	CostStated bool
	// Uncertain names what was not understood. Reported then has the object's numbers.
	Uncertain []string
	Reported  map[string]json.Number
}

// ReadLibraryUsage reads a usage object in JSON, as a provider's SDK, LangChain or the AI SDK returns it. Its names may
// be in snake, camel or Pascal case. known is false if the form is unknown, or if its input or output is no valid amount.
func ReadLibraryUsage(object []byte) (usage LibraryUsage, known bool) {
	outer, known := readKnownForm(object)
	// The AI SDK adds the provider's own object, which also has cache lifetimes, tiers and tools.
	if raw, rawIsKnown := readKnownForm(member(object, "raw")); rawIsKnown && raw.covers(&outer) {
		all := marks(raw.Uncertain)
		if known {
			all.addAll(outer.Uncertain)
		}
		raw.Uncertain = all
		outer, known = raw, true
	}
	if len(outer.Uncertain) == 0 {
		outer.Reported = nil
	}
	return outer, known
}

// covers reports whether u has all tokens of other. The provider's object may be that of only the last step or event.
func (u *LibraryUsage) covers(other *LibraryUsage) bool {
	own, others := u.total(), other.total()
	hasTotals := own.Input >= others.Input && own.Output >= others.Output
	hasCache := own.Cached >= others.Cached && own.CacheCreation >= others.CacheCreation
	return hasTotals && hasCache
}

func (u *LibraryUsage) total() (sum Usage) {
	for _, p := range u.Parts {
		sum = sum.Add(p.Usage)
	}
	return sum
}

// readKnownForm finds the form of an object, and reads the object as the response of that API would be read.
func readKnownForm(object []byte) (usage LibraryUsage, known bool) {
	var names []string
	_ = members(object, func(name, value []byte) bool {
		if !isNull(value) {
			names = append(names, foldName(string(name)))
		}
		return true
	})
	has := func(anyOf ...string) bool {
		return slices.ContainsFunc(anyOf, func(name string) bool { return slices.Contains(names, foldName(name)) })
	}
	// LiteLLM and LangChain may repeat Anthropic's names beside an input that includes the cache.
	inputHasCache := has("prompt_tokens", "input_token_details", "input_tokens_details")

	a, r := &Answer{Ended: true}, &Request{Endpoint: &Endpoint{kind: chat}}
	switch {
	case has("promptTokenCount", "candidatesTokenCount", "totalTokenCount"):
		r.Endpoint.Dialect = Gemini
		a.readGeminiUsage(respell(nil, object, camelNames, 0))
	case has("total_input_tokens", "total_output_tokens"):
		r.Endpoint.Dialect = Gemini
		a.readInteractionUsage(respell(nil, object, snakeNames, 0))
	case has("cacheWriteInputTokens", "cacheWriteInputTokenCount", "cacheReadInputTokenCount", "cacheDetails"):
		r.Endpoint.Dialect = Anthropic // whose input lacks the cache, too
		a.readConverseUsage(respell(nil, object, camelNames, 0))
	case has("cache_read_input_tokens", "cache_creation_input_tokens", "iterations") && !inputHasCache:
		r.Endpoint.Dialect = Anthropic
		a.readFrameworkUsage(r, object)
	case has("prompt_tokens", "completion_tokens", "input_tokens", "output_tokens"):
		a.readFrameworkUsage(r, object)
	case has("total_tokens"):
		r.Endpoint.kind = embeddings
		a.readFrameworkUsage(r, object)
	case has("seconds"):
		r.Endpoint.kind = transcript
		a.readFrameworkUsage(r, object)
	default:
		return LibraryUsage{}, false
	}
	a.compose(r)
	onlyUnknownAmounts := a.Total() == (Usage{}) && !a.CostStated && len(a.report.marks) > 0
	if a.report.garbled || onlyUnknownAmounts {
		return LibraryUsage{}, false
	}
	return LibraryUsage{
		Parts:      a.Parts(r),
		Requests:   min(integer(member(object, "requests")), maxCount),
		Cost:       a.Cost,
		CostStated: a.CostStated,
		Uncertain:  a.Uncertain,
		Reported:   a.Reported(),
	}, true
}

// readFrameworkUsage reads OpenAI's or Anthropic's form, with the names that frameworks give to the same amounts.
func (a *Answer) readFrameworkUsage(r *Request, object []byte) {
	object = respell(nil, object, snakeNames, 0)
	a.readMainUsageBy(frameworkFields, r, object)

	// LangChain sets cache_creation to 0 if it lists the cache's lifetimes.
	details := member(object, "input_token_details")
	short := min(integer(member(details, "ephemeral_5m_input_tokens")), maxCount)
	a.report.set(slotWritten, short+a.report.n[slotWritten1h])

	// It reports the tier only in the name of the input that is not cached.
	for _, tier := range []string{"priority", "flex"} {
		if !isNull(member(details, tier)) || !isNull(member(details, tier+"_cache_read")) {
			a.Tier = tier
		}
	}
}

// frameworkFields extends usageFields. A framework's input includes the cache, and its output the reasoning.
var frameworkFields = usageFields.with(fields{
	"input_token_details":  object(frameworkInputFields),
	"output_token_details": object(frameworkOutputFields),

	// The AI SDK
	"cached_input_tokens": amount(slotCached),
	"raw":                 ignored("ReadLibraryUsage reads it by itself"),

	// Pydantic AI and OpenAI's Agents SDK
	"cache_read_tokens":       amount(slotCached),
	"cache_write_tokens":      amount(slotWritten),
	"input_audio_tokens":      amount(slotInputAudio),
	"cache_audio_read_tokens": amount(slotCachedAudio),
	"output_audio_tokens":     amount(slotOutputAudio),
	"requests":                ignored("readKnownForm takes it"),
	"tool_calls":              ignored("the application has run those tools"),
	"request_usage_entries":   repeated,
})

var frameworkInputFields = inputFields.with(fields{
	// LangChain
	"audio":                     amount(slotInputAudio),
	"cache_read":                amount(slotCached),
	"priority_cache_read":       amount(slotCached),
	"flex_cache_read":           amount(slotCached),
	"cache_creation":            {kind: isAmount, slot: slotWritten, members: lifetimeFields},
	"priority_cache_creation":   amount(slotWritten),
	"flex_cache_creation":       amount(slotWritten),
	"ephemeral_1h_input_tokens": amount(slotWritten1h),
	"ephemeral_5m_input_tokens": ignored("readFrameworkUsage adds it"),
	"priority":                  remainder,
	"flex":                      remainder,
	"text":                      remainder,

	// The AI SDK
	"cache_read_tokens": amount(slotCached),
	"no_cache_tokens":   remainder,
})

// frameworkOutputFields has LangChain's names.
var frameworkOutputFields = outputFields.with(fields{
	"audio":              amount(slotOutputAudio),
	"reasoning":          amount(slotReasoning),
	"priority_reasoning": amount(slotReasoning),
	"flex_reasoning":     amount(slotReasoning),
	"priority":           remainder,
	"flex":               remainder,
	"text":               remainder,
})

// with returns a copy of a table with further rows.
func (f fields) with(rows fields) fields {
	all := maps.Clone(f)
	maps.Copy(all, rows)
	return all
}

// spellings maps a folded name to the name that a table or a reader expects.
type spellings map[string]string

var (
	snakeNames = spellings{}.addTables(frameworkFields, interactionFields).add(
		"total_tool_use_tokens", "input_tokens_by_modality", "cached_tokens_by_modality", "output_tokens_by_modality",
		"grounding_tool_count", "modality", "tokens", "count",
	)
	// Google's Live API calls its candidates the response.
	camelNames = spellings{"responsetokencount": "candidatesTokenCount", "responsetokensdetails": "candidatesTokensDetails"}.
			addTables(geminiFields, converseFields).add(
		"toolUsePromptTokenCount", "promptTokensDetails", "cacheTokensDetails", "candidatesTokensDetails",
		"trafficType", "serviceTier", "modality", "tokenCount", "cacheDetails", "ttl",
	)
)

func (s spellings) add(names ...string) spellings {
	for _, name := range names {
		s[foldName(name)] = name
	}
	return s
}

func (s spellings) addTables(tables ...fields) spellings {
	for _, table := range tables {
		for name, row := range table {
			s.add(name).addTables(row.members)
		}
	}
	return s
}

// foldName returns what the spellings of a name in snake, camel and Pascal case have in common.
func foldName(name string) string { return strings.ToLower(strings.ReplaceAll(name, "_", "")) }

// respell appends a JSON value to b, with each known name in the expected spelling. depth is the value's level.
func respell(b, value []byte, names spellings, depth int) []byte {
	const maxLevels = 2 * maxDepth // a list is a level, too
	if depth == maxLevels || len(value) == 0 {
		return append(b, value...)
	}
	isContainer := value[0] == '{' || value[0] == '['
	if !isContainer {
		return append(b, value...)
	}
	b = append(b, value[0])
	start := len(b)
	separate := func() {
		if len(b) > start {
			b = append(b, ',')
		}
	}
	if value[0] == '[' {
		_ = elements(value, func(element []byte) bool {
			separate()
			b = respell(b, element, names, depth+1)
			return true
		})
		return append(b, ']')
	}
	_ = members(value, func(name, content []byte) bool {
		spelled, isKnown := names[foldName(string(name))]
		if !isKnown {
			spelled = plainName(string(name))
		}
		separate()
		b = append(b, `"`+spelled+`":`...)
		b = respell(b, content, names, depth+1)
		return true
	})
	return append(b, '}')
}

// Measures reports whether a metric is one that a usage object can report.
func Measures(metric string) bool { return slices.Contains(usageNames[:], metric) }
