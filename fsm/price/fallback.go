package price

// The hazard: a price map leaves out what its vendor does not price apart. Google has one price for all cached input of most
// models, and xAI one for all input of a long prompt. The order of usageTable would charge such tokens as fresh audio,
// or as the images of a short prompt.
//
// So media that cost what text does are text: in the cache, and in a long prompt.

// billedAs returns the usage whose price counts for u, in a call with so much input. It marks cached media whose price is
// only guessed. d may be nil.
func (m *Model) billedAs(u Usage, input int64, d *Detail) Usage {
	var medium base
	text := InputTokens
	switch u {
	case InputAudioTokens, InputImageTokens, InputVideoTokens:
		medium = usageTable[u].bases[0]
	case CachedAudioTokens:
		medium, text = baseInputAudio, CachedTokens
	case CachedImageTokens:
		medium, text = baseInputImageToken, CachedTokens
	case CacheCreationAudioTokens:
		medium, text = baseInputAudio, CacheCreationTokens
	default:
		return u
	}
	own, isText := m.findBase(usageTable[u].bases[0], Standard, input), m.costsAsText(medium)
	switch {
	case own != nil && text == InputTokens:
		plain := m.findBase(baseInput, Standard, input)
		if lacksLongPrice := isText && own.field.over() < plain.field.over(); lacksLongPrice {
			return text
		}
	case own != nil:
	case u == CachedAudioTokens && m.listsAudioReadsAsWrites():
		return CacheCreationAudioTokens
	case isText:
		return text
	case text == CachedTokens && m.first(baseCacheRead, baseCacheHit) != nil:
		mark(d, u.String(), "")
	}
	return u
}

// costsAsText reports whether fresh input of a medium has no price of its own, or that of text.
func (m *Model) costsAsText(medium base) bool {
	own, text := m.first(medium), m.first(baseInput)
	if text == nil {
		return false
	}
	return own == nil || own.value == text.value
}

// listsAudioReadsAsWrites reports whether writing audio to the cache is listed below fresh audio, which no vendor bills.
// LiteLLM's map has the cached audio of gpt-4o-mini-realtime-preview there, as genai-prices 0.4.2 shows.
func (m *Model) listsAudioReadsAsWrites() bool {
	write, fresh := m.first(baseCacheCreationAudio), m.first(baseInputAudio)
	return write != nil && fresh != nil && write.isBelow(fresh)
}

func (p *fixedPrice) isBelow(other *fixedPrice) bool {
	if p.hi != other.hi {
		return p.hi < other.hi
	}
	return p.lo < other.lo
}

// billedTier returns the tier whose prices count for a call of a tier. Groq's flex has the standard price:
// https://console.groq.com/docs/flex-processing
func (m *Model) billedTier(tier Tier) Tier {
	if tier == Flex && m.entry.Provider == "groq" && !m.hasTier(Flex) {
		return Standard
	}
	return tier
}
