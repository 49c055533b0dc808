// Package extproc speaks Envoy's protocol for external processors, envoy.service.ext_proc.v3, over net/http's HTTP/2. Envoy opens
// one gRPC stream for each HTTP request. A Stream shows it as a request, a transport to its upstream, and a response writer.
//
// It takes one processing mode, FULL_DUPLEX_STREAMED in both directions. In that mode Envoy passes on only the bytes that the
// processor sends back.
//
// Invariant: a stream ends with gRPC's status OK only after a refusal or the whole response has been sent. After OK, Envoy goes
// on without the processor, so an unanswered request would pass unchecked.
//
//	wire.go     gRPC's framing, and the messages' fields
//	stream.go   Stream, the request and the way to the upstream
//	respond.go  the response
//	lost.go     Envoy's own errors, for a request that may have arrived
package extproc
