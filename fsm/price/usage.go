package price

// Usage is a kind of usage that has a price. Ledger lines contain the numbers, so they are never
// reused.
type Usage uint8

// The kinds of usage. The package comment has the price field of each.
const (
	InputTokens Usage = iota + 1
	CachedTokens
	CacheCreationTokens
	CacheCreation1hTokens
	InputAudioTokens
	CachedAudioTokens
	CacheCreationAudioTokens
	InputImageTokens
	OutputTokens
	ReasoningTokens
	OutputAudioTokens
	OutputImageTokens
	OutputVideoTokens
	InputImages
	OutputImages
	InputSeconds
	OutputSeconds
	InputAudioSeconds
	InputVideoSeconds
	InputCharacters
	OutputCharacters
	Queries
	SearchQueries
	SearchQueriesLow
	SearchQueriesHigh

	// From here on, usages are extended.
	CacheCreation12hTokens
	CachedImageTokens
	InputVideoTokens
	FileSearches
	Containers
	CodeExecutions
	WebFetches
	MapsQueries
	OutputPixels
	OutputVideoSeconds
	Pages

	usages = iota + 1 // one more than the last
)

// usageTable describes each usage. A new one is a constant above and a row here.
var usageTable = [usages]struct {
	name  string // the capability's id
	unit  string
	bases []base // its price fields; the first one that the model has counts
}{
	InputTokens:              {"input_tokens", "token", []base{baseInput}},
	CachedTokens:             {"cached_tokens", "token", []base{baseCacheRead, baseCacheHit, baseInput}},
	CacheCreationTokens:      {"cache_creation_tokens", "token", []base{baseCacheCreation, baseInput}},
	CacheCreation1hTokens:    {"cache_creation_1h_tokens", "token", []base{baseCacheCreation1h, baseCacheCreation, baseInput}},
	InputAudioTokens:         {"input_audio_tokens", "token", []base{baseInputAudio, baseInput}},
	CachedAudioTokens:        {"cached_audio_tokens", "token", []base{baseCacheReadAudio, baseInputAudio, baseInput}},
	CacheCreationAudioTokens: {"cache_creation_audio_tokens", "token", []base{baseCacheCreationAudio, baseInputAudio, baseInput}},
	InputImageTokens:         {"input_image_tokens", "token", []base{baseInputImageToken, baseInput}},
	OutputTokens:             {"output_tokens", "token", []base{baseOutput}},
	ReasoningTokens:          {"reasoning_tokens", "token", []base{baseReasoning, baseOutput}},
	OutputAudioTokens:        {"output_audio_tokens", "token", []base{baseOutputAudio, baseOutput}},
	OutputImageTokens:        {"output_image_tokens", "token", []base{baseOutputImageToken, baseOutput}},
	OutputVideoTokens:        {"output_video_tokens", "token", []base{baseOutputVideo, baseOutput}},
	InputImages:              {"input_images", "image", []base{baseInputImage}},
	OutputImages:             {"output_images", "image", []base{baseOutputImage}},
	InputSeconds:             {"input_seconds", "second", []base{baseInputSecond}},
	OutputSeconds:            {"output_seconds", "second", []base{baseOutputSecond}},
	InputAudioSeconds:        {"input_audio_seconds", "second", []base{baseInputAudioSecond}},
	InputVideoSeconds:        {"input_video_seconds", "second", []base{baseInputVideoSecond}},
	InputCharacters:          {"input_characters", "character", []base{baseInputCharacter}},
	OutputCharacters:         {"output_characters", "character", []base{baseOutputCharacter}},
	Queries:                  {"queries", "query", []base{baseQuery}},
	SearchQueries:            {"search_queries", "query", []base{baseSearchMedium}},
	SearchQueriesLow:         {"search_queries_low", "query", []base{baseSearchLow}},
	SearchQueriesHigh:        {"search_queries_high", "query", []base{baseSearchHigh}},
	CacheCreation12hTokens:   {"cache_creation_12h_tokens", "token", []base{baseCacheCreation12h, baseCacheCreation, baseInput}},
	CachedImageTokens:        {"cached_image_tokens", "token", []base{baseCacheReadImage, baseCacheRead, baseCacheHit, baseInputImageToken, baseInput}},
	InputVideoTokens:         {"input_video_tokens", "token", []base{baseInputVideo, baseInput}},
	FileSearches:             {"file_searches", "query", []base{baseFileSearch}},
	Containers:               {"containers", "session", []base{baseContainer}},
	CodeExecutions:           {"code_executions", "call", []base{baseCodeExecution}},
	WebFetches:               {"web_fetches", "call", []base{baseWebFetch}},
	MapsQueries:              {"maps_queries", "query", []base{baseMaps}},
	OutputPixels:             {"output_pixels", "pixel", []base{baseOutputPixel, baseInputPixel}},
	OutputVideoSeconds:       {"output_video_seconds", "second", []base{baseOutputVideoSecond, baseOutputSecond}},
	Pages:                    {"pages", "page", []base{basePage}},
}

// String returns the id of the usage's capability, or "" for an unknown number.
func (u Usage) String() string {
	if u < usages {
		return usageTable[u].name
	}
	return ""
}

// UsageOf returns the usage of a capability, or zero. It allocates nothing.
func UsageOf(capability []byte) Usage {
	for u := InputTokens; u < usages; u++ {
		if usageTable[u].name == string(capability) {
			return u
		}
	}
	return 0
}

