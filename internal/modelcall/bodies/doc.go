// Package bodies bounds the memory that the bodies of requests and responses take, and shares it fairly among
// accounts. Memory is counted before it is allocated, by the capacity of each buffer.
//
//	pool.go    Pool, and the Lease of one request or response
//	read.go    reading a body into a lease
//	buffer.go  reusing the memory of large requests
//	ahead.go   reading a stream while its reader is away
package bodies
