// Package takeover takes an HTTP/1.1 connection from net/http while a response streams, and gives it back for the
// next request. A response that waits in a handler keeps the handler's stack, the request and 10 KB of buffers. Here it
// keeps two small stacks.
//
// net/http parses every request and writes every header. Only the chunks after the first are written here.
//
//	server.go  Server: the connections that are away from net/http, and their way back
//	stream.go  Continue, and one response
package takeover
