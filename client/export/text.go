package export

import (
	"bytes"
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/modelcall/jsonscan"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// A reviewer reads the newest question and the answer, not their framing. All APIs nest text under the same few names,
// and mark anything else with a type, so one walk serves every request, response and event.

const (
	maxUnreadBytes = 4 << 20 // of a response in one piece, or of one event
	maxTextDepth   = 12
)

var (
	// textMembers lead to text.
	textMembers = strings.Fields(`choices candidates output outputs steps results message delta content parts
		text refusal completion generation outputText transcript`)
	// textTypes are those of the objects and events that have a question's or an answer's text, and do not repeat it.
	textTypes = strings.Fields(`message text input_text output_text refusal completion user_input model_output
		content_block_delta text_delta transcript.text.delta response.output_text.delta response.refusal.delta
		response.text.delta response.output_audio_transcript.delta response.audio_transcript.delta`)
	// questionMembers are those of a request that have its conversation, or its only text.
	questionMembers = strings.Fields(`messages contents input prompt inputText query`)
)

// eachText calls f with the texts of a JSON value, in their order. It leaves out reasoning, tools and further choices.
func eachText(value []byte, depth int, f func(string)) {
	if len(value) == 0 || depth > maxTextDepth {
		return
	}
	switch value[0] {
	case '"':
		f(jsonscan.Text(value))
	case '[':
		_ = jsonscan.Elements(value, func(element []byte) bool { // what is malformed has no more text
			eachText(element, depth+1, f)
			return true
		})
	case '{':
		kind := jsonscan.Text(jsonscan.Member(value, "type"))
		isOtherType := kind != "" && !slices.Contains(textTypes, kind)
		if isOtherType || string(jsonscan.Member(value, "thought")) == "true" {
			return
		}
		_ = jsonscan.Members(value, func(name, inner []byte) bool {
			if string(name) == "choices" || string(name) == "candidates" {
				inner = firstChoice(inner)
			}
			if slices.Contains(textMembers, string(name)) {
				eachText(inner, depth+1, f)
			}
			return true
		})
	}
}

// firstChoice returns the element with the index 0, or nil. A stream's event may have any one.
func firstChoice(choices []byte) (first []byte) {
	_ = jsonscan.Elements(choices, func(choice []byte) bool {
		if index := jsonscan.Member(choice, "index"); index == nil || string(index) == "0" {
			first = choice
		}
		return first == nil
	})
	return first
}

// boundedText is a text of at most maxContent bytes.
type boundedText struct {
	strings.Builder
	isCut bool
}

func (t *boundedText) add(s string) {
	if t.isCut {
		return
	}
	if left := maxContent - t.Len(); len(s) > left {
		s = strings.ToValidUTF8(s[:left], "")
		t.isCut = true
	}
	t.WriteString(s)
}

// textOf returns the texts of a message, or of a list of texts, each on a line.
func textOf(value []byte) *boundedText {
	text := new(boundedText)
	eachText(value, 0, func(part string) {
		if text.Len() > 0 {
			text.add("\n")
		}
		text.add(part)
	})
	return text
}

// questionOf returns the text of a request's newest user message, or its only text.
func questionOf(request []byte) *boundedText {
	question := new(boundedText)
	_ = jsonscan.Members(request, func(name, value []byte) bool { // a form has no question
		if !slices.Contains(questionMembers, string(name)) {
			return true
		}
		elements, isList := bytes.CutPrefix(value, []byte("["))
		if isList && bytes.HasPrefix(bytes.TrimSpace(elements), []byte("{")) {
			question = newestQuestion(value)
		} else {
			question = textOf(value)
		}
		return question.Len() == 0
	})
	return question
}

// toolResult matches what a tool has returned, which several APIs send in the user's name.
var toolResult = regexp.MustCompile(`"(tool_result|toolResult|functionResponse|function_response)"`)

func newestQuestion(messages []byte) *boundedText {
	question := new(boundedText)
	_ = jsonscan.Elements(messages, func(message []byte) bool {
		role := jsonscan.Text(jsonscan.Member(message, "role"))
		isUsers := role == "user" || role == ""
		if !isUsers || jsonscan.Text(jsonscan.Member(message, "type")) == "model_output" {
			return true
		}
		text := textOf(message)
		isWordless := text.Len() == 0 && role == "user" && !toolResult.Match(message) // such as an image alone
		if text.Len() > 0 || isWordless {
			question = text
		}
		return true
	})
	return question
}

// answerText assembles the text of a response as it passes.
type answerText struct {
	text    boundedText
	framing byte // the response's first byte that is no space
	hasByte bool
	unread  []byte // of JSON in one piece
	events  provider.Events
	frames  provider.Frames
	finish  string // a value of finishReasons; empty: none of them
}

// reasonMember matches finish_reason, stopReason and their like. Within a text, the quotes would be escaped.
var reasonMember = regexp.MustCompile(`eason"\s*:\s*"(\w+)"`)

// finishReasons has OpenTelemetry's names for the APIs' reasons, in lower case, apart from those for a natural end.
var finishReasons = map[string]string{
	"length": "length", "max_tokens": "length", "max_output_tokens": "length",
	"tool_calls": "tool_call", "function_call": "tool_call", "tool_use": "tool_call",
	"content_filter": "content_filter", "content_filtered": "content_filter", "guardrail_intervened": "content_filter",
	"refusal": "content_filter", "safety": "content_filter",
}

// read takes the text and the finish reason of a response or an event.
func (a *answerText) read(value []byte) {
	eachText(value, 0, a.text.add)
	for _, member := range reasonMember.FindAllSubmatch(value, -1) {
		a.finish = cmp.Or(a.finish, finishReasons[strings.ToLower(string(member[1]))])
	}
}

// A frame of AWS's event stream begins with its length in four bytes, of which the first is 0 up to maxUnreadBytes.
const framesBegin = 0

func (a *answerText) write(piece []byte) {
	if !a.hasByte {
		piece = bytes.TrimLeft(piece, " \t\r\n")
	}
	if len(piece) == 0 || a.text.isCut {
		return
	}
	if !a.hasByte {
		a.framing = piece[0]
		a.hasByte = true
	}
	switch a.framing {
	case '{', '[':
		a.unread = append(a.unread, piece...)
	case framesBegin:
		a.frames.Write(piece)
		a.readFrames()
	default:
		a.events.Write(piece)
		for event := a.events.Next(); event != nil; event = a.events.Next() {
			a.readEvent(event)
		}
	}
	if len(a.unread)+a.events.Held()+a.frames.Held() > maxUnreadBytes {
		a.end()
		a.text.isCut = true
	}
}

// end reads what is left, and frees it.
func (a *answerText) end() {
	a.read(a.unread)
	a.readEvent(a.events.Rest())
	a.unread = nil
	a.events = provider.Events{}
	a.frames = provider.Frames{}
}

func (a *answerText) readEvent(event []byte) {
	_, data := provider.SplitEvent(event)
	a.read(bytes.TrimSpace(data))
}

func (a *answerText) readFrames() {
	for {
		frame, err := a.frames.Next()
		switch {
		case err != nil: // it is no such stream, but sound
			a.frames = provider.Frames{}
			return
		case frame.Raw == nil:
			return
		case frame.Failed:
		case frame.IsChunk():
			event, _ := frame.AppendChunk(nil) // what is malformed has no more text
			a.read(event)
		default:
			a.read(frame.Payload)
		}
	}
}
