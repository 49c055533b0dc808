package provider

import (
	"bytes"
	"slices"
)

// bulkyNames are the members that make a response large, and say nothing about its cost.
var bulkyNames = []string{"embedding", "values", "b64_json", "logprobs"}

// MayPassInPieces reports whether a large response in JSON can be passed on as it comes, because its Outline is small.
func (r *Request) MayPassInPieces() bool {
	e := r.Endpoint
	hasVectors := e.kind == embeddings && e.Path != rerankPath
	isBulky := hasVectors || e.kind == images || r.hasLogprobs
	return isBulky && !r.NeedsWhole && !r.Stream && !r.MayMakeObjects()
}

// Outline is a JSON text without white space, and with null for the values of bulkyNames. ReadAnswer reads it like the
// whole text. The zero value is empty.
type Outline struct {
	// HidesCost has Add overwrite each cost that the text states with 0. The outline keeps the cost.
	HidesCost bool

	kept      []byte
	inString  bool
	isEscaped bool // the last byte was a string's backslash
	within    valueKind
	depth     int // in that value
}

// valueKind says what Outline does with the value that it is reading.
type valueKind int

const (
	plainValue valueKind = iota
	bulkyValue
	costToCome // only white space has followed its name
	costValue
)

// Bytes returns the outline of what has been added.
func (o *Outline) Bytes() []byte { return o.kept }

// Add takes the next piece of the text.
func (o *Outline) Add(piece []byte) {
	for i, c := range piece {
		was := o.within
		switch {
		case o.isEscaped:
			o.isEscaped = false
		case o.inString:
			o.isEscaped = c == '\\'
			o.inString = c != '"'
		case c == '"':
			o.inString = true
		case c == ' ', c == '\n', c == '\r', c == '\t':
			continue
		case was != plainValue:
			o.follow(c)
		case c == ':':
			o.beginValue()
		}
		if o.within != bulkyValue {
			o.kept = append(o.kept, c)
		}
		switch {
		case was == costToCome:
			o.within = costValue
			piece[i] = '0'
		case o.within == costValue:
			piece[i] = ' '
		}
	}
}

// beginValue reads the name before a colon.
func (o *Outline) beginValue() {
	name := bytes.TrimSuffix(o.kept, []byte(`"`))
	start := bytes.LastIndexByte(name, '"')
	if start < 1 || name[start-1] == '\\' {
		return
	}
	name = name[start+1:]
	statesCost := bytes.Contains(name, costWord) || string(name) == "pydantic_ai_gateway"
	switch {
	case slices.Contains(bulkyNames, string(name)):
		o.kept = append(o.kept, ":null"...)
		o.within = bulkyValue
	case o.HidesCost && statesCost:
		o.within = costToCome
	}
}

// follow reads a value outside its strings, up to the byte after it.
func (o *Outline) follow(c byte) {
	closes := c == ']' || c == '}'
	switch {
	case c == '[', c == '{':
		o.depth++
	case closes && o.depth > 0:
		o.depth--
	case closes, c == ',' && o.depth == 0:
		o.within = plainValue
	}
}
