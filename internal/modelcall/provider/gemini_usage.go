package provider

import (
	"bytes"
)

var geminiFields = fields{
	"promptTokenCount":           amount(slotInput), // with what was cached
	"cachedContentTokenCount":    amount(slotCached),
	"candidatesTokenCount":       amount(slotOutput), // without the thoughts
	"thoughtsTokenCount":         amount(slotReasoning),
	"totalTokenCount":            amount(slotTotal),
	"toolUsePromptTokensDetails": included,
}

// The slots of each modality in the lists of a usage object. Text and documents are what remains.
var (
	promptModalities = map[string]slot{"AUDIO": slotInputAudio, "IMAGE": slotInputImage, "VIDEO": slotInputVideo}
	cacheModalities  = map[string]slot{"AUDIO": slotCachedAudio, "IMAGE": slotCachedImage, "VIDEO": slotInputVideo}
	outputModalities = map[string]slot{"AUDIO": slotOutputAudio, "IMAGE": slotOutputImage, "VIDEO": slotOutputVideo}
)

func (a *Answer) readGeminiUsage(usage []byte) {
	a.readGoogleUsage("usageMetadata", geminiFields, usage)
}

// readGoogleUsage reads the usage of generateContent or of an interaction. Its input lacks that of tools, and its output the thoughts.
func (a *Answer) readGoogleUsage(root string, table fields, usage []byte) {
	var tools, cache counts
	a.readUsageWith(root, table, usage, func(now *report, name, value []byte) bool {
		switch string(name) {
		case "toolUsePromptTokenCount", "total_tool_use_tokens":
			now.readInto(&tools, slotInput, name, value)
		case "promptTokensDetails", "promptTokenDetails", "input_tokens_by_modality":
			now.readModalities(&now.counts, promptModalities, name, value)
		case "cacheTokensDetails", "cached_tokens_by_modality":
			now.readModalities(&cache, cacheModalities, name, value)
		case "candidatesTokensDetails", "output_tokens_by_modality":
			now.readModalities(&now.counts, outputModalities, name, value)
		case "grounding_tool_count":
			a.tools.grounding.readCounts(now, name, value)
		case "trafficType", "serviceTier":
			if tier, _ := TierOf(a.Tier); tier == "" { // with both, the one that is not standard counts
				keep(&a.Tier, value)
			}
		default:
			return false
		}
		return true
	})
	n := &a.report.n
	n[slotInput] += tools.n[slotInput]
	a.tools.grounding.toolTokens = tools.n[slotInput]
	n[slotOutput] += n[slotReasoning]
	n[slotCachedAudio], n[slotCachedImage] = cache.n[slotCachedAudio], cache.n[slotCachedImage]
	n[slotInputVideo] = max(0, n[slotInputVideo]-cache.n[slotInputVideo]) // cached video costs what cached text does
}

// readInto adds an amount to c, and has r mark one that is malformed.
func (r *report) readInto(c *counts, s slot, name, value []byte) {
	own := r.n[s]
	r.n[s] = 0
	r.readAmount(s, value, path{}.with(name))
	read := r.n[s]
	r.n[s] = own
	c.n[s] = min(c.n[s]+read, maxCount)
}

func (r *report) readModalities(c *counts, slots map[string]slot, name, list []byte) {
	_ = elements(list, func(entry []byte) bool {
		modality := bytes.ToUpper(inner(member(entry, "modality")))
		switch string(modality) {
		case "TEXT", "DOCUMENT", "MODALITY_UNSPECIFIED", "":
			return true
		}
		tokens := member(entry, "tokenCount")
		if tokens == nil {
			tokens = member(entry, "tokens")
		}
		if s, known := slots[string(modality)]; known && tokens != nil {
			r.readInto(c, s, name, tokens)
		} else if isNonZero(tokens) {
			r.marks.add(r.root, string(name), string(modality))
		}
		return true
	})
}

// readPredictions reads Vertex's embeddings, each of which has its own count.
func (a *Answer) readPredictions(predictions []byte) {
	a.report = report{root: "predictions"}
	_ = elements(predictions, func(p []byte) bool {
		if tokens := at(p, "embeddings", "statistics", "token_count"); tokens != nil {
			a.report.readInto(&a.report.counts, slotInput, []byte("token_count"), tokens)
		}
		return true
	})
}
