// Package sequence numbers the event with which the gateway ends a provider's stream in the Responses API.
//
// OpenAI's schema requires sequence_number in each event (ResponseErrorEvent in its SDKs), and the Vercel AI SDK rejects
// an event without one. Streams of other APIs have no such field, and stay as they are.
package sequence
