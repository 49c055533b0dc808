package provider

import (
	"bytes"
	"slices"
)

// invoke is the format of Bedrock's InvokeModel: each model's own. Claude's is Anthropic's, and is read as
// that. Of any other only the size is read, and Bedrock's own counts are its usage.
type invoke struct{}

// Members that Bedrock adds to a model's own response.
const (
	metricsName     = "amazon-bedrock-invocationMetrics"
	guardrailAction = "amazon-bedrock-guardrailAction"
)

func (invoke) readRequest(r *Request) error {
	e := r.Endpoint
	defer func() { r.Stream = e.streams }()
	if r.hasParameter("anthropic_version") {
		claude := *e
		claude.kind, claude.format = messages, nil
		r.Endpoint = &claude
		return r.eachParameter(decisive, r.readField)
	}
	return r.eachParameter(decisive, func(name string, value []byte) error {
		if e.InputOnly() && r.readEmbedded(name, value) {
			return nil
		}
		switch name {
		case "model":
			return r.readField(name, value)
		case "max_tokens", "max_completion_tokens", "max_gen_len", "max_tokens_to_sample":
			r.Limit = max(r.Limit, integer(value))
		case "inferenceConfig", "textGenerationConfig":
			r.Limit = max(r.Limit, integer(member(value, "maxTokens")), integer(member(value, "max_new_tokens")), integer(member(value, "maxTokenCount")))
		case "n", "num_generations":
			r.Choices = max(r.Choices, integer(value))
		default:
			r.Input += r.prompt.read(value, name == "messages")
		}
		return nil
	})
}

// readEmbedded reads a parameter of an embedding model that has an image, audio or video, and reports whether it has
// no text. An image is billed by the piece. Audio and video are billed by the second, which no response counts.
func (r *Request) readEmbedded(name string, value []byte) (noText bool) {
	switch name {
	case "inputImage": // Titan
		if !isEmpty(value) {
			r.media.embedded = 1
		}
		return true
	case "singleEmbeddingParams": // Nova
		if image := member(value, "image"); !isEmpty(image) {
			r.media.embedded = 1
			if unquote(member(image, "detailLevel")) == "DOCUMENT_IMAGE" { // it costs more than the price book says
				r.marks.add("input.document_image")
			}
		}
		for _, form := range [...]string{"audio", "video"} {
			if !isEmpty(member(value, form)) {
				r.marks.add("input", form)
			}
		}
		return isEmpty(member(value, "text"))
	case "inputType": // Marengo
		switch form := unquote(value); form {
		case "image", "text_image":
			r.media.embedded = 1
		case "audio", "video", "multi_input":
			r.marks.add("input", form)
		}
	}
	return false
}

// InputImages returns how many images of the request are billed by the piece.
func (r *Request) InputImages() int64 { return r.media.embedded }

func (a *Answer) readGuardrailAction(action []byte) {
	a.intervened = a.intervened || string(action) == `"INTERVENED"`
}

func (invoke) readAnswer(a *Answer, r *Request, body []byte) {
	var textTokens []byte
	a.Broken = members(body, func(name, value []byte) bool {
		switch string(name) {
		case guardrailAction:
			a.readGuardrailAction(value)
		case "inputTextTokenCount":
			textTokens = value
		}
		return true
	}) != nil
	a.hasOutput = true
	a.report.marks.add("usage.missing") // until the headers are read
	if !r.Endpoint.InputOnly() {
		a.sayInvoked(body)
	} else if textTokens != nil {
		a.readInvocation(r, slices.Concat([]byte(`{"inputTokenCount":`), textTokens, []byte("}")))
	}
}

func (invoke) readEvent(s *Stream, _, d []byte) {
	if !s.hasOutput {
		s.hasOutput = true
		s.report.marks.add("usage.missing") // until the last chunk
		s.compose(s.request)
	}
	s.sayInvoked(d)
}

// sayInvoked adds the output of any of Bedrock's models.
func (a *Answer) sayInvoked(b []byte) {
	_ = eachString(b, func(name, s []byte) {
		switch string(name) {
		case "text", "content", "generation", "outputText", "completion", "arguments", "input", "reasoning_content":
			a.say(s)
		}
	})
}

// invokedChunk reads what an invoked model has sent in one frame. The last has Bedrock's counts.
func (s *Stream) invokedChunk(d []byte) {
	r := s.request
	if f := r.Endpoint.format; f != nil {
		f.readEvent(s, nil, d)
	} else {
		s.message(d)
	}
	if bytes.Contains(d, []byte(guardrailAction)) {
		s.readGuardrailAction(member(d, guardrailAction))
	}
	if s.HasFinalUsage() || !bytes.Contains(d, []byte(metricsName)) {
		return
	}
	if metrics := member(d, metricsName); metrics != nil {
		s.Ended = true
		s.readInvocation(r, metrics)
		s.compose(r)
	}
}

var invocationFields = fields{
	"inputTokenCount": amount(slotInput), "outputTokenCount": amount(slotOutput),
	"cacheReadInputTokenCount": amount(slotCached), "cacheWriteInputTokenCount": amount(slotWritten),
	"invocationLatency": timing, "firstByteLatency": timing,
}

// readInvocation takes Bedrock's own counts for the usage.
func (a *Answer) readInvocation(r *Request, metrics []byte) {
	a.readUsageWith("usage", invocationFields, metrics, nil)
	if a.Told, a.Interim = a.believable(r), false; !a.Told {
		a.report.marks.add("usage.missing")
	}
}
