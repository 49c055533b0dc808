package provider

import (
	"bytes"
	"slices"
	"strings"
)

// gemini is the format of Gemini's bodies, at the Gemini API and on Vertex. They are Protocol Buffers in
// JSON, so a name may be camelCase or snake_case, and a number may be a string.
type gemini struct{}

// eachProtoField calls read for the members of an object, by their names in camelCase, and refuses one that
// stands there twice.
func eachProtoField(object []byte, read func(name string, value []byte) error) error {
	var names []string
	return eachField(object, nil, func(name string, value []byte) error {
		camel := camelCase(name)
		if slices.Contains(names, camel) {
			return refuse(name, "The body has %q in two spellings, which is ambiguous. Send one.", camel)
		}
		names = append(names, camel)
		if isNull(value) {
			return nil
		}
		return read(camel, value)
	})
}

func camelCase(name string) string {
	if !strings.Contains(name, "_") {
		return name
	}
	words := strings.Split(name, "_")
	for i, word := range words[1:] {
		if word != "" {
			words[i+1] = strings.ToUpper(word[:1]) + word[1:]
		}
	}
	return strings.Join(words, "")
}

func protoInteger(value []byte) int64 {
	if s := inner(value); s != nil {
		value = unescaped(s)
	}
	return integer(value)
}

func (g gemini) readRequest(r *Request) error {
	r.Stream = r.Endpoint.streams
	return g.readObject(r, r.body, true)
}

func (g gemini) readObject(r *Request, object []byte, top bool) error {
	return eachProtoField(object, func(name string, value []byte) error {
		switch name {
		case "model": // the path decides; a body that says otherwise is corrected
			if r.Endpoint.Cloud == CloudGemini {
				r.modelNames = append(r.modelNames, r.where(value))
			} else if named := unquote(value); !strings.HasSuffix("/"+named, "/"+r.Endpoint.Model) {
				return refuse(name, "The body and the URL name different models. Leave the model out of the body.")
			}
		case "contents", "content", "systemInstruction", "instances":
			r.Input += r.prompt.read(value, name == "contents")
		case "tools":
			r.Input += r.prompt.read(value, false)
			return eachOf(value, func(tool []byte) error { return eachProtoField(tool, r.readGeminiTool) })
		case "generationConfig":
			return eachProtoField(value, r.readGenerationConfig)
		case "serviceTier":
			r.Tier = strings.ToLower(unquote(value))
		case "requests", "generateContentRequest":
			if top {
				return eachOf(value, func(one []byte) error { return g.readObject(r, one, false) })
			}
		}
		return nil
	})
}

func (r *Request) readGenerationConfig(name string, value []byte) error {
	switch name {
	case "maxOutputTokens":
		r.Limit = protoInteger(value)
	case "candidateCount":
		r.Choices = max(r.Choices, protoInteger(value))
	case "responseSchema", "responseJsonSchema":
		r.Input += r.prompt.read(value, false)
	case "responseModalities":
		return eachOf(value, func(one []byte) error { r.makes.read(one); return nil })
	case "imageConfig":
		return eachProtoField(value, func(name string, value []byte) error {
			if name == "imageSize" {
				r.makes.size = strings.ToUpper(unquote(value))
			}
			return nil
		})
	case "routingConfig":
		return refuse("generationConfig.routingConfig", "generationConfig.routingConfig may choose a different model from the one in the URL. Leave it out.")
	case "thinkingLevel": // of an interaction
		r.readReasoning("on")
	case "thinkingConfig":
		return eachProtoField(value, func(name string, value []byte) error {
			switch {
			case name == "thinkingBudget" && string(value) == "0":
				r.readReasoning("none")
			case name == "thinkingBudget", name == "thinkingLevel":
				r.readReasoning("on")
			}
			return nil
		})
	}
	return nil
}

// geminiTools says how each member of a tool is billed. Any other is a hosted tool without a known price.
var geminiTools = map[string]toolKind{
	"functionDeclarations": clientTool, "computerUse": clientTool,
	"codeExecution": freeTool, "urlContext": freeTool, "fileSearch": freeTool, "mcpServers": freeTool,
	"googleSearch": {usage: nameSearches}, "googleSearchRetrieval": {usage: nameSearches}, "googleMaps": {usage: nameMapsQueries},
}

func (r *Request) readGeminiTool(name string, _ []byte) error {
	if kind := geminiTools[name]; !kind.client {
		r.addTool(Tool{plainName(name), kind.usage, kind.free})
	}
	return nil
}

