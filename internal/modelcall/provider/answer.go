package provider

import (
	"bytes"
	"cmp"
	"encoding/json"
	"unicode/utf8"
)

// maxText bounds the text that is kept of an answer. It is counted if the answer does not tell its
// usage.
const maxText = 256 << 10

// Answer is what an answer has told about itself.
type Answer struct {
	ID      string // of the answer at the provider
	Model   string // that made it, with its date
	Tier    string // at which it is billed
	Usage   Usage
	Told    bool // no output has come after Usage; otherwise it is what was told until the answer broke off
	Interim bool // Usage came before the output had finished, so it may lack some that does not show
	Final   bool // Usage was told after all output, so no more is made
	Ended   bool // the answer came to its end
	Failed  bool // it ended with an error
	// Pending: the response is still being made, and its usage can be asked for by its ID.
	Pending bool
	// Queued: the provider has last said that the response waits in its queue, so nothing is being made.
	Queued bool
	// Withdrawn: the response was cancelled or has failed, and has no output.
	Withdrawn bool

	Speed, Region string // as reported; empty: not reported
	Size, Quality string // of images, likewise
	Extra         []Part // what is billed besides Usage; an estimate for a tool that has not reported yet
	Cost          int64  // nano-dollars that the provider states for the whole call
	CostStated    bool
	Uncertain     []string // what was not understood, such as "usage.foo"; at most 16
	Broken        bool     // the body is not a complete JSON object
	Thinking      bool     // a stream is in the middle of reasoning
	Finished      bool     // a stream has said so of all its choices
	Current       bool     // Usage has all output that has come, though more may have been made
	Progress      int64    // a count of the latest usage that rises while the model reasons; 0: there is none

	ShownReasoning int64 // of Made

	reported
	tools      toolUse
	hasOutput  bool  // more than an empty opening has come: text, reasoning, a tool's use or a stop reason
	onlyOpened bool  // Usage is that of message_start, which Anthropic does not bill if the request fails
	least      int64 // output tokens that a usage object without input has reported

	made int64  // tokens of the output, roughly
	text []byte // of the output, the first maxText bytes
	rest int64  // tokens after that, roughly

	pieces int64 // of the output; each is at least a token, although a tokenizer merges those of a model in a loop

	recountedBytes int   // of text
	recountedMade  int64 // made at that point

	heard  int64 // milliseconds that it takes to say a transcript
	images int64 // that have come within a conversation
	videos int64 // likewise
}

// Made returns roughly how many output tokens have come.
func (a *Answer) Made() int64 { return a.made }

// Recount raises Made to what count says of the latest text, unless that is short words in ASCII. Estimate can be
// three times too low for other scripts and for long words, and counting all text would cost more than passing it on.
func (a *Answer) Recount(count func(model, text string) int64) {
	const leastBytes, longWord = 32, 8
	text := a.text[a.recountedBytes:]
	if count == nil || len(text) < leastBytes {
		return
	}
	if utf8.RuneCount(text) < len(text) || bytes.Count(text, []byte(" "))*longWord < len(text) {
		more := max(0, a.recountedMade+count(a.Model, string(text))-a.made)
		if a.made += more; a.Thinking {
			a.ShownReasoning += more
		}
	}
	a.recountedBytes, a.recountedMade = len(a.text), a.made
}

// Counted returns the number of output tokens, counted from their text. count knows a model's
// vocabulary; nil: Estimate.
func (a *Answer) Counted(count func(model, text string) int64) int64 {
	if count == nil || len(a.text) == 0 {
		return max(a.made, a.least)
	}
	return max(count(a.Model, string(a.text))+a.rest, a.least, a.pieces)
}

// say adds a piece of output, still escaped as in JSON.
func (a *Answer) say(piece []byte) {
	least := int64(min(1, len(piece)))
	n := max(least, Estimate(piece))
	a.pieces += least
	if a.made += n; a.Thinking {
		a.ShownReasoning += n
	}
	if n > 0 {
		a.Told, a.Final, a.CostStated, a.Current = false, false, false, false // what was told before does not have it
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
		if isOutput(name) {
			a.say(s)
		}
	})
}

// isOutput reports whether the strings under a name are text that the model has made.
func isOutput(name []byte) bool {
	switch string(name) {
	case "content", "text", "refusal", "reasoning_content", "reasoning", "thinking", "arguments", "input", "partial_json", "name", "transcript":
		return true
	}
	return false
}

// Unbilled reports whether the response is an error that came before any output or usage. It costs
// nothing, whatever its status.
func (a *Answer) Unbilled() bool { return a.Failed && a.hasCostNothing() }

func (a *Answer) hasCostNothing() bool {
	noUsage := a.Total() == (Usage{}) || a.onlyOpened
	return !a.hasOutput && a.made == 0 && a.Cost == 0 && noUsage && a.report.marks == nil
}

// isOpening reports whether a delta, a block or a list of parts has nothing but its role, its type and empty values.
func isOpening(value []byte) bool {
	empty := true
	switch {
	case isEmpty(value), string(value) == `""`:
	case value[0] == '[':
		_ = elements(value, func(element []byte) bool {
			empty = isFlatOpening(element)
			return empty
		})
	default:
		empty = isFlatOpening(value)
	}
	return empty
}

func isFlatOpening(object []byte) bool {
	empty := true
	err := members(object, func(name, value []byte) bool {
		isTypeOfText := string(name) == "type" && string(value) == `"text"`
		empty = isTypeOfText || string(name) == "role" || isEmpty(value) || string(value) == `""`
		return empty
	})
	return empty && err == nil
}

