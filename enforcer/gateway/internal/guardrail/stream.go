package guardrail

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
	"github.com/bursar-dev/bursar/internal/modelcall/sequence"
)

// A stream's events are held until their text has been scanned. Pieces of one text form a lane, and are scanned joined.
//
//   - After each windowBytes of text, all that is held is scanned. If nothing is found, events are released, except
//     those with the last overlapBytes. So a finding up to that length is seen whole before any of it has passed.
//   - A tool's arguments are held until they are complete.
//   - Once a text is to be changed, the rest is held until the stream ends, because the finding may go on. Each changed
//     lane is then sent in its first held piece, and its other pieces are emptied.
//   - A signature follows its reasoning, so reasoning with a finding is held until one comes, or the stream ends.
const (
	windowBytes  = 1024
	overlapBytes = 256

	maxHeldBytes = 64 << 20
	readBytes    = 16 << 10
)

// endsHere begins the gateway's message about a stream that it cannot read on.
const endsHere = "The response ends here: "

var errHeldTooMuch = errors.New("scanning its stream would need a buffer of more than 64 MiB")

// Stream is the body of a streamed response as the client gets it. It is not safe for concurrent use.
type Stream struct {
	// EndedByGateway, if set, reports whether the gateway has ended the stream that is read, with an error of its own.
	EndedByGateway func() bool

	screen   *Screen
	from     io.ReadCloser
	endpoint *provider.Endpoint
	framing  framing
	memory   *bodies.Lease
	buf      []byte

	held      []*event
	heldBytes int  // with the bytes of an event that has only begun
	heldParts int  // the events, and their fields
	fresh     int  // bytes of text since the last scan
	window    int  // at which the next scan is due; it doubles while nothing can pass, so that the time stays linear
	untilEnd  bool // a text is to be changed
	signs     bool // the provider signs its reasoning

	ready    [][]byte
	numbers  sequence.Counter
	refusal  error  // the rest is read only to be metered
	err      error  // of the reader, after ready
	ownError []byte // the gateway's events that end a refused stream; nil: it ends with the refusal
}

// Stream returns the events of from as far as the guardrails let them pass. After a refusal it reads from to its end, so
// that the call is charged exactly, and then ends with an error event of the endpoint's API.
func (s *Screen) Stream(from io.ReadCloser, e *provider.Endpoint) *Stream {
	stream := &Stream{screen: s, from: from, endpoint: e, framing: new(serverSent), memory: s.Memory.Another(), buf: make([]byte, readBytes)}
	if e.Dialect == provider.Bedrock {
		stream.framing = new(awsFrames)
	}
	return stream
}

// Refusal returns why the stream was ended, or nil.
func (s *Stream) Refusal() error { return s.refusal }

// Close implements io.Closer.
func (s *Stream) Close() error {
	s.memory.Release()
	return s.from.Close()
}

// Read implements io.Reader. With an empty p it waits for the next event.
func (s *Stream) Read(p []byte) (n int, _ error) {
	for len(s.ready) == 0 {
		if s.err != nil {
			return 0, s.err
		}
		s.fill()
	}
	for len(s.ready) > 0 && n < len(p) {
		if n > 0 && s.ready[0][0] == '{' { // Google's JavaScript SDK sees an error only in a piece of its own
			break
		}
		copied := copy(p[n:], s.ready[0])
		if n, s.ready[0] = n+copied, s.ready[0][copied:]; len(s.ready[0]) == 0 {
			s.ready = s.ready[1:]
		}
	}
	return n, nil
}

func (s *Stream) fill() {
	var n int
	if n, s.err = s.from.Read(s.buf); s.refusal == nil {
		if s.refusal = s.take(s.buf[:n], s.err != nil); s.refusal != nil {
			for _, e := range s.held {
				if e.own {
					s.ownError = append(s.ownError, e.raw...)
				}
			}
			s.held, s.framing = nil, nil
			s.memory.Release()
		}
	}
	if s.refusal != nil && s.err != nil {
		s.ready, s.err = append(s.ready, s.errorEvent()), io.EOF
	}
}

func (s *Stream) errorEvent() []byte {
	if s.ownError != nil {
		return s.ownError
	}
	kind, message := provider.NoDecision, endsHere+s.refusal.Error()+"."
	if e, ok := errors.AsType[*Error](s.refusal); ok {
		kind, message = e.Kind(), e.Message
	}
	return s.numbers.Number(provider.ErrorEvent(&provider.Request{Endpoint: s.endpoint}, kind, message))
}

