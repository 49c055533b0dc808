// Package resend decides with which edits a request goes out, and whether it goes out again. It does no I/O.
//
// The hazard: a server may reject what Bursar has added to a request: stream_options, or an output limit. The client
// has sent neither, so the request goes out again with other edits, and those that work are remembered.
//
// Invariant: a request is sent again on its reservation only after an error that the provider does not bill.
//
//	edits.go  the edits of one request, and the memory of those that servers need
package resend
