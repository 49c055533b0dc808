// Package realtime follows a session of OpenAI's Realtime API by its messages, and says what the next response and the next
// transcription will be billed for. It does no I/O and knows no prices.
//
//	session.go   Session: the conversation and the audio buffer, from the provider's events
//	cache.go     how much of the conversation the provider has cached
//	settings.go  what session.update and response.create can set
//	client.go    which of a client's messages pass, and what each adds
package realtime
