package guardrail

import (
	"encoding/base64"
	"encoding/json"
	"strings"
)

// The hazard: package translate has clients carry a model's reasoning in tokens, which stand where an API has opaque
// data. Anyone can read or write a token, so its texts are scanned like all others, in both directions.
//
//	bursar1_ base64url([[issuer, id, signature, text, redacted, summary], …])
const tokenPrefix = "bursar1_"

// The places of a thought's elements.
const (
	thoughtSignature = 2
	thoughtText      = 3
	thoughtSummary   = 5
)

// token is a string that ends with a reasoning token. The texts of its thoughts are in text.inner.
type token struct {
	head *text // up to the payload; a tool call's own id may be in it
	// signedText: a provider refuses the token's thoughts if their text is changed, so a mask empties the token.
	signedText bool
	// signsShown: the provider has signed every thought, and so the text that stands beside the token.
	signsShown bool
}

// encode returns the string with the token's texts as they are now.
func (t *token) encode(thoughts *document) string {
	plain := thoughts.render(false)
	if plain != thoughts.body && t.signedText {
		plain = "[]"
	}
	return t.head.now + base64.RawURLEncoding.EncodeToString([]byte(plain))
}

// payloadIn returns the base64 of the token in a member, given as it stands in JSON. It looks where package translate does.
func payloadIn(name, raw string) (payload string, ok bool) {
	switch name {
	case "id", "tool_call_id", "call_id":
		_, payload, ok = strings.Cut(raw, "_"+tokenPrefix)
	case "signature", "encrypted_content", "data":
		payload, ok = strings.CutPrefix(raw, tokenPrefix)
	}
	return payload, ok
}

// readToken reports whether a string has a token, and makes the field stand for the token's texts.
func (w *walker) readToken(f *field, p place) bool {
	payload, ok := payloadIn(p.name, w.body[f.start:f.end])
	if !ok {
		return false
	}
	plain, err := base64.RawURLEncoding.DecodeString(payload)
	if err != nil || !json.Valid(plain) {
		return false
	}
	inner := walker{document: &document{body: string(plain), count: w.count, memory: w.memory}}
	if inner.next() != '[' {
		return false
	}
	t := &token{head: newText(strings.TrimSuffix(f.was, payload)), signsShown: true}
	for inner.at++; inner.next() != ']'; {
		inner.thought(t, p.response)
	}
	if f.inner, f.token, w.count = inner.document, t, inner.count; inner.err != nil {
		w.err = inner.err
	}
	return true
}

// thought walks one element of a token.
func (w *walker) thought(t *token, response bool) {
	if w.next() != '[' {
		w.value(place{skipped: true})
		return
	}
	var signed, summary bool
	w.at++
	for i := 0; w.next() != ']'; i++ {
		if first := w.next(); first != '"' {
			summary = summary || i == thoughtSummary && first == 't'
			w.value(place{skipped: true})
			continue
		}
		f := w.string()
		switch {
		case f.was == "":
		case i == thoughtText:
			// A client must not get what is masked. A provider may get back what it has signed, as in its own API.
			f.signed, t.signedText = signed && !response, t.signedText || signed
			w.add(f, place{})
		case isProse(f.was):
			w.add(f, place{})
		case i == thoughtSignature:
			signed = true
		}
	}
	w.at++
	t.signsShown = t.signsShown && signed && !summary
}

// mayHaveToken reports whether a member's text is worth reading as a token.
func mayHaveToken(name, s string) bool {
	_, ok := payloadIn(name, s)
	return ok
}
