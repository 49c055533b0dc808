package translate

import (
	"bytes"
	"net/http"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// The content types of responses.
const (
	TypeJSON   = "application/json"
	TypeEvents = "text/event-stream"
)

// Streams reports whether the client wants events. Then a successful response goes through Feed and End, and otherwise
// through Whole.
func (r *Reply) Streams() bool { return r.streamWriter != nil }

// Malformed reports whether the client has got an error because the provider's response makes no sense.
func (r *Reply) Malformed() bool { return r.failure != nil && r.failure.malformed }

// Finished reports whether the client has been given a whole response.
func (r *Reply) Finished() bool { return r.ended && r.failure == nil }

// Kept returns how many bytes of the response are in memory.
func (r *Reply) Kept() int64 { return int64(r.size + r.events.Held()) }

// Whole translates a provider's whole response, of any status.
func (r *Reply) Whole(status int, body []byte) (clientStatus int, contentType string, out []byte) {
	v, err := parse(bytes.TrimPrefix(body, byteOrderMark))
	isStream, _ := provider.Sniff(body)
	switch {
	case status/100 != 2:
		f := r.failureOf(status, v, body)
		if !f.overflow || r.From != Responses { // Codex knows an overflow only as an event
			r.streamWriter = nil
		}
		r.fail(f)
	case isStream && !r.counts && r.From != Embeddings:
		r.out.b = r.End(r.Feed(nil, body), nil)
	case err != nil:
		r.malformed(err.Error())
	case r.From == Embeddings:
		r.writeEmbeddings(v)
	case r.counts:
		r.writeCount(v)
	default:
		r.readWhole(v)
	}
	switch {
	case r.Streams() && (r.begun || r.failure.overflow):
		return http.StatusOK, TypeEvents, r.out.b
	case r.failure != nil:
		var w writer
		r.errorWriter().writeError(&w, *r.failure)
		return r.failure.status, TypeJSON, w.b
	case len(r.out.b) == 0:
		r.out.b = make([]byte, 0, 2*r.size+1024)
		codecs[r.From].client.writeResponse(&r.out, r)
	}
	return http.StatusOK, TypeJSON, r.out.b
}

func (r *Reply) errorWriter() clientCodec {
	if r.From == Embeddings {
		return chatClient{}
	}
	return codecs[r.From].client
}

func (r *Reply) readWhole(v value) {
	if isError(v) {
		r.fail(r.failureOf(0, v, nil))
		return
	}
	codecs[r.To].provider.readResponse(r, v)
	r.finish()
}

func (r *Reply) writeCount(v value) {
	count := v.get("input_tokens").or(v.get("totalTokens")).or(v.get("inputTokens"))
	if !count.isNumber() {
		r.malformed("it has no token count")
		return
	}
	codecs[r.From].client.writeCount(&r.out, count.count())
}

var byteOrderMark = []byte("\xef\xbb\xbf")

// eventReader cuts a stream into events and indexes them.
type eventReader struct {
	provider.Events
	document document
	hasData  bool // an event with data has come

	// Most events repeat the one before them but for their text, and comparing is cheaper than parsing.
	onlyText value  // of the event that is being read, if its codec has found nothing else in it
	pattern  []byte // the latest event without that string; empty: it had more
	hole     int    // where the string was
}

// repeatedText returns the text of an event that fits the pattern.
func (e *eventReader) repeatedText(event []byte) (text, bool) {
	if len(e.pattern) == 0 || !bytes.HasPrefix(event, e.pattern[:e.hole+1]) {
		return nil, false
	}
	end := validStringEnd(event, e.hole)
	if end < 0 || !bytes.Equal(event[end:], e.pattern[e.hole+1:]) {
		return nil, false
	}
	return event[e.hole+1 : end-1], true
}

// learnPattern keeps an event that had only text. The string's opening quote stays.
func (e *eventReader) learnPattern(event, data []byte) {
	const maxPattern = 512 // bytes that a waiting stream keeps
	v := e.onlyText
	if e.onlyText = (value{}); !v.isString() || len(event)-len(v.raw()) > maxPattern {
		return
	}
	if at := bytes.Index(event, data); at >= 0 && bytes.LastIndex(event, data) == at { // data of several lines is not found
		e.hole = at + int(v.d.nodes[v.i].start)
		e.pattern = append(append(e.pattern, event[:e.hole+1]...), event[e.hole+len(v.raw()):]...)
	}
}

// Feed reads the next bytes of a provider's server-sent events, and appends the client's to to.
func (r *Reply) Feed(to, more []byte) []byte {
	if r.ended {
		return to
	}
	r.out.b = to
	r.events.Write(more)
	for event := r.events.Next(); event != nil && !r.ended; event = r.events.Next() {
		r.readEvent(event)
	}
	if r.events.Held() == 0 && len(more) > 1<<10 { // a stream that waits keeps no large buffer
		r.events.Events, r.events.document = provider.Events{}, document{}
	}
	to, r.out.b = r.out.b, nil
	return to
}

// KeepAlive returns an event without content, to be sent after all that Feed has returned. It is empty if the client's API
// has no such event, and before the response's beginning or after its end.
func (r *Reply) KeepAlive() (event []byte) {
	if !r.ended {
		r.ping()
	}
	event, r.out.b = r.out.b, nil
	return event
}

// End is Feed at the end of the stream. broken is why it could not be read to its end, or nil.
func (r *Reply) End(to []byte, broken error) []byte {
	r.out.b = to
	if broken != nil {
		r.fail(failure{status: http.StatusBadGateway, message: "The provider's response broke off. Retry the request."})
	}
	if !r.ended && r.events.Held() > 0 {
		r.readEvent(r.events.Rest())
	}
	if r.closingUsage {
		r.stopWithoutReason()
	}
	r.finish()
	to, r.out.b = r.out.b, nil
	return to
}

func (r *Reply) readEvent(event []byte) {
	if piece, ok := r.events.repeatedText(event); ok {
		r.addText(piece)
		return
	}
	r.events.pattern = r.events.pattern[:0]
	name, data := provider.SplitEvent(event)
	bare := data == nil && bytes.HasPrefix(bytes.TrimSpace(event), []byte("{")) // Google's errors, or a whole response
	switch {
	case bare:
		data = event
	case len(bytes.TrimSpace(data)) == 0:
		return
	case string(bytes.TrimSpace(data)) == "[DONE]":
		r.stopWithoutReason()
		r.finish()
		return
	case bytes.TrimSpace(data)[0] != '{' && string(name) != "error": // filler, such as null, which a native stream passes on
		return
	}
	v, err := r.events.document.parse(data)
	switch {
	case err != nil || !v.isObject():
		r.malformed("an event is not a JSON object")
	case string(name) == provider.RefusalEventName:
		r.fail(refusalOf(v))
	case isError(v), string(name) == "error", bytes.HasSuffix(name, []byte("Exception")):
		r.fail(r.failureOf(statusOfName(string(name)), v, nil))
	case bare && !r.events.hasData:
		r.readWhole(v)
	default:
		r.events.hasData = true
		codecs[r.To].provider.readEvent(r, name, v)
		r.events.learnPattern(event, data)
	}
}

// stopWithoutReason takes a chat that its server has ended for complete, unless a call is not. Some servers give no reason.
func (r *Reply) stopWithoutReason() {
	if r.To == Chat && !r.ended && r.stop == notStopped && r.begun && r.callsAreWhole() {
		r.stop = stopEnd
	}
}

func (r *Reply) callsAreWhole() bool {
	for _, p := range r.parts[r.next:] {
		if p.kind != callBlock {
			continue
		}
		p.reconcile()
		if _, whole := p.arguments(); !whole {
			return false
		}
	}
	return true
}

// ping passes on a provider's sign of life.
func (r *Reply) ping() {
	if r.begun && r.Streams() {
		r.streamWriter.keepAlive(&r.out)
	}
}
