// Package staleconn tells a request that a server has not read from one that it has.
//
// A server that closes a kept connection while a request is on its way sends the end of the stream first, and a
// reset when the request arrives. The reset proves that the request was not read, and so is not billed. net/http
// gives up at the end of the stream, so the connections of this package report the reset in its place.
package staleconn
