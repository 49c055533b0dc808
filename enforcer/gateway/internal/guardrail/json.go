package guardrail

import (
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// minDigits is the length from which a number in a free-form object is a text: it may be a card or a phone number.
const minDigits = 6

// maxKinds bounds the types that are noted of an object which repeats that member.
const maxKinds = 8

var (
	// pieceNames are the strings that the APIs stream piece by piece, and argumentNames those that add up to JSON.
	pieceNames    = setOf(`delta text content refusal thinking reasoning reasoning_content summary transcript completion generation outputText`)
	argumentNames = setOf(`arguments partial_json input`)
	// instructions are the members of a request that the application writes, and instructionRoles its messages.
	instructions = setOf(`system instructions systemInstruction system_instruction tools functions toolConfig tool_config
		response_format output_config outputConfig generationConfig generation_config`)
	instructionRoles = setOf(`"system" "developer"`)
	// countedRequests are the members in which a count of tokens has its request.
	countedRequests = setOf(`converse generateContentRequest`)
	// laneNames tell apart the texts of a stream that have the same name.
	laneNames = setOf(`index output_index content_index summary_index contentBlockIndex thought`)
)

// place is where a value stands. The elements of an array stand where the array does.
type place struct {
	parent, name string
	depth        int // objects around it

	response, streamed bool
	free               bool // in a free-form object
	reasoning          bool // that a provider may sign
	skipped            bool
	instruction        bool
	ofError            bool

	memory *bodies.Lease // for the fields of the document
}

// member returns the place of a member of the object at p, whose value begins with first.
func (p place) member(name string, first byte) place {
	p.parent, p.name = p.name, name
	if p.depth++; p.free {
		return p
	}
	inCopy := p.parent == "response" || p.parent == "message" || p.parent == "interaction"
	topOfCopy := p.depth == 2 && inCopy
	isTop := p.depth == 1 || topOfCopy
	isEcho := isTop && (echoes.has(name) || first == '{' && echoedObjects.has(name))
	p.skipped = p.skipped || p.response && (isEcho || tokenLists.has(name))
	p.reasoning = p.reasoning || signedReasoning.has(name) || name == "thinking" && first == '"'
	isFormat := name == "text" && first == '{' // of the Responses API
	isOfRequest := !p.response && (p.depth == 1 || p.depth <= 3 && countedRequests.has(p.parent))
	p.instruction = p.instruction || isOfRequest && (instructions.has(name) || isFormat)
	p.ofError = p.ofError || p.streamed && isTop && name == "error"
	isResult := name == "response" && (p.parent == "functionResponse" || p.parent == "function_response")
	ofInteraction := name == "result" && p.parent == "input"
	isResult = isResult || ofInteraction
	isRequest := name == "input" && p.depth == 1 // of Bedrock's count-tokens
	p.free = first == '{' && (isResult || freeForm.has(name) && !isRequest && p.parent != "inputSchema" && p.parent != "properties")
	// MCP has lists as results, the answers to a form, and the details of an error.
	isForm := name == "content" && p.parent == "result" && first == '{'
	p.free = p.free || isForm || (first == '{' || first == '[') && (name == "structuredContent" || name == "data" && p.parent == "error")
	return p
}

// ignores reports whether a string at p is surely no text. Most strings of a stream's event are none, and so cost no field.
func (p *place) ignores(s string) bool {
	return p.skipped || !p.free && !mayHaveToken(p.name, s) && isSetting(p.parent, p.name, s)
}

// piece says of which text of a stream a string is a part.
type piece struct {
	lane      string
	choice    string // of several responses in one stream
	arguments bool
}

// walker finds the fields of valid JSON, in one pass.
type walker struct {
	*document
	at  int
	err error

	reasoning []*text // of the objects that are open; a signature beside them may follow
}

func readJSON(body string, at place, count int) (*document, error) {
	w := walker{document: &document{body: body, count: count, memory: at.memory}}
	w.value(at)
	slices.SortFunc(w.fields, func(a, b field) int { return a.start - b.start })
	return w.document, w.err
}

// next skips space and separators, and returns the byte after them.
func (w *walker) next() byte {
	for ; ; w.at++ {
		if c := w.body[w.at]; c > ' ' && c != ',' && c != ':' {
			return c
		}
	}
}

func (w *walker) add(f field, p place) {
	switch w.count++; {
	case w.err != nil:
	case w.count > maxFields:
		w.err = errTooMany
	case w.count%fieldsAtOnce == 0:
		w.err = w.memory.Grow(fieldsAtOnce * fieldBytes)
	}
	if w.err != nil {
		return
	}
	f.instruction, f.ofError = p.instruction, p.ofError
	if f.reasoning = p.reasoning; f.reasoning {
		w.reasoning = append(w.reasoning, f.text)
	}
	w.fields = append(w.fields, f)
}

// string passes over a string, and returns it as a field.
func (w *walker) string() field {
	start := w.at
	return w.fieldFrom(start, w.unquoted())
}

// unquoted passes over a string, and returns its text.
func (w *walker) unquoted() string {
	start, end, isPlain := w.at, w.at+1, true
	for ; w.body[end] != '"'; end++ {
		if c := w.body[end]; c == '\\' {
			isPlain = false
			end++
		} else if c >= utf8.RuneSelf {
			isPlain = false
		}
	}
	w.at = end + 1
	if isPlain {
		return w.body[start+1 : end]
	}
	return unquote(w.body[start:w.at])
}

// fieldFrom returns the field of the string that has just been passed over.
func (w *walker) fieldFrom(quote int, s string) field {
	return field{text: newText(s), start: quote + 1, end: w.at - 1}
}

func (w *walker) value(p place) {
	switch w.next() {
	case '{':
		w.object(p)
	case '[':
		for w.at++; w.next() != ']'; {
			w.value(p)
		}
		w.at++
	case '"':
		quote := w.at
		if s := w.unquoted(); !p.ignores(s) {
			w.addString(w.fieldFrom(quote, s), p)
		}
	default:
		w.scalar(p)
	}
}

func (w *walker) scalar(p place) {
	start := w.at
	for ; w.at < len(w.body); w.at++ {
		if c := w.body[w.at]; c <= ' ' || c == ',' || c == ']' || c == '}' {
			break
		}
	}
	switch s := w.body[start:w.at]; {
	case p.skipped, s == "null", s == "true", s == "false":
	case p.free && len(s) >= minDigits, p.depth == 0 && p.response: // a transcript may be a bare number
		w.add(field{text: newText(s), start: start, end: w.at, encoding: inNumber}, p)
	case !p.free && !p.response && p.depth == 1 && (p.name == "input" || p.name == "prompt"):
		w.err = errTokens
	}
}

func (w *walker) addString(f field, p place) {
	switch {
	case w.err != nil, p.skipped || f.was == "":
		return
	case p.free, w.readToken(&f, p):
	case isSetting(p.parent, p.name, f.was):
		return
	case payloads.has(p.name), links.has(p.name) && strings.HasPrefix(f.was, "data:"):
		if head, file, ok := decodeFile(f.was); ok && !isText(file) {
			return
		} else if ok {
			f.text, f.encoding, f.head = newText(string(file)), inBase64, head
		}
	case p.streamed && (pieceNames.has(p.name) || argumentNames.has(p.name)):
		f.piece = &piece{lane: p.name, arguments: argumentNames.has(p.name)}
	case p.name == "arguments":
		w.readArguments(&f)
	}
	w.add(f, p)
}

func (w *walker) readArguments(f *field) {
	var err error
	if f.text, err = w.newArguments(f.was); err != nil {
		w.err = err
	}
}

// object walks an object. What its type and its indexes say is applied at its end, since they may come last.
func (w *walker) object(p place) {
	var lane []string
	kinds := make([]string, 0, maxKinds)
	var role string
	var hasMessage bool
	var byKind []field // strings whose meaning depends on the type
	var sealed field   // the last encrypted_content, of which the same is true
	first, firstReasoning, signed := len(w.fields), len(w.reasoning), false
	for w.at++; w.next() != '}'; {
		quote := w.at
		key := w.unquoted()
		if p.free && !p.skipped {
			w.add(w.fieldFrom(quote, key), p)
		}
		m, start := p.member(key, w.next()), w.at
		if !m.free && !m.skipped && (m.name == "data" || m.name == "result") && w.body[start] == '"' && len(byKind) < 2 {
			f := w.string()
			f.head = m.name
			byKind = append(byKind, f)
			continue
		}
		if !m.free && !m.skipped && m.name == encryptedContent && w.body[start] == '"' {
			if sealed.text != nil {
				w.addString(sealed, m)
			}
			sealed = w.string()
			continue
		}
		w.value(m)
		switch value := w.body[start:w.at]; {
		case m.free:
		case m.name == "signature" && value[0] == '"' && len(value) > len(`""`):
			signed = w.isProviders(start)
		case m.name == "message" && value[0] == '"':
			hasMessage = true
		case m.name == "role" && p.depth == 1 && !p.response:
			role = value
		case m.name == "type" && value[0] == '"' && len(kinds) < maxKinds:
			kinds = append(kinds, unquote(value))
		case m.skipped && !p.skipped && tokenLists.has(m.name):
			w.add(field{text: newText(""), start: start, end: w.at, encoding: tokenList}, m)
		case p.streamed && laneNames.has(m.name) && value != "0" && value != "false" && len(lane) < laneNames.size:
			lane = append(lane, strconv.Itoa(p.depth)+m.name+value)
		}
	}
	w.at++
	for _, f := range byKind {
		w.addByKind(f, kinds, p.member(f.head, '"'))
	}
	if sealed.text != nil {
		w.addByKind(sealed, kinds, p.member(encryptedContent, '"'))
	}
	for i := first; i < len(w.fields) && instructionRoles.has(role); i++ {
		w.fields[i].instruction = true
	}
	isError := p.streamed && p.depth == 0 && hasMessage // of the Responses API, or an exception of AWS
	for i := first; i < len(w.fields) && isError; i++ {
		w.fields[i].ofError = true
	}
	for _, t := range w.reasoning[firstReasoning:] {
		t.signed = signed
	}
	w.reasoning, w.signs = w.reasoning[:firstReasoning], w.signs || signed
	if p.streamed && first < len(w.fields) {
		sorting.Strings(lane)
		w.placePieces(first, p, strings.Join(kinds, " "), strings.Join(lane, " "))
	}
}

// isProviders reports whether the signature that has just been walked, from start on, is a provider's. A token is not,
// unless it carries one.
func (w *walker) isProviders(start int) bool {
	if n := len(w.fields); n > 0 && w.fields[n-1].start > start && w.fields[n-1].token != nil {
		return w.fields[n-1].token.signsShown
	}
	return true
}

func (w *walker) addByKind(f field, kinds []string, p place) {
	switch {
	case w.readToken(&f, p), slices.Contains(kinds, "text"), isAgentMessage(p.name, kinds, f.was): // or Anthropic's plain document
		w.add(f, p)
		return
	case slices.Contains(kinds, "redacted_thinking"):
		p.name = "signature"
	case slices.Contains(kinds, "image_generation_call"):
		p.name = "b64_json"
	}
	w.addString(f, p)
}

// placePieces applies an object's type and indexes to the fields from first on, which are within it.
func (w *walker) placePieces(first int, p place, kind, lane string) {
	isDelta := strings.HasSuffix(kind, ".delta")
	if p.depth == 0 && isDelta && strings.HasSuffix(kind, "audio.delta") {
		w.fields = slices.DeleteFunc(w.fields, func(f field) bool { return f.piece != nil })
	}
	// The Responses API repeats whole texts when they are done, and Anthropic sends a hosted tool's result at once.
	whole := p.depth == 0 && strings.Contains(kind, ".") && !isDelta || p.name == "content_block" && kind != "text" && kind != "thinking"
	for i := first; i < len(w.fields) && (whole || isDelta || lane != ""); i++ {
		switch f := &w.fields[i]; {
		case f.piece == nil:
		case whole && f.piece.arguments:
			f.piece = nil
			w.readArguments(f)
		case whole:
			f.piece = nil
		case isDelta:
			f.piece.lane += " " + lane + " " + kind
			f.piece.arguments = strings.Contains(kind, "arguments")
		default:
			if f.piece.lane += " " + lane; p.name == "choices" || p.name == "candidates" {
				f.piece.choice = lane
			}
		}
	}
}
