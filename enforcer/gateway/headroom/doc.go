// Package headroom chooses the one budget that a coding agent shows of a key's balance. The gateway's headers
// and the status line both use it, so they agree.
//
// It is not for: deciding a call.
package headroom