// take holds the events in more, and releases what may pass.
func (s *Stream) take(more []byte, ended bool) error {
	s.framing.write(more)
	for s.heldBytes += len(more); ; {
		e, err := s.framing.next(ended)
		if err != nil {
			return s.screen.cannotRead(Response, err)
		}
		if e == nil {
			break
		}
		s.exemptOwnError(e)
		if e.signs && !s.signs {
			s.signs, s.untilEnd = true, false // the next scan tells whether a text is still to be changed
		}
		size := 0
		for _, f := range e.fields {
			size += len(f.was)
		}
		s.heldParts += 1 + e.count
		if s.held, s.fresh = append(s.held, e), s.fresh+size; size == 0 && len(s.held) == 1 {
			s.release(1, false)
		}
	}
	if s.heldBytes > maxHeldBytes {
		return s.screen.cannotRead(Response, errHeldTooMuch)
	}
	if err := s.memory.Resize(int64(3*s.heldBytes + fieldBytes*s.heldParts)); err != nil { // an event, its data and its texts
		return err
	}
	if ended || s.fresh >= max(s.window, windowBytes) && !s.untilEnd {
		return s.scan(ended)
	}
	return nil
}

// exemptOwnError keeps the gateway's own error from being scanned, so that the client learns why its stream has ended.
// A provider's error is scanned, because it may quote the model.
func (s *Stream) exemptOwnError(e *event) {
	if !slices.ContainsFunc(e.fields, func(f field) bool { return f.ofError }) {
		return
	}
	ofMalformedStream := slices.ContainsFunc(e.fields, func(f field) bool { return f.ofError && strings.HasPrefix(f.was, endsHere) })
	if ofMalformedStream || s.EndedByGateway != nil && s.EndedByGateway() {
		e.fields = slices.DeleteFunc(e.fields, func(f field) bool { return f.ofError })
		e.own = len(e.fields) == 0
	}
}

// lane is the held pieces of one text.
type lane struct {
	*text
	pieces     []*text
	first      int // the held events that have its first and last piece
	last       int
	arguments  bool
	incomplete bool
}

// lanes joins the pieces of the held events.
func (s *Stream) lanes() (all []*lane, err error) {
	byName := map[string]*lane{}
	for i, e := range s.held {
		for _, f := range e.fields {
			if f.piece == nil {
				continue
			}
			l := byName[f.piece.lane]
			if l == nil {
				l = &lane{first: i, arguments: f.piece.arguments}
				byName[f.piece.lane], all = l, append(all, l)
			}
			l.pieces, l.last = append(l.pieces, f.text), i
		}
	}
	var joined document
	for _, l := range all {
		var whole strings.Builder
		for _, p := range l.pieces {
			whole.WriteString(p.was)
		}
		if l.text = newText(whole.String()); l.arguments {
			if l.text, err = joined.newArguments(l.was); err != nil {
				return nil, err
			}
			l.incomplete = l.inner == nil
		}
		l.signed = l.pieces[0].reasoning && s.signs
	}
	return all, nil
}

// scan has the guardrails judge what may pass next, and what follows it.
func (s *Stream) scan(ended bool) error {
	s.fresh = 0
	lanes, err := s.lanes()
	if err != nil {
		return s.screen.cannotRead(Response, err)
	}
	count := len(s.held)
	if !ended {
		if count = s.releasable(lanes); count == 0 {
			s.window = 2 * max(s.window, windowBytes)
			return nil
		}
		s.window = windowBytes
	}
	var texts []*text
	for _, l := range lanes {
		if ended || !l.incomplete {
			texts = l.appendTo(texts)
		}
	}
	for _, e := range s.held[:count] {
		texts = e.appendTo(texts)
	}
	if err := s.screen.scan(context.Background(), Response, texts, s.memory); err != nil { // a stream outlives its request's context
		return err
	}
	masked := changed(texts)
	if masked && !ended {
		for _, t := range texts {
			t.now = t.was
		}
		s.untilEnd = true
		return nil
	}
	for _, l := range lanes {
		if now := l.result(); now != l.was {
			for _, p := range l.pieces {
				p.now, now = now, ""
			}
		}
	}
	s.release(count, masked)
	return nil
}

// releasable returns how many of the held events may pass while the stream goes on.
func (s *Stream) releasable(lanes []*lane) int {
	count, following := len(s.held), map[string]int{} // bytes of text, by choice
	for i, e := range slices.Backward(s.held) {
		for _, f := range e.fields {
			if f.piece == nil {
				continue
			}
			if following[f.piece.choice] < overlapBytes {
				count = i
			}
			following[f.piece.choice] += len(f.was)
		}
	}
	for _, l := range slices.Backward(lanes) {
		if l.arguments && l.first < count && (l.incomplete || l.last >= count) {
			count = l.first
		}
	}
	return count
}

func (s *Stream) release(count int, dropTokens bool) {
	for _, e := range s.held[:count] {
		if b := e.bytes(dropTokens); len(b) > 0 {
			s.ready = append(s.ready, b)
			s.numbers.Observe(b)
		}
		s.heldBytes, s.heldParts = s.heldBytes-len(e.raw), s.heldParts-1-e.count
	}
	s.held = slices.Delete(s.held, 0, count)
}
