package translate

import (
	"encoding/base64"
	"encoding/binary"
	"math"
	"slices"
	"strconv"
)

// embedding is what the response to a request for OpenAI's embeddings needs to know.
type embedding struct {
	inputs    int
	base64    bool
	shortened bool // by Google, which then does not normalize it: https://ai.google.dev/gemini-api/docs/embeddings
}

// translateEmbeddings writes the request for Gemini's batchEmbedContents, Vertex's predict, or one of Bedrock's models.
func (r *request) translateEmbeddings(w *writer, body value) {
	r.embedding = new(embedding)
	inputs := slices.Collect(body.get("input").elements())
	for name, v := range body.members() {
		switch field := name.str(); {
		case field == "input" && v.isString():
			inputs = []value{v}
		case field == "encoding_format":
			r.embedding.base64 = v.str() == "base64"
		case field == "dimensions" && v.set():
			r.number(field, v)
		case field != "model" && field != "input":
			r.other(name, v, "user")
		}
	}
	if r.embedding.inputs = len(inputs); len(inputs) == 0 || slices.ContainsFunc(inputs, func(v value) bool { return !v.isString() }) {
		r.refuse("input", "must be a string or a list of strings. Send text instead of token IDs (in LangChain, set check_embedding_ctx_length=False)")
		return
	}
	form, most := r.target.quirk(quirkEmbeddings), r.target.most(quirkEmbeddingInputs, len(inputs))
	if form == "titan" || form == "nova" || form == "embed_content" {
		most = 1
	}
	if len(inputs) > most && r.err == nil { // one call is one request to the provider, with one line in the ledger
		r.refuse("input", "has %[1]d texts, which is too many. The gateway can split a call into at most %[3]d batches of %[2]d. Send fewer texts in each call (in LangChain, lower chunk_size)",
			len(inputs), most, maxBatchParts)
		if len(inputs) <= most*maxBatchParts {
			r.err.Batch = most
		}
	}
	if r.To == Invoke {
		r.writeBedrockEmbeddings(w, inputs, body.get("dimensions"))
	} else {
		r.writeGoogleEmbeddings(w, inputs, body.get("dimensions"))
	}
}

func (r *request) writeGoogleEmbeddings(w *writer, inputs []value, dimensions value) {
	r.embedding.shortened = dimensions.set()
	if r.target.Vertex && r.target.quirk(quirkEmbeddings) == "embed_content" {
		w.put(`{"content":{"parts":[{"text":%}]},"embedContentConfig":{"autoTruncate":false`, inputs[0])
		w.optional("outputDimensionality", dimensions)
		w.put(`}}`)
		return
	}
	if r.target.Vertex {
		w.put(`{"instances":[`)
		for _, input := range inputs {
			w.put(`{"content":%}`, input)
		}
		w.put(`],"parameters":{"autoTruncate":false`) // OpenAI refuses a text that is too long
		w.optional("outputDimensionality", dimensions)
		w.put(`}}`)
		return
	}
	w.put(`{"requests":[`)
	for _, input := range inputs {
		w.put(`{"model":%,"content":{"parts":[{"text":%}]}`, "models/"+r.model, input)
		w.optional("outputDimensionality", dimensions)
		w.put(`}`)
	}
	w.put(`]}`)
}

func (r *request) writeBedrockEmbeddings(w *writer, inputs []value, dimensions value) {
	switch r.target.quirk(quirkEmbeddings) {
	case "cohere":
		w.put(`{"input_type":"search_document","truncate":"NONE","texts":[`)
		for _, input := range inputs {
			w.put(`%`, input)
		}
		w.put(`]`)
		w.optional("output_dimension", dimensions)
	case "nova":
		w.put(`{"taskType":"SINGLE_EMBEDDING","singleEmbeddingParams":{"embeddingPurpose":"GENERIC_INDEX","text":{"truncationMode":"NONE","value":%}`, inputs[0])
		w.optional("embeddingDimension", dimensions)
		w.put(`}`)
	case "titan":
		w.put(`{"inputText":%`, inputs[0])
		w.optional("dimensions", dimensions)
	default:
		r.refuse("model", "names no Titan Text, Nova or Cohere embedding model. Choose one of those, or call this model through Bedrock's InvokeModel API")
	}
	w.put(`}`)
}

func (r *Reply) writeEmbeddings(body value) {
	var vectors []value
	tokens := body.get("usageMetadata", "promptTokenCount").or(body.get("inputTextTokenCount")).count()
	if one := body.get("embedding"); one.set() {
		vectors = append(vectors, one.get("values").or(one))
	}
	for v := range body.get("embeddings", "float").or(body.get("embeddings")).or(body.get("predictions")).elements() {
		v = v.get("embeddings").or(v)
		vectors, tokens = append(vectors, v.get("values").or(v.get("embedding")).or(v)), tokens+v.get("statistics", "token_count").count()
	}
	if len(vectors) != r.embedding.inputs {
		r.malformed("it does not have exactly one embedding for each input")
		return
	}
	w := &r.out
	w.put(`{"object":"list","model":%,"data":[`, r.model)
	for i, vector := range vectors {
		if r.embedding.shortened {
			vector = normalized(vector)
		}
		var packed []byte
		for number := range vector.elements() {
			if !number.isNumber() {
				packed = nil
				break
			}
			packed = binary.LittleEndian.AppendUint32(packed, math.Float32bits(float32(number.float())))
		}
		switch {
		case packed == nil:
			r.malformed("an embedding is not a list of numbers")
			return
		case r.embedding.base64:
			w.put(`{"object":"embedding","index":%,"embedding":%}`, i, text(base64.StdEncoding.AppendEncode(nil, packed)))
		default:
			w.put(`{"object":"embedding","index":%,"embedding":%}`, i, compact(vector))
		}
	}
	if tokens == 0 {
		tokens = r.usage.input
	}
	w.put(`],"usage":{"prompt_tokens":%,"total_tokens":%}}`, tokens, tokens)
}

// normalized returns a vector with the length 1, as OpenAI's have. One that has no length stays as it is.
func normalized(vector value) value {
	sum := 0.0
	for number := range vector.elements() {
		if !number.isNumber() {
			return vector
		}
		sum += number.float() * number.float()
	}
	if sum == 0 || math.IsInf(sum, 0) {
		return vector
	}
	var w writer
	w.put(`[`)
	for number := range vector.elements() {
		w.put(`%`, raw(strconv.AppendFloat(nil, number.float()/math.Sqrt(sum), 'g', -1, 32)))
	}
	w.put(`]`)
	scaled, _ := parse(w.b) // they are finite numbers
	return scaled
}
