package gateway

import (
	"strings"
	"sync"

	"github.com/tiktoken-go/tokenizer"

	"github.com/bursar-dev/bursar/client/provider"
)

// maxCounted bounds what is counted by vocabulary: a megabyte of one letter takes half a second.
const maxCounted = 64 << 10

// vocabularies are OpenAI's. They take 20 ms and some memory to load, so only a gateway that meets a
// broken stream does.
var vocabularies = struct {
	new, old func() (tokenizer.Codec, error)
}{
	new: sync.OnceValues(func() (tokenizer.Codec, error) { return tokenizer.Get(tokenizer.O200kBase) }),
	old: sync.OnceValues(func() (tokenizer.Codec, error) { return tokenizer.Get(tokenizer.Cl100kBase) }),
}

// count returns the tokens of a text as a model counts them. Anthropic's vocabulary is not public: its
// texts are counted by OpenAI's, which is some percent off.
func count(model, text string) int64 {
	load := vocabularies.new
	if strings.HasPrefix(model, "gpt-3.5") || strings.HasPrefix(model, "gpt-4") && !strings.HasPrefix(model, "gpt-4o") && !strings.HasPrefix(model, "gpt-4.") {
		load = vocabularies.old
	}
	known := text[:min(len(text), maxCounted)]
	rest := provider.Estimate([]byte(text[len(known):]))
	codec, err := load()
	if err != nil {
		return provider.Estimate([]byte(known)) + rest
	}
	n, err := codec.Count(known)
	if err != nil {
		return provider.Estimate([]byte(known)) + rest
	}
	return int64(n) + rest
}
