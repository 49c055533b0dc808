package realtime

import (
	"hash/maphash"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/meter"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// OpenAI's guide to the costs of the Realtime API: a response's input is cached for the next, as long as the instructions, the
// tools and the earlier items stay as they are. That is not promised, and some deployments cache nothing
// (Azure-Samples/aoai-realtime-audio-sdk#109).
const (
	cacheBlock    = 64 // tokens; OpenAI caches whole blocks of text and of audio (openai/openai-dotnet#1045)
	cacheLifetime = 5 * time.Minute
)

// prefix is the beginning of a response's input, in tokens.
type prefix struct{ text, audio int64 }

// cache is what the provider has probably kept of a session's latest response.
type cache struct {
	prefix
	prompt string // that the response was made with
	until  time.Time
	edits  int       // of the conversation's beginning, by the client
	latest [4]uint64 // hashes of the ids of the conversation's last items
	misses bool      // the latest response that should have had a prefix in the cache has not
}

// holds returns the prefix that a response with a prompt should find.
func (c *cache) holds(prompt string, now time.Time) prefix {
	if prompt != c.prompt || !now.Before(c.until) {
		return prefix{}
	}
	return c.prefix
}

var itemSeed = maphash.MakeSeed()

// added takes in an item, if it has an id.
func (c *cache) added(item string) {
	if hash := maphash.String(itemSeed, item); item != "" && !slices.Contains(c.latest[:], hash) {
		copy(c.latest[1:], c.latest[:])
		c.latest[0] = hash
	}
}

// edited takes in that the conversation changes at an item, if there is one. Clients do so at its end all the time, which leaves
// the cache all that comes before.
func (c *cache) edited(item string) {
	if item != "" && !slices.Contains(c.latest[:], maphash.String(itemSeed, item)) {
		c.prefix, c.edits = prefix{}, c.edits+1
	}
}

// keep takes in the input of a response, of which so many tokens were cached.
func (c *cache) keep(b Began, input prefix, cached int64, now time.Time) {
	if expected := b.expected.text + b.expected.audio; expected > 0 {
		c.misses = !meter.Prefix{Cached: expected}.Hit(provider.Usage{Cached: cached})
	}
	if inBlocks := cached%cacheBlock == 0; inBlocks {
		input = prefix{input.text - input.text%cacheBlock, input.audio - input.audio%cacheBlock}
	}
	if b.edits == c.edits {
		c.prefix, c.prompt, c.until = input, b.prompt, now.Add(cacheLifetime)
	}
}
