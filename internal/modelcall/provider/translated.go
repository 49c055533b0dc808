package provider

import (
	"bytes"
	"encoding/json"
	"hash/maphash"
)

// ReadTranslation is Read for a body that has been translated from r's. Nothing of r is believed: it only saves the
// time to validate and estimate a string that both have.
func (r *Request) ReadTranslation(e *Endpoint, body []byte) (*Request, error) {
	other := &Request{Endpoint: e, Choices: 1, body: body, Translated: true}
	other.prompt.layout.source = r.source()
	defer func() { other.prompt.layout.source = nil }()
	return other.read()
}

// source has the long strings of a body that has been read, by the hash of their beginnings.
type source struct {
	body  []byte
	texts map[uint64][]longText
}

func (r *Request) source() *source {
	const maxAlike = 4 // strings that are compared with one, so that the time stays linear
	texts := r.prompt.layout.texts
	if len(texts) == 0 {
		return nil
	}
	s := &source{r.body, make(map[uint64][]longText, len(texts))}
	for i, t := range texts {
		key := maphash.Bytes(prefixSeed, r.body[t.start:t.start+longString])
		if alike := s.texts[key]; alike == nil {
			s.texts[key] = texts[i : i+1 : i+1]
		} else if len(alike) < maxAlike {
			s.texts[key] = append(alike, t)
		}
	}
	return s
}

// find returns what is known of the string at b[i], if the source has the same bytes. s may be nil.
func (s *source) find(b []byte, i int) (known longText, ok bool) {
	if s == nil || len(b)-i < longString {
		return known, false
	}
	for _, t := range s.texts[maphash.Bytes(prefixSeed, b[i:i+longString])] {
		if bytes.HasPrefix(b[i:], s.body[t.start:t.end]) {
			t.span = span{i, i + t.end - t.start}
			return t, true
		}
	}
	return known, false
}

// The stream of a request with Translated is read by a translator, and by no client. It gets server-sent events from
// every provider, and the gateway's own refusals in one form, because not every dialect can tell their kinds apart.

// RefusalEventName names the event that ErrorEvent makes for such a stream. Its data has "kind" and "message".
const RefusalEventName = "bursar.refusal"

func refusalEvent(k Kind, message string) []byte {
	data, _ := json.Marshal(map[string]any{"kind": k, "message": message}) // a number and a string do not fail
	return []byte("event: " + RefusalEventName + "\ndata: " + string(data) + "\n\n")
}

// appendFrameAsEvent appends a frame of Converse as a server-sent event. An exception is an event by its name, or an error.
func appendFrameAsEvent(to []byte, f Frame) ([]byte, error) {
	name := f.Name
	if f.Failed && !bytes.HasSuffix(name, []byte("Exception")) {
		name = []byte("error")
	}
	if bytes.ContainsAny(name, "\r\n") {
		return to, errFrame
	}
	return appendEvent(to, name, f.Payload)
}

func appendEvent(to, name, data []byte) ([]byte, error) {
	if bytes.IndexByte(data, '\n') >= 0 || bytes.IndexByte(data, '\r') >= 0 { // a line end would end the event
		var line bytes.Buffer
		if json.Compact(&line, data) != nil {
			return to, errFrame
		}
		data = line.Bytes()
	}
	to = append(append(to, "event: "...), name...)
	return append(append(append(to, "\ndata: "...), data...), "\n\n"...), nil
}