// envelope has the members of a response, or of one event of a chat, that are read further.
type envelope struct {
	padding []byte // of an event, which hides the length of its text

	usage, toolUsage, svgUsage []byte
	output                     []byte // choices, items, blocks or images
	tools                      []byte
	status, delta, stop        []byte
}

// open reads the members of a response or an event in one pass.
func (a *Answer) open(b []byte) (e envelope, err error) {
	err = members(b, func(name, value []byte) bool {
		switch string(name) {
		case "id":
			keep(&a.ID, value)
		case "model":
			keep(&a.Model, value)
		case "service_tier":
			keep(&a.Tier, value)
		case "size":
			keep(&a.Size, value)
		case "quality":
			keep(&a.Quality, value)
		case "error":
			a.Failed = a.Failed || isError(value)
		case "object", "type":
			a.Failed = a.Failed || string(value) == `"error"`
		case "usage":
			e.usage = value
		case "x_groq":
			if isNull(e.usage) && bytes.Contains(value, []byte(`"usage"`)) {
				e.usage = member(value, "usage")
			}
		case "tool_usage":
			e.toolUsage = value
		case "svg_usage":
			e.svgUsage = value
		case "choices", "output", "content", "data":
			if isEmpty(e.output) {
				e.output = value
			}
		case "tools":
			e.tools = value
		case "status":
			e.status = value
		case "delta":
			e.delta = value
		case "obfuscation":
			e.padding = value
		case "stop_details":
			e.stop = value
		case guardrailAction:
			a.readGuardrailAction(value)
		default:
			if bytes.Contains(name, []byte("usage")) {
				unknown := report{root: string(name)}
				unknown.markNonZero(&a.otherMarks, value, path{}, 0)
			}
		}
		return true
	})
	return e, err
}

// isEmpty reports whether a value is missing, null, or a string, an array or an object with nothing in it.
func isEmpty(value []byte) bool {
	return isNull(value) || len(value) > 1 && ends(value[0]) && space(value, 1) == len(value)-1
}

// isError reports whether the member "error" has one. Some servers always send the member.
func isError(value []byte) bool { return !isEmpty(value) && (value[0] == '{' || value[0] == '"') }

// ReadAnswer reads a whole response. That may be a stream of events, too.
func ReadAnswer(r *Request, body []byte) *Answer {
	if stream, _ := Sniff(body); stream && (r.Stream || r.Endpoint.kind != transcript) && !r.Endpoint.Free {
		return readEvents(r, body)
	}
	a := &Answer{Ended: true}
	body = bytes.TrimPrefix(body, byteOrderMark)
	if f := r.Endpoint.format; f != nil && !r.Endpoint.Free {
		f.readAnswer(a, r, body)
		a.compose(r)
		return a
	}
	e, err := a.open(body)
	if r.Endpoint.Free {
		a.Told = true
		return a
	}
	a.Broken = err != nil && r.Endpoint.kind != transcript && r.Endpoint.kind != speech // those need not be JSON
	a.readOutput(r, e)
	a.readUsage(r, e)
	if r.Endpoint.Path == rerankPath && !a.Broken {
		a.readRanking(r, body)
	}
	if a.report.n[slotOutput] == 0 || a.report.garbled || !a.report.hasInput() {
		a.countOutput(r, e, body)
	}
	a.Pending = (r.Background || a.report.tokens() == 0) && (string(e.status) == `"queued"` || string(e.status) == `"in_progress"`)
	a.Queued = a.Pending && string(e.status) == `"queued"`
	isGivenUp := string(e.status) == `"cancelled"` || string(e.status) == `"failed"`
	a.Withdrawn = isGivenUp && !a.hasOutput
	a.Told = a.Told || a.believable(r) && !a.Pending
	a.compose(r)
	return a
}

// readOutput reads what the output of a whole response shows of hosted tools.
func (a *Answer) readOutput(r *Request, e envelope) {
	a.readStop(e.stop)
	if isEmpty(e.output) {
		return
	}
	a.hasOutput = true
	switch r.Endpoint.kind {
	case responses:
		a.tools = toolUse{}
		_ = elements(e.output, func(item []byte) bool { a.tools.readItem(r, item); return true })
	case messages:
		_ = elements(e.output, func(block []byte) bool { a.readBlock(r, block); return true })
	}
}

// countOutput measures the output of a response whose usage may not have it.
func (a *Answer) countOutput(r *Request, e envelope, body []byte) {
	switch kind := r.Endpoint.kind; {
	case r.Endpoint.Media() && a.report.tokens()+a.report.n[slotMillis] > 0, kind == embeddings:
	case kind == transcript && !a.Failed:
		a.readTranscript(body)
	case kind == images: // a model that is billed by the image reports nothing else
		_ = elements(e.output, func([]byte) bool { a.report.n[slotImages]++; return true })
		a.Told = a.report.n[slotImages] > 0 && !a.Broken
	case a.Broken && e.output == nil:
		a.sayAll(append(body[:len(body):len(body)], ` "`...)) // closes a string that was cut
	default:
		a.sayAll(e.output)
	}
}

// keep sets s to a short string, unless it has that value already. In a stream it nearly always has.
func keep(s *string, value []byte) {
	if text := inner(value); len(text) > 0 && string(text) != *s {
		*s = cmp.Or(shortString(value), *s)
	}
}

// shortString returns a JSON string that can be a name or an id; of any other value nothing.
func shortString(value []byte) string {
	const maxLen = 4 << 10
	if len(value) > maxLen {
		return ""
	}
	return unquote(value)
}
