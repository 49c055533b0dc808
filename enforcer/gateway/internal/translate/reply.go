package translate

import (
	"slices"
	"strconv"
	"strings"
)

// Bounds of a response.
const (
	maxParts     = 4096
	maxReplySize = 64 << 20 // bytes that are kept until it ends
)

// usage is the tokens of a call, as the client is told of them. The ledger does not depend on it.
type usage struct {
	input, cached, written int64 // input includes the other two
	output, reasoning      int64 // output includes reasoning
}

// part is a text, a thought or a tool call of a response.
type part struct {
	kind    blockKind
	index   int
	content text // so far: of a call, its arguments
	thought thought

	toolName
	id, providerID string
	thoughts       []thought // before a call, that the client has not seen

	restarts  []int // places in content; see arguments.go
	restarted bool
	nesting   nesting
	parsed    bool // the provider has sent the arguments as an object

	ended    bool // the provider adds nothing to a text or a thought
	released bool // a text is known to have no code fence
	opened   bool
	closed   bool
	ready    int  // bytes of content that the client may get
	sent     int  // bytes of content
	cut      bool // a call that must not be run
}

// streamWriter writes a client's events. One part is open at a time. After finish or fail nothing is written.
type streamWriter interface {
	begin(w *writer)
	open(w *writer, p *part)
	delta(w *writer, p *part, piece text)
	close(w *writer, p *part)
	finish(w *writer)
	fail(w *writer, f failure)
	keepAlive(w *writer)
}

// Reply is the neutral form of a response. A provider's codec adds to it, from a whole response or event by event, and
// it hands its parts to the client's codec in order.
//
// Invariants: it ends once, with finish or with fail. It finishes only after the provider has said why the model
// stopped, in a word of endings. Agents run a call when it is closed, and the stop reason can still forbid that. So a
// call is closed only after the stop reason, and then has a JSON object as arguments or is marked as cut.
type Reply struct {
	*Call
	id      string
	created int64 // Unix seconds
	model   string

	parts     []*part
	next      int             // the first part that is not closed
	calls     map[int64]*part // by the provider's number
	unseen    []thought       // see part.thoughts
	signature text            // of Gemini's, that waits for a call
	size      int
	stop      stopReason
	usage     usage
	stopper

	streamedText, streamedThought bool // a provider of Responses has sent deltas of that kind
	closingUsage                  bool // the latest chunk of a chat had its usage and nothing else

	events       eventReader
	streamWriter streamWriter // nil: the client gets a whole response
	out          writer
	begun, ended bool
	failure      *failure
}

// Reply begins the translation of a response. id must be unique, and of letters, digits, underscores and hyphens.
// input is an estimate of the request's tokens, for a provider that reports none.
func (c *Call) Reply(id string, created, input int64) *Reply {
	r := &Reply{Call: c, id: id, created: created, model: c.model, usage: usage{input: input}}
	if c.stream && !c.counts {
		r.streamWriter = codecs[c.From].client.newStreamWriter(r)
	}
	return r
}

// begin notes the model that the provider names, and opens the client's stream.
func (r *Reply) begin(model value) {
	if r.begun {
		return
	}
	if r.begun = true; !model.empty() && model.isString() {
		r.model = model.str()
	}
	if r.streamWriter != nil {
		r.streamWriter.begin(&r.out)
	}
}

func (r *Reply) isOpen(kind blockKind) bool {
	n := len(r.parts)
	return n > 0 && r.parts[n-1].kind == kind && !r.parts[n-1].ended
}

// last returns the last part if it is of that kind and can be added to, and otherwise a new one.
func (r *Reply) last(kind blockKind) *part {
	if kind != callBlock && r.isOpen(kind) {
		return r.parts[len(r.parts)-1]
	}
	if kind == textBlock {
		r.endOpenPart() // what is held follows in the new text
	} else {
		r.endPart()
	}
	if len(r.parts) >= maxParts {
		r.malformed("it has over " + strconv.Itoa(maxParts) + " parts")
	}
	p := &part{kind: kind, index: len(r.parts)}
	r.parts = append(r.parts, p)
	return p
}

func (r *Reply) extend(p *part, piece text) {
	before := len(p.content)
	if p.kind == callBlock {
		p.appendArguments(piece)
	} else {
		p.content = append(p.content, piece...)
		if p.released = !r.mayBeFenced(p); p.released {
			p.ready = len(p.content)
		}
	}
	if r.size += len(p.content) - before; r.size > maxReplySize {
		r.malformed("it is over 64 MiB")
	}
	r.flush()
}

func (r *Reply) addText(piece text) {
	if len(piece) == 0 || r.stoppedBy != nil {
		return
	}
	var stoppedBy []byte
	if len(r.stops) > 0 {
		piece, stoppedBy = r.applyStops(piece)
	}
	if len(piece) > 0 {
		r.extend(r.last(textBlock), piece)
	}
	if stoppedBy != nil {
		r.endPart()
		r.stoppedBy, r.stoppedAt = stoppedBy, len(r.parts)
	}
}

func (r *Reply) addThought(piece text) {
	if len(piece) > 0 {
		r.extend(r.last(thoughtBlock), piece)
	}
}

// sign adds to the signature of the thought that is under way, or of a new one.
func (r *Reply) sign(signature text) *thought {
	t := &r.last(thoughtBlock).thought
	if r.size += len(signature); r.size > maxReplySize {
		r.malformed("it is over 64 MiB")
	}
	t.signature = append(t.signature, signature...)
	return t
}

// endPart ends the last text or thought.
func (r *Reply) endPart() {
	if held := r.held; len(held) > 0 { // no stop sequence has come of it
		r.held = nil
		r.extend(r.last(textBlock), escaped(held))
	}
	r.endOpenPart()
}

