package provider

import (
	"bytes"

	"github.com/bursar-dev/bursar/internal/modelcall/jsonstring"
)

// Nearly every event of a chat stream repeats the one before it, except for its text and for the random padding that
// OpenAI adds. Comparing the rest takes a fraction of the time that parsing it does.
const (
	maxPatternBytes  = 1 << 10 // that a waiting stream keeps
	maxPatternMisses = 8       // in a row, after which a stream is taken to have no pattern
)

// chunkPattern is the latest parsed event of a stream, with holes for its text and its padding.
//
// Invariant: parsing an event that matches would change nothing in the Answer but its text.
type chunkPattern struct {
	bytes         []byte // without the holes, which are whole strings; empty: there is no pattern
	text, padding int    // where the holes are; padding is 0 if there is none, and follows text otherwise
	nullUsage     bool   // the event has "usage":null
	misses        int
}

// match returns the text of an event that fits the pattern, as escaped as it came. Any other event ends the pattern.
func (p *chunkPattern) match(d []byte) (text []byte, ok bool) {
	if len(p.bytes) == 0 {
		return nil, false
	}
	text, rest, ok := cutHole(d, p.bytes[:p.text])
	if ok && p.padding > 0 {
		_, rest, ok = cutHole(rest, p.bytes[p.text:p.padding])
	}
	if !ok || !bytes.Equal(rest, p.bytes[max(p.text, p.padding):]) {
		p.bytes, p.misses = p.bytes[:0], p.misses+1
		return nil, false
	}
	p.misses = 0
	return text, true
}

// cutHole removes before and the string after it from d. It returns the inside of that string.
func cutHole(d, before []byte) (inside, rest []byte, ok bool) {
	if !bytes.HasPrefix(d, before) {
		return nil, nil, false
	}
	end := jsonstring.End(d, len(before))
	if end < 0 {
		return nil, nil, false
	}
	return d[len(before)+1 : end-1], d[end:], true
}

// learn makes a pattern of an event without usage, if its only delta has exactly one piece of text. The delta and
// the padding are parts of d.
func (p *chunkPattern) learn(d, delta, padding []byte, nullUsage bool) {
	if p.misses >= maxPatternMisses || len(d) > maxPatternBytes {
		return
	}
	var text []byte
	pieces := 0
	_ = eachString(delta, func(name, s []byte) {
		if isOutput(name) {
			text, pieces = s, pieces+1
		}
	})
	if pieces != 1 {
		return
	}
	p.text, p.padding, p.nullUsage = cap(d)-cap(text)-1, 0, nullUsage
	from := p.text + len(text) + 2
	p.bytes = append(p.bytes[:0], d[:p.text]...)
	if at := cap(d) - cap(padding); inner(padding) != nil && at >= from {
		p.bytes = append(p.bytes, d[from:at]...)
		p.padding, from = len(p.bytes), at+len(padding)
	}
	p.bytes = append(p.bytes, d[from:]...)
}
