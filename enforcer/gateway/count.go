package gateway

import (
	"strings"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
	"github.com/bursar-dev/bursar/internal/tokenizer"
)

// maxCounted bounds what is counted by vocabulary: a megabyte of one letter takes over a second.
const maxCounted = 64 << 10

// count returns the tokens of a text as a model counts them. Anthropic's vocabulary is not public: its
// texts are counted by OpenAI's, which is some percent off. A gateway loads one when it first needs it.
func count(model, text string) int64 {
	load := tokenizer.O200k
	if strings.HasPrefix(model, "gpt-3.5") || strings.HasPrefix(model, "gpt-4") && !strings.HasPrefix(model, "gpt-4o") && !strings.HasPrefix(model, "gpt-4.") {
		load = tokenizer.Cl100k
	}
	known := text[:min(len(text), maxCounted)]
	return int64(load().Count(known)) + provider.Estimate([]byte(text[len(known):]))
}
