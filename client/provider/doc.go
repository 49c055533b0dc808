// Package provider knows what AI companies speak: what a request asks for, what an
// answer has cost, and how a refusal reads in either dialect. It is pure: bytes in,
// facts out; no network, no clock, no other package of ours.
//
// # What it holds to
//
//   - A body goes out byte for byte as it came. Two things are changed in place, and
//     nothing around them: the model, where an alias is used, and
//     stream_options.include_usage, which a chat stream needs to tell its usage.
//   - What was asked for on the client's behalf is taken out of the answer again.
//   - A body that names something twice, or twice but for case, is refused: parsers
//     differ in which of the two they read, so the call that is judged would not be the call that is made.
//   - Usage is told, or it is counted; Usage never mixes the two without saying so.
//
// # Names of usage
//
// They are the price book's. input_tokens is all input, whatever part of it was read from a cache or
// written to one; Anthropic leaves those parts out, so they are added. A stream of Anthropic's tells its output
// anew with each event, so the last number counts and nothing is summed.
//
// Files: endpoint.go (paths) · request.go (what is asked) · estimate.go (tokens of a text, roughly) · answer.go
// (an answer in one piece) · stream.go, event.go (one in events) · form.go (uploads) · media.go (pictures and sound) ·
// usage.go · refusal.go · scan.go (JSON)
package provider
