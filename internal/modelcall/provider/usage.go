package provider

// Usage is what a call used, by the names of the price book.
type Usage struct {
	Input           int64 // all of it, the parts below included
	Cached          int64 // read from a cache
	CacheCreation   int64 // written to one
	CacheCreation1h int64 // of that, to one that lasts an hour
	InputAudio      int64
	InputImage      int64
	Output          int64 // all of it, the parts below included
	Reasoning       int64
	OutputAudio     int64
	OutputImage     int64
	Images          int64 // made, where they are billed by the piece
	Characters      int64 // spoken, where they are billed by the piece
	Millis          int64 // of a recording, where it is billed by its duration
	Searches        int64 // of the web, by the provider

	CacheCreation12h int64 // of CacheCreation, to a cache that lasts 12 hours
	CachedAudio      int64 // in both Cached and InputAudio
	CachedImage      int64 // in both Cached and InputImage
	InputVideo       int64 // of Input
	FileSearches     int64
	Containers       int64 // started
	CodeExecutions   int64
	OutputVideo      int64 // of Output
	InputImages      int64 // sent, where they are billed by the piece
	MapsQueries      int64
	Queries          int64 // of a reranking, where it is billed by the search
}

// The amounts that price a hosted tool.
const (
	nameSearches       = "search_queries"
	nameFileSearches   = "file_searches"
	nameContainers     = "containers"
	nameCodeExecutions = "code_executions"
	nameMapsQueries    = "maps_queries"
)

// A slot is one fact that a usage object can report. The first ones are the fields of Usage.
type slot uint8

const (
	slotInput slot = iota
	slotCached
	slotWritten
	slotWritten1h
	slotWritten12h
	slotInputAudio
	slotInputImage
	slotInputVideo
	slotCachedAudio
	slotCachedImage
	slotOutput
	slotReasoning
	slotOutputAudio
	slotOutputImage
	slotImages
	slotCharacters
	slotMillis
	slotSearches
	slotFileSearches
	slotContainers
	slotCodeExecutions
	slotOutputVideo
	slotInputImages
	slotMapsQueries
	slotQueries

	slotTotal
	slotDollars  // a stated cost, in nano-dollars
	slotTicks    // the same, stated in 1e-10 dollars
	slotCredits  // the same, stated without a currency
	slotUpstream // what the caller's own provider key was billed, besides slotCredits
	slots

	usageSlots = slotTotal
)

var usageNames = [usageSlots]string{
	slotInput: "input_tokens", slotCached: "cached_tokens",
	slotWritten: "cache_creation_tokens", slotWritten1h: "cache_creation_1h_tokens", slotWritten12h: "cache_creation_12h_tokens",
	slotInputAudio: "input_audio_tokens", slotInputImage: "input_image_tokens", slotInputVideo: "input_video_tokens",
	slotCachedAudio: "cached_audio_tokens", slotCachedImage: "cached_image_tokens",
	slotOutput: "output_tokens", slotReasoning: "reasoning_tokens",
	slotOutputAudio: "output_audio_tokens", slotOutputImage: "output_image_tokens",
	slotImages: "output_images", slotCharacters: "input_characters", slotMillis: "input_seconds",
	slotSearches: nameSearches, slotFileSearches: nameFileSearches, slotContainers: nameContainers, slotCodeExecutions: nameCodeExecutions,
	slotOutputVideo: "output_video_tokens", slotInputImages: "input_images", slotMapsQueries: nameMapsQueries, slotQueries: "queries",
}

func (u *Usage) fields() [usageSlots]*int64 {
	return [usageSlots]*int64{
		slotInput: &u.Input, slotCached: &u.Cached,
		slotWritten: &u.CacheCreation, slotWritten1h: &u.CacheCreation1h, slotWritten12h: &u.CacheCreation12h,
		slotInputAudio: &u.InputAudio, slotInputImage: &u.InputImage, slotInputVideo: &u.InputVideo,
		slotCachedAudio: &u.CachedAudio, slotCachedImage: &u.CachedImage,
		slotOutput: &u.Output, slotReasoning: &u.Reasoning,
		slotOutputAudio: &u.OutputAudio, slotOutputImage: &u.OutputImage,
		slotImages: &u.Images, slotCharacters: &u.Characters, slotMillis: &u.Millis,
		slotSearches: &u.Searches, slotFileSearches: &u.FileSearches, slotContainers: &u.Containers, slotCodeExecutions: &u.CodeExecutions,
		slotOutputVideo: &u.OutputVideo, slotInputImages: &u.InputImages, slotMapsQueries: &u.MapsQueries, slotQueries: &u.Queries,
	}
}

// Amounts returns u by capability, with one request and without zeros.
func (u Usage) Amounts() map[string]int64 {
	m := map[string]int64{"requests": 1}
	for i, amount := range u.fields() {
		if *amount > 0 {
			m[usageNames[i]] = *amount
		}
	}
	return m
}

// Add returns the sum of u and v.
func (u Usage) Add(v Usage) Usage {
	sum := u.fields()
	for i, amount := range v.fields() {
		*sum[i] += *amount
	}
	return u
}