// Usages yields every usage, in the order of its numbers.
func Usages(yield func(Usage) bool) {
	for u := InputTokens; u < usages; u++ {
		if !yield(u) {
			return
		}
	}
}

// Extended reports whether u is unknown at cluster version 1.
func (u Usage) Extended() bool { return u > SearchQueriesHigh }

// Unit returns what one of u is.
func (u Usage) Unit() string { return usageTable[u].unit }

// Decimals returns the decimals of u as a built-in capability: times are counted in milliseconds.
func (u Usage) Decimals() uint8 {
	if u.seconds() {
		return 3
	}
	return 0
}

// seconds reports whether u is a duration, whose capability may have decimals.
func (u Usage) seconds() bool { return u.Unit() == "second" }

// fee reports whether u is a fee for a tool, which does not depend on speed or region.
func (u Usage) fee() bool { return u.Unit() == "query" || u.Unit() == "session" || u.Unit() == "call" }

// webSearch reports whether u counts web searches.
func (u Usage) webSearch() bool { return u >= SearchQueries && u <= SearchQueriesHigh }

// usageSet has bit u for usage u. Bit 0 stands for tokens that are not split into input and output.
type usageSet uint64

// everyUsage does not compile once there are more usages than bits.
const everyUsage usageSet = 1<<usages - 1

func setOf(list ...Usage) (s usageSet) {
	for _, u := range list {
		s |= 1 << u
	}
	return s
}

// Quantities are the amounts of one call that may have prices. The zero value has none.
type Quantities struct {
	amounts  [usages]int64
	decimals [usages]uint8
	odd      usageSet // usages with an amount that is not a whole number of units
}

// Set sets the amount of a usage to amount / 10^decimals units. amount is between 0 and 10^18, and
// decimals at most 18. If a usage is counted in whole units, an amount with decimals has no price.
func (q *Quantities) Set(u Usage, amount int64, decimals uint8) {
	if decimals != 0 && !u.seconds() {
		if amount != 0 {
			q.odd |= setOf(u)
		}
		return
	}
	q.amounts[u], q.decimals[u] = amount, decimals
}

// SetTotal counts as input the tokens of a total that are neither input nor output, and reports whether there are any.
// The output price would overcharge most calls several times. Set the other amounts first.
func (q *Quantities) SetTotal(tokens int64) (hasRest bool) {
	a := &q.amounts
	if q.odd&(setOf(InputTokens)|setOf(OutputTokens)) != 0 {
		return false // they have no price, and neither has their total
	}
	outputParts := a[ReasoningTokens] + a[OutputAudioTokens] + a[OutputImageTokens] + a[OutputVideoTokens]
	input := tokens - max(a[OutputTokens], outputParts)
	if input <= a[InputTokens] {
		return false
	}
	a[InputTokens] = input
	return true
}

// SetUnsplit is SetTotal for clusters before version 13. The total has no price, unless the call also has input or
// output tokens.
func (q *Quantities) SetUnsplit(tokens int64) {
	if tokens > 0 && q.amounts[InputTokens] == 0 && q.amounts[OutputTokens] == 0 {
		q.odd |= 1
	}
}

// dropExtended forgets the usages that cluster version 1 does not price.
func (q *Quantities) dropExtended() {
	clear(q.amounts[SearchQueriesHigh+1:])
	q.odd &= 1<<(SearchQueriesHigh+1) - 1
}

// findOverlap counts image tokens as cached if they and the cached tokens do not fit into the input
// side by side. Some providers report both without saying how many are both.
func (q *Quantities) findOverlap() {
	a := &q.amounts
	if a[CachedImageTokens] == 0 && a[InputTokens] >= max(a[CachedTokens], a[InputImageTokens]) {
		a[CachedImageTokens] = max(0, a[CachedTokens]+a[InputImageTokens]-a[InputTokens])
	}
}

// ReasoningToText makes the output plain text if all of it is reasoning, and reports whether it was.
func (q *Quantities) ReasoningToText() bool {
	a := &q.amounts
	if a[ReasoningTokens] == 0 || a[ReasoningTokens] != a[OutputTokens] {
		return false
	}
	a[ReasoningTokens] = 0
	return true
}

// inputParts are the usages that count in input_tokens, too.
var inputParts = []Usage{CachedTokens, CacheCreationTokens, CacheCreation1hTokens, CacheCreation12hTokens, InputAudioTokens,
	CachedAudioTokens, CacheCreationAudioTokens, InputImageTokens, CachedImageTokens, InputVideoTokens}

// split subtracts the parts from the wholes, so that nothing is charged twice. It returns the
// call's input, parts included, or MaxCost if that is less.
func (q *Quantities) split() (input int64) {
	a := &q.amounts
	without := func(whole Usage, parts ...Usage) {
		for _, p := range parts {
			a[whole] = max(0, a[whole]-a[p])
		}
	}
	without(InputAudioTokens, CachedAudioTokens, CacheCreationAudioTokens)
	without(InputImageTokens, CachedImageTokens)
	without(CachedTokens, CachedAudioTokens, CachedImageTokens)
	without(CacheCreationTokens, CacheCreation1hTokens, CacheCreation12hTokens, CacheCreationAudioTokens)
	without(InputTokens, inputParts...)
	without(OutputTokens, ReasoningTokens, OutputAudioTokens, OutputImageTokens, OutputVideoTokens)
	input = a[InputTokens]
	for _, u := range inputParts {
		input = min(MaxCost, input+a[u])
	}
	return input
}
