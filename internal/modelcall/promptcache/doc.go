// Package promptcache follows what providers have in their prompt caches, and decides which call may count on that.
// It does no I/O, and keeps no text of a prompt.
//
//	prefixes.go  what a provider's reports say about its cache
//	bets.go      the calls that are admitted at the cached price
package promptcache
