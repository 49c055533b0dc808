// Package translate turns a request of one AI API into that of another, and the response back. It is pure: bytes in,
// bytes out. It knows nothing of money: the gateway judges, reserves and bills the provider's own request and response.
//
// A request goes from a client's codec through the neutral form (request) to a provider's codec, and a response the
// other way through Reply. To add an API, write its codec and add a row to codecs.
//
// # Invariants
//
//   - Translation is deterministic and append-only: the provider's request for a turn is a prefix of that for the next,
//     apart from the marks for its cache. Prompt caches and Claude's signatures depend on that.
//   - Nothing changes meaning in silence. A field is translated, or carried out by the gateway, or named in Call.Dropped.
//     Only one whose loss would change the result is an Error, which names the fix.
//   - No codec tests a model's name. What a server or a family of models needs is a row of knownQuirks.
//   - A stream adds up to the whole response. One that is malformed or breaks off ends with an error, never as a success.
//     So does one whose stop reason is not known, or that has a tool call whose arguments are no JSON object.
//   - Nothing is stored. The client carries a provider's reasoning (reasoning.go), and what it refers to (references.go).
//
// # Files
//
// Entry points and the table of codecs: translate.go (requests) · response.go (responses and streams).
//
// The neutral form: request.go · prepare.go (the order of turns) · cache.go (cache marks) · tools.go · schema.go · reasoning.go ·
// reply.go · endings.go (stop reasons) · arguments.go (of a streamed call) · errors.go.
//
// What servers and models need: quirks.go · quirks_known.go.
//
// What the gateway does in the provider's place: stops.go · instruct.go (JSON, forced tools) · unions.go ·
// references.go · litellm.go (fields for the proxy) · betas.go, bedrock_gaps.go (what a cloud refuses) · batches.go (of embeddings).
//
// Conversations among several providers: conversation.go (what names one) · foreign.go (another provider's reasoning).
//
// Codecs: chat_client.go, chat_provider.go · responses_client.go, responses_provider.go · messages_client.go,
// messages_provider.go · gemini.go · converse.go · embeddings.go.
//
// JSON: json.go (reading) · writer.go · edits.go (cutting parts out of a body).
//
// Package mock is a strict provider for tests.
package translate