// geminiChunk is a response, or one event of a stream.
type geminiChunk struct {
	candidates, usage []byte
	blocked           bool // the prompt was, so no candidate comes
	err               error
}

func (gemini) open(a *Answer, b []byte) (c geminiChunk) {
	c.err = members(b, func(name, value []byte) bool {
		switch string(name) {
		case "candidates":
			c.candidates = value
		case "usageMetadata":
			c.usage = value
		case "modelVersion":
			keep(&a.Model, value)
		case "responseId":
			keep(&a.ID, value)
		case "promptFeedback":
			c.blocked = member(value, "blockReason") != nil
		case "predictions":
			a.readPredictions(value)
		case "error":
			a.Failed = a.Failed || isError(value)
		default:
			if bytes.Contains(name, []byte("usage")) || bytes.Contains(name, []byte("Usage")) {
				unknown := report{root: string(name)}
				unknown.markNonZero(&a.otherMarks, value, path{}, 0)
			}
		}
		return true
	})
	return c
}

func (g gemini) readAnswer(a *Answer, r *Request, body []byte) {
	c := g.open(a, body)
	a.Broken = c.err != nil
	if !isNull(c.usage) {
		a.readGeminiUsage(c.usage)
	}
	count := a.report.n[slotOutput] == 0 || !a.believable(r)
	_ = elements(c.candidates, func(candidate []byte) bool { a.readCandidate(r, candidate, count); return true })
	if a.Broken && c.candidates == nil && !r.Endpoint.InputOnly() {
		a.sayGemini(append(body[:len(body):len(body)], ` "`...)) // closes a string that was cut
	}
	a.Told = a.believable(r)
}

// readEvent reads a chunk. Any chunk may have the usage so far; only that of the last is all of it.
func (g gemini) readEvent(s *Stream, _, d []byte) {
	r := s.request
	c := g.open(&s.Answer, d)
	if c.err != nil && c.candidates == nil {
		s.sayGemini(d)
	}
	_ = elements(c.candidates, func(candidate []byte) bool {
		made := s.made
		s.noteChoice(made, s.readCandidate(r, candidate, true))
		return true
	})
	s.Ended = c.blocked || s.Finished
	counts := bytes.Contains(c.usage, []byte("Count")) // Vertex sends the tier alone until the end
	if counts {
		s.readGeminiUsage(c.usage)
		s.noteGeminiUsage()
	}
	if counts || s.Ended || bytes.Contains(c.candidates, []byte(`"groundingMetadata"`)) {
		s.compose(r)
	}
}

// noteGeminiUsage takes in usage that has just been read, which is final only at the end.
func (s *Stream) noteGeminiUsage() {
	s.noteUsage(s.believable(s.request), s.Ended)
	s.Told = s.Final
	s.Progress = s.report.n[slotReasoning] // thoughts may be left out until the end
	s.Current = s.report.n[slotOutput]-s.Progress > s.made/2
}

// readCandidate reports whether the candidate is finished. count: its output is measured.
func (a *Answer) readCandidate(r *Request, candidate []byte, count bool) (finished bool) {
	a.hasOutput = a.hasOutput || !isOpening(at(candidate, "content", "parts")) || !isEmpty(member(candidate, "finishReason"))
	_ = members(candidate, func(name, value []byte) bool {
		switch string(name) {
		case "content":
			if count {
				made, thinking := a.made, a.Thinking
				a.Thinking = bytes.Contains(value, []byte(`"thought":`))
				a.sayGemini(value)
				a.Thinking = a.Thinking || thinking && a.made == made
			}
		case "finishReason":
			finished = !isEmpty(value) && string(value) != `"FINISH_REASON_UNSPECIFIED"`
		case "groundingMetadata":
			a.readGrounding(r, value)
		case "urlContextMetadata":
			a.tools.grounding.fetchedURLs = a.tools.grounding.fetchedURLs || !isEmpty(value)
		}
		return true
	})
	return finished
}

func (a *Answer) sayGemini(b []byte) {
	var mimeType []byte
	_ = eachString(b, func(name, s []byte) {
		switch string(name) {
		case "role", "thoughtSignature", "id", "modelVersion", "responseId":
		case "mimeType":
			mimeType = s
		case "data":
			a.sayMedia(mimeType, len(s))
		default:
			a.say(s)
		}
	})
}
