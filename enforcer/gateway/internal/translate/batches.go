package translate

import (
	"errors"
	"iter"
	"slices"
	"strings"
)

// maxBatchParts bounds the calls that one request for embeddings becomes. They are made one after the other.
const maxBatchParts = 32

// SplitBatch yields a request for embeddings as several, with at most size texts each.
func SplitBatch(body []byte, size int) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		root, _ := parse(body) // Request has read it
		input := root.get("input")
		for texts := range slices.Chunk(slices.Collect(input.elements()), size) {
			var w writer
			w.put(`[`)
			for _, one := range texts {
				w.put(`%`, one)
			}
			w.put(`]`)
			var e edits
			if e.replace(input, w.b); !yield(e.apply(body)) {
				return
			}
		}
	}
}

// BatchSize returns how many texts a request for embeddings has, and the least bytes that the vector of each takes in JSON.
func BatchSize(body []byte) (texts, vectorBytes int64) {
	const (
		usualDimensions  = 384     // the fewest that a model has unasked
		geminiDimensions = 3072    // https://ai.google.dev/gemini-api/docs/embeddings
		mostDimensions   = 1 << 16 // a provider refuses more
		packedBytes      = 5       // of a number in base64
		decimalBytes     = 10      // of a float32 below 1, with its comma
	)
	root, _ := parse(body) // Request has read it
	for range root.get("input").elements() {
		texts++
	}
	dimensions := root.get("dimensions").count()
	if dimensions <= 0 || dimensions > mostDimensions {
		dimensions = usualDimensions
		if strings.Contains(root.get("model").str(), "gemini-embedding") {
			dimensions = geminiDimensions
		}
	}
	if root.get("encoding_format").str() == "base64" {
		return texts, dimensions * packedBytes
	}
	return texts, dimensions * decimalBytes
}

// Batch joins the responses to the parts of a request for embeddings.
type Batch struct {
	w               writer
	model           string
	vectors, tokens int64
}

// Add appends the response to the next part.
func (b *Batch) Add(response []byte) error {
	v, _ := parse(response) // then it has no data
	switch model := v.get("model").str(); {
	case v.get("data").empty():
		return errors.New("one of the provider's responses has no embeddings")
	case b.vectors == 0:
		b.model = model
		b.w.put(`{"object":"list","model":%,"data":[`, model)
	case model != b.model: // after a failover or a fallback
		return errors.New("its texts were embedded by different models, whose vectors cannot be compared")
	}
	before := b.vectors
	for item := range v.get("data").elements() {
		b.w.put(`{"object":"embedding","index":%,"embedding":%}`, before+item.get("index").count(), item.get("embedding"))
		b.vectors++
	}
	b.tokens += v.get("usage", "prompt_tokens").count()
	return nil
}

// BytesPerVector returns the mean size of the vectors that have been added.
func (b *Batch) BytesPerVector() int64 { return max(1, int64(len(b.w.b))/max(1, b.vectors)) }

// End returns the response to the whole request.
func (b *Batch) End() []byte {
	b.w.put(`],"usage":{"prompt_tokens":%,"total_tokens":%}}`, b.tokens, b.tokens)
	return b.w.b
}