func (r *Reply) endOpenPart() {
	if !r.isOpen(textBlock) && !r.isOpen(thoughtBlock) {
		return
	}
	p := r.parts[len(r.parts)-1]
	if r.mayBeFenced(p) {
		p.removeFence()
	}
	p.ended, p.ready = true, len(p.content)
	r.flush()
}

// addCall begins a call. number is the provider's for it.
func (r *Reply) addCall(number int64, id, name value) *part {
	const portableID = 40 // bytes that every API takes, should the conversation move to the client's own
	p := r.last(callBlock)
	if r.calls == nil {
		r.calls = map[int64]*part{}
	}
	r.calls[number], p.id, p.providerID = p, id.str(), id.str()
	if r.callIDs[p.id] || !isPlain(p.id, portableID) && (r.From == Messages || p.id == "" || len(p.id) > portableID) || strings.Contains(p.id, marker) {
		p.id = "call_" + digest(r.id, strconv.Itoa(len(r.parts)))
	}
	r.callIDs[p.id] = true
	r.nameCall(p, name)
	return p
}

func (r *Reply) nameCall(p *part, name value) {
	if p.own != "" {
		return
	}
	var known bool
	if p.toolName, known = r.toolNames[string(name.word())]; !known {
		p.own = name.str() // the client tells the model that there is no such tool
	}
	r.flush()
}

func (r *Reply) addArguments(number int64, piece text) {
	switch p := r.calls[number]; {
	case len(piece) == 0:
	case p != nil:
		r.extend(p, piece)
	case !piece.blank():
		r.malformed("it has arguments for a tool call that is not open")
	}
}

// addWholeCall adds a call whose arguments are a JSON object, or a string with one.
func (r *Reply) addWholeCall(id, name, arguments value) {
	const number = -1
	r.addCall(number, id, name).parsed = arguments.isObject()
	r.addArguments(number, argumentsOf(arguments))
}

func (r *Reply) hasCalls() bool {
	return slices.ContainsFunc(r.parts, func(p *part) bool { return p.kind == callBlock })
}

// hides reports whether the client gets a thought only with the next call. A client of Messages that has not asked for
// thinking expects a response to begin with its text, and a ForgetfulClient would send the thought back as the assistant's text.
func (r *Reply) hides(p *part) bool {
	return p.kind == thoughtBlock && !r.showsThoughts && (r.From == Messages || r.From == Responses && r.inCallIDs)
}

// flush hands on what can be, in order.
func (r *Reply) flush() {
	for !r.ended && r.next < len(r.shownParts()) {
		p := r.parts[r.next]
		if r.send(p); !p.ended {
			return
		}
		r.close(p)
	}
}

func (r *Reply) send(p *part) {
	if r.hides(p) || p.kind == callBlock && p.own == "" {
		return
	}
	if !p.opened && p.kind == callBlock {
		p.thoughts, r.unseen = r.unseen, nil
	}
	if r.begin(value{}); !p.opened && r.streamWriter != nil {
		r.streamWriter.open(&r.out, p)
	}
	p.opened = true
	if r.streamWriter == nil || p.custom || p.search || p.sent == p.ready {
		return
	}
	r.streamWriter.delta(&r.out, p, p.content[p.sent:p.ready])
	if p.kind == textBlock && r.From != Responses { // which repeats all text at the end
		r.size, p.content, p.ready = r.size-len(p.content), p.content[:0], 0
	}
	p.sent = p.ready
}

func (r *Reply) close(p *part) {
	if p.closed, r.next = true, r.next+1; p.kind == thoughtBlock {
		if p.thought.text = p.content; r.hides(p) || r.inCallIDs {
			r.unseen = append(r.unseen, p.thought)
		}
	}
	if r.streamWriter != nil && p.opened {
		r.streamWriter.close(&r.out, p)
	}
}

// finish ends a response that the provider has ended.
func (r *Reply) finish() {
	if r.stop == notStopped {
		r.malformed("it ends before the model has stopped")
	}
	if r.ended {
		return
	}
	if r.endPart(); r.stoppedBy != nil { // what the model went on to do does not count
		r.parts, r.stop = r.shownParts(), stopEnd
	}
	if r.stop == stopRefused {
		r.withdrawCalls(func(*part) bool { return true })
	}
	for _, p := range r.parts[r.next:] { // all before any, so that no call of a failed response is run
		if p.kind == callBlock && !r.ended {
			r.judgeCall(p)
		}
	}
	if r.ended {
		return
	}
	r.withdrawCalls((*part).hidesItsCut)
	for _, p := range r.parts[r.next:] {
		r.send(p)
		r.close(p)
	}
	hasCalls := r.hasCalls()
	if r.stop == stopEnd && hasCalls { // many servers do not say so
		r.stop = stopTool
	} else if r.stop == stopTool && !hasCalls {
		r.stop = stopEnd
	}
	if r.begin(value{}); r.streamWriter != nil {
		r.streamWriter.finish(&r.out)
	}
	r.ended = true
}

// withdrawCalls takes out those unwanted calls of which the client has seen nothing.
func (r *Reply) withdrawCalls(unwanted func(*part) bool) {
	r.parts = slices.DeleteFunc(r.parts, func(p *part) bool { return p.kind == callBlock && !(p.opened && r.Streams()) && unwanted(p) })
	for i, p := range r.parts {
		p.index = i
	}
}

// fail ends the response with an error.
func (r *Reply) fail(f failure) {
	if r.ended {
		return
	}
	if r.ended, r.failure = true, &f; r.streamWriter != nil {
		r.streamWriter.fail(&r.out, f)
	}
}
