package price

import (
	"strconv"
	"strings"
)

// base is a price field without its tiers. Ledger lines contain the numbers, so they are never
// reused.
type base uint8

const (
	baseInput base = iota + 1
	baseCacheRead
	baseCacheHit
	baseCacheCreation
	baseCacheCreation1h
	baseInputAudio
	baseCacheReadAudio
	baseCacheCreationAudio
	baseInputImageToken
	baseOutput
	baseReasoning
	baseOutputAudio
	baseOutputImageToken
	baseOutputVideo
	baseInputImage
	baseOutputImage
	baseInputSecond
	baseOutputSecond
	baseInputAudioSecond
	baseInputVideoSecond
	baseInputCharacter
	baseOutputCharacter
	baseQuery
	baseSearchLow
	baseSearchMedium
	baseSearchHigh

	// From here on, bases are extended.
	baseCacheCreation12h
	baseCacheReadImage
	baseInputVideo
	baseFileSearch
	baseContainer
	baseCodeExecution
	baseWebFetch
	baseMaps
	baseInputPixel
	baseOutputPixel
	baseOutputVideoSecond
	basePage

	// Multipliers of the other prices. They stand in no term.
	baseFast
	baseGeoUS
	baseGeoEU
	baseHostUS
	baseHostEU
	baseFedRAMP
	baseRegional

	bases = iota + 1
)

// The fields whose values are objects of prices.
const (
	searchContext = "search_context_cost_per_query"
	providerEntry = "provider_specific_entry"
)

// baseTable has the names of each base. A new price key is a constant above and a row here.
var baseTable = [bases]struct {
	name  string // in the map; a point separates an object from its field
	short string // in the compact form
}{
	baseInput:              {"input_cost_per_token", "in"},
	baseCacheRead:          {"cache_read_input_token_cost", "read"},
	baseCacheHit:           {"input_cost_per_token_cache_hit", "hit"},
	baseCacheCreation:      {"cache_creation_input_token_cost", "write"},
	baseCacheCreation1h:    {"cache_creation_input_token_cost_above_1hr", "write1h"},
	baseInputAudio:         {"input_cost_per_audio_token", "in.audio"},
	baseCacheReadAudio:     {"cache_read_input_audio_token_cost", "read.audio"},
	baseCacheCreationAudio: {"cache_creation_input_audio_token_cost", "write.audio"},
	baseInputImageToken:    {"input_cost_per_image_token", "in.image"},
	baseOutput:             {"output_cost_per_token", "out"},
	baseReasoning:          {"output_cost_per_reasoning_token", "reasoning"},
	baseOutputAudio:        {"output_cost_per_audio_token", "out.audio"},
	baseOutputImageToken:   {"output_cost_per_image_token", "out.image"},
	baseOutputVideo:        {"output_cost_per_video_token", "out.video"},
	baseInputImage:         {"input_cost_per_image", "in/image"},
	baseOutputImage:        {"output_cost_per_image", "out/image"},
	baseInputSecond:        {"input_cost_per_second", "in/s"},
	baseOutputSecond:       {"output_cost_per_second", "out/s"},
	baseInputAudioSecond:   {"input_cost_per_audio_per_second", "in.audio/s"},
	baseInputVideoSecond:   {"input_cost_per_video_per_second", "in.video/s"},
	baseInputCharacter:     {"input_cost_per_character", "in/char"},
	baseOutputCharacter:    {"output_cost_per_character", "out/char"},
	baseQuery:              {"input_cost_per_query", "query"},
	baseSearchLow:          {searchContext + ".search_context_size_low", "search.low"},
	baseSearchMedium:       {searchContext + ".search_context_size_medium", "search"},
	baseSearchHigh:         {searchContext + ".search_context_size_high", "search.high"},
	baseCacheCreation12h:   {"cache_creation_input_token_cost_above_12hr", "write12h"},
	baseCacheReadImage:     {"cache_read_input_image_token_cost", "read.image"},
	baseInputVideo:         {"input_cost_per_video_token", "in.video"},
	baseFileSearch:         {"file_search_cost_per_1k_calls", "files/1k"},
	baseContainer:          {"code_interpreter_cost_per_session", "container"},
	baseCodeExecution:      {"code_execution_cost_per_call", "code"},
	baseWebFetch:           {"web_fetch_cost_per_call", "fetch"},
	baseMaps:               {"google_maps_grounding_cost_per_query", "maps"},
	baseInputPixel:         {"input_cost_per_pixel", "in/pixel"},
	baseOutputPixel:        {"output_cost_per_pixel", "out/pixel"},
	baseOutputVideoSecond:  {"output_cost_per_video_per_second", "out.video/s"},
	basePage:               {"ocr_cost_per_page", "page"},
	baseFast:               {providerEntry + ".fast", "*fast"},
	baseGeoUS:              {providerEntry + ".us", "*geo.us"},
	baseGeoEU:              {providerEntry + ".eu", "*geo.eu"},
	baseHostUS:             {"regional_processing_uplift_multiplier_us", "*host.us"},
	baseHostEU:             {"regional_processing_uplift_multiplier_eu", "*host.eu"},
	baseFedRAMP:            {"fedramp_uplift_multiplier", "*fedramp"},
	baseRegional:           {"regional_endpoint_uplift_multiplier", "*regional"},
}

