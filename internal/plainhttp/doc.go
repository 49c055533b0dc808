// Package plainhttp sends POST requests over HTTP/1.1 without TLS, as to a self-hosted model or a service mesh. net/http
// keeps two goroutines and two buffers for each such connection. Here the caller's goroutine reads, and a response
// that waits has no buffer. net/http still writes the request and parses the response.
//
// It also tells a request that a server has not read from one that it has: see conn.Read.
//
//	transport.go  Transport and its idle connections
//	conn.go       one request on a connection
//	body.go       the body of a response
//	socket.go     waiting for bytes without reading them (socket_unix.go; elsewhere, socket_other.go, net/http sends everything)
package plainhttp
