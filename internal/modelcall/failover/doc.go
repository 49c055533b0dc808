// Package failover decides where a call goes after a provider has refused a request with encrypted content.
//
// Only the organization that has encrypted reasoning can read it, and each vendor refuses another's in words of its own.
// So the request decides, and no wording. The package does no I/O, reads no clock and keeps nothing between calls.
//
// # Files
//
//	search.go   the order and the number of the attempts
//	choice.go   the state of a call that looks for a provider with room in its budget
//	early.go    an error that comes with success, before the client has seen anything
//	silence.go  how long a provider has sent no output
package failover