func (b base) multiplier() bool { return b >= baseFast && b <= baseRegional }

// Tier is the service tier of a call.
type Tier uint8

// The tiers. Ledger lines contain the numbers, so they are never reused.
const (
	Standard Tier = iota
	Batch
	Flex
	Priority
	Ultrafast

	tiers = iota
)

var (
	tierNames    = [tiers]string{"standard", "batch", "flex", "priority", "ultrafast"}
	tierSuffixes = [tiers]string{"", "_batches", "_flex", "_priority", "_ultrafast"}
)

// String returns the tier's name: "standard", "batch", "flex", "priority" or "ultrafast".
func (t Tier) String() string {
	if t < tiers {
		return tierNames[t]
	}
	return ""
}

// Extended reports whether t is unknown at cluster version 1.
func (t Tier) Extended() bool { return t > Priority }

// TierOf returns the tier of a name. "fast" is OpenAI's newer name for Priority. It allocates
// nothing.
func TierOf(name []byte) (t Tier, ok bool) {
	if string(name) == "fast" {
		return Priority, true
	}
	for t := range Tier(tiers) {
		if tierNames[t] == string(name) {
			return t, true
		}
	}
	return 0, false
}

// Field is a price field of the map. The zero value is no field.
type Field uint32

// newField returns the field of a base for calls with more than over thousand input tokens.
func newField(b base, over uint16, t Tier) Field {
	return Field(over)<<16 | Field(t)<<8 | Field(b)
}

func (f Field) base() base   { return base(f) }
func (f Field) tier() Tier   { return Tier(f >> 8) }
func (f Field) over() uint16 { return uint16(f >> 16) }

// valid reports whether this version knows the field. A multiplier has no tier and no threshold.
func (f Field) valid() bool {
	return f.base() > 0 && f.base() < bases && f.tier() < tiers && (!f.base().multiplier() || f == Field(f.base()))
}

// Extended reports whether f is unknown at cluster version 1.
func (f Field) Extended() bool { return f.base() > baseSearchHigh || f.tier().Extended() }

// String returns the field's name in the map, or "" if it is not valid. A point separates an object
// from its field.
func (f Field) String() string { return string(f.Append(nil)) }

// Append appends the field's name to dst.
func (f Field) Append(dst []byte) []byte {
	if !f.valid() {
		return dst
	}
	dst = append(dst, baseTable[f.base()].name...)
	if f.over() > 0 {
		dst = append(dst, aboveInfix...)
		dst = strconv.AppendInt(dst, int64(f.over()), 10)
		dst = append(dst, aboveSuffix...)
	}
	return append(dst, tierSuffixes[f.tier()]...)
}

const (
	aboveInfix  = "_above_"
	aboveSuffix = "k_tokens"
)

// ParseField returns the field with a name, in the form of String. ok is false if no usage is
// priced by a field with that name.
func ParseField(name string) (f Field, ok bool) {
	rest, tier := name, Standard
	for t := Batch; t < tiers; t++ {
		if r, found := strings.CutSuffix(rest, tierSuffixes[t]); found {
			rest, tier = r, t
			break
		}
	}
	var over uint64
	if r, found := strings.CutSuffix(rest, aboveSuffix); found {
		if i := strings.LastIndex(r, aboveInfix); i >= 0 {
			var err error
			if over, err = strconv.ParseUint(r[i+len(aboveInfix):], 10, 16); err != nil || over == 0 {
				return 0, false
			}
			rest = r[:i]
		}
	}
	for b := baseInput; b < bases; b++ {
		if baseTable[b].name == rest {
			f = newField(b, uint16(over), tier)
			return f, f.String() == name // each field has exactly one spelling
		}
	}
	return 0, false
}
