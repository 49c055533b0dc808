package translate

import (
	"bytes"
	"slices"
)

// The provider gets the stop sequences that it takes, and the gateway applies the others to the response. The model
// then writes on, and the provider bills all of it, so the response is still read to its end.

// Bounds of the sequences that the gateway applies.
const (
	maxOwnStops    = 32
	maxOwnStopSize = 256 // bytes
)

// writeStop appends the sequences that the provider takes, and keeps the others for the response.
func (r *request) writeStop(w *writer, name string) {
	all := slices.Collect(r.stop.elements())
	if r.stop.isString() {
		all = []value{r.stop.value}
	}
	most, written := r.target.most(quirkStops, len(all)), 0
	for _, sequence := range all {
		switch {
		case sequence.empty():
		case written < most && !(sequence.text().blank() && r.target.lacks(quirkBlankStops)):
			if written++; written == 1 {
				w.put(`%:[`, name)
			}
			w.put(`%`, sequence)
		case len(r.stops) == maxOwnStops || len(sequence.word()) > maxOwnStopSize:
			r.refuse(r.stop.field, "has too many stop sequences, or one that is too long. Send fewer sequences, and keep each to at most %[2]d bytes", maxOwnStops, maxOwnStopSize)
		default:
			r.stops = append(r.stops, bytes.Clone(sequence.word()))
		}
	}
	if written > 0 {
		w.put(`]`)
	}
}

// stopper cuts a response at the first of its call's stop sequences.
type stopper struct {
	held      []byte // the end of the text, with which a sequence begins
	stoppedBy []byte // the sequence, once it has come
	stoppedAt int    // the number of parts before it
}

// applyStops returns what of a piece is known to come before any stop sequence, and the sequence if it has come.
func (r *Reply) applyStops(piece text) (before text, stoppedBy []byte) {
	said := append(r.held, piece.decoded()...)
	r.held = nil
	start, end := len(said), len(said)+1
	for _, sequence := range r.stops { // a model stops at the one that is complete first
		if at := bytes.Index(said, sequence); at >= 0 && at+len(sequence) < end {
			start, end, stoppedBy = at, at+len(sequence), sequence
		}
	}
	if stoppedBy != nil {
		return escaped(said[:start]), stoppedBy
	}
	for start = max(0, len(said)-maxOwnStopSize); start < len(said); start++ {
		if slices.ContainsFunc(r.stops, func(sequence []byte) bool { return bytes.HasPrefix(sequence, said[start:]) }) {
			break
		}
	}
	r.held = bytes.Clone(said[start:])
	return escaped(said[:start]), nil
}

// shownParts returns the parts that the client gets.
func (r *Reply) shownParts() []*part {
	if r.stoppedBy != nil {
		return r.parts[:r.stoppedAt]
	}
	return r.parts
}
