package provider

import (
	"bytes"
	"encoding/json"
)

// maxText bounds the text that is kept of an answer. It is counted if the answer does not tell its
// usage.
const maxText = 256 << 10

// Answer is what an answer has told about itself.
type Answer struct {
	ID     string // of the answer at the provider
	Model  string // that made it, with its date
	Tier   string // at which it is billed
	Usage  Usage
	Told   bool // Usage is final; otherwise it is what was told until the answer broke off
	Final  bool // Usage was told after all output, so no more is made
	Ended  bool // the answer came to its end
	Failed bool // it ended with an error
	// Pending: the response is still being made, and its usage can be asked for by its ID.
	Pending bool

	made int64  // tokens of the output, roughly
	text []byte // of the output, the first maxText bytes
	rest int64  // tokens after that, roughly

	heard int64 // milliseconds that it takes to say a transcript
}

// Made returns roughly how many output tokens have come.
func (a *Answer) Made() int64 { return a.made }

// Counted returns the number of output tokens, counted from their text. count knows a model's
// vocabulary; nil: Estimate.
func (a *Answer) Counted(count func(model, text string) int64) int64 {
	if count == nil || len(a.text) == 0 {
		return a.made
	}
	return count(a.Model, string(a.text)) + a.rest
}

// say adds a piece of output, still escaped as in JSON.
func (a *Answer) say(piece []byte) {
	n := Estimate(piece)
	a.made += n
	if n > 0 {
		a.Told, a.Final = false, false // what was told before does not have it
	}
	if len(a.text)+len(piece) > maxText {
		a.rest += n
		return
	}
	if bytes.IndexByte(piece, '\\') < 0 {
		a.text = append(a.text, piece...)
		return
	}
	var s string
	if json.Unmarshal(bytes.Join([][]byte{{'"'}, piece, {'"'}}, nil), &s) == nil {
		a.text = append(a.text, s...)
	}
}

// sayAll adds all output in a part of an answer.
func (a *Answer) sayAll(b []byte) {
	_ = eachString(b, func(name, s []byte) {
		switch string(name) {
		case "content", "text", "refusal", "reasoning_content", "reasoning", "thinking", "arguments", "partial_json", "name":
			a.say(s)
		}
	})
}

// ReadAnswer reads an answer that came in one piece.
func ReadAnswer(r *Request, body []byte) *Answer {
	a := &Answer{Ended: true}
	a.describe(body)
	usage := member(body, "usage")
	switch {
	case r.Endpoint.Free:
		a.Told = true
	case !isNull(usage) && r.Endpoint.Dialect == Anthropic:
		a.Usage, a.Told = anthropicUsage(usage, Usage{}), true
	case !isNull(usage):
		a.Usage, a.Told = r.Endpoint.usage(usage), true
		a.countSearches(member(body, "output"))
	case r.Endpoint.kind == transcript:
		a.readTranscript(body)
	case r.Endpoint.kind == images: // a model that is billed by the picture tells nothing else
		_ = elements(member(body, "data"), func([]byte) bool { a.Usage.Images++; return true })
		a.Told = true
	default:
		a.Pending = a.pending(member(body, "status"))
		for _, name := range []string{"choices", "output", "content"} {
			a.sayAll(member(body, name))
		}
	}
	return a
}

// describe reads an answer's id, model and tier.
func (a *Answer) describe(b []byte) {
	_ = members(b, func(name, value []byte) bool {
		switch string(name) {
		case "id":
			keep(&a.ID, value)
		case "model":
			keep(&a.Model, value)
		case "service_tier":
			keep(&a.Tier, value)
		}
		return true
	})
}

// keep sets s to a string, unless it has that value already. In a stream it nearly always has.
func keep(s *string, value []byte) {
	if len(value) > 2 && value[0] == '"' && string(value[1:len(value)-1]) != *s {
		*s = unquote(value)
	}
}

func (a *Answer) pending(status []byte) bool {
	s := unquote(status)
	return s == "queued" || s == "in_progress"
}

// countSearches counts the web searches among a response's items. They are billed one by one, and
// no usage object has them.
func (a *Answer) countSearches(output []byte) {
	_ = elements(output, func(item []byte) bool {
		if unquote(member(item, "type")) == "web_search_call" {
			a.Usage.Searches++
		}
		return true
	})
}
