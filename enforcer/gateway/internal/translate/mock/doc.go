// Package mock is a strict provider of the five APIs, for tests of translation. It shares no code with the codecs.
//
// It refuses what the vendors are known to refuse, from their documents and from other gateways' bug reports. No real
// provider was asked. Like Claude, it binds the signature of its reasoning to everything before that reasoning.
//
//	provider.go  the server             request.go  the rules that all APIs share
//	answer.go    responses and streams  apis.go     each API's requests and rules
//	json.go      decoded JSON           vendors.go  the rules of single vendors and models
//
// tenant.go is a provider for whole conversations of native clients, with a prompt cache and its own key for reasoning.
package mock

// The APIs, by the names that package translate has for them.
const (
	Chat      = "chat"
	Responses = "responses"
	Messages  = "messages"
	Gemini    = "gemini"
	Converse  = "converse"
)
