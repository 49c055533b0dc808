// Compare measures Bursar and what people use in its place in one run: `go run ./bench/compare`.
//
// Each of the others is done as well as it can be with one round trip a call: a bare HTTP handler that
// decides nothing (the floor), Redis with a Lua script, PostgreSQL with conditional updates in a
// transaction. What each of them does for a call is written where it does it (bench/floor.go, redis.go,
// postgres.go), because a ratio means nothing without that. None keeps what Bursar does: Redis has no
// ledger and, with appendfsync everysec, forgets a second; PostgreSQL keeps a line and balances on one
// machine.
//
// `compare events` (events.go) closes that gap: it measures the CPU time of an event or a whole call against a Redis
// with two replicas (redis_replicated.go) that keeps reservations, two counters a level and a ledger (redis_calls.go).
//
// Servers are used at an address that is given, or started on loopback if they are installed
// (servers.go; owner_*.go keeps PostgreSQL from running as root). main.go has the flags. The measuring
// itself is bench.Comparison and bench.CallCost.
//
// It is a program of its own so that no driver of a database is linked into bursar.
package main
