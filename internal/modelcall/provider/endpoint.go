package provider

import "strings"

// Endpoint is one call of an API that can be governed.
type Endpoint struct {
	Path    string // below the host, with its version
	Dialect Dialect
	Free    bool // costs nothing: judged, but not charged
	kind    kind
	uploads bool // its body may be a form
	socket  bool // its calls are messages of a WebSocket

	// What a cloud's own path says. Match sets them.
	Cloud             string // whose path it is, such as CloudAzure; empty: OpenAI's or Anthropic's own
	Action            string // the path's last part, such as converse or generateContent
	Model             string // empty: the body names it
	Version           string // of Google's API
	Project, Location string // of Vertex
	streams           bool   // the path asks for a stream
	format            format // nil: OpenAI's or Anthropic's, by kind
}

type kind int

const (
	chat kind = iota
	responses
	completions
	embeddings
	moderations
	images
	speech
	transcript
	messages
	countTokens
	conversation // in a format of its own
	realtime
)

// compactPath is billed like a response, but the provider does not store it.
const compactPath = "/v1/responses/compact"

var endpoints = []*Endpoint{
	{Path: "/v1/chat/completions", kind: chat},
	{Path: "/v1/responses", kind: responses},
	{Path: compactPath, kind: responses},
	{Path: "/v1/responses/input_tokens", kind: countTokens, Free: true},
	{Path: "/v1/completions", kind: completions},
	{Path: "/v1/embeddings", kind: embeddings},
	{Path: rerankPath, kind: embeddings},
	{Path: "/v1/moderations", kind: moderations, Free: true},
	{Path: "/v1/images/generations", kind: images},
	{Path: "/v1/images/edits", kind: images, uploads: true},
	{Path: "/v1/images/variations", kind: images, uploads: true},
	{Path: "/v1/audio/speech", kind: speech},
	{Path: "/v1/audio/transcriptions", kind: transcript, uploads: true},
	{Path: "/v1/audio/translations", kind: transcript, uploads: true},
	{Path: "/v1/messages", Dialect: Anthropic, kind: messages},
	{Path: "/v1/messages/count_tokens", Dialect: Anthropic, kind: countTokens, Free: true},
}

// Find returns the endpoint that a POST to path is for, or nil. The path may have anything before its version, as the
// base URLs of look-alikes do.
func Find(path string) *Endpoint {
	for _, e := range endpoints {
		if strings.HasSuffix(path, e.Path) {
			return e
		}
	}
	return nil
}

// InputOnly reports whether a call is billed for its input alone.
func (e *Endpoint) InputOnly() bool { return e.kind == embeddings }

// HasPlainEvents reports whether a stream is server-sent events of OpenAI's or Anthropic's API, in an HTTP response.
func (e *Endpoint) HasPlainEvents() bool {
	return !e.socket && (e.Dialect == OpenAI || e.Dialect == Anthropic)
}

// TakesInputItems reports whether a call is one of the Responses API.
func (e *Endpoint) TakesInputItems() bool { return e.kind == responses }

// converses reports whether a request is a conversation that a model continues.
func (e *Endpoint) converses() bool {
	return e.kind == chat || e.kind == responses || e.kind == messages || e.kind == conversation
}

// tellsUsageOnDemand reports whether a stream has its usage only if that is asked for.
func (e *Endpoint) tellsUsageOnDemand() bool { return e.kind == chat || e.kind == completions }

// limits reports whether a parameter of that name bounds the output. Many servers ignore a name that
// is not the endpoint's.
func (e *Endpoint) limits(name string) bool {
	switch e.kind {
	case responses, realtime:
		return name == "max_output_tokens"
	case chat:
		return name == "max_tokens" || name == "max_completion_tokens"
	}
	return name == "max_tokens"
}
