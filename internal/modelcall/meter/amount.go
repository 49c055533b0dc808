package meter

import (
	"maps"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// A reservation stays ahead of its stream, so that the stream can be ended while it is still covered.
// After a provider has been told to stop, it goes on for a moment and bills that.
const (
	NoticeTime = 100 * time.Millisecond // how long a provider takes to stop
	minNotice  = 16                     // tokens that it makes in that time, at least
	minGrowth  = 64                     // tokens; a smaller step would make a stream ask all the time
)

// Amount is what a call takes from its budgets while it runs: all of its input, and its output in steps.
type Amount struct {
	input     int64
	cached    int64         // of input, reserved at the cached price
	sound     int64         // of input, reserved at the price of audio
	heard     int64         // of cached, reserved at the price of cached audio
	writesFor time.Duration // the rest of input is reserved as written to a cache that lasts so long; 0: as plain input
	output    int64         // tokens so far
	images    int64         // of output, reserved at the price of images
	video     bool          // images stands for video, and is reserved at its price
	embedded  int64         // images that are billed by the piece as input
	queries   int64         // searches of a reranking
	audio     bool          // all of output is reserved at the price of audio
	reasons   bool          // all of output may be reasoning, which a budget may count
	limit     int64         // the most output tokens that can come; 0: unknown
	media     Usage         // of a call for pictures or sound, in place of the others; it does not grow
	fees      Usage         // uses of hosted tools
}

// Output returns the output tokens.
func (m *Amount) Output() int64 { return m.output }

// OnCache reports whether some input is reserved at the cached price.
func (m *Amount) OnCache() bool { return m.cached > 0 }

// Reasons reports whether the output is reserved as reasoning.
func (m *Amount) Reasons() bool { return m.reasons }

// AsReasoning returns the amount with its output as reasoning.
func (m *Amount) AsReasoning() Amount {
	u := *m
	u.reasons = true
	return u
}

func (m *Amount) onlyText() bool { return m.media == nil && !m.audio && m.images == 0 }

// Covering returns what m must grow to for a call that now wants another amount, as at another provider.
func (m *Amount) Covering(wanted Amount) Amount {
	u := m.union(wanted)
	u.limit = wanted.limit // a translation has that of its provider's model
	return u
}

// union returns an amount that covers both m and o, and that m can grow to. Tokens that m has at the cached
// price stay so; if o needs them at the full price, they are reserved a second time.
func (m *Amount) union(o Amount) Amount {
	u := *m
	if o.media != nil {
		u.media = maps.Clone(o.media)
		for name, amount := range m.media {
			u.media[name] = max(u.media[name], amount)
		}
		return u
	}
	fresh := max(m.input-m.cached, o.input-o.cached)
	u.cached = max(m.cached, o.input-fresh)
	u.input, u.output, u.writesFor = fresh+u.cached, max(m.output, o.output), max(m.writesFor, o.writesFor)
	u.reasons, u.sound, u.queries = m.reasons || o.reasons, max(m.sound, o.sound), max(m.queries, o.queries)
	u.heard = min(u.cached, max(m.heard, o.heard))
	if u.images = max(m.images, o.images); o.fees != nil {
		u.fees = o.fees
	}
	return u
}

// withCached returns m with the same input, of which a prefix is reserved at the cached price.
func (m *Amount) withCached(p Prefix) Amount {
	u := *m
	u.cached = min(p.Cached, m.input)
	u.heard = min(p.Audio, u.cached, m.sound)
	u.sound -= u.heard
	return u
}

// Beyond returns what u has more than reserved.
func Beyond(u, reserved Usage) Usage {
	more := Usage{}
	for name, amount := range u {
		if amount > reserved[name] {
			more[name] = amount - reserved[name]
		}
	}
	return more
}

// Usage returns the amount by capability.
func (m *Amount) Usage() Usage {
	if m.media != nil {
		return m.media
	}
	all := m.tokens().Amounts()
	maps.Copy(all, m.fees)
	return all
}

func (m *Amount) tokens() provider.Usage {
	u := provider.Usage{Input: m.input, Cached: m.cached, InputAudio: m.sound + m.heard, CachedAudio: m.heard, Output: m.output, OutputImage: m.images, InputImages: m.embedded, Queries: m.queries}
	if m.video {
		u.OutputImage, u.OutputVideo = 0, m.images
	}
	if m.audio {
		u.OutputAudio = m.output - m.images
	}
	if m.reasons {
		u.Reasoning = m.output - m.images - u.OutputAudio
	}
	if m.writesFor > 0 {
		u.CacheCreation = m.input - m.cached
	}
	if m.writesFor > time.Hour {
		u.CacheCreation12h = u.CacheCreation
	} else if m.writesFor == time.Hour {
		u.CacheCreation1h = u.CacheCreation
	}
	return u
}

// ignoresLimit reports whether an estimate of the output is further beyond its limit than an estimate can be wrong.
func ignoresLimit(made, limit int64) bool { return made > limit+limit/4+minNotice }

// next returns how many more tokens the amount needs after made tokens, at rate tokens a second. It adds step
// tokens, or the least that makes sense. inTime reports whether they can be asked for while the stream goes on.
func (m *Amount) next(made int64, rate float64, step int64) (add int64, inTime bool) {
	notice := noticeTokens(rate)
	left, limit := m.output-made, m.limit
	if ignoresLimit(made, limit) {
		limit = 0
	}
	if m.media != nil || left >= max(2*notice, step/8) || limit > 0 && m.output >= limit {
		return 0, true
	}
	add = max(minGrowth, 2*notice, step) + m.shortfall(made, rate)
	if limit > 0 {
		add = min(add, limit-m.output)
	}
	return add, left >= notice
}

// noticeTokens returns what a provider makes at rate tokens a second before it stops.
func noticeTokens(rate float64) int64 { return max(minNotice, int64(rate*NoticeTime.Seconds())) }

// shortfall returns what the amount lacks to cover a response that is told to stop after made tokens.
func (m *Amount) shortfall(made int64, rate float64) int64 {
	return max(0, made+noticeTokens(rate)-m.output)
}
