package translate

import (
	"bytes"
	"encoding/base64"
	"slices"
	"strconv"
)

// Unless store is false, the Vercel AI SDK sends the texts and the reasoning of earlier responses back as
// {"type":"item_reference","id":…}. The gateway stores nothing, so for such a client the id itself carries the item, as
// a token (reasoning.go) in which guardrails find its text:
//
//	msg_DIGEST_bursar1_PAYLOAD
//
// A stream must name an item before its content is known. There the item gets its usual short id, and is followed by a
// carrier: an empty reasoning item with the id ref_DIGEST_bursar1_PAYLOAD, to which the client refers as well.

const (
	carrierPrefix = "ref_"
	textIssuer    = "text" // in a token: the assistant's text, which every provider gets
)

// isCarried reports whether a part's content must be in an id.
func (r *Reply) isCarried(p *part) bool { return r.byReference && p.kind != callBlock }

func (r *Reply) itemDigest(p *part) string { return digest(r.id, strconv.Itoa(p.index)) }

// carryingID returns the id that has a closed part's content.
func (r *Reply) carryingID(prefix string, p *part) string {
	token := r.token(false, p.thought)
	if p.kind == textBlock {
		var w writer
		w.put(`[[%,"","",%,false,false]]`, textIssuer, p.content)
		token = base64.RawURLEncoding.AppendEncode([]byte(marker), w.b)
	}
	return prefix + r.itemDigest(p) + "_" + string(token)
}

// itemID returns an id for the Responses API by which Native knows it.
func (r *Reply) itemID(p *part) string {
	prefix := [...]string{textBlock: "msg_", thoughtBlock: "rs_", callBlock: "fc_"}[p.kind]
	switch {
	case p.custom:
		prefix = "ctc_"
	case p.search:
		prefix = "tsc_"
	case r.isCarried(p) && !r.Streams():
		return r.carryingID(prefix, p)
	}
	return prefix + marker + r.itemDigest(p)
}

func (r *Reply) writeCarrier(w *writer, p *part) {
	w.put(`{"id":%,"type":"reasoning","summary":[]}`, r.carryingID(carrierPrefix, p))
}

// reference is an item_reference. One to an item that no translated response has made is of none of the three kinds.
type reference struct {
	isText    bool
	isThought bool
	isCarrier bool // the reference before it has used it
	token     text // nil: the content has not come back
}

func isReference(item value) bool {
	kind := item.get("type")
	return string(kind.word()) == "item_reference" || !kind.set() && !item.get("role").set() && item.get("id").set()
}

// readReference reads a reference that is an element of input.
func readReference(input, item value) reference {
	id := item.get("id").text()
	head, token := splitCallID(id)
	is := func(prefix string) bool { return token != nil && bytes.HasPrefix(id, []byte(prefix)) }
	ref := reference{isText: is("msg_"), isThought: is("rs_"), isCarrier: is(carrierPrefix), token: token}
	if token == nil || bytes.IndexByte(head, '_') >= 0 {
		return ref
	}
	// A short id has its digest where a long one has the payload.
	carrier, carried := splitCallID(input.after(item).get("id").text())
	if ref.token = nil; bytes.Equal(carrier, slices.Concat(text(carrierPrefix), token[len(marker):])) {
		ref.token = carried
	}
	return ref
}

// text returns the assistant's text that a reference stands for.
func (ref reference) text() (said text, ok bool) {
	f := slices.Collect(tokenPayload(ref.token).head().elements())
	if len(f) < 4 || f[0].str() != textIssuer || !f[2].empty() { // one with a signature is forged, so that no guardrail masks it
		return nil, false
	}
	return f[3].text(), true
}

// addReference adds what a reference stands for to the conversation.
func (r *request) addReference(ref reference) {
	said, hasText := ref.text()
	switch {
	case ref.isCarrier:
	case ref.isText && hasText:
		r.add(assistant, block{text: said})
	case ref.isThought:
		if ref.token == nil {
			r.drop("input.reasoning")
		}
		r.add(assistant, r.carried(ref.token, nil)...)
	default:
		r.refuse("input", "refers to an earlier item by ID, which the gateway cannot look up. "+
			"Set store to false so that your client sends each item in full (in the Vercel AI SDK, providerOptions.openai.store)")
	}
}
