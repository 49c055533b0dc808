package provider

import (
	"bytes"
	"encoding/json"
	"slices"
)

// Body returns the body for a provider that has this name for the model. It is the body that came,
// byte for byte, except for the two changes that the package comment names.
func (r *Request) Body(model string) []byte { return r.edited(model, r.HideUsage) }

// PlainBody is Body without the stream_options that it adds, for a server that rejects them.
func (r *Request) PlainBody(model string) []byte { return r.edited(model, false) }

// For returns the request that the client would have sent for another model. It is read anew, because what
// a body offers depends on its model. The error is a *BodyError.
func (r *Request) For(model string) (*Request, error) {
	e := r.Endpoint
	if e.Model != "" {
		e = e.in(e.Cloud, model)
	}
	other, err := ReadAs(e, r.ContentType(), r.patched(model, false))
	switch {
	case err != nil:
		return nil, err
	case other.Model != model:
		return nil, refuse("model", "The gateway cannot rewrite this request to use the model %s.", model)
	}
	other.Stream, other.Tier, other.Speed, other.marks = r.Stream, r.Tier, r.Speed, r.marks // a path or a header may have set them
	if e.kind == realtime {
		other.inSession(r.session)
	}
	return other, nil
}

// RejectsStreamOptions reports whether an error response is about the stream_options that Body added.
func (r *Request) RejectsStreamOptions(status int, body []byte) bool {
	const badRequest, unprocessable = 400, 422
	return r.HideUsage && (status == badRequest || status == unprocessable) &&
		(bytes.Contains(body, []byte("stream_options")) || bytes.Contains(body, []byte("include_usage")))
}

func (r *Request) edited(model string, askForUsage bool) []byte {
	body := r.patched(model, askForUsage)
	if r.toolLimits.added {
		body = withLimit(body, []string{"max_tool_calls"}, r.toolLimits.all, true)
	}
	if r.Rewrite != nil {
		return r.Rewrite(body)
	}
	return body
}

// BodyPieces is Body, or with plain PlainBody, in pieces to send one after another. Where it can, it does not copy the prompt.
func (r *Request) BodyPieces(model string, plain bool) [][]byte {
	askForUsage := r.HideUsage && !plain
	if r.toolLimits.added || r.Rewrite != nil {
		return [][]byte{r.edited(model, askForUsage)}
	}
	return r.patchedPieces(model, askForUsage)
}

func (r *Request) patched(model string, askForUsage bool) []byte {
	pieces := r.patchedPieces(model, askForUsage)
	if len(pieces) == 1 {
		return pieces[0]
	}
	return bytes.Join(pieces, nil)
}

func (r *Request) patchedPieces(model string, askForUsage bool) [][]byte {
	type edit struct {
		at   span
		text string
	}
	var edits []edit
	if model != r.asked && !r.modelValue.empty() {
		name := []byte(model)
		if r.boundary == "" {
			name, _ = json.Marshal(model) // a string does not fail
		}
		edits = append(edits, edit{r.modelValue, string(name)})
	}
	for _, at := range r.modelNames {
		if name, _ := json.Marshal("models/" + model); !bytes.Equal(name, r.part(at)) {
			edits = append(edits, edit{at, string(name)})
		}
	}
	const ask = `"include_usage":true`
	switch open := r.options.start + 1; {
	case !askForUsage:
	case !r.include.empty():
		edits = append(edits, edit{r.include, "true"})
	case r.options.empty():
		open = space(r.body, 0) + 1
		edits = append(edits, edit{span{open, open}, `"stream_options":{` + ask + `},`})
	case isNull(r.part(r.options)):
		edits = append(edits, edit{r.options, `{` + ask + `}`})
	case r.body[space(r.body, open)] == '}':
		edits = append(edits, edit{span{open, open}, ask})
	default:
		edits = append(edits, edit{span{open, open}, ask + `,`})
	}
	slices.SortFunc(edits, func(a, b edit) int { return a.at.start - b.at.start })
	out, from := make([][]byte, 0, 2*len(edits)+1), 0
	for _, e := range edits {
		out = append(out, r.body[from:e.at.start], []byte(e.text))
		from = e.at.end
	}
	return append(out, r.body[from:])
}
