// Package provider knows what AI companies speak: what a request asks for, what an
// answer has cost, and how a refusal reads in each dialect. It is pure: bytes in,
// facts out; no network, no clock, no other package of ours.
//
// # What it holds to
//
//   - A body goes out byte for byte as it came. Two things are changed in place, and
//     nothing around them: the model, where an alias is used, and
//     stream_options.include_usage, which a chat stream needs to tell its usage.
//     Only Request.Rewrite changes more, for a cloud that wants the same format in another envelope.
//     For a strict policy, Request.Limited also changes the output limit, and Request.LimitTools adds one for tools.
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
// # Parts
//
// One call can be billed for several models: an advisor, a compaction, a declined attempt, an image tool.
// Request.Others names them beforehand. Answer.Usage is the main model's usage, and Answer.Extra has the rest.
//
// # What is not understood
//
// Tables say what each member of a usage object, each tier and each type of tool means. A non-zero member
// without a row, a malformed number or a total that does not add up is named in Answer.Uncertain. To support a new
// one, add a row and a test. TestSDKNamesAreMapped fails when the official SDKs have one without a row.
//
// # Files
//
// Requests: endpoint.go (paths) · request.go (parameters) · tools.go (tools and other models) · prompt.go (prefixes,
// cache lifetimes) · estimate.go · estimate_steps.go · estimate_lanes.go (tokens of a text) ·
// form.go (uploads) · media.go (images and audio) · body.go (what is sent) ·
// output_limit.go (lowering it) · tool_limit.go (how often hosted tools may run) · litellm.go (LiteLLM's names for a customer) ·
// uncounted.go (files, fetches and plugins, for the meter) · conversations.go (skipping the messages that an earlier request had).
//
// Responses: answer.go (whole) · stream.go, stream_usage.go, reasoning.go, event.go, chunk_pattern.go (streamed) · fields.go (the tables of usage) · stated_cost.go (hiding a cost) · report.go (one usage
// object) · iterations.go (Anthropic's list) · hosted.go (tools that ran) · bill.go (all of them together) ·
// terms.go (tiers, parts) · usage.go · refusal.go.
//
// Clouds: dialect.go (the interfaces, and the tables that name the files) · azure.go, bedrock.go, google.go (paths, keys,
// errors) · converse.go, invoke.go, gemini.go, gemini_usage.go,
// gemini_media.go, gemini_grounding.go (their bodies) · claude.go, claude_betas.go (Anthropic's body for a cloud) ·
// framing.go (which framing a stream has) · frames.go (AWS's) · translated.go (translated requests and their streams).
//
// Gemini's Interactions API: interactions.go (requests) · interactions_response.go.
//
// Reranking: rerank.go.
//
// Usage objects that applications report, without their requests: library.go.
//
// WebSockets: socket.go (messages, and turns of the Responses API) · realtime.go.
//
// outline.go keeps what is read of a response that is too large for memory. response_size.go says how large a request lets it get.
//
// Stored objects: references.go (those that a request names) · made.go (those that a response has made).
//
// Batches: batch.go (their requests) · batch_results.go (their state and results).
//
// JSON: scan.go · valid.go · layout.go (what validation notes for later walks) · number.go.
package provider
